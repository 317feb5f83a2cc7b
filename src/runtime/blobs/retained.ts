/**
 * Lists the blobs that a retained run needs so that its results can be downloaded and it can be
 * rerun.
 */
import { blobsOfLog } from '../../core/cell/state/execution-log.ts';
import { blobsOf, submittedBlobs, type BlobRef } from '../../core/cell/spec/files.ts';
import { isFinal, type RunRecord } from '../../core/cell/state/state.ts';
import type { FilesRef, LogRef, RunSpec } from '../../core/cell/spec/types.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { isWorkerHolder } from '../../core/lib/worker-ids.ts';
import { packsOfRun } from '../../core/cell/state/packs/refs.ts';

/** The pseudo module index for the files that were submitted with a run. */
export const SUBMITTED = -1;

export interface RetainedBlob extends BlobRef {
  /** The size of the file, or the total size of the files in a file list. */
  readonly size: number;
  /**
   * The number of files that the blob represents; 0 for the blob that holds a list's permissions.
   */
  readonly files: number;
  /** The nodes that have or had the blob, according to the log. */
  readonly holders: readonly NodeId[];
  /** Set for a result pack, which is kept as long as its run, whatever the retention of files. */
  readonly isPack?: true;
}

/**
 * Returns the blobs that must be kept for one part of a run.
 * @param index A module index or SUBMITTED. A module index selects that module's artifacts, logs
 * and checkpoint (from which a rerun resumes). SUBMITTED selects the run's source files, file
 * parameters, bundles and result packs.
 */
export function retainedBy(run: RunRecord, index: number): RetainedBlob[] {
  if (index === SUBMITTED) return [...submittedWith(run.spec), ...ofPacks(run)];
  const module = run.modules[index];
  if (module === undefined) return [];
  const { outcome, executions, checkpoint, holders, nodeId, phase } = module;
  const leftNothing = outcome?.files === undefined && outcome?.log === undefined;
  if (leftNothing && checkpoint === null && executions.length === 0) return [];
  const executor = nodeId === '' ? [] : isWorkerHolder(nodeId) ? holders : [nodeId];
  const blobs = Object.values(outcome?.files ?? {}).flatMap((ref) =>
    ofFiles(ref, phase === 'succeeded' ? holders : executor),
  );
  if (outcome?.log !== undefined) blobs.push(...ofLog(outcome.log, executor));
  for (const { log, nodeId: node } of executions)
    if (log !== null) blobs.push(...ofLog(log, isWorkerHolder(node) ? [] : [node]));
  if (checkpoint !== null && isFinal(phase)) blobs.push(...ofFiles(checkpoint.files, executor));
  return blobs;
}

export function submittedWith(spec: RunSpec): RetainedBlob[] {
  return [...submittedBlobs(spec)].flatMap((ref) => ofFiles(ref, []));
}

function ofPacks(run: RunRecord): RetainedBlob[] {
  return Array.from(packsOfRun(run), ([cid, size]) => ({
    cid,
    tree: false,
    size,
    files: 1,
    holders: [],
    isPack: true,
  }));
}

function ofFiles(ref: FilesRef, holders: readonly NodeId[]): RetainedBlob[] {
  return Array.from(blobsOf(ref), ({ cid, tree }) =>
    cid === ref.cid
      ? { cid, tree, size: ref.size, files: ref.count, holders }
      : { cid, tree, size: 0, files: 0, holders },
  );
}

function ofLog(log: LogRef, holders: readonly NodeId[]): RetainedBlob[] {
  return blobsOfLog(log).map(({ cid, size }) => ({ cid, tree: false, size, files: 1, holders }));
}
