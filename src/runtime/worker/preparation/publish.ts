/** Narrows the files of a publisher to those that its share lacks, and reports what it wrote. */
import type { Flow } from '../../flow.ts';
import { publicationRemarks, withPublication } from '../publication.ts';
import { withRemarks } from './remarks.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const publishStep: PreparationStep = {
  applies: ({ execution }) => execution.spec.publishes !== undefined,

  *prepare(execution, { claim: { given }, tools, found, onCancel }): Flow<StepResult> {
    const planned = yield* withPublication(tools.context, execution, given, found.lists, onCancel);
    if ('code' in planned) return { error: planned };
    // A use without files makes the guard requeue the module if the share is lost.
    const share = planned.publication!.destination;
    found.shares = { roots: [], uses: [{ share, files: [], isWhole: false, isItem: false }] };
    found.lists = planned.inputs.map(({ files }) => ({ files, folders: [] }));
    return {
      execution: planned,
      wrap: (next) => ({
        ...next,
        done: (outcome) => next.done(withRemarks(outcome, publicationRemarks(planned, given))),
      }),
    };
  },
};
