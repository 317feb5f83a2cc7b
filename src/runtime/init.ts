/**
 * The ports and settings from which a node is built. Production and the simulator run the same
 * class with different ports. The simulator models a crash by dropping the runtime and its ports,
 * so the old timers and callbacks never fire.
 */
import type { Neighbour } from '../core/text/neighbours.ts';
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
import type { AddressStore } from '../ports/address-store.ts';
import type { BlobStore } from '../ports/blobs.ts';
import type { EvaluateCacheKeys } from '../ports/cache-keys.ts';
import type { Clock } from '../ports/clock.ts';
import type { EvaluateCondition } from '../ports/conditions.ts';
import type { Compressor } from '../ports/compressor.ts';
import type { Disk } from '../ports/disk.ts';
import type { Executor } from '../ports/executor.ts';
import type { EnsureOff } from '../ports/fencing.ts';
import type { EvaluateImageNames, EvaluatePackages } from '../ports/image-names.ts';
import type { Notifier, NotifyTarget } from '../ports/notifier.ts';
import type { ImageEngine } from '../ports/image-engine.ts';
import type { NewKey } from '../ports/new-key.ts';
import type { Observer } from '../ports/observer.ts';
import type { Packages } from '../ports/packages.ts';
import type { Random } from '../ports/random.ts';
import type { Sealer } from '../ports/sealer.ts';
import type { FindGpus } from '../ports/gpus.ts';
import type { ToolFinder } from '../ports/tools.ts';
import type { Transport } from '../ports/transport.ts';
import type { Repositories } from '../ports/repositories.ts';
import type { CompileTrigger } from '../ports/trigger-compiler.ts';
import type { BlobQuota } from './blobs/quota.ts';
import type { RaftEnvelope } from '../protocol/raft-codec.ts';
import type { Beacon } from '../protocol/messages.ts';
import type { Proposals } from './member/proposals.ts';
import type { RuntimeMutant } from './mutants.ts';
import type { NodeConditions } from './node-conditions.ts';
import type { nextTime } from '../core/schedule/cron.ts';
import type { ElasticInit, SendWakePacket } from '../ports/elastic.ts';
import type { Shares } from '../ports/shares.ts';
import type { WindowSizes } from '../core/cell/backlog/window.ts';

export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly transport: Transport;
  /** Without it, the node keeps no address book. */
  readonly addressStore?: AddressStore | undefined;
  readonly executor: Executor;
  readonly blobs: BlobStore;
  readonly sealer: Sealer;
  /** Tests may leave it out, so that files travel in their full size. */
  readonly compressor: Compressor | undefined;
  /**
   * Evaluates `if` conditions that refer to results and outputs. If it is undefined, modules with
   * such conditions fail.
   */
  readonly evaluateCondition?: EvaluateCondition;
  /** Computes scheduled times. If it is undefined, schedules are cron expressions. */
  readonly nextTime?: typeof nextTime;
  /** Without it, a schedule that uses a share or a remote `source` fails while this node leads. */
  readonly compileTrigger?: CompileTrigger;
  /** Without it, the node cannot poll or build the repositories that triggers follow. */
  readonly repositories?: Repositories;
  /** Evaluates the expressions in cache keys. If it is undefined, the keys are used literally. */
  readonly evaluateCacheKeys?: EvaluateCacheKeys;
  /** Evaluates the names of images. If it is undefined, modules with containers fail. */
  readonly imageNames?: EvaluateImageNames;
  /** Without it, the `packages` of a module are taken literally. */
  readonly packageRequest?: EvaluatePackages;
  /** The fencing hook. If undefined, only an operator can confirm that a node is off. */
  readonly ensureOff?: EnsureOff;
  /**
   * Finds tools installed on the host. If it is undefined, the node has only the tools listed in
   * its capabilities.
   */
  readonly toolFinder?: ToolFinder;
  /** If it is undefined, the node never withdraws a GPU. */
  readonly findGpus?: FindGpus;
  /** Sends notifications. If it is undefined, every delivery by this node fails. */
  readonly notifier?: Notifier;
  /** The image store of the container engine. If it is undefined, the node has no images. */
  readonly imageEngine?: ImageEngine;
  /** Without it, the node cannot run modules with `packages`. */
  readonly packages?: Packages;
  /** If it is undefined, the node has no shares. */
  readonly shares?: Shares;
  /** If it is undefined, this node cannot wake others. */
  readonly sendWakePacket?: SendWakePacket;
  /** Set if the node's cluster key was replaced, and no member is known to have the new one. */
  readonly newKey?: NewKey;
  /** Returns when a key rotation last left out the named node, in wall-clock ms. */
  readonly leftOutAt?: (name: string) => number | undefined;
  /** Whether a node's address responds but rejects the handshake, as it does with another key. */
  readonly isRejectedBy?: (node: NodeId) => boolean;
  /** Whether this node has no peers, and some address rejects the handshake. */
  readonly isLockedOut?: () => boolean;
  /** Whether the first call of `--discover` may yet find a cell, so that none is founded. */
  readonly isDiscovering?: () => boolean;
  /** Returns the nodes that were recently found to have another cluster key. */
  readonly neighbours?: () => readonly Neighbour[];
  readonly observer: Observer;
  /**
   * Terminates the process after a disk error or a violated assumption. The simulator treats it as
   * a crash.
   */
  readonly fatal: (error: Error) => void;
}

