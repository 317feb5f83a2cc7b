/** Fetches the content of the listed files, apart from lists that were checked a moment ago. */
import type { Flow } from '../../flow.ts';
import { failureOf } from './failure.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const fileContentsStep: PreparationStep = {
  applies: ({ refs }) => refs.length > 0,

  // Without files, the step only waits for one turn of the event loop.
  runsWithOthers: true,

  *prepare(execution, { claim, tools: { recent }, found, fetcher }): Flow<StepResult> {
    const unchecked = found.lists.filter((list) => !recent.isChecked(list, execution.runId));
    const endCheck = recent.beginCheck(unchecked, execution.runId);
    const files = unchecked.flatMap((list) => list.files);
    if (found.itemFile !== undefined) files.push(found.itemFile);
    const missing = yield* fetcher.fetchFiles(files);
    if (missing !== undefined) return failureOf(claim, missing);
    endCheck();
    return { execution };
  },
};
