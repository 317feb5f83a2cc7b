/** Checks the files on shares before the module starts, and watches them until it has ended. */
import { hasSeveralReaders } from '../../../core/cell/spec/shares/share-readers.ts';
import type { Flow } from '../../flow.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const shareCheckStep: PreparationStep = {
  applies: ({ execution, refs }) =>
    execution.spec.publishes !== undefined || refs.some(({ share }) => share !== undefined),

  *prepare(execution, { claim, tools: { shares }, found, onCancel }): Flow<StepResult> {
    const { roots, uses } = found.shares!;
    const isCommon = (file: string): boolean => hasSeveralReaders(claim.given.run!, file);
    const check = yield* shares.before(execution, uses, isCommon, onCancel);
    if ('code' in check) return { error: check };
    // A checkpoint belongs to the files that the run lists, so none is used or saved if they differ.
    const differs = check.differing !== '';
    return {
      execution: {
        ...execution,
        shares: { roots, version: check.version },
        ...(differs && { checkpoint: [], checkpointFolders: [] }),
      },
      wrap: (next) => ({
        done: shares.during(execution, check, next.done),
        kept: differs ? (): void => undefined : next.kept,
      }),
    };
  },
};
