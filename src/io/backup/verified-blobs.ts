/** Gives a backup the intact copies of its blobs, from this node or else from another. */
import type { Cid } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import { run } from '../../runtime/flow.ts';
import type { NodeRuntime } from '../../runtime/node-runtime.ts';
import type { NodeBlobs } from '../blobs/node-blobs.ts';
import { PACKED_BYTES_MAX } from '../blobs/pack.ts';

/** The number of blobs that the other nodes are asked about at once. */
const BLOBS_PER_QUERY = 500;
/** The number of blobs that are fetched from other nodes concurrently. */
const BLOBS_PER_FETCH = 16;
/** A group of small blobs ends when it reaches this number, or this size. */
const BLOBS_PER_GROUP = 256;
const GROUP_BYTES = 4 * 1024 * 1024;

export interface BlobSource {
  readonly runtime: NodeRuntime;
  readonly blobs: NodeBlobs;
}

export interface ReadBlob {
  readonly cid: Cid;
  readonly bytes: Uint8Array;
}

/**
 * Yields the small blobs of this node in groups, each read once and verified in memory. Then yields
 * the CID of every other blob that is ready to be read. Skips those that no reachable node has intact.
 * @param damaged Receives the blobs of which a copy was damaged or could not be read.
 */
export async function* verifiedBlobs(
  source: BlobSource,
  cids: readonly Cid[],
  damaged: Set<Cid>,
  signal: AbortSignal,
): AsyncGenerator<ReadBlob[] | Cid> {
  const { blobs } = source.runtime;
  const read = (cid: Cid): Promise<ReadBlob[]> =>
    new Promise((resolve) =>
      blobs.readWhole(cid, (_error, bytes) => {
        if (bytes === undefined) damaged.add(cid);
        resolve(bytes === undefined ? [] : [{ cid, bytes }]);
      }),
    );
  const unread = new Set(cids);
  for (const group of smallGroups(cids, (cid) => blobs.get(cid)?.size)) {
    signal.throwIfAborted();
    const intact = (await Promise.all(group.map(read))).flat();
    for (const { cid } of intact) unread.delete(cid);
    if (intact.length > 0) yield intact;
  }
  yield* fetched(source, [...unread], damaged, signal);
}

/** @param sizeOf Returns undefined for a blob that this node lacks. */
function* smallGroups(
  cids: readonly Cid[],
  sizeOf: (cid: Cid) => number | undefined,
): Generator<Cid[]> {
  const group: Cid[] = [];
  let bytes = 0;
  for (const cid of cids) {
    const size = sizeOf(cid);
    if (size === undefined || size > PACKED_BYTES_MAX) continue;
    group.push(cid);
    bytes += size;
    if (group.length < BLOBS_PER_GROUP && bytes < GROUP_BYTES) continue;
    yield group.splice(0);
    bytes = 0;
  }
  yield group;
}

/** Verifies the blobs on disk, and fetches those that this node then lacks. */
async function* fetched(
  { runtime, blobs }: BlobSource,
  cids: readonly Cid[],
  damaged: Set<Cid>,
  signal: AbortSignal,
): AsyncGenerator<Cid> {
  const fetch = (cid: Cid): Promise<Cid[]> =>
    blobs.fetch(cid, { signal }).then(
      () => [cid],
      (error: unknown) => {
        if (isSkeinError(error, 'BLOB_DISK_FULL')) return [cid];
        if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
        // A node has reported a copy, but could not deliver it.
        damaged.add(cid);
        return [];
      },
    );
  const scrub = (cid: Cid): Promise<void> =>
    new Promise((resolve) =>
      runtime.blobs.scrub(cid, (fits) => {
        if (!fits) damaged.add(cid);
        resolve();
      }),
    );
  for (const asked of batches(cids, BLOBS_PER_QUERY)) {
    // Even a recently hashed file is checked, because the backup may become its only copy.
    for (const batch of batches(asked, BLOBS_PER_FETCH)) {
      signal.throwIfAborted();
      await Promise.all(batch.filter((cid) => runtime.blobs.get(cid) !== undefined).map(scrub));
    }
    // Ask first, because a fetch searches for a long time before it gives up on an expired file.
    const unseen = await new Promise<readonly Cid[]>((done) =>
      run(runtime.blobs.inventories.unseen(blobs.missing(asked)), { done }),
    );
    const available = asked.filter((cid) => !unseen.includes(cid));
    for (const batch of batches(available, BLOBS_PER_FETCH))
      yield* (await Promise.all(batch.map(fetch))).flat();
  }
}

function* batches<T>(items: readonly T[], size: number): Generator<readonly T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}
