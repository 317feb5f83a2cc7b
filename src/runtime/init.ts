/**
 * How a node is put together: the same class runs in production and in the simulator, only the ports differ.
 * A crash is modelled by dropping the runtime with its ports: a dead incarnation's timers and callbacks never fire.
 */
import type { CellMutant } from '../core/cell/spec/mutants.ts';
import type { CellId, Fence, LogIndex, NodeId, SessionId, Term } from '../core/lib/ids.ts';
import type {
  Capabilities,
  CellEvent,
  ClaimItem,
  Command,
  Reply,
} from '../core/cell/spec/types.ts';
import type { Mutants } from '../core/lib/mutants.ts';
import type { PlannableSession } from '../core/plan/planner.ts';
import type { RaftMutant } from '../core/raft/mutants.ts';
import type { Entry } from '../core/raft/types.ts';
import type { BlobStore } from '../ports/blobs.ts';
import type { EvaluateCacheKeys } from '../ports/cache-keys.ts';
import type { Clock } from '../ports/clock.ts';
import type { EvaluateCondition } from '../ports/conditions.ts';
import type { Compressor } from '../ports/compressor.ts';
import type { Disk } from '../ports/disk.ts';
import type { Executor } from '../ports/executor.ts';
import type { EnsureOff } from '../ports/power.ts';
import type { Observer } from '../ports/observer.ts';
import type { Random } from '../ports/random.ts';
import type { ToolFinder } from '../ports/tools.ts';
import type { Transport } from '../ports/transport.ts';
import type { BlobQuota } from './blobs/quota.ts';
import type { RaftEnvelope } from '../protocol/raft-codec.ts';
import type { Beacon } from '../protocol/messages.ts';
import type { Proposals } from './member/proposals.ts';
import type { RuntimeMutant } from './mutants.ts';
import type { Troubles } from './troubles.ts';

export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly transport: Transport;
  readonly executor: Executor;
  readonly blobs: BlobStore;
  /** Undefined where the system has none: then files are neither sent nor received compressed. */
  readonly compressor: Compressor | undefined;
  /** Undefined: what a condition says of results and outputs is not known here, and its module fails. */
  readonly evaluateCondition?: EvaluateCondition;
  /** Undefined: keys of caches are taken as they are written. */
  readonly evaluateCacheKeys?: EvaluateCacheKeys;
  /** Undefined: only people can say that a machine is off. */
  readonly ensureOff?: EnsureOff;
  /** Undefined: the node has the programs that its capabilities name, and no others. */
  readonly toolFinder?: ToolFinder;
  readonly observer: Observer;
  /** Ends the process: a disk error, a broken assumption. In the simulator: a crash. */
  readonly fatal: (error: Error) => void;
}

/** Every duration in ms; PROTOCOL §4 gives the reasons. */
export interface Timing {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly plannerLeaseMs: number;
  readonly keepaliveMs: number;
  /** Session lifetime without keepalive. */
  readonly sessionTtlMs: number;
  /** Worker kills effectful modules this long after the send of its last acked keepalive. */
  readonly selfFenceMs: number;
  /** After the last connection of a worker closed: its claims that are not effectful are released. */
  readonly socketGraceMs: number;
  readonly voterDeadMs: number;
  readonly memberForgottenMs: number;
  readonly stalledMs: number;
  readonly beaconMs: number;
  /** How long a node looks for others before it founds a cell (plus a step for all but the lowest id). */
  readonly seekMs: number;
  readonly seekStepMs: number;
  /** Oldest unfinished sync that is still healthy. */
  readonly diskStallMs: number;
}

export const takeovers = ['two', 'always', 'never'] as const;
export type Takeover = (typeof takeovers)[number];

