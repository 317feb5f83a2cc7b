/**
 * The API that a node offers within its own process, used by the HTTP server, the CLI and embedding
 * programs. Any node can serve any call: from its own state if it stores the log, otherwise by
 * forwarding the call to a node that does.
 */
import type { GitFacts } from '../records/run.ts';
import type { ConditionFields } from '../core/cell/state/conditions.ts';
import type { PassthroughFields } from '../records/module.ts';
import type { CellId, Fence, NodeId, RunId } from '../core/lib/ids.ts';
import type { StepEnd } from '../core/lib/log-index.ts';
import type { NodeCondition } from '../core/lib/node-condition.ts';
import type { Pause } from '../core/cell/state/state.ts';
import type {
  Capabilities,
  FilesRef,
  Json,
  Limit,
  LogRef,
  ModuleError,
  ModulePhase,
  RunPhase,
  RunPolicy,
  RunSpec,
} from '../core/cell/spec/types.ts';
import type { ExplainedGroup, Explanation } from '../core/plan/explain/explain.ts';
import type { Health } from '../core/plan/explain/health.ts';
import type { LeadLoss } from '../core/plan/explain/loss-text.ts';
import type { CacheExplanation } from '../core/plan/explain/cache.ts';
import type { WorkLoss } from '../core/plan/explain/loss.ts';
import type { EncodedSpec } from '../protocol/spec-codec.ts';

/** The phase of a run or module, simplified to four common values. */
export type Status = 'pending' | 'running' | 'completed' | 'failed';

/**
 * The phase of a module as shown to users. `cached` means that it succeeded by reusing an existing
 * result.
 */
export type ModulePhaseShown = Exclude<ModulePhase, 'expanded'> | 'running' | 'cached';

/** A run without its modules. */
export interface RunSummary {
  readonly runId: RunId;
  /** A prefix of `runId` that is unique within the cell. */
  readonly shortId: string;
  readonly name: string;
  readonly phase: RunPhase;
  readonly status: Status;
  /** When the run was submitted, in Unix milliseconds. */
  readonly submittedAt: number;
  /** When the first module was assigned to a node, in Unix milliseconds; 0 until then. */
  readonly startedAt: number;
  /** When the run finished, in Unix milliseconds; 0 until then. */
  readonly finishedAt: number;
  /** The number of modules in each phase. */
  readonly modules: {
    readonly total: number;
    readonly succeeded: number;
    readonly failed: number;
    readonly claimed: number;
    readonly ready: number;
    readonly waiting: number;
    readonly cancelled: number;
    readonly skipped: number;
  };
  /** Why the run did not succeed, or which other run it is waiting for; otherwise ''. */
  readonly reason: string;
  /** The priority, from 1 to 10. Modules of higher-priority runs start first. */
  readonly priority: number;
  /** Why and when the run was paused; null if it is not paused. */
  readonly paused: Pause | null;
  /** The run that this run is a rerun of; '' if it is not a rerun. */
  readonly rerunOf: RunId | '';
  /** Who started the run: the name of a token, or `USER@NODE`. Absent if it is unknown. */
  readonly startedBy?: string;
  /** The parameters on one short line. Absent if the run has none. */
  readonly paramSummary?: string;
  /**
   * Set only for runs with `concurrency`. `waitsFor` is the run that must finish first, or '' if
   * this run may proceed.
   */
  readonly concurrency?: { readonly group: string; readonly waitsFor: RunId | '' };
  /** The git checkout that the run was submitted from, if any. */
  readonly git?: GitFacts;
}

/** Filters and pagination for a list of runs. */
export interface RunListOptions extends ReadOptions {
  /** The maximum number of runs or groups to return. */
  readonly limit: number;
  /**
   * The last run of the previous page.
   * @default the first page
   */
  readonly after?: RunId | '';
  readonly phase?: RunPhase;
  readonly status?: Status;
  /**
   * Filters by pipeline name; `*` matches any characters.
   * @default any
   */
  readonly name?: string;
  /**
   * Filters by a case-insensitive substring of the name, or by a prefix of the run ID.
   * @default any
   */
  readonly find?: string;
  /**
   * Excludes runs submitted before this time, in Unix milliseconds.
   * @default all
   */
  readonly submittedMin?: number;
  /**
   * Groups the runs by pipeline name.
   * @default false
   */
  readonly byName?: boolean;
}

/** The runs that match a query, newest first. */
export interface RunList {
  /** The number of matching runs across all pages. */
  readonly count: number;
  /** The number of matching runs in each phase, ignoring the phase filter. */
  readonly phases: { readonly [phase in RunPhase]: number };
  /** One page of runs; empty if the runs are grouped by name. */
  readonly runs: readonly RunSummary[];
  /** The last run of this page if more pages follow; otherwise ''. */
  readonly next: RunId | '';
  readonly groupsCount: number;
  /** Up to `limit` groups. The group with the most recent run comes first. */
  readonly groups: readonly RunGroup[];
}

