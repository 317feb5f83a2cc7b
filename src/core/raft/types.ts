/**
 * Data types of the Raft core: log entries, configurations, messages, inputs and effects. All times
 * are monotonic milliseconds on the node that records them. See src/core/raft/README.md.
 */
import type { LogIndex, MemberId, Term } from '../lib/ids.ts';
import type { Mutants } from '../lib/mutants.ts';
import type { RaftMutant } from './mutants.ts';

export type EntryKind = 'genesis' | 'noop' | 'config' | 'command';

/**
 * A log entry. `config` is set for `genesis` and `config` entries and takes effect as soon as the
 * entry is appended.
 */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly config?: Config;
  /** The encoded command for the kinds `command` and `genesis`; empty for the others. */
  readonly data: Uint8Array;
}

/**
 * The membership of a cell: voters, standbys and evicted members. The configuration is joint while
 * `outgoing` is not empty. Votes and commits then need a majority of both `voters` and `outgoing`.
 */
export interface Config {
  readonly voters: readonly MemberId[];
  readonly outgoing: readonly MemberId[];
  /** Members that receive the log but do not vote: at most 2, plus those awaiting promotion. */
  readonly standbys: readonly MemberId[];
  /** IDs of evicted members, which are rejected permanently. This list only grows. */
  readonly removed: readonly MemberId[];
}

export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | '';
}

export interface SnapshotMeta {
  readonly index: LogIndex;
  readonly term: Term;
  readonly config: Config;
}

export type RaftMessage = { readonly term: Term } & (
  | {
      /** `term` is the term that the sender would campaign in. */

      readonly type: 'preVote';
      readonly lastIndex: LogIndex;
      readonly lastTerm: Term;
      readonly lostLeader: boolean;
    }
  /** `term` is the responder's own term, and `requestTerm` echoes the term of the request. */
  | { readonly type: 'preVoteReply'; readonly requestTerm: Term; readonly granted: boolean }
  | {
      readonly type: 'vote';
      readonly lastIndex: LogIndex;
      readonly lastTerm: Term;
      readonly transfer: boolean;
    }
  | { readonly type: 'voteReply'; readonly granted: boolean }
  /**
   * Replicates entries, or serves as a heartbeat if `entries` is empty. The reply echoes `sentAt`
   * (the leader's clock) and `round` (a counter that the leader increments for every Append).
   */
  | {
      readonly type: 'append';
      readonly prevIndex: LogIndex;
      readonly prevTerm: Term;
      readonly entries: readonly Entry[];
      readonly commit: LogIndex;
      readonly sentAt: number;
      readonly round: number;
    }
  /**
   * If `ok`, `index` is prevIndex plus the number of entries in the acknowledged Append (rule 10 in
   * src/core/raft/README.md). Otherwise `index` is a hint for where the logs may still match, and
   * `hintTerm` is the term at that index. `sentAt` and `round` are 0 in replies to a snapshot or to
   * an Append of an earlier term.
   */
  | {
      readonly type: 'appendReply';
      readonly ok: boolean;
      readonly index: LogIndex;
      readonly hintTerm: Term;
      readonly sentAt: number;
      readonly round: number;
    }
  /**
   * Asks the recipient to start an election immediately, but only if its log has the entry at
   * `lastIndex` with `lastTerm`. That entry may still be in transit.
   */
  | { readonly type: 'timeoutNow'; readonly lastIndex: LogIndex; readonly lastTerm: Term }
);

export interface RaftTiming {
  /**
   * The heartbeat interval.
   * @default 100
   */
  readonly heartbeatMs: number;
  /**
   * The election timeout. A leader counts as alive for this long after its last message. Members
   * that know no leader campaign after one to two timeouts.
   * @default 1000
   */
  readonly electionMs: number;
  /**
   * How long the leader may keep planning claims after sending an Append that a quorum
   * acknowledged.
   * @default 900
   */
  readonly plannerLeaseMs: number;
}

/**
 * The state of the connection to a peer. `down`: the last connection closed and the redial is
 * pending. `gone`: the redial was refused or reached a process with a new bootId.
 */
export type LinkState = 'up' | 'down' | 'gone';

export type RaftInput = { readonly now: number } & (
  | {
      /** With `idle`, a leader whose followers respond sends fewer heartbeats. */
      readonly type: 'tick';
      readonly idle?: boolean;
    }
  | { readonly type: 'message'; readonly from: MemberId; readonly message: RaftMessage }
  /** Appends commands on the leader. The result is an `appended` or `refused` effect. */
  | { readonly type: 'propose'; readonly commands: readonly Uint8Array[] }
  /**
   * Starts a membership change on the leader. The core appends the joint entry, and the final entry
   * once the joint one is committed.
   */
  | {
      readonly type: 'proposeConfig';
      readonly voters: readonly MemberId[];
      readonly standbys: readonly MemberId[];
      readonly removed: readonly MemberId[];
    }
  /** Reports that all persist effects up to `sequence` are synced. */
  | { readonly type: 'persisted'; readonly sequence: number }
  /**
   * Requests a linearizable read on the leader. The result is a `readReady` or `readFailed` effect.
   */
  | { readonly type: 'readIndex'; readonly id: number }
  | { readonly type: 'transfer'; readonly target: MemberId }
  | { readonly type: 'link'; readonly peer: MemberId; readonly state: LinkState }
  /**
   * Reports that a snapshot at `meta.index` is synced to disk, so the log before it may be dropped.
   */
  | { readonly type: 'compacted'; readonly meta: SnapshotMeta }
  /**
   * Reports that a snapshot from a leader has been received and verified, but not installed. The
   * core either installs it with a `persist` effect or discards it.
   */
  | {
      readonly type: 'snapshotArrived';
      readonly from: MemberId;
      readonly term: Term;
      readonly meta: SnapshotMeta;
    }
  /**
   * Steps down and suspends campaigning until `resume`, for at most two election timeouts. Used
   * after a system suspend or a disk stall.
   */
  | { readonly type: 'stepDown'; readonly reason: string }
  /**
   * Sets how long a leader may be silent, or be without a quorum, before it is given up. The runtime
   * raises this above `RaftTiming.electionMs` while the node is short of CPU.
   */
  | { readonly type: 'patience'; readonly ms: number }
  /** Allows campaigning again after `stepDown`. */
  | { readonly type: 'resume' }
  /**
   * Makes the only voter continue to lead in a new term, which begins with `command`. Any other
   * member ignores it.
   */
  | { readonly type: 'renewTerm'; readonly command: Uint8Array }
  /** Reports that an earlier process knew the log to be committed up to `index`. */
  | { readonly type: 'committedEarlier'; readonly index: LogIndex }
);

