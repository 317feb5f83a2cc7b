/**
 * Determines whether each local blob is needed or pinned. The leader reports which blobs the runs
 * refer to, and local file lists are read to find the files in them. If either step fails, the
 * result is an error for all blobs.
 */
import type { BlobFile, Json } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { StoredBlob } from '../../ports/blobs.ts';
import { TREE_BYTES_MAX } from '../../protocol/limits.ts';
import type { NodeContext } from '../context.ts';
import { attempt, type Flow } from '../flow.ts';
import type { Blobs } from './blobs.ts';
import type { UnrecordedBlob } from './copy-receiver.ts';
import { NEEDS_PER_QUERY_MAX } from './limits.ts';
import { DIVERGED_AHEAD_MS, mergeNeeds, readNeeds, type Need, type NeedsAnswer } from './needs.ts';
import { withoutRun } from './owners.ts';
import { recentMsOf } from './quota.ts';
import { readTree } from './read-tree.ts';
import { isSpentCopy } from './spent.ts';
import type { BlobUsage } from './eviction.ts';

type NeedsQuery = 'blobNeeds' | 'blobOwners';

export interface BlobUsageInit {
  readonly context: NodeContext;
  readonly blobs: Blobs;
  /** Sends a query to the leader. */
  readonly read: (
    query: NeedsQuery,
    argument: Json,
    done: (error: Error | undefined, answer?: Json) => void,
  ) => void;
  /**
   * Returns blobs that are needed but not yet recorded in the log: local artifacts, and copies
   * requested by other nodes.
   */
  readonly unrecorded: () => Iterable<UnrecordedBlob>;
  /** Returns the blobs that are dependency caches, which only speed up later runs. */
  readonly caches: () => ReadonlySet<Cid>;
}

/** For each blob, whether and how runs refer to it, as far as determined yet. */
type Needs = Map<Cid, Need>;

/** The result used when there are no blobs to query. */
const NOBODY_ASKED: NeedsAnswer = { cell: '', founded: 0, now: 0, leaptMs: 0, needs: [] };

export function* blobUsages(
  init: BlobUsageInit,
  query: NeedsQuery = 'blobNeeds',
): Flow<readonly BlobUsage[] | Error> {
  const { context, blobs } = init;
  const list = blobs.list();
  const lost = [...blobs.lost];
  const needs: Needs = new Map();
  const unrecorded = [...init.unrecorded()];
  const startedAt = context.ports.clock.wall();
  const answered = yield* askNeeds(init, query, [...list.map(({ cid }) => cid), ...lost], needs);
  if (answered instanceof Error) return answered;
  const ahead = aheadOf(answered, context.ports.clock.wall());
  const cell = {
    founded: answered.founded + ahead + answered.leaptMs,
    aheadMs: Math.max(0, ahead) + answered.leaptMs,
  };
  // Treat blobs that the log does not record yet as needed. Some may have been recorded during the
  // query, so merge them with the leader's response.
  for (const { cid, tree, copyAgeMs } of unrecorded) {
    if (copyAgeMs !== undefined && isSpentCopy(needs.get(cid)?.spent, copyAgeMs, startedAt))
      continue;
    needs.set(cid, mergeNeeds(needs.get(cid), { live: true, finishedAt: 0, tree }));
  }
  for (const cid of lost) {
    const need = needs.get(cid);
    if (need?.tree === true && need.live) return listGone(blobs, cid, 'it was corrupt');
    blobs.lost.delete(cid);
  }
  const trees = yield* readTrees(init, list, needs);
  if (trees instanceof Error) return trees;
  const { pinned, filesUsedAt } = trees;
  // A client is submitting the same content as an input, so it gets the retention of an upload.
  for (const [cid, { removed, removedAt = Infinity }] of needs)
    if (removed && (blobs.isOffered(cid) || blobs.mayHaveBeenOffered(cid, removedAt)))
      needs.delete(cid);
  // The time of the last use is too coarse to show that a client has just offered a file again.
  for (const [cid, { spent, ...need }] of needs)
    if (spent?.isRetained === true && blobs.isOffered(cid, spent.at)) needs.set(cid, need);
  const caches = init.caches();
  // A diverged cell may have recorded a result that this cell never received, and count on this copy.
  const splitAt = (answered.divergedAt ?? -Infinity) + Math.max(0, ahead) + recentMsOf(context);
  const neededElsewhere: Need = {
    live: false,
    finishedAt: context.ports.clock.wall() + DIVERGED_AHEAD_MS,
    tree: false,
    assumed: true,
    owner: withoutRun('partition'),
  };
  for (const { cid, usedAt } of list)
    if (usedAt <= splitAt && !needs.has(cid) && !caches.has(cid)) needs.set(cid, neededElsewhere);
  return list.map((blob) => ({
    blob: pinned.has(blob.cid) ? { ...blob, pinned: true } : blob,
    need: needs.get(blob.cid),
    ...(caches.has(blob.cid) ? { isCache: true } : {}),
    ...(filesUsedAt.has(blob.cid) && { filesUsedAt: filesUsedAt.get(blob.cid)! }),
    ...cell,
  }));
}