export interface NodeRuntimeInit {
  readonly ports: NodePorts;
  readonly name: string;
  readonly clusterName: string;
  /** As people would name it; for what they are told to type. */
  readonly dataDir?: string;
  readonly version: string;
  /** As the node starts: programs may come and go. */
  readonly capabilities: Capabilities;
  /** `--no-vote`: never stores a log. */
  readonly vote: boolean;
  /** `--takeover` @default 'two' */
  readonly takeover?: Takeover;
  readonly timing: Timing;
  /** Where the ports say what troubles them, if any of them does. @default one that only the runtime speaks to */
  readonly troubles?: Troubles;
  /** Bytes of files that are sent in a second, to all peers together; 0 for no limit. @default 0 */
  readonly blobBytesPerSecond?: number;
  /** How long a blob is kept that no live run refers to. @default 7 days */
  readonly blobRetentionMs?: number;
  /** @default 80 % of the disk */
  readonly blobQuota?: BlobQuota;
  /** What caches on this node may take together, bytes. @default 10 GiB */
  readonly cacheQuotaBytes?: number;
  /** Observation points for the simulator's checkers; absent in production. */
  readonly probe?: Probe;
  /** Small in the simulator, so that what is rare happens often; absent in production. */
  readonly storage?: StorageTuning;
  /** Test-only: it says and writes no more than a version of this level. @default LEVEL */
  readonly level?: number;
  /** Test-only: who waits for commands of this member, and when they are told. */
  readonly proposals?: (cell: CellId) => Proposals;
  /** Instead of `decodeBeacon`: a simulated beacon has one text for a thousand nodes. */
  readonly readBeacon?: (bytes: Uint8Array) => Beacon;
  /** Test-only switches (PROTOCOL §9, mutants). */
  readonly mutants?: Mutants<RaftMutant | CellMutant | RuntimeMutant>;
}

/** Each has a default where it is used. */
export interface StorageTuning {
  /** Committed entries between two snapshots of a small state. */
  readonly snapshotEntries?: number;
  /** Bytes of log that are cut however large the state is. */
  readonly snapshotLogBytesMax?: number;
  /** Entries kept before a snapshot for followers that are a little behind. */
  readonly tailEntriesMax?: number;
  /** How much of a large Submit is applied in one turn (`Slice`). */
  readonly stepsPerSlice?: number;
  /** Size at which a new log segment is begun. */
  readonly segmentBytes?: number;
  /** Between two looks at which blobs have expired. */
  readonly blobSweepMs?: number;
  /** For so long after its last use a blob is spared, as what it is for may not be known yet. */
  readonly blobRecentMs?: number;
}

/** Called synchronously at the moments that invariants speak of. Must not change anything. */
export interface Probe {
  /** After an entry was applied to the committed state. `command` is undefined for noop and config entries. */
  applied?(
    node: NodeId,
    cell: CellId,
    entry: Entry,
    command: Command | undefined,
    reply: Reply | undefined,
    events: readonly CellEvent[],
  ): void;
  /** After every step of the Raft core; the probe reads what it needs from the runtime's replica. */
  stepped?(node: NodeId): void;
  /** A message of this member was handed to the transport. */
  sent?(node: NodeId, envelope: RaftEnvelope): void;
  /** A client, a worker or a peer was told that this command is recorded at `index`. */
  acknowledged?(node: NodeId, cell: CellId, index: LogIndex, term: Term): void;
  /** The leader was asked for a read index; `id` counts on one replica. */
  readAsked?(node: NodeId, cell: CellId, id: number): void;
  /** It was confirmed at `index`, or failed. */
  readEnded?(node: NodeId, cell: CellId, id: number, index: LogIndex | undefined): void;
  /** It begins to ask which of its blobs are needed, to remove some of the others. */
  sweeping?(node: NodeId): void;
  /** The leader proposes these claims. `sessions`: those that it may give work, without those that it avoids. */
  planned?(node: NodeId, claims: readonly ClaimItem[], sessions: readonly PlannableSession[]): void;
  /** The worker side starts to execute. */
  started?(node: NodeId, session: SessionId, fence: Fence): void;
}
