/**
 * The interfaces through which checkers observe the cluster and report violations. Checkers are
 * read-only and implement only the hooks they need. The views are structural so that tests can pass
 * in fakes.
 */
import type { CellState, RunRecord } from '../../src/core/cell/state/state.ts';
import type { CellEvent, ClaimItem, Command, Reply } from '../../src/core/cell/spec/types.ts';
import type {
  CellId,
  Cid,
  Fence,
  LogIndex,
  MemberId,
  NodeId,
  SessionId,
  Term,
} from '../../src/core/lib/ids.ts';
import type { Config, Entry, RaftLoad, Role, SnapshotMeta } from '../../src/core/raft/types.ts';
import type { PlannableSession } from '../../src/core/plan/planner.ts';
import type { RaftEnvelope } from '../../src/protocol/raft-codec.ts';
import type { BlobDisk } from '../ports/blob-store.ts';
import type { SyncedLog } from '../synced-log.ts';
import type { ExemptionOf } from './exemptions.ts';

export interface RaftView {
  readonly role: Role;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly snapshot: SnapshotMeta;
  readonly config: Config;
  readonly load: RaftLoad;
  entry(index: LogIndex): Entry | undefined;
}

export interface ReplicaView {
  readonly cell: CellId;
  readonly self: MemberId;
  readonly raft: RaftView;
  readonly appliedIndex: LogIndex;
  readonly state: CellState;
  /** Whether this replica is a leader whose lease currently allows it to plan claims. */
  mayPlan(): boolean;
}

interface RuntimeView {
  readonly cell: CellId | '';
  /** A member that is cut off answers from the state that it last knew. */
  readonly cutOff?: { readonly known: { readonly state: CellState } | undefined };
}

export interface NodeView {
  readonly id: NodeId;
  readonly name: string;
  /** Number of times the node has started. */
  readonly boot: number;
  /** Feature level of the version that the node runs or last ran. */
  readonly level: number;
  readonly replica: ReplicaView | undefined;
  /** The running process, with the cell that it works for, even if it does not store the log. */
  readonly runtime?: RuntimeView | undefined;
  /** The blobs on the node's disk. */
  readonly blobs: BlobDisk;
  /** Returns the part of this node's log in the cell that would survive a power loss now. */
  synced(cell: CellId): SyncedLog;
}

/**
 * The ID of an invariant (`S…`, `L…`, `T1`), or `crash` for an unprovoked process failure. Each one
 * is described at the top of its checker.
 */
export type Invariant = string;

/**
 * Reports a violation.
 * @param exemption The exemption that excuses it, if any. The violation is then only counted.
 */
export type Report = <Id extends Invariant>(
  invariant: Id,
  message: string,
  exemption?: ExemptionOf<Id>,
) => void;

/** A committed log entry that a replica has just applied. */
export interface Applied {
  readonly node: NodeView;
  readonly cell: CellId;
  readonly entry: Entry;
  readonly command: Command | undefined;
  readonly reply: Reply | undefined;
  readonly events: readonly CellEvent[];
  /** Whether this is the first replica to apply this index. */
  readonly first: boolean;
  /**
   * The runs that this entry brought in from another cell, in their state after the entry. Set for
   * an import during a merge, and for the first entry after a takeover. These runs have no earlier
   * events in this cell, so checkers must initialise their tracking from these records.
   */
  readonly inherited?: readonly RunRecord[];
}

export interface Checker {
  /** Called after each step of a node's Raft core. */
  stepped?(node: NodeView): void;
  applied?(applied: Applied): void;
  acknowledged?(node: NodeView, cell: CellId, index: LogIndex, term: Term): void;
  started?(node: NodeView, session: SessionId, fence: Fence): void;
  /** Called when a leader proposes claims. */
  planned?(
    node: NodeView,
    claims: readonly ClaimItem[],
    sessions: readonly PlannableSession[],
  ): void;
  /** Called when a node sends a vote request or a reply on the Raft channel. */
  raftSent?(node: NodeView, envelope: RaftEnvelope): void;
  readAsked?(node: NodeView, cell: CellId, id: number): void;
  readEnded?(node: NodeView, cell: CellId, id: number, index: LogIndex | undefined): void;
  /** Called when a node starts a garbage collection sweep of its blobs. */
  sweeping?(node: NodeView): void;
  /** Called when a node deletes a complete blob from its disk. */
  removing?(node: NodeView, cid: Cid): void;
  /** Called just before a node discards its log, while the log is still on disk. */
  dropping?(node: NodeView): void;
  /** Called just before a node's process dies, while its disk is still unchanged. */
  crashed?(node: NodeView): void;
}