/** The runs of one pipeline. */
export interface RunGroup {
  readonly name: string;
  readonly count: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly cancelled: number;
  /** The total duration of the successful runs, each measured from submission to finish. */
  readonly succeededMs: number;
  /** The most recent runs, newest first. */
  readonly runs: readonly Pick<
    RunSummary,
    'runId' | 'shortId' | 'phase' | 'submittedAt' | 'startedAt' | 'finishedAt'
  >[];
}

/** A module of a run, or an item of a module with `foreach`. */
export interface ModuleView extends PassthroughFields, ConditionFields {
  /** The module's name in the pipeline. An item is named after its module, such as `encode[3]`. */
  readonly name: string;
  /**
   * For a `foreach` item: its parent module, its zero-based index and its display name, such as
   * `linux, 3.10` ('' for files). Null for other modules.
   */
  readonly item: { readonly of: string; readonly index: number; readonly name?: string } | null;
  /**
   * The number of items of a `foreach` module; null until its list is known, and for all other
   * modules.
   */
  readonly items: number | null;
  readonly phase: ModulePhaseShown;
  readonly status: Status;
  /** The names of the modules that must succeed before this one starts. */
  readonly needs: readonly string[];
  /** The name of the node that the module was last assigned to; '' if it was never assigned. */
  readonly node: string;
  /** The peer ID of the node that the module was last assigned to; '' if it was never assigned. */
  readonly nodeId: string;
  /** The number of the current or last attempt, starting at 1; 0 before the first attempt. */
  readonly attempt: number;
  /** How many times a node was lost while running this module. */
  readonly losses: number;
  /**
   * The fencing token of the last execution, which increases with each execution; 0 before the
   * first.
   */
  readonly fence: Fence;
  /** When the module was assigned to its node, in Unix milliseconds; 0 if it was never assigned. */
  readonly startedAt: number;
  readonly durationMs: number;
  /**
   * The peak memory usage of the module's processes, in bytes; 0 if unknown. Absent in responses
   * from older nodes.
   */
  readonly memoryUsed?: number;
  /**
   * The memory in bytes that was reserved for the module. For an unfinished module, the amount that
   * it currently requests. 0 means none.
   */
  readonly memoryAsked?: number;
  /** Output values by name. */
  readonly values: Readonly<Record<string, Json>>;
  readonly exitCode: number | null;
  readonly error: ModuleError | null;
  /** The end of the module's log, at most 2 KB. */
  readonly tail: string;
  /** A reference to the full log; null if `tail` contains all of it. */
  readonly log: LogRef | null;
  /**
   * The number of earlier executions whose results were not used. `NodeApi.log` returns their
   * output if it is still retained.
   */
  readonly earlierExecutions: number;
  /** The module's artifacts, by output name. */
  readonly files: Readonly<Record<string, FilesRef>>;
  /** The nodes that store the artifacts, and whether each is currently reachable. */
  readonly holders: ReadonlyArray<{
    readonly node: string;
    readonly nodeId: NodeId;
    readonly alive: boolean;
  }>;
  /**
   * Starts at 1 and increases each time the module runs again because all copies of its artifacts
   * were lost.
   */
  readonly generation: number;
  /** A human-readable reason for the current phase, if the phase needs an explanation. */
  readonly note: string;
  /**
   * The module's priority, from 1 to 10, which defaults to the run's priority. Higher priorities
   * start first.
   */
  readonly priority: number;
  /** The limits and mutexes that the module holds while it runs. A mutex is a limit of 1. */
  readonly limits: readonly Limit[];
  /** The second, concurrent execution of a hedged module; null if there is none. */
  readonly copy: {
    readonly node: string;
    readonly nodeId: NodeId;
    readonly fence: Fence;
    readonly startedAt: number;
  } | null;
}

/** A run with its modules. */
export interface RunView extends RunSummary {
  /** The original text of numeric parameters that JavaScript prints differently, such as 3.10. */
  readonly spelledParams?: Readonly<Record<string, string>>;
  readonly policy: RunPolicy;
  readonly params: Readonly<Record<string, Json>>;
  readonly moduleList: readonly ModuleView[];
}

/** Explains why a module is in its current phase, with details for each node. */
export interface ModuleExplanation extends Explanation {
  readonly runId: RunId;
  readonly shortId: string;
  readonly module: string;
  /**
   * The display name of a `foreach` item.
   * @default the module name
   */
  readonly title?: string;
  readonly phase: ModulePhaseShown;
  /**
   * Why the module did or did not reuse a cached result. Absent until it is ready, and if an older
   * node answered.
   */
  readonly cache?: CacheExplanation;
}

/** Explains why the ready modules of a run have not started, grouped by reason. */
export interface RunExplanation {
  readonly runId: RunId;
  readonly shortId: string;
  readonly phase: RunPhase;
  readonly summary: string;
  readonly groups: readonly ExplainedGroup[];
}

/** Explains why ready modules have not started, across all runs. */
export interface QueueExplanation {
  /** The number of runs with ready modules. */
  readonly runs: number;
  /** The number of runs that were examined, oldest first. */
  readonly explainedRuns: number;
  /** Modules with the same reason, the largest group first. */
  readonly groups: readonly QueueGroup[];
}

