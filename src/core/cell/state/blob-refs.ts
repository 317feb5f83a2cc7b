/** Lists the blobs that a run refers to. */
import { blobsOfLog } from './execution-log.ts';
import { blobsOf, blobsOfOutcome, submittedBlobs, type BlobRef } from '../spec/files.ts';
import type { ModuleRecord, RunRecord } from './state.ts';
import { packsOfRun } from './packs/refs.ts';

/**
 * Yields every blob that a run's record refers to, possibly more than once. These blobs, and the
 * files listed by the trees among them, are all that the run can still need or serve.
 */
export function* blobRefs(run: RunRecord): Generator<BlobRef> {
  for (const files of submittedBlobs(run.spec)) yield* blobsOf(files);
  yield* producedBlobRefs(run);
}

/**
 * Yields the blobs that a run's modules produced. Blobs submitted with the run are excluded,
 * because they belong to the user.
 */
export function* producedBlobRefs(run: RunRecord): Generator<BlobRef> {
  for (const module of run.modules) yield* moduleBlobRefs(module);
  for (const cid of packsOfRun(run).keys()) yield { cid, tree: false };
}

/** Yields the blobs of one module: its checkpoint, its outputs and the logs of its executions. */
function* moduleBlobRefs(module: ModuleRecord): Generator<BlobRef> {
  const { outcome, checkpoint } = module;
  if (checkpoint !== null) yield* blobsOf(checkpoint.files);
  yield* blobsOfOutcome(outcome);
  yield* logRefs(module);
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
