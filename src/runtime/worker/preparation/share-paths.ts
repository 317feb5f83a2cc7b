/** Gives the files that stay on shares their paths on this node, so that they are not fetched. */
import { locateShareFiles } from '../share-files.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const sharePathsStep: PreparationStep = {
  applies: ({ execution, refs }) =>
    refs.some(({ share }) => share !== undefined) && execution.spec.publishes === undefined,

  prepare(execution, { claim: { given, refs }, tools, found }): StepResult {
    const roots = tools.shares.rootsOf(refs);
    if ('code' in roots) return { error: roots };
    const { itemFile } = found;
    const itemLists = itemFile === undefined ? [] : [{ files: [itemFile], folders: [] }];
    const all = [...found.lists, ...itemLists];
    const { lists, uses } = locateShareFiles(execution.spec, given, all, roots);
    if (itemFile !== undefined) found.itemFile = lists.pop()!.files[0]!;
    found.lists = lists;
    found.shares = { roots: [...new Set(roots.values())], uses };
    return { execution };
  },
};
