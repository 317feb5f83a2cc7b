/** Groups a node's files by the run and the reason that hold them. */
import type { Holding } from '../../protocol/blobs/blob-codec.ts';
import { HOLDINGS_MAX, NAME_LENGTH_MAX } from '../../protocol/limits.ts';
import { holdReasons, type HoldReason } from '../../records/disk-usage.ts';
import { expiresAt, type BlobUsage, type RetentionTimes } from '../blobs/eviction.ts';

/** The reasons that end at a known time. */
const TIMED: ReadonlySet<HoldReason> = new Set([
  'retained-run',
  'cache',
  'deleted-run',
  'unreferenced',
]);

/** A copy is confirmed after its last use, which is recorded to a tenth of the grace period. */
const COPY_GRACE_FACTOR = 1.1;

/** @param now The wall time in milliseconds. */
export function holdingOf(usage: BlobUsage, times: RetentionTimes, now: number): Holding {
  const { blob, need } = usage;
  const isDeleted = need?.owner?.reason === 'deleted-run';
  // A new copy counts as live during its grace period, which hides that its run was deleted.
  const copyEndsAt = blob.usedAt + times.recentMs * COPY_GRACE_FACTOR;
  const endsAt = isDeleted && need.live ? copyEndsAt : expiresAt(usage, times);
  const leftMs = Math.min(Math.ceil(endsAt - now), Number.MAX_SAFE_INTEGER);
  const reason = reasonOf(usage, leftMs <= 0);
  return {
    reason,
    runId: need?.owner?.runId ?? '',
    name: need?.owner?.name.slice(0, NAME_LENGTH_MAX) ?? '',
    bytes: blob.size,
    leftMs: TIMED.has(reason) ? leftMs : 0,
  };
}

function reasonOf(usage: BlobUsage, isOver: boolean): HoldReason {
  if (usage.blob.pinned) return 'pinned';
  const reason = usage.need?.owner?.reason ?? reasonWithoutOwner(usage);
  if (!isOver) return reason;
  if (usage.need?.live !== true) return 'expired';
  return TIMED.has(reason) ? 'in-transit' : reason;
}

/** Covers the blobs of no run. */
function reasonWithoutOwner({ need, isCache }: BlobUsage): HoldReason {
  if (need === undefined) return isCache === true ? 'cache' : 'unreferenced';
  if (need.live) return 'in-transit';
  if (need.lasting) return 'run-record';
  return need.removed ? 'deleted-run' : 'retained-run';
}

/** Adds up holdings, largest first. Past HOLDINGS_MAX, the smallest keep only their reason. */
export function summarise(holdings: readonly Holding[]): Holding[] {
  const groups = addUp(holdings);
  if (groups.length <= HOLDINGS_MAX) return groups;
  const named = HOLDINGS_MAX - holdReasons.length;
  const others = groups.slice(named).map((group) => ({ ...group, runId: '', name: '' }));
  return addUp([...groups.slice(0, named), ...others]);
}

function addUp(holdings: readonly Holding[]): Holding[] {
  const groups = new Map<string, Holding>();
  for (const holding of holdings) {
    const key = `${holding.reason} ${holding.runId}`;
    const { bytes = 0, leftMs = 0 } = groups.get(key) ?? {};
    groups.set(key, {
      ...holding,
      bytes: bytes + holding.bytes,
      leftMs: Math.max(leftMs, holding.leftMs),
    });
  }
  return [...groups.values()].toSorted((a, b) => b.bytes - a.bytes);
}
