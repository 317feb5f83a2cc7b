/** Writes the large values that a Python function gets with their types, in slices. */
import type { Slice } from '../../../core/lib/slice.ts';
import { hasOpaque } from '../../../core/lib/values/output-values.ts';
import { prepareTypedOutputs } from '../../../core/lib/values/typed-outputs.ts';
import type { Execution } from '../../../ports/executor.ts';
import { wait, type Flow } from '../../flow.ts';
import { inTurns } from '../../turns.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const typedNeedsStep: PreparationStep = {
  applies: ({ execution: { needs, types } }) =>
    types !== undefined &&
    Object.entries(needs).some(([name, values]) => types.needs[name] !== 0 && hasOpaque(values)),

  *prepare(execution, { tools }): Flow<StepResult> {
    yield* wait((done) => inTurns(tools.context, (slice) => writeNeeds(execution, slice), done));
    return { execution };
  },
};

function* writeNeeds({ needs, types }: Execution, slice: Slice): Generator<undefined, void> {
  for (const [name, values] of Object.entries(needs)) {
    const ofNeed = types!.needs[name] ?? 0;
    if (ofNeed !== 0) yield* prepareTypedOutputs(values, ofNeed, slice);
  }
}
