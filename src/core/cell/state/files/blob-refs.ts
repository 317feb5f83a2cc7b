/**
 * Lists the blobs that a run refers to. `rootsOf` is the only such list: retention, repair and
 * backups all derive from it (`runtime/blobs/roots.ts`).
 */
import type { NodeId } from '../../../lib/ids.ts';
import { isWorkerHolder } from '../../../lib/worker-ids.ts';
import { isSpent } from './delivery.ts';
import { blobsOfLog } from './execution-log.ts';
import {
  blobsOf,
  blobsOfOutcome,
  listBlobsOf,
  submittedBlobs,
  type BlobRef,
} from '../../spec/files/files.ts';
import type { FilesRef, LogRef, RunSpec } from '../../spec/types.ts';
import { isFinal, type ModuleRecord, type RunRecord } from '../state.ts';
import { packsOfRun } from '../packs/refs.ts';

/** The pseudo module index for the files that were submitted with a run. */
export const SUBMITTED = -1;

export interface BlobRoot extends BlobRef {
  /** The size of the file, or the total size of the files in a file list. */
  readonly size: number;
  /**
   * The number of files that the blob represents; 0 for the blob that holds a list's permissions,
   * and for a list of files on a share.
   */
  readonly files: number;
  /** The nodes that have or had the blob, according to the log. */
  readonly holders: readonly NodeId[];
  /** Set for a result pack, which is kept as long as its run, whatever the retention of files. */
  readonly isPack?: true;
  /** Set for an artifact of a result that is in the cache. */
  readonly isCached?: true;
  /** Set for a log, its index, a summary or the log of a service. */
  readonly isLog?: true;
  /** Set for the checkpoint of an unfinished module, which the next checkpoint replaces. */
  readonly isTransient?: true;
}

/**
 * Returns the blobs that must be kept for one part of a run.
 * @param index A module index or SUBMITTED. A module index selects that module's artifacts, logs
 * and checkpoint (from which a rerun resumes). SUBMITTED selects the run's source files, file
 * parameters, bundles and result packs.
 */
export function rootsOf(run: RunRecord, index: number): BlobRoot[] {
  if (index === SUBMITTED) return [...submittedWith(run.spec), ...ofPacks(run)];
  const module = run.modules[index];
  if (module === undefined) return [];
  const { outcome, executions, checkpoint, holders, nodeId, phase } = module;
  const leftNothing = outcome?.files === undefined && outcome?.log === undefined;
  if (leftNothing && checkpoint === null && executions.length === 0) return [];
  const executor = nodeId === '' ? [] : isWorkerHolder(nodeId) ? holders : [nodeId];
  const nodes = phase === 'succeeded' || holders.length > 1 ? holders : executor;
  const artifacts = Object.entries(outcome?.files ?? {}).flatMap(([output, ref]) =>
    isSpent(outcome!, output) ? ofList(ref, nodes) : ofFiles(ref, nodes),
  );
  const blobs = module.cacheKey === '' ? artifacts : artifacts.map(asCached);
  if (outcome?.log !== undefined) blobs.push(...ofLog(outcome.log, executor));
  for (const { log, nodeId: node } of executions)
    if (log !== null) blobs.push(...ofLog(log, isWorkerHolder(node) ? [] : [node]));
  if (checkpoint !== null)
    for (const blob of ofFiles(checkpoint.files, executor))
      blobs.push(isFinal(phase) ? blob : { ...blob, isTransient: true });
  return blobs;
}

function asCached(blob: BlobRoot): BlobRoot {
  return { ...blob, isCached: true };
}

export function submittedWith(spec: RunSpec): BlobRoot[] {
  return [...submittedBlobs(spec)].flatMap((ref) => ofFiles(ref, []));
}

function ofPacks(run: RunRecord): BlobRoot[] {
  return Array.from(packsOfRun(run), ([cid, size]) => ({
    cid,
    tree: false,
    size,
    files: 1,
    holders: [],
    isPack: true,
  }));
}

function ofFiles(ref: FilesRef, holders: readonly NodeId[]): BlobRoot[] {
  return Array.from(blobsOf(ref), ({ cid, tree }) =>
    cid === ref.cid && ref.share === undefined
      ? { cid, tree, size: ref.size, files: ref.count, holders }
      : { cid, tree, size: 0, files: 0, holders },
  );
}

function ofList(ref: FilesRef, holders: readonly NodeId[]): BlobRoot[] {
  return listBlobsOf(ref).map((blob) => ({ ...blob, size: 0, files: 0, holders }));
}

function ofLog(log: LogRef, holders: readonly NodeId[]): BlobRoot[] {
  return blobsOfLog(log).map(({ cid, size }) => ({
    cid,
    tree: false,
    size,
    files: 1,
    holders,
    isLog: true,
  }));
}

/**
 * Yields every blob that a run's record refers to, possibly more than once. These blobs, and the
 * files listed by the trees among them, are all that the run can still need or serve.
 */
export function* blobRefs(run: RunRecord): Generator<BlobRef> {
  for (let index = SUBMITTED; index < run.modules.length; index++)
    yield* rootsOf(run, index).map(refOf);
}

/**
 * Yields the blobs that a run's modules produced. Blobs submitted with the run are excluded,
 * because they belong to the user.
 */
export function* producedBlobRefs(run: RunRecord): Generator<BlobRef> {
  for (const index of run.modules.keys()) yield* rootsOf(run, index).map(refOf);
  yield* ofPacks(run).map(refOf);
}

/** Yields the artifacts of those results of a run that are in the cache. */
export function* cachedBlobRefs({ modules }: RunRecord): Generator<BlobRef> {
  for (const { cacheKey, outcome } of modules) if (cacheKey !== '') yield* blobsOfOutcome(outcome);
}

function refOf({ cid, tree }: BlobRoot): BlobRef {
  return { cid, tree };
}

/**
 * Yields the log blobs of a module's executions. A log is a blob only if it is longer than the tail
 * kept in the state.
 */
export function* logRefs({ outcome, executions }: ModuleRecord): Generator<BlobRef> {
  for (const { cid } of blobsOfLog(outcome?.log)) yield { cid, tree: false };
  for (const { log } of executions)
    for (const { cid } of blobsOfLog(log)) yield { cid, tree: false };
}
