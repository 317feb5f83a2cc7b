/** Builds the result that a worker reports for a claim. */
import type { Outcome, ResultItem } from '../../core/cell/spec/types.ts';
import { lostFilesIn } from '../../core/cell/state/dependency-results.ts';
import type { AssignItem } from '../../protocol/messages.ts';

export function resultOf(item: AssignItem, outcome: Outcome): ResultItem {
  const { run, module, generation, fence, inputsHash, secrets, needEnds = [] } = item;
  // The lost files may be back when the result arrives, so the leader cannot tell that it lacks them.
  const lacksInputs = lostFilesIn(needEnds).length > 0;
  const whole: Outcome = {
    ...outcome,
    ...(secrets && { secretsVersion: secrets.version }),
    ...(lacksInputs && { inputsDiffered: true }),
  };
  return { run, module, generation, fence, inputsHash, outcome: whole };
}