/** Modules, from any run, that are waiting for the same reason. */
export interface QueueGroup {
  /** A human-readable description of what the modules are waiting for. */
  readonly summary: string;
  /**
   * Whether no node meets the modules' requirements, so an operator must intervene. Absent in
   * responses from older nodes.
   */
  readonly stuck?: boolean;
  readonly count: number;
  readonly runsCount: number;
  /** The first few affected runs, oldest first. */
  readonly runs: readonly {
    readonly runId: RunId;
    readonly shortId: string;
    readonly name: string;
    readonly count: number;
    /** The names of the first few affected modules of the run. */
    readonly modules: readonly string[];
    /** The display names of `modules`, if they differ. */
    readonly titles?: readonly string[];
  }[];
}

/** A run that is paused. */
export interface PausedRun {
  readonly runId: RunId;
  readonly shortId: string;
  readonly name: string;
  readonly paused: Pause;
}

/** A run that is waiting for another run in its `concurrency` group. */
export interface WaitingRun {
  readonly runId: RunId;
  readonly shortId: string;
  readonly name: string;
  /** A human-readable description of the run that must finish first. */
  readonly waits: string;
}

/** The number of modules of one priority in each phase. */
export interface PriorityView {
  readonly priority: number;
  readonly waiting: number;
  readonly ready: number;
  readonly claimed: number;
}

/** A limit or mutex that is currently held. */
export interface LimitView {
  readonly key: string;
  /**
   * How many executions may hold the limit at the same time. If the current holders declare
   * different maximums, this is the largest. It is 0 if the runs of all holders have finished.
   */
  readonly max: number;
  readonly held: number;
  readonly holders: readonly {
    /**
     * The run whose execution holds the limit; '' if the run was removed while the execution may
     * still be stopping.
     */
    readonly runId: RunId | '';
    readonly module: string;
    readonly node: string;
    /** A human-readable summary of the run, module, node and duration. */
    readonly text: string;
  }[];
}

/** The queue of the whole cluster. */
export interface QueueView {
  /** Why and when the queue was paused; null if it is not paused. */
  readonly paused: Pause | null;
  /** The number of unfinished runs. */
  readonly runs: number;
  readonly pausedRunsCount: number;
  /** The oldest paused runs, oldest first. `pausedRunsCount` is the total. */
  readonly pausedRuns: readonly PausedRun[];
  readonly waitingRunsCount: number;
  /** The oldest waiting runs, oldest first. `waitingRunsCount` is the total. */
  readonly waitingRuns: readonly WaitingRun[];
  readonly modules: { readonly waiting: number; readonly ready: number; readonly claimed: number };
  /** The priorities in use, highest first. */
  readonly priorities: readonly PriorityView[];
  /**
   * The ready module that has waited longest; null if none is ready. `since` is in Unix
   * milliseconds.
   */
  readonly oldest: {
    readonly runId: RunId;
    readonly shortId: string;
    readonly module: string;
    /** The display name, if the module is a `foreach` item. */
    readonly title?: string;
    readonly since: number;
  } | null;
  /**
   * The CPU slots of all participating nodes. A drained node contributes only the slots it is still
   * using.
   */
  readonly slots: { readonly total: number; readonly used: number; readonly free: number };
  readonly limitsCount: number;
  /**
   * The first few limits and mutexes that are currently held, sorted by key. `limitsCount` is the
   * total.
   */
  readonly limits: readonly LimitView[];
}

/** Options for a write that creates a run. */
export interface SubmitOptions {
  readonly requestKey?: string;
  readonly signal?: AbortSignal;
  /**
   * Who starts the run, for `startedBy` and the audit log. Each text has at most 200 characters.
   * @default not recorded
   */
  readonly by?: { readonly name: string; readonly address: string; readonly node: string };
}

/** Options for a write that does not create a run. */
export interface WriteOptions {
  /**
   * An idempotency key. Repeating the same operation on the same target with this key, through any
   * node, changes nothing and succeeds as the first request did.
   * @default a generated key; if the write fails with an unknown outcome, the error has the key in
   * `data.requestKey`
   */
  readonly requestKey?: string;
}

/**
 * Warns that a write has not reached the nodes on the other side of a partition, so they may keep
 * running the affected work.
 */
export interface PartitionWarning {
  readonly nodes: readonly { readonly nodeId: NodeId; readonly name: string }[];
  readonly message: string;
}

/** The response to a write. `warning` is set only during a partition. */
export type Warned<T> = T & { readonly warning?: PartitionWarning };

/**
 * The response to a pause or resume. `changed` is false if the target was already in the requested
 * state.
 */
export type Paused<T> = T & { readonly changed: boolean; readonly warning?: PartitionWarning };

/** A row of a replicated table. */
export interface RowView {
  readonly table: string;
  readonly key: string;
  /** Distinguishes rows that share a key because each side of a partition created one. */
  readonly id: string;
  /**
   * When the row was created, in Unix milliseconds; 0 if it was migrated from a version that did
   * not record this.
   */
  readonly createdAt: number;
  readonly value: Json;
  /** The values of concurrent edits that lost a merge. The next write clears them. */
  readonly conflicts: readonly Json[];
}

/** Options for a write to a replicated table. */
export interface RowOptions extends WriteOptions {
  /** Selects one row by ID when a merge has left the key with several rows. */
  readonly row?: string;
}

