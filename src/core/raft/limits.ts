/** Limits and fixed delays of the Raft core. */
import type { Config } from './types.ts';

/** Maximum number of entries in one Append. */
export const APPEND_ENTRIES_MAX = 1024;
/**
 * Maximum payload of one Append. It is kept small because heartbeats queue behind an Append on a
 * slow link. An entry that exceeds the limit is sent alone.
 */
export const APPEND_BYTES_MAX = 256 * 1024;
/** Maximum number of non-empty Appends that one follower may leave unacknowledged. */
export const INFLIGHT_APPENDS_MAX = 64;
/**
 * Maximum unacknowledged payload per follower, which bounds the send queue to a stalled follower.
 */
export const INFLIGHT_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The initial and minimum limit on unacknowledged bytes per follower. The limit stays this low on
 * slow links, and grows once replies show that the link is fast.
 */
export const INFLIGHT_BYTES_MIN = 256 * 1024;
/** Maximum size of a command. A larger Submit is split into parts. */
export const ENTRY_BYTES_MAX = 256 * 1024;
/** Maximum size of the leader's uncommitted entries. Beyond it, `propose` is refused. */
export const UNCOMMITTED_BYTES_MAX = 64 * 1024 * 1024;
/**
 * How much of the log is kept from before a snapshot, so that a slightly lagging follower does not
 * need the snapshot.
 */
export const COMPACTED_TAIL_ENTRIES_MAX = 1024;
export const COMPACTED_TAIL_BYTES_MAX = 4 * 1024 * 1024;
/**
 * While a follower is catching up, more of the log is kept from before a snapshot: up to 64 times
 * COMPACTED_TAIL_ENTRIES_MAX entries, or 64 MiB. Otherwise a follower on a slow link would need one
 * snapshot after another.
 */
export const CATCH_UP_TAIL_FACTOR = 64;
export const CATCH_UP_TAIL_BYTES_MAX = 64 * 1024 * 1024;
/**
 * If a follower has not replied for this many election timeouts, compaction no longer keeps extra
 * entries for it.
 */
export const CATCH_UP_SILENT_FACTOR = 4;
/** Maximum number of ReadIndex requests waiting for a quorum. */
export const READS_PENDING_MAX = 4096;
/** Maximum number of PreVote requests that a node postpones while it redials the leader. */
export const HELD_PRE_VOTES_MAX = 16;
/** Maximum number of peers tracked as `down` or `gone`. */
export const BROKEN_LINKS_MAX = 64;
/**
 * Maximum number of standbys: two spares, plus the four that await promotion when a cell grows from
 * 1 to 5 voters.
 */
export const STANDBYS_MAX = 6;
/** Number of standbys to keep in addition to those awaiting promotion. */
export const SPARE_STANDBYS = 2;
/** Maximum number of evicted member IDs. Each one takes space in every configuration entry. */
export const REMOVED_MAX = 1024;
/**
 * The legal sizes of a voter set, which are never even (invariant S9).
 */
export const VOTER_COUNTS: readonly number[] = [1, 3, 5];

/**
 * The delay after a failed election is uniform in [RETRY_MIN_MS, RETRY_MAX_MS) (rule 7 in
 * src/core/raft/README.md).
 */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 400;
/**
 * When the leader is lost, the voters start their campaigns one after another at this interval
 * (rule 11 in src/core/raft/README.md). Two candidates split the vote only if a message takes
 * longer than this.
 */
export const TURN_MS = 50;
/**
 * Maximum random delay added to a voter's scheduled campaign. It separates two voters that compute
 * the same start time because their configurations differ (rule 11 in src/core/raft/README.md).
 */
export const TURN_SPREAD_MS = 10;
/**
 * Delay before the first campaign after the leader's process is found to be gone, so that the other
 * voters can notice too (rule 8 in src/core/raft/README.md).
 */
export const LOST_LEADER_WAIT_MS = 10;
/**
 * Delay after a failed PreVote when the leader's process is known to be gone (rule 8 in
 * src/core/raft/README.md).
 */
export const LOST_LEADER_RETRY_MS = 50;

/** Fixed overhead of an entry on the wire and in memory, counted towards the byte limits. */
const ENTRY_OVERHEAD_BYTES = 32;
const CONFIG_MEMBER_BYTES = 96;

export function entryBytes(entry: { readonly data: Uint8Array; readonly config?: Config }): number {
  const config = entry.config;
  const members =
    config === undefined
      ? 0
      : config.voters.length +
        config.outgoing.length +
        config.standbys.length +
        config.removed.length;
  return ENTRY_OVERHEAD_BYTES + entry.data.length + members * CONFIG_MEMBER_BYTES;
}

/** An election that comes more election timeouts than this after the last leader skips terms. */
export const FAILOVER_TIMEOUTS_MAX = 3;
/** Such an election reuses a given forgotten term with a probability of one in this many. */
export const SKIPPED_TERMS_MAX = 2 ** 16;