/**
 * Protocol timeouts and intervals, in milliseconds. See src/runtime/DESIGN.md for the rationale.
 */
export interface Timing {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly plannerLeaseMs: number;
  readonly keepaliveMs: number;
  /** How long a session lasts without a keepalive. */
  readonly sessionTtlMs: number;
  /**
   * A worker kills its effectful modules this long after it sent its last acknowledged keepalive.
   */
  readonly selfFenceMs: number;
  /**
   * The delay between a worker's last connection closing and the release of its non-effectful
   * claims.
   */
  readonly socketGraceMs: number;
  readonly voterDeadMs: number;
  readonly memberForgottenMs: number;
  readonly stalledMs: number;
  /** The profile's `stalledMs`, if `--quorum-timeout` has raised it on this node. */
  readonly profileStalledMs?: number;
  readonly beaconMs: number;
  /**
   * How long a node searches for a cell before it creates one. All nodes but the one with the
   * lowest ID wait `seekStepMs` longer.
   */
  readonly seekMs: number;
  readonly seekStepMs: number;
  /** How long a sync may be pending before the disk counts as stalled. */
  readonly diskStallMs: number;
}

/**
 * Returns `stalledMs` without the effect of `--quorum-timeout`. No node of the same profile takes
 * over sooner. It is also the unit of delays that scale with the profile.
 */
export function baseStalledMs(timing: Timing): number {
  return timing.profileStalledMs ?? timing.stalledMs;
}

export type Takeover = 'two' | 'always' | 'never';

export const TAKEOVER_DEFAULT: Takeover = 'two';

export interface NodeRuntimeInit {
  readonly ports: NodePorts;
  readonly name: string;
  readonly clusterName: string;
  /** The data directory as the user would write it, for commands suggested in messages. */
  readonly dataDir?: string;
  readonly version: string;
  /** The commit that was built, or '' if it is unknown. Without it, beacons describe no build. */
  readonly commit?: string;
  /** The capabilities at startup. Tools may be added or removed later. */
  readonly capabilities: Capabilities;
  /** False with `--no-vote`, in which case the node never stores a log. */
  readonly vote: boolean;
  /** True with `--roaming`. Other nodes read it from the capabilities. */
  readonly roaming?: boolean;
  /**
   * The `--takeover` policy.
   * @default 'two'
   */
  readonly takeover?: Takeover;
  /** Whether the node rehearses a restore, so that triggers start runs only by hand. */
  readonly isRehearsal?: boolean;
  readonly timing: Timing;
  /**
   * The registry of node conditions, if it is shared with the ports.
   * @default a new one, used only by the runtime
   */
  readonly troubles?: NodeConditions;
  /**
   * The upload rate limit for files across all peers; 0 means unlimited.
   * @default 0
   */
  readonly blobBytesPerSecond?: number;
  /**
   * How long a blob is kept once no unfinished run refers to it.
   * @default 7 days
   */
  readonly blobRetentionMs?: number;
  /**
   * The disk space that blobs may use.
   * @default 80% of the disk
   */
  readonly blobQuota?: BlobQuota;
  /**
   * The maximum total size of the caches on this node.
   * @default 10 GiB
   */
  readonly cacheQuotaBytes?: number;
  /** Where this node reports a stalled cluster, besides the receivers in its copy of the log. */
  readonly stallTarget?: NotifyTarget;
  /** The URL that this node requests regularly while the cluster can start runs. It is a secret. */
  readonly heartbeatUrl?: string;
  /** Absent if the node has none of the options for elastic capacity. */
  readonly elastic?: ElasticInit;
  /** Observation points for the simulator's checkers; absent in production. */
  readonly probe?: Probe;
  /**
   * Storage thresholds, which the simulator lowers to make rare events frequent; absent in
   * production.
   */
  readonly storage?: StorageTuning;
  /**
   * For tests: makes the node behave like a version at this protocol level.
   * @default LEVEL
   */
  readonly level?: number;
  /** For tests: replaces the tracker that notifies callers when their commands are applied. */
  readonly proposals?: (cell: CellId) => Proposals;
  /**
   * Replaces `decodeBeacon`, so that the simulator can decode a beacon once for a thousand nodes.
   */
  readonly readBeacon?: (bytes: Uint8Array) => Beacon;
  /**
   * For tests: the largest cluster in which every node is connected to every other.
   * @default FULL_MESH_NODES_MAX
   */
  readonly fullMeshNodesMax?: number;
  /** For tests: switches that disable individual safety rules. See sim/mutants/README.md. */
  readonly mutants?: Mutants<RaftMutant | CellMutant | RuntimeMutant>;
}

