/** Lists the blobs that a run needs for as long as it is kept: to download its results, and to rerun it. */
import { blobsOf, broughtFiles, type BlobRef } from '../../core/cell/spec/files.ts';
import { isFinal, type RunRecord } from '../../core/cell/state/state.ts';
import type { FilesRef, LogRef } from '../../core/cell/spec/types.ts';
import type { NodeId } from '../../core/lib/ids.ts';

/** Stands in the place of a module for the files that were submitted with a run. */
export const SUBMITTED = -1;

export interface RetainedBlob extends BlobRef {
  /** Bytes of the file, or of all files of a list. */
  readonly size: number;
  /** How many files it stands for. The blob with the permissions of a list counts as none. */
  readonly files: number;
  /** Nodes that the log says have it, or had it. */
  readonly holders: readonly NodeId[];
}

/**
 * @param index the position of a module, for its artifacts, its logs and the checkpoint that a
 * rerun resumes from; or SUBMITTED, for source files, file parameters and bundles.
 */
export function retainedBy(run: RunRecord, index: number): RetainedBlob[] {
  if (index === SUBMITTED) return [...broughtFiles(run.spec)].flatMap((ref) => ofFiles(ref, []));
  const module = run.modules[index];
  if (module === undefined) return [];
  const { outcome, executions, checkpoint, holders, nodeId, phase } = module;
  const executor = nodeId === '' ? [] : [nodeId];
  const blobs = Object.values(outcome?.files ?? {}).flatMap((ref) =>
    ofFiles(ref, phase === 'succeeded' ? holders : executor),
  );
  if (outcome?.log !== undefined) blobs.push(ofLog(outcome.log, executor));
  for (const { log, nodeId: node } of executions) if (log !== null) blobs.push(ofLog(log, [node]));
  if (checkpoint !== null && isFinal(phase)) blobs.push(...ofFiles(checkpoint.files, executor));
  return blobs;
}

function ofFiles(ref: FilesRef, holders: readonly NodeId[]): RetainedBlob[] {
  return Array.from(blobsOf(ref), ({ cid, tree }) =>
    cid === ref.cid
      ? { cid, tree, size: ref.size, files: ref.count, holders }
      : { cid, tree, size: 0, files: 0, holders },
  );
}

function ofLog({ cid, size }: LogRef, holders: readonly NodeId[]): RetainedBlob {
  return { cid, tree: false, size, files: 1, holders };
}