/** A change to a run or to one of its modules. */
export interface RunEvent {
  /**
   * Increases with each event within a cell. Event streams use this number as the event ID, so a
   * client can resume after it.
   */
  readonly sequence: number;
  /** When the event occurred, in Unix milliseconds. */
  readonly at: number;
  /**
   * `copy` means that a hedged execution started, or that one of two executions ended while the
   * other continues; `note` has the details.
   */
  readonly type: 'run' | 'module' | 'copy';
  readonly runId: RunId;
  readonly runName: string;
  readonly phase: RunPhase | ModulePhaseShown;
  /** The module name; '' for run events. */
  readonly module: string;
  /**
   * The display name of a `foreach` item, such as `test (linux, 3.10)`.
   * @default the module name
   */
  readonly title?: string;
  readonly node: string;
  readonly attempt: number;
  readonly fence: Fence;
  readonly durationMs: number;
  readonly note: string;
  /** Whether the event ends an execution that produced log output. */
  readonly printed: boolean;
  /**
   * Set when a `foreach` module has just been expanded: the number of items created. The items
   * (`NAME[0]`, `NAME[1]`, …) are now ready modules of the run. Null for all other events.
   */
  readonly items: number | null;
}

/** A change to the cluster's nodes, leader, voters or queue. */
export interface ClusterEvent {
  /**
   * The event's sequence number. Cluster events and run events are numbered by the same counter.
   */
  readonly sequence: number;
  /** When the event occurred, in Unix milliseconds. */
  readonly at: number;
  readonly type: 'node' | 'cell' | 'queue';
  /**
   * What changed. Node events: `came` (joined or rejoined), `left`, `lost`, `drained` and
   * `undrained`. Cell events: `leads` (new leader) and `voters` (new set of voters). Queue events:
   * `paused` and `resumed`.
   */
  readonly change:
    | 'came'
    | 'left'
    | 'lost'
    | 'drained'
    | 'undrained'
    | 'leads'
    | 'voters'
    | 'paused'
    | 'resumed';
  /** The names of the affected nodes; empty for queue events. */
  readonly nodes: readonly string[];
  readonly nodeIds: readonly NodeId[];
  /** The reason for pausing the queue; otherwise ''. */
  readonly note: string;
}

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
  readonly role: VoteRole;
  /** Whether this is the responding node. */
  readonly self: boolean;
  readonly addresses: readonly string[];
  readonly capabilities: Capabilities;
  /** The CPU slots reserved by modules on the node. */
  readonly slotsUsed: number;
  /** The one-minute load average divided by the number of cores. */
  readonly load: number;
  /** Memory in use, in bytes. Older nodes omit `memoryUsed`, `diskFree` and `diskTotal`. */
  readonly memoryUsed?: number;
  /** Free space on the disk that holds the data directory, in bytes. */
  readonly diskFree?: number;
  readonly diskTotal?: number;
  /** The node's measured download rate for files, in bytes per second; 0 until measured. */
  readonly receiveBytesPerSecond: number;
  /** The time since the last message from the node, in milliseconds. */
  readonly lastSeenMs: number;
  readonly version: string;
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
  /** What is wrong, what still works and what to do. Older nodes omit it. */
  readonly health?: ClusterHealth;
  /** The responding node. */
  readonly node: {
    readonly nodeId: NodeId;
    readonly name: string;
    readonly phase: CellPhase;
    readonly version: string;
  };
  /**
   * When the node last had contact with a quorum, in Unix milliseconds. Set only while that contact
   * is lost; the rest of the status dates from this time.
   */
  readonly asOf?: number;
  /** The ID of the node's cell; '' while the node belongs to no cell. */
  readonly cellId: CellId | '';
  /** The Raft term, which increases with each election. */
  readonly term: number;
  /** The leader's name; '' if no leader is known. */
  readonly leader: string;
  /** The leader's peer ID; '' if no leader is known. */
  readonly leaderId: NodeId | '';
  readonly voters: readonly {
    readonly nodeId: NodeId;
    readonly name: string;
    readonly alive: boolean;
  }[];
  readonly standbys: readonly {
    readonly nodeId: NodeId;
    readonly name: string;
    readonly alive: boolean;
  }[];
  /** Whether the node is in contact with a leader that has a quorum, so runs can be accepted. */
  readonly quorum: boolean;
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
   * The number of files that lack a second copy. Absent until the leader has reported it, and while
   * any member runs an older version.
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

/** The response to submitting a run. */
export interface SubmitAnswer {
  readonly runId: RunId;
  /** The request key that was passed, or the generated one. */
  readonly requestKey: string;
  /** Whether the run already existed because it had been submitted with the same key. */
  readonly duplicate: boolean;
}

/**
 * How an execution ended. `returned`: its node requeued the module. `stopped`: it was cancelled, or
 * another execution finished first.
 */
export type ExecutionEndShown =
  | 'running'
  | 'succeeded'
  | 'failed'
  | 'lost'
  | 'returned'
  | 'stopped';

/**
 * One execution of a module. Times are in Unix milliseconds; 0 means not reached yet or unknown.
 * Times are recorded only once all nodes run a version that supports them.
 */
