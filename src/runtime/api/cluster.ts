/** The views of the cluster and its nodes. */
import type { Neighbour } from '../../core/text/neighbours.ts';
import type { CellId, NodeId, RunId } from '../../core/lib/ids.ts';
import type { NodeCondition } from '../../core/lib/node-condition.ts';
import type { Pause } from '../../core/cell/state/state.ts';
import type { Capabilities } from '../../core/cell/spec/types.ts';
import type { Health } from '../../core/text/health.ts';
import type { LeadLoss, Voter } from '../../core/plan/explain/loss-text.ts';
import type { WorkLoss } from '../../core/plan/explain/loss.ts';
import type { ExecutionEndShown } from './runs.ts';
import type { DeliveryProblem } from './notifications.ts';
import type { TriggerProblem } from './triggers.ts';

/**
 * The reachability of a node. `suspect`: it has been silent for a while, or its connection was
 * lost. `draining`: it is assigned no new work.
 */
export type NodeState = 'alive' | 'suspect' | 'draining' | 'dead';

/**
 * A node's role in log replication. A `standby` stores the log but does not vote. A `worker` does
 * not store the log.
 */
export type VoteRole = 'leader' | 'voter' | 'standby' | 'worker';

/** A node of the cluster, as seen by the responding node. */
export interface NodeView {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly state: NodeState;
  /** Set if the node is offline because it was shut down. */
  readonly stopped?: true;
  /** Set if the node is offline because its `--on-idle` command has put it to sleep. */
  readonly asleep?: true;
  /** Set if the node is unreachable and runs with `--roaming`. */
  readonly away?: true;
  readonly role: VoteRole;
  /** Whether this is the responding node. */
  readonly self: boolean;
  readonly addresses: readonly string[];
  /** How the responding node is connected to this one. It is absent if they are not connected. */
  readonly transport?: 'tcp' | 'websocket' | 'relay';
  /** This node's address on that connection, such as `192.168.1.6:9000`. It is absent for a relay. */
  readonly addressInUse?: string;
  readonly capabilities: Capabilities;
  /** The CPU slots reserved by modules on the node. */
  readonly slotsUsed: number;
  /**
   * The positions in `capabilities.gpuDevices` of the devices in use.
   * @default none
   */
  readonly gpusUsed?: readonly number[];
  /** The one-minute load average divided by the number of cores. */
  readonly load: number;
  /** Memory in use, in bytes. */
  readonly memoryUsed?: number;
  /** Free space on the disk that holds the data directory, in bytes. */
  readonly diskFree?: number;
  readonly diskTotal?: number;
  /** The node's measured download rate for files, in bytes per second; 0 until measured. */
  readonly receiveBytesPerSecond: number;
  /** The node's measured upload rate for files; 0 or absent until measured. */
  readonly sendBytesPerSecond?: number;
  /** The shortest recent round trip of the node's requests for files; 0 or absent until measured. */
  readonly roundTripMs?: number;
  /** The time since the last message from the node, in milliseconds. */
  readonly lastSeenMs: number;
  /**
   * When the node last joined or rejoined the cluster, in Unix milliseconds. It is absent if the
   * node is offline, or if the responding node does not hold the cluster's state.
   */
  readonly onlineSince?: number;
  readonly version: string;
  /** The Git commit that the node was built from. Absent if it is unknown. */
  readonly commit?: string;
  /** The highest format level that the node supports. Absent if it is unknown. */
  readonly level?: number;
  /**
   * The node's current problems, oldest first.
   * @default none
   */
  readonly troubles?: readonly NodeCondition[];
}

/**
 * A node's resource usage over the last ten minutes, as observed by the responding node. The arrays
 * are aligned by time and end with the current sample. Null means that no report was received.
 */
export interface NodeHistory {
  /** The interval between samples. */
  readonly stepMs: number;
  readonly load: readonly (number | null)[];
  readonly slotsUsed: readonly (number | null)[];
  readonly memoryUsed: readonly (number | null)[];
  readonly diskFree: readonly (number | null)[];
}

/** The modules that a node is currently running. */
export interface NodeWork {
  /** The number of running modules. */
  readonly count: number;
  /** The first few running modules, longest-running first. */
  readonly modules: readonly {
    readonly runId: RunId;
    readonly shortId: string;
    readonly run: string;
    /** The command, if `skein exec` submitted the run. */
    readonly command?: string;
    readonly module: string;
    /** The display name, if the module is a `foreach` item. */
    readonly title?: string;
    readonly attempt: number;
    readonly startedAt: number;
  }[];
}

