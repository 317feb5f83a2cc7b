/** Selects the blobs to expire or evict. */
import type { StoredBlob } from '../../ports/blobs.ts';
import { LEFTOVERS_KEPT_MS } from './limits.ts';
import type { Need } from './needs.ts';

export interface BlobUsage {
  readonly blob: StoredBlob;
  readonly need: Need | undefined;
  /** Whether the blob is a dependency cache (`runtime/caches`). Caches are evicted first. */
  readonly isCache?: boolean;
  /**
   * The last use of the files in a deleted run's list. The list stays as long as they do, because
   * nothing else marks them as deleted.
   */
  readonly filesUsedAt?: number;
  /**
   * The creation time of the cell that reported `need`. Like all times in this file, it is
   * converted to this node's clock.
   */
  readonly founded: number;
  /**
   * How many milliseconds of a blob's apparent age are not real, because this node's clock is
   * ahead of the log's clock or the log's clock has jumped forward.
   */
  readonly aheadMs: number;
}

export interface RetentionTimes {
  readonly retentionMs: number;
  /**
   * A blob used within this time is kept even if `retentionMs` is shorter, because the log may not
   * yet record the run or result that needs it.
   */
  readonly recentMs: number;
}

export interface EvictionGoal extends RetentionTimes {
  /** The current wall time in milliseconds. */
  readonly now: number;
  /** The bytes to free. If that is impossible, only expired blobs are removed. */
  readonly bytes: number;
  /** Extra bytes to free if possible, so that the next blob fits without another eviction. */
  readonly slack: number;
  /** Whether blobs are evicted even if they add up to less than `bytes`. */
  readonly isPartial?: boolean;
}

export interface Eviction {
  readonly blob: StoredBlob;
  readonly why: 'expired' | 'quota';
}

/**
 * Whether a user pinned the blob or an unfinished or kept run refers to it. Such a blob is never removed.
 */
export function isPinned({ blob, need }: BlobUsage): boolean {
  return blob.pinned || need?.live === true;
}

/**
 * Returns the start of a blob's retention period: its last use or the end of the last run that
 * refers to it, whichever is later. The period never starts before this cell was created, because
 * an older blob may belong to another cell that this node will rejoin. `aheadMs` keeps a fast or
 * adjusted clock from shortening the period.
 */
function keptSince({ blob, need, founded, aheadMs }: BlobUsage): number {
  return Math.max(blob.usedAt + aheadMs, need?.finishedAt ?? 0, founded);
}

/** Whether a run has delivered or abandoned a file, and nothing has used it since. */
export function isSpentFile({ blob, need }: BlobUsage): boolean {
  return need?.spent !== undefined && !need.tree && blob.usedAt <= need.spent.at;
}

/** Returns the wall time at which the blob expires, in milliseconds. */
export function expiresAt(standing: BlobUsage, { retentionMs, recentMs }: RetentionTimes): number {
  if (standing.need?.spent?.isRetained === false && !standing.need.tree)
    return isSpentFile(standing) ? 0 : standing.blob.usedAt + recentMs;
  if (standing.need?.removed === true)
    return Math.max(standing.blob.usedAt, standing.filesUsedAt ?? 0) + recentMs;
  return Math.max(keptSince(standing) + retentionMs, standing.blob.usedAt + recentMs);
}

/**
 * Whether the blob may belong to another cell that is temporarily unreachable. Such a blob is not
 * evicted.
 */
function isLeftover({ blob, need, founded }: BlobUsage, now: number): boolean {
  const isUnknown = need === undefined || need.assumed === true;
  return isUnknown && blob.usedAt < founded && now < founded + LEFTOVERS_KEPT_MS;
}

function byWorth(a: BlobUsage, b: BlobUsage): number {
  const worth = ({ isCache, need }: BlobUsage): number => (need?.lasting ? 2 : isCache ? 0 : 1);
  return worth(a) - worth(b) || a.blob.usedAt - b.blob.usedAt;
}

/**
 * Selects all expired blobs. If that frees too little, adds unpinned blobs: caches first, then the
 * least recently used, and last the logs that should last as long as their runs.
 */
export function selectEvictions(
  standings: readonly BlobUsage[],
  { now, bytes, slack, isPartial = false, ...times }: EvictionGoal,
): Eviction[] {
  const loose = standings.filter((standing) => !isPinned(standing));
  const expired = loose.filter((standing) => expiresAt(standing, times) <= now);
  const gone = new Set(expired);
  let freed = expired.reduce((sum, { blob }) => sum + blob.size, 0);
  const chosen: Eviction[] = expired.map(({ blob }) => ({ blob, why: 'expired' }));
  if (freed >= bytes) return chosen;
  const others: Eviction[] = [];
  for (const standing of loose.toSorted(byWorth)) {
    if (freed >= bytes + (standing.need?.lasting ? 0 : slack)) break;
    if (
      gone.has(standing) ||
      (isPartial && standing.need?.lasting === true) ||
      standing.blob.size === 0 ||
      (standing.blob.usedAt + times.recentMs > now && !isSpentFile(standing)) ||
      isLeftover(standing, now)
    )
      continue;
    freed += standing.blob.size;
    others.push({ blob: standing.blob, why: 'quota' });
  }
  return freed >= bytes || isPartial ? [...chosen, ...others] : chosen;
}