/**
 * A change to the log, applied in this order: reset to `snapshot`, store `hard`, drop the entries
 * after `truncateAfter`, append `entries`.
 */
export interface LogBatch {
  readonly hard?: HardState;
  readonly snapshot?: SnapshotMeta;
  readonly truncateAfter?: LogIndex;
  readonly entries: readonly Entry[];
}

export interface Outgoing {
  readonly to: MemberId;
  readonly message: RaftMessage;
}

export type RaftEffect =
  /**
   * Write and sync in this order: install `snapshot` (already stored by the runtime) and reset the
   * log to it, write `hard`, drop all entries after `truncateAfter`, and append `entries`. Then
   * send `messages` and report back with `persisted`. Sequence numbers are consecutive. An effect
   * may contain only messages, which then wait for all earlier writes.
   */
  | (LogBatch & {
      readonly type: 'persist';
      readonly sequence: number;
      readonly messages: readonly Outgoing[];
    })
  /** Send a message immediately, without waiting for a sync. */
  | { readonly type: 'send'; readonly to: MemberId; readonly message: RaftMessage }
  /** The commit index advanced to `index`. Read the entries with `raft.entry(i)`. */
  | { readonly type: 'commit'; readonly index: LogIndex }
  | {
      readonly type: 'appended';
      readonly first: LogIndex;
      readonly count: number;
      readonly term: Term;
    }
  | { readonly type: 'refused'; readonly reason: string }
  | { readonly type: 'readReady'; readonly id: number; readonly index: LogIndex }
  | { readonly type: 'readFailed'; readonly id: number }
  /** Stream the newest snapshot to a follower that needs entries that were compacted. */
  | { readonly type: 'sendSnapshot'; readonly to: MemberId }
  /**
   * Check whether this peer's process is still running, and report the result with a `link` input.
   */
  | { readonly type: 'redial'; readonly peer: MemberId }
  | {
      readonly type: 'role';
      readonly role: Role;
      readonly term: Term;
      readonly leader: MemberId | '';
    }
  /** The disk of `member` appears to be rolled back or cloned, so that member should be evicted. */
  | { readonly type: 'alarm'; readonly member: MemberId; readonly reason: string }
  /**
   * The log of `leader` lacks an entry that is committed here, so the cell has two histories. This
   * member keeps its own, and does not follow that leader.
   */
  | { readonly type: 'contradicted'; readonly leader: MemberId };

/**
 * Sizes of this member's in-memory structures other than the log. Each has a bound in `limits.ts`
 * (invariant S26).
 */
export interface RaftLoad {
  /** Size of the entries that this leader has appended but not committed. */
  readonly uncommittedBytes: number;
  /** The largest number of unacknowledged Appends to any one follower. */
  readonly inflightAppends: number;
  readonly inflightBytes: number;
  readonly reads: number;
  readonly heldPreVotes: number;
  readonly brokenLinks: number;
  /** Number of entries kept from before the snapshot. */
  readonly tailEntries: number;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface RaftInit {
  readonly self: MemberId;
  readonly timing: RaftTiming;
  /** Returns a uniform random number in [0, 1), deterministic for a given seed. */
  readonly random: () => number;
  readonly now: number;
  readonly hard: HardState;
  /** The newest snapshot. If there is none, pass index 0, term 0 and an empty config. */
  readonly snapshot: SnapshotMeta;
  /** The contiguous log entries after the snapshot. */
  readonly entries: readonly Entry[];
  /**
   * Number of entries to keep from before a snapshot for slow followers.
   * @default COMPACTED_TAIL_ENTRIES_MAX
   */
  readonly tailEntriesMax?: number;
  /**
   * The most terms that an election may skip (rule 12 in src/core/raft/README.md).
   * @default 0
   */
  readonly skippedTermsMax?: number;
  /**
   * Whether this process has just created the log, so that no later term can have been forgotten.
   * @default false
   */
  readonly isNewLog?: boolean;
  /** Rules that a mutation test has disabled to prove that the checkers detect the violation. */
  readonly mutants?: Mutants<RaftMutant>;
}

/**
 * The leader's view of one follower's progress, used for membership decisions (autopilot.ts) and by
 * `status`.
 */
export interface FollowerProgress {
  readonly member: MemberId;
  readonly matchIndex: LogIndex;
  /** The leader's send time of the newest acknowledged Append, or -Infinity if there is none. */
  readonly lastAckedSentAt: number;
  readonly receivesSnapshot: boolean;
  /**
   * The last time at which the follower is known to have been up to date, or -Infinity if never.
   * This is the send time of the newest acknowledged Append that included the leader's last entry.
   */
  readonly caughtUpAt: number;
}