/** What would happen if a node were lost now. */
export interface NodeLoss extends LeadLoss, WorkLoss {
  readonly node: string;
  readonly nodeId: NodeId;
  /** The consequences as human-readable sentences. */
  readonly summary: readonly string[];
}

/**
 * A node's relationship to its cell.
 * - `seeking`: it has not found a cell.
 * - `joining`: it has found a cell but is not participating yet.
 * - `member`: it stores the log.
 * - `worker`: it only runs modules.
 * - `stalled`: it has had no contact with a leader for a while.
 * - `damaged`: its log cannot be read.
 */
export type CellPhase =
  | 'seeking'
  | 'joining'
  | 'member'
  | 'worker'
  | 'stalled'
  | 'stopping'
  | 'damaged';

/** The health of the cluster, judged by the nodes that have joined and have not been removed. */
export interface ClusterHealth extends Health {
  /** The number of reachable nodes. */
  readonly online: number;
  /** The names of the nodes that sleep on purpose, if any. They are not in `offline`. */
  readonly asleep?: readonly string[];
  /** The names of the unreachable roaming nodes, if any. They are not in `offline`. */
  readonly away?: readonly string[];
  /** The names of the unreachable nodes that a key rotation left out, if any. */
  readonly leftOut?: readonly string[];
  /** The names of the offline nodes whose address responds but rejects the handshake, if any. */
  readonly rejecting?: readonly string[];
  /** How long this node waits before it continues without a quorum. Absent if it never does. */
  readonly takeoverMs?: number;
  /** Set during that wait. If `yields` is true, the node will leave earlier runs to the others. */
  readonly takeover?: { readonly inSeconds: number; readonly yields: boolean };
  /** The unreachable nodes. `stopped` is true for those that were shut down. */
  readonly offline: readonly {
    readonly nodeId: NodeId;
    readonly name: string;
    readonly stopped: boolean;
  }[];
}

/** The state of the cluster, as seen by the responding node. */
export interface ClusterStatus {
  readonly clusterName: string;
  /** What is wrong, what still works and what to do. */
  readonly health: ClusterHealth;
  /** The nodes with another cluster key that this node has just met. They do not affect `health`. */
  readonly neighbours?: readonly Neighbour[];
  /** The responding node. */
  readonly node: {
    readonly nodeId: NodeId;
    readonly name: string;
    readonly phase: CellPhase;
    readonly version: string;
    readonly commit?: string;
    readonly level?: number;
  };
  /**
   * When the node last had contact with a quorum, in Unix milliseconds. Set only while that contact
   * is lost; the rest of the status dates from this time.
   */
  readonly asOf?: number;
  /** The ID of the node's cell; '' while the node belongs to no cell. */
  readonly cellId: CellId | '';
  /** The Raft term, which rises with each election. */
  readonly term: number;
  /** The leader's name; '' if no leader is known. */
  readonly leader: string;
  /** The leader's peer ID; '' if no leader is known. */
  readonly leaderId: NodeId | '';
  readonly voters: readonly Voter[];
  readonly standbys: readonly Voter[];
  /** Whether runs can be accepted: the node has a leader with a quorum, or `cutOff` is set. */
  readonly quorum: boolean;
  /**
   * Set while the node waits for the other side of a partition without a leader. It answers reads
   * from its last known state, and accepts new runs, but does not continue earlier ones.
   */
  readonly cutOff?: true;
  /** How many more voters can fail before quorum is lost. */
  readonly lossesTolerated: number;
  /** A human-readable description of which nodes can fail without losing quorum. */
  readonly advice: string;
  /** Advice on how to tolerate more failures; '' if there is none. */
  readonly safer: string;
  /**
   * Set during a partition in which unreachable nodes may be continuing runs that also exist on
   * this side.
   */
  readonly apart?: {
    readonly nodes: readonly { readonly nodeId: NodeId; readonly name: string }[];
    /**
     * Whether this side of the partition has suspended the shared runs, leaving them to the
     * unreachable nodes. It resumes them if an operator declares those nodes permanently lost.
     */
    readonly yields: boolean;
  };
  /** The receivers of notifications whose latest delivery did not succeed. @default none */
  readonly undelivered?: readonly DeliveryProblem[];
  /** The ten oldest problems of triggers. @default none */
  readonly triggerProblems?: readonly (TriggerProblem & { readonly trigger: string })[];
  /** Merges of this cell with others that are in progress or blocked. @default none */
  readonly merges?: readonly MergeView[];
  /** The index of the last log entry stored by a quorum. */
  readonly commitIndex: number;
  /** The index of the last log entry applied to this node's state. */
  readonly appliedIndex: number;
  /** The number of nodes in the cluster. */
  readonly nodes: number;
  readonly slots: { readonly total: number; readonly used: number };
  readonly runs: { readonly live: number; readonly finished: number };
  /**
   * Why and when the queue was paused, according to this node's state; null if it is not paused.
   */
  readonly queuePaused: Pause | null;
  /**
   * The known problems of all nodes.
   * @default none
   */
  readonly troubles?: readonly NodeTrouble[];
  /**
   * The number of files that lack a second copy. Absent until the leader has reported it.
   */
  readonly replication?: Replication;
}

