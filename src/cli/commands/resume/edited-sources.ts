/** Finds the source directories in which a file other than the pipeline file has changed. */
import { filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { isSourceParam } from '../../../core/cell/spec/files/source.ts';
import type { BlobFile, FilesRef, RunSpec } from '../../../core/cell/spec/types.ts';
import { isSkeinError } from '../../../errors.ts';
import { digestWithout } from '../../../pipeline/compile/cache/cache-hints.ts';

export interface SourceTrees {
  /** The CID of the current pipeline file. */
  readonly pipelineCid: string;
  readonly filesOf: (tree: FilesRef) => Promise<readonly BlobFile[]>;
}

/** Returns the names of their parameters. */
export async function editedSources(
  now: RunSpec,
  then: RunSpec,
  trees: SourceTrees,
): Promise<ReadonlySet<string>> {
  const edited = new Set<string>();
  for (const name of Object.keys(now.params).filter(isSourceParam)) {
    const [tree, old] = [filesOfParam(now.params, name), filesOfParam(then.params, name)];
    if (tree === undefined || old === undefined || (await isEdited(tree, old, trees)))
      edited.add(name);
  }
  return edited;
}

async function isEdited(
  tree: FilesRef,
  old: FilesRef,
  { pipelineCid, filesOf }: SourceTrees,
): Promise<boolean> {
  if (tree.details?.digest !== old.details?.digest) return true;
  if (tree.cid === old.cid) return false;
  const files = await filesOf(tree);
  const pipeline = files.find(({ cid }) => cid === pipelineCid);
  if (pipeline === undefined) return true;
  try {
    const without = (ref: FilesRef, list: readonly BlobFile[]): string =>
      digestWithout(pipeline.path, ref, list);
    return without(tree, files) !== without(old, await filesOf(old));
  } catch (error) {
    // Nothing shows any more what the earlier results were made with.
    if (isSkeinError(error, 'BLOB_NOT_FOUND')) return true;
    throw error;
  }
}