/** Overrides for storage thresholds. Each default is defined where the value is used. */
export interface StorageTuning {
  /** The number of committed entries between snapshots of a small state. */
  readonly snapshotEntries?: number;
  /** The log size at which a snapshot is taken, however large the state is. */
  readonly snapshotLogBytesMax?: number;
  /** Whether snapshots are taken sooner, so that less of the log is held in memory. */
  readonly savesMemory?: boolean;
  /** The number of entries kept before a snapshot, for followers that are slightly behind. */
  readonly tailEntriesMax?: number;
  /** The work budget, in `Slice` steps, for applying a large submission in one event loop turn. */
  readonly stepsPerSlice?: number;
  /** The numbers of runs from which jobs are stored as records. */
  readonly jobWindows?: WindowSizes;
  /** The size at which a new log segment is started. */
  readonly segmentBytes?: number;
  /** The interval between checks of whether the members' states are due to be compared. */
  readonly comparisonCheckMs?: number;
  /** The interval between checks for expired blobs. */
  readonly blobSweepMs?: number;
  /**
   * How long a blob is protected from deletion after its last use, because the log may not refer to
   * it yet.
   */
  readonly blobRecentMs?: number;
  /** How long a stored file is trusted after it was hashed. */
  readonly blobVerifiedMs?: number;
}

/** Hooks for checking invariants. They are called synchronously and must not change any state. */
export interface Probe {
  /**
   * Called after an entry is applied. `command` is undefined for no-op and configuration entries.
   * For the last part of a split command, it is the whole command.
   */
  applied?(
    node: NodeId,
    cell: CellId,
    entry: Entry,
    command: Command | undefined,
    reply: Reply | undefined,
    events: readonly CellEvent[],
  ): void;
  /**
   * Called after every step of the Raft core. The probe reads what it needs from the runtime's
   * replica.
   */
  stepped?(node: NodeId): void;
  /** Called when this member passes a Raft message to the transport. */
  sent?(node: NodeId, envelope: RaftEnvelope): void;
  /** Called when the command at `index` is acknowledged to a client, worker or peer. */
  acknowledged?(node: NodeId, cell: CellId, index: LogIndex, term: Term): void;
  /** Called when a read index is requested from the leader. `id` is unique per replica. */
  readAsked?(node: NodeId, cell: CellId, id: number): void;
  /** Called when a read index is confirmed, or with an undefined `index` if it failed. */
  readEnded?(node: NodeId, cell: CellId, id: number, index: LogIndex | undefined): void;
  /**
   * Called before a garbage collection sweep, when the node starts querying which of its blobs are
   * still needed.
   */
  sweeping?(node: NodeId): void;
  /**
   * Called when the leader proposes claims. `sessions` are the sessions eligible for work,
   * excluding nodes on which modules keep failing.
   */
  planned?(node: NodeId, claims: readonly ClaimItem[], sessions: readonly PlannableSession[]): void;
  /** Called when the worker starts an execution. */
  started?(node: NodeId, session: SessionId, fence: Fence): void;
}