export interface ExecutionView {
  readonly fence: Fence;
  /**
   * The attempt number. An execution lost with its node does not count as an attempt, so two
   * executions can share a number.
   */
  readonly attempt: number;
  readonly node: string;
  readonly nodeId: NodeId | '';
  readonly state: ExecutionEndShown;
  /** The error code; '' if there was no error. */
  readonly code: string;
  /** When the module became ready to be assigned. */
  readonly readyAt: number;
  /** When the module was assigned to its node. */
  readonly claimedAt: number;
  /** When the input files had arrived on the node. */
  readonly filesAt: number;
  readonly beganAt: number;
  /** When the cluster recorded the end of the execution, after its artifacts were replicated. */
  readonly endedAt: number;
  /** The run time measured by the node; 0 while running, or if the node did not report it. */
  readonly durationMs: number;
  /** The peak memory usage in bytes, as in `ModuleView`; absent if unknown. */
  readonly memoryUsed?: number;
  readonly memoryAsked?: number;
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

/** The execution history of a module. */
export interface ModuleExecutions {
  readonly runId: RunId;
  readonly module: string;
  /** The executions in assignment order. If there were many, only the most recent are kept. */
  readonly executions: readonly ExecutionView[];
}

/**
 * The modules of a run in columnar form: the same index in each column refers to the same module.
 */
export interface RunTable {
  /**
   * The sequence number of the last event reflected in the table. Apply later events to keep the
   * table current.
   */
  readonly sequence: number;
  readonly run: RunSummary;
  readonly params: Readonly<Record<string, Json>>;
  /** The names of the nodes that modules were assigned to. */
  readonly nodes: readonly string[];
  readonly modules: {
    readonly name: readonly string[];
    readonly phase: readonly ModulePhaseShown[];
    /**
     * The index in `nodes` of the node that the module was last assigned to; -1 if it was never
     * assigned.
     */
    readonly node: readonly number[];
    /** The number of the current or last attempt, starting at 1; 0 before the first attempt. */
    readonly attempt: readonly number[];
    /**
     * The time from the run's submission to the module's last assignment; -1 if it was never
     * assigned.
     */
    readonly startedAfterMs: readonly number[];
    /** The duration of the execution whose result was recorded; 0 if there is no result yet. */
    readonly durationMs: readonly number[];
    /**
     * The time from the run's submission until the module became ready; -1 while it waits for
     * dependencies. This column, `filesMs` and `beganMs` are absent in responses from older nodes.
     */
    readonly readyAfterMs?: readonly number[];
    /** The time from assignment until the input files had arrived. */
    readonly filesMs?: readonly number[];
    /** The time from assignment until the module started running. */
    readonly beganMs?: readonly number[];
    /**
     * The indexes of the module's dependencies. An item has the dependencies of its parent module.
     */
    readonly needs: readonly (readonly number[])[];
    /** The index of an item's parent `foreach` module; -1 for other modules. */
    readonly itemOf: readonly number[];
    /**
     * The index of the module's requirements in `demands`; -1 if the module can run on any node,
     * needs one slot and is not effectful.
     */
    readonly demand?: readonly number[];
  };
  /**
   * The display names of items, in order. Absent if the items have no names, and in responses from
   * older nodes.
   */
  readonly itemNames?: readonly {
    /** The index of the `foreach` module. */
    readonly of: number;
    readonly names: readonly string[];
  }[];
  /**
   * The condition fields of each module that has an `if` or is allowed to fail. `module` is the
   * module's index. A `foreach` item without its own entry uses the entry of its parent module.
   */
  readonly terms?: readonly (ConditionFields & { readonly module: number })[];
  /**
   * Whether the run was cancelled and is still running its `if: always()` modules. A second cancel
   * stops those too.
   */
  readonly cleansUp?: boolean;
  /**
   * The requirements of modules that need several slots or particular nodes, or are effectful.
   * Absent in responses from older nodes.
   */
  readonly demands?: readonly {
    readonly slots: number;
    readonly effectful: boolean;
    /** The indexes in `nodes` of the nodes that meet the requirements; null if all do. */
    readonly nodes: readonly number[] | null;
  }[];
  /** Earlier executions that failed or were lost, requeued or stopped, also in columnar form. */
  readonly past?: {
    /** The module's index. */
    readonly module: readonly number[];
    /** The index in `nodes` of the node that ran the execution. */
    readonly node: readonly number[];
    readonly state: readonly ExecutionEndShown[];
    /** The columns ending in `AfterMs` are measured from the run's submission. */
    readonly readyAfterMs: readonly number[];
    readonly startedAfterMs: readonly number[];
    readonly filesMs: readonly number[];
    readonly beganMs: readonly number[];
    readonly endedAfterMs: readonly number[];
  };
  /** The first few modules that failed permanently, with the end of their logs. */
  readonly failures: readonly {
    /** The module's index. */
    readonly module: number;
    readonly exitCode: number | null;
    readonly error: ModuleError | null;
    readonly tail: string;
    readonly note: string;
  }[];
}

/** The output values of a run, with one row for each module or item. */
export interface RunResults {
  readonly runId: RunId;
  /** The keys of `item` in all rows, in the order of the pipeline. */
  readonly itemKeys: readonly string[];
  readonly rows: readonly ResultRow[];
}

export interface ResultRow {
  readonly module: string;
  /** The module's name, or an item's name such as `train[3]`. */
  readonly name: string;
  readonly phase: ModulePhaseShown;
  readonly durationMs: number;
  /** The combination of a matrix. Any other item is under the key `item`. */
  readonly item: Readonly<Record<string, Json>>;
  readonly values: Readonly<Record<string, Json>>;
  /** Whether the values exceeded the size that is kept for a finished run. */
  readonly valuesDropped: boolean;
}

/** The progress of a run. */
export interface RunProgress {
  readonly runId: RunId;
  /**
   * The remaining time, estimated from earlier runs and from the modules' progress reports; null if
   * unknown.
   */
  readonly etaMs: number | null;
  /** The modules that are currently running. */
  readonly modules: readonly {
    readonly module: string;
    /** The progress reported by the module, from 0 to 1; null if it reports none. */
    readonly fraction: number | null;
    readonly message: string;
    readonly etaMs: number | null;
    /**
     * When the input files arrived (`filesAt`) and when the module started (`beganAt`), in Unix
     * milliseconds; 0 while the inputs are being fetched. Absent in responses from older nodes.
     */
    readonly filesAt?: number;
    readonly beganAt?: number;
  }[];
}

/** A position in a module's log: an execution and the offset of the next byte to read. */
export interface LogPosition {
  readonly fence: Fence;
  readonly offset: number;
}

/** An event in a module's log stream: output, or information about the stream. */
export type LogEvent =
  /** Marks the start of an execution. The output that follows belongs to it. */
  | {
      readonly type: 'execution';
      readonly fence: Fence;
      readonly attempt: number;
      readonly node: string;
      readonly nodeId: NodeId;
      readonly running: boolean;
      /**
       * The offset at which the following output starts, if `tail` was requested.
       * @default 0
       */
      readonly from?: number;
      /** The error code, if the execution is known to have failed. */
      readonly code?: string;
      /** The services that have their own logs; see `LogOptions.service`. */
      readonly services?: readonly string[];
    }
  /** A piece of output. `next` is the offset of the next piece. Pieces never split a character. */
  | {
      readonly type: 'output';
      readonly fence: Fence;
      readonly attempt: number;
      readonly offset: number;
      readonly next: number;
      readonly bytes: Uint8Array;
      /**
       * With `timestamps`: when the output from each offset on was printed, by the clock of its
       * node. The first entry is for `offset`. Absent if the log has no timestamps.
       */
      readonly times?: readonly { readonly offset: number; readonly at: number }[];
    }
  /**
   * With `steps`: a step begins at `offset`, or ends there if `result` is set. `number` counts the
   * boundaries of an execution, so that a resuming reader can drop those that it has seen.
   */
  | ({
      readonly type: 'step';
      readonly fence: Fence;
      readonly attempt: number;
      readonly number: number;
      readonly offset: number;
      readonly at: number;
      readonly name: string;
    } & Partial<StepEnd>)
  /**
   * The rest of an execution's output is unavailable. `node`: it was lost with its node. `dropped`:
   * the execution was stopped or requeued. `silent`: the node is not responding.
   */
  | {
      readonly type: 'lost';
      readonly fence: Fence;
      readonly attempt: number;
      readonly node: string;
      readonly why: 'node' | 'dropped' | 'silent';
    }
  /**
   * Marks that the stream has caught up with the output produced so far. Sent once per execution.
   */
  | { readonly type: 'idle' }
  /** The stream has ended. `final` is true if the module has finished. */
  | { readonly type: 'end'; readonly phase: ModulePhaseShown; readonly final: boolean };

/** Options for reading a module's log. */
export interface LogOptions {
  /**
   * Whether `output` events have `times`.
   * @default false
   */
  readonly timestamps?: boolean;
  /**
   * Whether to emit `step` events.
   * @default false
   */
  readonly steps?: boolean;
  /**
   * Reads the log of this service of the module.
   * @default the module's own log
   */
  readonly service?: string;
  /**
   * Whether to keep streaming output until the module finishes.
   * @default false
   */
  readonly follow?: boolean;
  /**
   * Returns only the output of this attempt.
   * @default all retained attempts
   */
  readonly attempt?: number;
  /**
   * The position to resume from.
   * @default the beginning
   */
  readonly after?: LogPosition;
  /**
   * The position to stop at, exclusive. Cannot be combined with `follow`.
   * @default the end
   */
  readonly before?: LogPosition;
  /**
   * Returns only this many lines from the end of the existing output, up to 1 MiB.
   * @default all
   */
  readonly tail?: number;
  readonly signal?: AbortSignal;
}

/** Options for a read. */
export interface ReadOptions {
  /**
   * `local` reads this node's state, which is fast but may be slightly stale. `strong` returns the
   * current state, at the cost of a round trip to the leader and a quorum.
   * @default 'local'
   */
  readonly consistency?: 'local' | 'strong';
  readonly signal?: AbortSignal;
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

/**
 * The operations available on every node. They fail with a SkeinError, such as RUN_NOT_FOUND,
 * MODULE_NOT_FOUND, NO_LEADER, NO_QUORUM, LIMIT_EXCEEDED, KEY_EXPIRED, REQUEST_KEY_USED or
 * REQUEST_TOO_LARGE.
 */
export interface NodeApi {
  /** Returns the state of the cluster, as seen by this node. */
  status(): ClusterStatus;
  /**
   * Returns undefined while the node is in contact with a quorum. Otherwise returns when its state
   * was last known to be current, in Unix milliseconds.
   */
  asOf(): number | undefined;
  /** Returns all nodes of the cluster, as seen by this node. */
  nodes(): NodeView[];
  /**
   * Submits a run. Resolves once a quorum has stored it.
   * @param options.requestKey An idempotency key: repeating the request with the same key does not
   * create a second run.
   */
  submit(spec: RunSpec | EncodedSpec, options?: SubmitOptions): Promise<SubmitAnswer>;
  /**
   * Starts a new run from a finished one.
   * @param options.failedOnly Reuses the results of successful modules and runs only the rest.
   * @param options.modules Implies `failedOnly`, but also reruns these modules and their
   * dependents, even if they succeeded.
   * @throws SkeinError RUN_LIVE, RUN_SUCCEEDED, RUN_SPEC_GONE
   */
  rerun(
    run: string,
    options?: Pick<SubmitOptions, 'by'> & {
      readonly failedOnly?: boolean;
      /** Keeps the working directories of failed modules, even if the earlier run did not. */
      readonly keepFailed?: boolean;
      readonly modules?: readonly string[];
      readonly requestKey?: string;
      readonly signal?: AbortSignal;
    },
  ): Promise<SubmitAnswer>;
  /**
   * Deletes a finished run and its module records from all nodes.
   * @throws SkeinError RUN_LIVE
   */
  remove(run: string): Promise<RunSummary>;
  /**
   * Deletes a finished run, using a request key. A repeated request returns only the run ID,
   * because the run has already been deleted.
   */
  remove(run: string, options: WriteOptions): Promise<RunSummary | Pick<RunSummary, 'runId'>>;
  /** Cancels a run and stops its running modules. */
  cancel(run: string, reason?: string, options?: WriteOptions): Promise<Warned<RunSummary>>;
  /** Lists all retained runs, newest first. */
  runs(
    options?: ReadOptions & { readonly limit?: number; readonly phase?: RunPhase },
  ): Promise<RunSummary[]>;
  /** Searches runs, newest first, either one page at a time or grouped by pipeline. */
  runList(options: RunListOptions): Promise<RunList>;
  /**
   * Returns a run without its modules.
   * @param run A run ID, a unique prefix or `latest`.
   */
  summary(run: string, options?: ReadOptions): Promise<RunSummary>;
  /**
   * Returns a run with its modules.
   * @param run A run ID, a unique prefix or `latest`.
   */
  run(run: string, options?: ReadOptions): Promise<RunView>;
  /**
   * Returns the specification that a run was submitted with.
   * @param run A run ID, a unique prefix or `latest`.
   * @throws SkeinError RUN_SPEC_GONE if the run finished long ago or its specification is too large
   * to retain.
   */
  spec(run: string, options?: ReadOptions): Promise<RunSpec>;
  /**
   * Returns one module of a run.
   * @param module A module name or a unique prefix.
   */
  moduleOf(run: string, module: string, options?: ReadOptions): Promise<ModuleView>;
  /**
   * Returns the activity of the last ten minutes: the executions on each node, and which node was
   * leader when.
   */
  activity(signal?: AbortSignal): Promise<Activity>;
  /**
   * Returns when and where each execution of a module ran, and how it ended.
   * @param module A module name or a unique prefix.
   */
  executions(run: string, module: string, signal?: AbortSignal): Promise<ModuleExecutions>;
  /**
   * Returns all modules of a run in columnar form, without their results.
   * @param run A run ID or a unique prefix.
   */
  table(run: string, options?: ReadOptions): Promise<RunTable>;
  /** Returns the output values of each module or item of a run. */
  results?(run: string, options?: ReadOptions): Promise<RunResults>;
  /**
   * Calls `listener` for each event of a run, or of all runs if `run` is ''. Events after
   * `afterSequence` are replayed as far as the node still has them; pass undefined for new events
   * only. The subscription survives node failures. After a gap, events describing the current state
   * are sent again with higher sequence numbers.
   * @returns A function that unsubscribes.
   */
  watch(
    run: string,
    afterSequence: number | undefined,
    listener: (event: RunEvent) => void,
  ): () => void;
  /**
   * Subscribes to run events as `watch` does, but delivers them in batches. All listeners of a run
   * receive the same array objects, so work derived from a batch can be cached. An empty batch
   * means that the listener has caught up.
   */
  follow(
    run: string,
    afterSequence: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
  ): () => void;
  /**
   * Subscribes to batches of events from all runs, with cluster events interleaved in sequence
   * order.
   */
  followAll(
    afterSequence: number | undefined,
    listener: (events: readonly (RunEvent | ClusterEvent)[]) => void,
  ): () => void;
  /** Resolves when the run has finished, whatever its outcome. */
  wait(run: string, signal?: AbortSignal): Promise<RunView>;
  /**
   * Stops starting new modules of a run until `resume` is called. Running modules continue.
   * @throws SkeinError RUN_FINAL
   */
  pause(run: string, reason?: string, options?: WriteOptions): Promise<Paused<RunSummary>>;
  /**
   * Resumes a paused run.
   * @throws SkeinError RUN_FINAL
   */
  resume(run: string, options?: WriteOptions): Promise<Paused<RunSummary>>;
  /**
   * Returns a summary of the waiting and running work in the cluster.
   * @param options.consistency Defaults to 'strong'.
   */
  queue(options?: ReadOptions): Promise<QueueView>;
  /**
   * Stops starting new modules anywhere in the cluster until `resumeQueue` is called. Running
   * modules continue.
   */
  pauseQueue(reason?: string, options?: WriteOptions): Promise<Paused<QueueView>>;
  /** Resumes scheduling after `pauseQueue`. */
  resumeQueue(options?: WriteOptions): Promise<Paused<QueueView>>;
  /**
   * Returns a run's progress, based on the reports that the leader received in the last few
   * seconds.
   */
  progress(run: string, signal?: AbortSignal): Promise<RunProgress>;
  /**
   * Streams a module's log, one execution after another. Output is read only as fast as it is
   * consumed.
   * @param module A module name or a unique prefix.
   */
  log(run: string, module: string, options?: LogOptions): AsyncIterable<LogEvent>;
  /**
   * Explains why a module is not running, with a reason for each node.
   * @param module A module name or a unique prefix.
   */
  explain(run: string, module: string, signal?: AbortSignal): Promise<ModuleExplanation>;
  /** Explains why the ready modules of a run have not started. */
  explainRun(run: string, signal?: AbortSignal): Promise<RunExplanation>;
  /** Explains why ready modules have not started, across all runs. */
  explainQueue(signal?: AbortSignal): Promise<QueueExplanation>;
  /**
   * Returns the modules that a node is currently running.
   * @param node A node name, a peer ID or a unique prefix.
   */
  nodeWork(node: string, options?: ReadOptions): Promise<NodeWork>;
  /**
   * Returns a node's resource usage over the last ten minutes.
   * @param node A node name, a peer ID or a unique prefix.
   */
  nodeHistory(node: string): NodeHistory;
  /**
   * Predicts what would happen if a node failed now.
   * @param node A node name, a peer ID or a unique prefix.
   */
  nodeLoss(node: string, options?: ReadOptions): Promise<NodeLoss>;
  /** Lists the dependency caches on all responding nodes, newest first. */
  caches(): Promise<readonly CacheView[]>;
  /**
   * Deletes the caches saved so far under these keys. Copies on offline nodes are invalidated too.
   * @returns The deleted caches.
   */
  removeCaches(keys: readonly string[]): Promise<readonly CacheView[]>;
  /**
   * Drains a node if `on` is true, so that it is assigned no new work. Otherwise ends the drain.
   * @param node A node name, a peer ID or a unique prefix.
   */
  drain(node: string, on: boolean, options?: WriteOptions): Promise<void>;
  /**
   * Confirms that an unreachable node is powered off (manual fencing), so its exclusive modules can
   * run elsewhere.
   * @param node A node name, a peer ID or a unique prefix.
   * @param by The person who confirmed it.
   */
  vouch(node: string, by: string, options?: WriteOptions): Promise<void>;
  /**
   * Forgets an offline node. It is listed again if it returns.
   * @param node A node name, a peer ID or a unique prefix.
   * @throws SkeinError NODE_NOT_FOUND, NODE_ONLINE, VERSION_MISMATCH
   */
  removeNode?(node: string, options?: WriteOptions): Promise<void>;
  /** Declares the unreachable nodes permanently lost and continues all runs without them. */
  recoverCluster(options?: WriteOptions): Promise<void>;
  /** Returns the warning that applies to a write accepted now, or undefined if there is no partition. */
  partitionWarning?(): PartitionWarning | undefined;
  /**
   * Lists the rows of a replicated table, sorted by key.
   * @param options.consistency Defaults to 'strong'.
   * @throws SkeinError REQUEST_INVALID, VERSION_MISMATCH
   */
  listRows?(table: string, options?: ReadOptions): Promise<RowView[]>;
  /** Returns the rows of one key: none, one, or several if both sides of a partition created one. */
  getRows?(table: string, key: string, options?: ReadOptions): Promise<RowView[]>;
  /** Creates or updates a row, and returns all rows with that key after the write. */
  putRow?(table: string, key: string, value: Json, options?: RowOptions): Promise<RowView[]>;
  /**
   * Deletes the rows with this key, or only `options.row` if it is given. Returns the key's
   * remaining rows.
   */
  deleteRows?(table: string, key: string, options?: RowOptions): Promise<RowView[]>;
  /**
   * Removes this node from the cluster and stops it once its modules have finished.
   * @param options.now Requeues the running modules instead of waiting for them.
   */
  leave(options?: { readonly now?: boolean }): Promise<void>;
}