/** How many retained files (artifacts, logs and submitted files) lack a second copy. */
export interface Replication {
  /** The number of files that are stored on exactly one online node. */
  readonly singleCopyFiles: number;
  readonly singleCopyBytes: number;
  /** The number of files that are stored only on offline nodes. */
  readonly offlineFiles: number;
  readonly offlineBytes: number;
  /** The number of files that only absent roaming nodes have, if any. They are not offline files. */
  readonly awayFiles?: number;
  /**
   * Whether the leader is still recounting after nodes joined or left. If so, the counts may be too
   * low.
   */
  readonly checking: boolean;
  /** Whether some files cannot be copied because no other node has space for them. */
  readonly outOfSpace: boolean;
}

/** A merge of two cells, as one of their leaders reports it. */
export interface MergeView {
  /** The node that reported the merge. */
  readonly nodeId: NodeId;
  readonly name: string;
  /** The cell that sends its runs. */
  readonly from: string;
  /** The cell that imports the runs. */
  readonly into: string;
  /** How long ago the merge began, in ms. */
  readonly forMs: number;
  /** Runs that the current phase of the merge has yet to transfer. */
  readonly runsLeft: number;
  /** The unsent bytes of the runs that are currently being transferred. */
  readonly bytesLeft: number;
  /**
   * Set while the merge is not progressing. The code is `unreachable`, `waiting`, `upgrade-needed`,
   * `too-large` or `refused`.
   */
  readonly blocked?: { readonly code: string; readonly text: string };
}

/** A problem of a node, together with the node's ID and name. */
export interface NodeTrouble extends NodeCondition {
  readonly nodeId: NodeId;
  readonly name: string;
}

/** The executions on each node over the last ten minutes. All times are in Unix milliseconds. */
export interface Activity {
  readonly since: number;
  readonly now: number;
  /** Executions that took at least `stepMs`. */
  readonly bars: readonly {
    readonly node: string;
    /** The run's short ID. `name` is the run's name, and `module` is the module's name. */
    readonly run: string;
    readonly name: string;
    readonly module: string;
    /** The name under which an item is shown. */
    readonly title?: string;
    readonly state: ExecutionEndShown;
    readonly from: number;
    readonly to: number;
  }[];
  readonly stepMs: number;
  /**
   * Executions shorter than `stepMs`, grouped by start time into buckets of that length. `at` is
   * the start of a bucket, `ms` the total run time of its executions, and `failed` the number that
   * failed.
   */
  readonly busy: readonly {
    readonly node: string;
    readonly at: number;
    readonly ms: number;
    readonly failed: number;
  }[];
  /** The periods during which each node was leader, as observed by the responding node. */
  readonly led: readonly { readonly node: string; readonly from: number; readonly to: number }[];
}

/** A dependency cache: directories that later runs restore by key. */
export interface CacheView {
  readonly key: string;
  /** The platform and paths of the cache, such as `linux/x64: node_modules`. */
  readonly about: string;
  /** The stored size in bytes. */
  readonly size: number;
  /** When the cache was saved, in Unix milliseconds. */
  readonly keptAt: number;
  /** The names of the nodes that store the cache. */
  readonly nodes: readonly string[];
}
