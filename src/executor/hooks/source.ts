/**
 * Places the pipeline's source files in the working directory, where the module may change them.
 * If possible, it restores the working directory of an earlier execution instead of copying.
 */
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';
import type { PlacedFile, PlacedInput } from '../shared/messages.ts';
import { checkNames } from '../workdir/check-names.ts';
import { copyFiles } from '../workdir/copy-files.ts';
import { checkForWindows } from '../workdir/place-files.ts';
import type { SourceTree } from '../workdir/source-tree.ts';
import type { HookFactory } from './hook.ts';

export const sourceHook: HookFactory = ({ inputs }, id, { sources }) => {
  if (!inputs.some(isSource)) return undefined;
  let tree: SourceTree | undefined;
  let startedAt = 0;
  return {
    async beforeStart({ work }, over) {
      startedAt = Date.now();
      if (process.platform === 'win32') inputs.filter(isSource).forEach(checkForWindows);
      const files = sourceFilesOf(inputs);
      await checkNames('source', work, files);
      if (sources === undefined) await copyFiles(work, files, over);
      else tree = await sources.place(work, files, over);
      return undefined;
    },
    recycle() {
      if (tree !== undefined) sources?.give(tree, id, startedAt);
    },
  };
};

function isSource({ variable }: PlacedInput): boolean {
  return variable === SOURCE_VARIABLE;
}

/** Returns the source files among `inputs`. A single list is returned as it is, not copied. */
export function sourceFilesOf(inputs: readonly PlacedInput[]): readonly PlacedFile[] {
  const lists = inputs.filter(isSource).map(({ files }) => files);
  return lists.length === 1 ? lists[0]! : lists.flat();
}