/**
 * Queries the leader about these blobs and adds the results to `needs`. Returns the last response.
 */
function* askNeeds(
  { context, read }: BlobUsageInit,
  query: NeedsQuery,
  names: readonly Cid[],
  needs: Needs,
): Flow<NeedsAnswer | Error> {
  let last: NeedsAnswer | undefined;
  for (let from = 0; from < names.length; from += NEEDS_PER_QUERY_MAX) {
    const cids = names.slice(from, from + NEEDS_PER_QUERY_MAX);
    const answer = yield* attempt<Json | undefined>((done) => read(query, cids, done));
    if (answer instanceof Error)
      return new SkeinError(
        'NO_LEADER',
        `no blobs were removed, because the leader could not be asked which ones are in use (${answer.message})`,
        {},
        { cause: answer },
      );
    const told = understood(cids, answer ?? null);
    if (told instanceof Error) return told;
    if (last !== undefined && told.cell !== last.cell)
      return new SkeinError(
        'NO_LEADER',
        'no blobs were removed, because this node joined another cell while checking which ones are in use',
      );
    const ahead = aheadOf(told, context.ports.clock.wall());
    for (const [cid, need] of told.needs) {
      const spent = need.spent && { spent: { ...need.spent, at: need.spent.at + ahead } };
      needs.set(cid, { ...(need.live ? need : onLocalClock(need, ahead)), ...spent });
    }
    last = told;
  }
  return last ?? NOBODY_ASKED;
}

function onLocalClock(need: Need, aheadMs: number): Need {
  const { finishedAt, removedAt } = need;
  return {
    ...need,
    finishedAt: finishedAt + aheadMs,
    // Log time may have fallen behind only after the deletion, so the earlier reading is the safe one.
    ...(removedAt !== undefined && { removedAt: removedAt + Math.min(0, aheadMs) }),
  };
}

function understood(cids: readonly Cid[], answer: Json): NeedsAnswer | SkeinError {
  try {
    return readNeeds(cids, answer);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return error;
  }
}

interface TreeFacts {
  /** The files that belong to pinned lists. */
  readonly pinned: ReadonlySet<Cid>;
  /** For each list of a deleted run, the last use of any of its local files. */
  readonly filesUsedAt: ReadonlyMap<Cid, number>;
}

/** Reads the local file lists. If a list is needed, its files are added to `needs`. */
function* readTrees(
  { context, blobs }: BlobUsageInit,
  list: readonly StoredBlob[],
  needs: Needs,
): Flow<TreeFacts | Error> {
  const here = new Map(list.map(({ cid, usedAt }) => [cid, usedAt]));
  const filesUsedAt = new Map<Cid, number>();
  const pinned = new Set<Cid>();
  const trees = list.filter(
    (blob) => needs.get(blob.cid)?.tree === true || (blob.pinned && blob.size <= TREE_BYTES_MAX),
  );
  for (const tree of trees) {
    const files = yield* attempt<readonly BlobFile[]>((done) =>
      readTree(context, blobs, tree.cid, done),
    );
    if (files instanceof Error) {
      // A pinned blob can be any file. If it is not a file list, no other blob depends on it.
      if (isSkeinError(files, 'BLOB_INVALID')) continue;
      return listGone(blobs, tree.cid, files.message);
    }
    const need = needs.get(tree.cid);
    const needAt = need && needsOfFiles(need);
    for (const [position, { cid }] of files.entries()) {
      if (!here.has(cid)) continue;
      if (needAt !== undefined) needs.set(cid, mergeNeeds(needs.get(cid), needAt(position)));
      if (tree.pinned) pinned.add(cid);
      if (need?.removed)
        filesUsedAt.set(tree.cid, Math.max(filesUsedAt.get(tree.cid) ?? 0, here.get(cid)!));
    }
  }
  return { pinned, filesUsedAt };
}

/**
 * Starts refetching a missing or corrupt file list, and returns the error that aborts the sweep.
 * Without the list, it is unknown which files it protects, so no blob is removed until the refetch
 * succeeds or fails.
 */
function listGone(blobs: Blobs, cid: Cid, why: string): SkeinError {
  blobs.fetch(cid, (error) => void (error !== undefined && blobs.lost.delete(cid)), {
    urgency: 'background',
  });
  return new SkeinError('BLOB_STORE_FAILED', `the file list ${cid} could not be read: ${why}`, {
    cid,
  });
}

/** Returns how far this node's clock is ahead of the cell's log time; negative if it is behind. */
function aheadOf({ now }: NeedsAnswer, wall: number): number {
  return now === 0 ? 0 : wall - now;
}

/** Returns a function that gives the need of the file at each position of a list. */
function needsOfFiles({ spent, ...list }: Need): (position: number) => Need {
  const needed = { ...list, tree: false };
  if (spent === undefined) return () => needed;
  const { lasting: _lasting, ...file } = needed;
  const held = new Set(spent.held);
  const delivered = { ...file, live: false, spent: { ...spent, held: [] } };
  return (position) => (held.has(position) ? file : delivered);
}
