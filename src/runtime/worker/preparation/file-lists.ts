/** Fetches a function's code and the lists of the claim's files together, and reads the lists. */
import { filesOf } from '../../../core/cell/spec/files/files.ts';
import type { FileTree } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import { wait, type Flow } from '../../flow.ts';
import { namesOf } from '../claim-files.ts';
import { isSmallRef } from '../fetcher.ts';
import { failureOf } from './failure.ts';
import type { PreparationStep, StepResult } from './step.ts';

/** A module that gathers the files of more items than this lists them over several turns. */
const REFS_PER_TURN = 2000;

export const fileListsStep: PreparationStep = {
  applies({ execution: { spec }, refs, code }, { recent }): boolean {
    const hasFiles = filesOf(spec).inputs.length > 0 || refs.length > 0;
    return hasFiles || code.some((blob) => !recent.isCodeChecked(blob));
  },

  runsWithOthers: true,

  *prepare(execution, { claim, tools: { context, recent }, found, fetcher }): Flow<StepResult> {
    const { given, refs, code } = claim;
    const { inputs } = filesOf(execution.spec);
    if (given.inputs.length !== inputs.length) {
      yield* wait((done) => context.defer(done));
      const message = `the claim lists ${given.inputs.length} inputs, but the module declares ${inputs.length}`;
      return failureOf(claim, { error: new SkeinError('MODULE_INPUT', message) });
    }
    // A publisher fetches a single file only once it knows that the share lacks it.
    const needed = execution.spec.publishes ? refs.filter(({ kind }) => kind === 'tree') : refs;
    const named = [...code, ...needed];
    const missing = yield* fetcher.fetchBlobs(named.flatMap(namesOf), named.every(isSmallRef));
    if (missing !== undefined) return failureOf(claim, missing);
    for (const blob of code) recent.codeChecked(blob);
    const lists: FileTree[] = [];
    for (const ref of refs) {
      const list = yield* fetcher.readList(ref);
      if (list instanceof Error) return failureOf(claim, { error: list });
      lists.push(list);
      if (lists.length % REFS_PER_TURN === 0) yield* wait((done) => void context.after(0, done));
    }
    found.lists = lists;
    return { execution };
  },
};
