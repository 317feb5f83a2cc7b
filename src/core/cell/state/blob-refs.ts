/** Lists the blobs that a run refers to. */
import { blobsOf, blobsOfOutcome, broughtFiles, type BlobRef } from '../spec/files.ts';
import type { ModuleRecord, RunRecord } from './state.ts';

/**
 * Every blob that the cell's record of a run names, some more than once. What such a run may still need, or shall give to
 * whoever asks, is these blobs and the files that the trees among them list.
 */
export function* blobRefs(run: RunRecord): Generator<BlobRef> {
  for (const files of broughtFiles(run.spec)) yield* blobsOf(files);
  yield* madeBlobRefs(run);
}

/** Of these what its modules left: what came with it is its user's. */
export function* madeBlobRefs(run: RunRecord): Generator<BlobRef> {
  for (const module of run.modules) yield* moduleBlobRefs(module);
}

/** Of what one module left: files, logs of its executions, and what its next one begins with. */
function* moduleBlobRefs(module: ModuleRecord): Generator<BlobRef> {
  const { outcome, checkpoint } = module;
  if (checkpoint !== null) yield* blobsOf(checkpoint.files);
  yield* blobsOfOutcome(outcome);
  yield* logRefs(module);
}

/** What its executions printed, when that is more than the log of the cell keeps. */
export function* logRefs({ outcome, executions }: ModuleRecord): Generator<BlobRef> {
  if (outcome?.log !== undefined) yield { cid: outcome.log.cid, tree: false };
  for (const { log } of executions) if (log !== null) yield { cid: log.cid, tree: false };
}
