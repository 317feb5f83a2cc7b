/**
 * What a node offers to its own process: the HTTP server, the CLI and embedding programs all talk to this. Every node
 * answers every call, by itself when it holds the log, else by asking a node that does.
 */
import type { Terms } from '../core/cell/state/conditions.ts';
import type { ModuleWords } from '../records/module.ts';
import type { CellId, Fence, NodeId, RunId } from '../core/lib/ids.ts';
import type { Trouble } from '../core/lib/trouble.ts';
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
import type { LeadLoss } from '../core/plan/explain/loss-text.ts';
import type { WorkLoss } from '../core/plan/explain/loss.ts';
import type { EncodedSpec } from '../protocol/spec-codec.ts';

/** The phase of a run or a module, in the words that most programs use. */
export type Status = 'pending' | 'running' | 'completed' | 'failed';

/** The phase of a module as users see it. `cached`: it succeeded with a result that was there already. */
export type ModulePhaseShown = Exclude<ModulePhase, 'expanded'> | 'running' | 'cached';

/** A run without its modules. */
export interface RunSummary {
  readonly runId: RunId;
  /** The beginning of `runId`, which is unique within the cell. */
  readonly shortId: string;
  readonly name: string;
  readonly phase: RunPhase;
  readonly status: Status;
  /** Ms since 1970. */
  readonly submittedAt: number;
  /** When its first module was claimed, in ms since 1970; 0 before that. */
  readonly startedAt: number;
  /** Ms since 1970; 0 before it has ended. */
  readonly finishedAt: number;
  /** How many of its modules are in each phase. */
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
  /** Says why the run did not succeed, or for which other run it waits; '' when it did, or has not ended. */
  readonly reason: string;
  /** From 1 to 10; modules of runs with a higher one begin first. */
  readonly priority: number;
  /** Why and since when no more of its modules begin; null when it is not paused. */
  readonly paused: Pause | null;
  /** The run that this one runs again, '' for none. */
  readonly rerunOf: RunId | '';
  /** Only of runs with `concurrency`. `waitsFor` is the run that has to end first, '' when it is this one's turn. */
  readonly concurrency?: { readonly group: string; readonly waitsFor: RunId | '' };
}

/** Which runs are wanted, and how many. */
export interface RunListOptions extends ReadOptions {
  /** Runs, or groups of them, in one answer. */
  readonly limit: number;
  /** The last run of the page before. @default the first page */
  readonly after?: RunId | '';
  readonly phase?: RunPhase;
  readonly status?: Status;
  /** Name of the pipeline; `*` stands for any characters. @default any */
  readonly name?: string;
  /** A part of the name, in upper or lower case, or the beginning of an id. @default any */
  readonly find?: string;
  /** Only runs submitted then or later, in ms since 1970. @default all */
  readonly submittedMin?: number;
  /** Gives the runs by the name of their pipeline. @default false */
  readonly byName?: boolean;
}

/** Runs that were looked for, newest first. */
export interface RunList {
  /** How many there are, on all pages. */
  readonly count: number;
  /** How many there would be in each phase if none had been asked for. */
  readonly phases: { readonly [phase in RunPhase]: number };
  /** A page of them; none when they are given by name. */
  readonly runs: readonly RunSummary[];
  /** The last run of this page when more follow, else ''. */
  readonly next: RunId | '';
  readonly groupsCount: number;
  /** The first of them, the one with the newest run first. */
  readonly groups: readonly RunGroup[];
}

/** The runs of one pipeline. */
export interface RunGroup {
  readonly name: string;
  readonly count: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly cancelled: number;
  /** How long those that succeeded took together, from submission to end. */
  readonly succeededMs: number;
  /** The newest of them, newest first. */
  readonly runs: readonly Pick<
    RunSummary,
    'runId' | 'shortId' | 'phase' | 'submittedAt' | 'startedAt' | 'finishedAt'
  >[];
}

/** A module of a run, or an item of a module with `foreach`. */
export interface ModuleView extends ModuleWords, Terms {
  /** Its name in the pipeline. An item is named after its module, such as `encode[3]`. */
  readonly name: string;
  /**
   * The module with `foreach` that it is an item of, its position in the list, from 0, and what people call it, such as
   * `linux, 3.10` ('' for files); null when it is no item.
   */
  readonly item: { readonly of: string; readonly index: number; readonly name?: string } | null;
  /** How many items a module with `foreach` has; null while its list is not known, and for all other modules. */
  readonly items: number | null;
  readonly phase: ModulePhaseShown;
  readonly status: Status;
  /** Names of the modules that have to succeed before it. */
  readonly needs: readonly string[];
  /** Name of the node that it was given to last; '' before the first time. */
  readonly node: string;
  /** Peer id of that node; '' before the first time. */
  readonly nodeId: string;
  /** Number of the current or last attempt, from 1; 0 before the first. */
  readonly attempt: number;
  /** Times a node was lost while it executed this module. */
  readonly losses: number;
  /** Number of its last execution, which rises with each; 0 before the first. */
  readonly fence: Fence;
  /** When it was given to its node, in ms since 1970; 0 before the first time. */
  readonly startedAt: number;
  readonly durationMs: number;
  /** Most memory that its processes had at one time, bytes; 0 when it is not known. Missing when a node of an earlier version answered. */
  readonly memoryUsed?: number;
  /** Bytes that were reserved for it then; while it has not ended what it asks for now, 0 = nothing. */
  readonly memoryAsked?: number;
  /** Output values by name. */
  readonly values: Readonly<Record<string, Json>>;
  readonly exitCode: number | null;
  readonly error: ModuleError | null;
  /** The end of what it printed, at most 2 KB. */
  readonly tail: string;
  /** Everything that it printed; null when that is no more than the tail. */
  readonly log: LogRef | null;
  /** How many executions there were that do not count. `log` gives what they printed, as far as it is kept. */
  readonly earlierExecutions: number;
  /** Files that it left, by name of the output. */
  readonly files: Readonly<Record<string, FilesRef>>;
  /** Nodes that have these files, and whether each can be reached now. */
  readonly holders: ReadonlyArray<{
    readonly node: string;
    readonly nodeId: NodeId;
    readonly alive: boolean;
  }>;
  /** From 1; one more each time that the module runs again because all copies of its files were lost. */
  readonly generation: number;
  /** Says in words why it is in this phase, where the phase alone does not. */
  readonly note: string;
  /** Its own priority, else that of its run, from 1 to 10; a higher one begins first. */
  readonly priority: number;
  /** Limits and mutexes that it holds while it runs. A mutex is a limit of 1. */
  readonly limits: readonly Limit[];
  /** A second execution of a hedged module, beside the first one; null when there is none. */
  readonly copy: {
    readonly node: string;
    readonly nodeId: NodeId;
    readonly fence: Fence;
    readonly startedAt: number;
  } | null;
}

/** A run with its modules. */
export interface RunView extends RunSummary {
  readonly policy: RunPolicy;
  readonly params: Readonly<Record<string, Json>>;
  readonly moduleList: readonly ModuleView[];
}

/** Why a module is in its phase, and what each node has to do with that. */
export interface ModuleExplanation extends Explanation {
  readonly runId: RunId;
  readonly shortId: string;
  readonly module: string;
  /** Of an item what people call it. @default its name */
  readonly title?: string;
  readonly phase: ModulePhaseShown;
}

/** Why the ready modules of a run do not run yet, in groups with the same reason. */
export interface RunExplanation {
  readonly runId: RunId;
  readonly shortId: string;
  readonly phase: RunPhase;
  readonly summary: string;
  readonly groups: readonly ExplainedGroup[];
}

/** Why ready modules of all runs do not run yet. */
export interface QueueExplanation {
  /** How many runs have ready modules. */
  readonly runs: number;
  /** How many of them were looked at, the oldest ones. */
  readonly explainedRuns: number;
  /** Modules with the same reason, the largest group first. */
  readonly groups: readonly QueueGroup[];
}

/** Modules of any runs that wait for the same. */
export interface QueueGroup {
  /** What keeps them, in words. */
  readonly summary: string;
  /** Whether no node has what they require, so that somebody has to do something. Missing when an earlier version answered. */
  readonly stuck?: boolean;
  readonly count: number;
  readonly runsCount: number;
  /** The first of the runs, oldest first. */
  readonly runs: readonly {
    readonly runId: RunId;
    readonly shortId: string;
    readonly name: string;
    readonly count: number;
    /** Names of the first of its modules. */
    readonly modules: readonly string[];
    /** The same as people call them, where that differs. */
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

/** A run that waits for another one of its `concurrency` group. */
export interface WaitingRun {
  readonly runId: RunId;
  readonly shortId: string;
  readonly name: string;
  /** For which one. */
  readonly waits: string;
}

/** How many modules of one priority are in each phase. */
export interface PriorityView {
  readonly priority: number;
  readonly waiting: number;
  readonly ready: number;
  readonly claimed: number;
}

/** A limit or mutex that some modules hold now. */
export interface LimitView {
  readonly key: string;
  /**
   * How many may hold it, as its holders say: the largest number, if they differ. 0 when the runs of all holders have
   * ended.
   */
  readonly max: number;
  readonly held: number;
  readonly holders: readonly {
    /** '' when the run is gone, though its execution may still have to stop. */
    readonly runId: RunId | '';
    readonly module: string;
    readonly node: string;
    /** Run, module, node and duration, in words. */
    readonly text: string;
  }[];
}

/** The queue of the whole cluster. */
export interface QueueView {
  /** Why and since when no more modules begin in the cluster; null when the queue is not paused. */
  readonly paused: Pause | null;
  /** How many runs have not ended. */
  readonly runs: number;
  readonly pausedRunsCount: number;
  /** The first of them, oldest first. `pausedRunsCount` tells how many there are. */
  readonly pausedRuns: readonly PausedRun[];
  readonly waitingRunsCount: number;
  /** The first of them, oldest first. `waitingRunsCount` tells how many there are. */
  readonly waitingRuns: readonly WaitingRun[];
  readonly modules: { readonly waiting: number; readonly ready: number; readonly claimed: number };
  /** The priorities that some module has, highest first. */
  readonly priorities: readonly PriorityView[];
  /** The ready module that has waited longest; null when none is ready. `since` is in ms since 1970. */
  readonly oldest: {
    readonly runId: RunId;
    readonly shortId: string;
    readonly module: string;
    /** Of an item, as people call it. */
    readonly title?: string;
    readonly since: number;
  } | null;
  /** Cpu slots of all nodes that take part. A drained node counts with what it still executes. */
  readonly slots: { readonly total: number; readonly used: number; readonly free: number };
  readonly limitsCount: number;
  /** The first of the limits and mutexes that are held now, by key. `limitsCount` tells how many there are. */
  readonly limits: readonly LimitView[];
}

/** Options of a write that creates no run. */
export interface WriteOptions {
  /**
   * Identifies the request. Repeating the same operation on the same target with this key, through
   * any node, changes nothing and succeeds as the first request did.
   * @default a new key, which is in `data.requestKey` of an error whose outcome is unknown
   */
  readonly requestKey?: string;
}

/** Names unreachable nodes that may continue to run work without knowing of a write. */
export interface PartitionWarning {
  readonly nodes: readonly { readonly nodeId: NodeId; readonly name: string }[];
  readonly message: string;
}

/** The answer to a write. `warning` is set only during a partition. */
export type Warned<T> = T & { readonly warning?: PartitionWarning };

/** The answer to a pause or a resume. `changed` is false when that was so already. */
export type Paused<T> = T & { readonly changed: boolean; readonly warning?: PartitionWarning };

/** A row of a replicated table. */
export interface RowView {
  readonly table: string;
  readonly key: string;
  /** Tells rows apart that have the same key, because two sides of a partition each created one. */
  readonly id: string;
  /** Wall ms; 0 if the row was migrated from a version that did not record it. */
  readonly createdAt: number;
  readonly value: Json;
  /** The values of concurrent edits that lost a merge. The next write clears them. */
  readonly conflicts: readonly Json[];
}

/** Options of a write to a replicated table. */
export interface RowOptions extends WriteOptions {
  /** The id of one row, for a key that has several since a merge. */
  readonly row?: string;
}

/** Something that happened to a run or to one of its modules. */
export interface RunEvent {
  /** Rises within the cell. Event streams send it as the id of the event, and go on after it. */
  readonly sequence: number;
  /** Ms since 1970. */
  readonly at: number;
  /** `copy`: a second execution of a module began, or one of two ended and the other goes on; `note` says which. */
  readonly type: 'run' | 'module' | 'copy';
  readonly runId: RunId;
  readonly runName: string;
  readonly phase: RunPhase | ModulePhaseShown;
  /** Name of the module; '' when the event is about the run. */
  readonly module: string;
  /** Of an item what people call it: `test (linux, 3.10)`. @default its name */
  readonly title?: string;
  readonly node: string;
  readonly attempt: number;
  readonly fence: Fence;
  readonly durationMs: number;
  readonly note: string;
  /** Whether an execution has ended that printed something. */
  readonly printed: boolean;
  /**
   * How many items a module with `foreach` has just got: `NAME[0]` and on are modules of the run and ready. Null for
   * all other events.
   */
  readonly items: number | null;
}

/** Something that happened to the cluster: to its nodes, to those of them that lead and vote, or to its queue. */
export interface ClusterEvent {
  /** One order with run events. */
  readonly sequence: number;
  /** Ms since 1970. */
  readonly at: number;
  readonly type: 'node' | 'cell' | 'queue';
  /**
   * Of a node: it `came` to take part, or came back; it `left`, or was `lost`; it gets no new work, or some again. Of the
   * cell: who `leads` from now on, and all who vote. Of the queue: whether modules begin.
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
  /** Names of the nodes that it is about; none for the queue. */
  readonly nodes: readonly string[];
  readonly nodeIds: readonly NodeId[];
  /** Why the queue was paused, else ''. */
  readonly note: string;
}

/**
 * Whether a node can be reached. `suspect`: it was not heard of for a while, or its connection is lost. `draining`:
 * it gets no new work.
 */
export type NodeState = 'alive' | 'suspect' | 'draining' | 'dead';
/** What a node has to do with the log. `standby`: it keeps one and does not vote. `worker`: it keeps none. */
export type VoteRole = 'leader' | 'voter' | 'standby' | 'worker';

/** A node of the cluster, as the node that is asked knows it. */
export interface NodeView {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly state: NodeState;
  readonly role: VoteRole;
  /** Whether it is the node that is asked. */
  readonly self: boolean;
  readonly addresses: readonly string[];
  readonly capabilities: Capabilities;
  /** Cpu slots that modules reserve on it. */
  readonly slotsUsed: number;
  /** Load average over one minute, divided by the number of cores. */
  readonly load: number;
  /** Memory in use, in bytes; missing where the version of the node does not tell, as the two below. */
  readonly memoryUsed?: number;
  /** Room on the disk of its data directory, in bytes. */
  readonly diskFree?: number;
  readonly diskTotal?: number;
  /** How fast it receives files, in bytes a second, as measured when it fetched some; 0 before that. */
  readonly receiveBytesPerSecond: number;
  /** For how long nothing was heard of it, in ms. */
  readonly lastSeenMs: number;
  readonly version: string;
  /** What is wrong with it, oldest first. @default nothing */
  readonly troubles?: readonly Trouble[];
}

/**
 * How busy a machine was in the last ten minutes, as the node that is asked heard it. The same position in each list is the
 * same time, the last one is now; null = nothing was heard.
 */
export interface NodeHistory {
  /** Time between two positions. */
  readonly stepMs: number;
  readonly load: readonly (number | null)[];
  readonly slotsUsed: readonly (number | null)[];
  readonly memoryUsed: readonly (number | null)[];
  readonly diskFree: readonly (number | null)[];
}

/** What one node executes now. */
export interface NodeWork {
  /** How many modules there are. */
  readonly count: number;
  /** The first of them; what has run longest comes first. */
  readonly modules: readonly {
    readonly runId: RunId;
    readonly shortId: string;
    readonly run: string;
    readonly module: string;
    /** Of an item, as people call it. */
    readonly title?: string;
    readonly attempt: number;
    readonly startedAt: number;
  }[];
}

/** What would happen if a node were lost now. */
export interface NodeLoss extends LeadLoss, WorkLoss {
  readonly node: string;
  readonly nodeId: NodeId;
  /** All of it in sentences. */
  readonly summary: readonly string[];
}

/**
 * How a node stands to its cell. `seeking`: it knows none. `joining`: it does not take part yet. `member`: it keeps the log.
 * `worker`: it only executes modules. `stalled`: it has not heard of a leader for a while. `damaged`: its log cannot be read.
 */
export type CellPhase =
  | 'seeking'
  | 'joining'
  | 'member'
  | 'worker'
  | 'stalled'
  | 'stopping'
  | 'damaged';

/** The cluster, as the node that is asked knows it. */
export interface ClusterStatus {
  readonly clusterName: string;
  /** The node that is asked. */
  readonly node: {
    readonly nodeId: NodeId;
    readonly name: string;
    readonly phase: CellPhase;
    readonly version: string;
  };
  /** When the node last heard a majority, ms since 1970; missing while it does. All that it knows is of then. */
  readonly asOf?: number;
  /** '' while the node belongs to no cell. */
  readonly cellId: CellId | '';
  /** Rises with each election. */
  readonly term: number;
  /** Name of the leader, '' when none is known. */
  readonly leader: string;
  /** Peer id of the leader, '' when none is known. */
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
  /** Whether a leader is heard that a majority follows, so that runs are accepted. */
  readonly quorum: boolean;
  /** How many more voters can be lost before there is no quorum. */
  readonly lossesTolerated: number;
  /** Says in words which machines may be lost, such as `any one may be lost`. */
  readonly advice: string;
  /** Says what to do to be able to lose more; '' = nothing. */
  readonly safer: string;
  /** Set while machines out of reach may go on with runs that are here, too. */
  readonly apart?: {
    readonly nodes: readonly { readonly nodeId: NodeId; readonly name: string }[];
    /** Those runs are left to them, until somebody says that they are gone for good. */
    readonly yields: boolean;
  };
  /** Merges of this cell with others that are in progress or blocked. @default none */
  readonly merges?: readonly MergeView[];
  /** Last entry of the log that a majority has. */
  readonly commitIndex: number;
  /** Last entry that the state of this node includes. */
  readonly appliedIndex: number;
  /** How many nodes there are. */
  readonly nodes: number;
  readonly slots: { readonly total: number; readonly used: number };
  readonly runs: { readonly live: number; readonly finished: number };
  /** Why and since when no more modules begin, as far as this node knows; null when the queue is not paused. */
  readonly queuePaused: Pause | null;
  /** What is wrong with nodes, as far as this one knows. @default nothing */
  readonly troubles?: readonly NodeTrouble[];
  /** Missing until the leader has reported it, and while members of an earlier version take part. */
  readonly replication?: Replication;
}

/** How many retained files (artifacts, logs and submitted files) lack a second copy. */
export interface Replication {
  /** Files that exactly one online node has. */
  readonly singleCopyFiles: number;
  readonly singleCopyBytes: number;
  /** Files that only offline nodes have. */
  readonly offlineFiles: number;
  readonly offlineBytes: number;
  /** Whether the leader is still counting after a change of nodes, so that the numbers may be too low. */
  readonly checking: boolean;
  /** Whether some files cannot be copied because no other node has space for them. */
  readonly outOfSpace: boolean;
}

/** A merge of two cells, as one of their leaders reports it. */
export interface MergeView {
  /** The node that reports it. */
  readonly nodeId: NodeId;
  readonly name: string;
  /** The cell that sends its runs. */
  readonly from: string;
  /** The cell that imports them. */
  readonly into: string;
  /** How long ago the merge began, in ms. */
  readonly forMs: number;
  /** Runs that the current phase of the merge has yet to transfer. */
  readonly runsLeft: number;
  /** Bytes that remain to be sent of the runs in transit. */
  readonly bytesLeft: number;
  /** Set while it makes no progress. The code is `unreachable`, `waiting`, `upgrade-needed`, `too-large` or `refused`. */
  readonly blocked?: { readonly code: string; readonly text: string };
}

/** Something that is wrong with a node, with the name of the node. */
export interface NodeTrouble extends Trouble {
  readonly nodeId: NodeId;
  readonly name: string;
}

/** The answer to a submitted run. */
export interface SubmitAnswer {
  readonly runId: RunId;
  /** The key that was given, or the one that was made up. */
  readonly requestKey: string;
  /** Whether the run was there already, since it had been submitted with the same key. */
  readonly duplicate: boolean;
}

/** How an execution ended. `returned`: its node handed it back. `stopped`: it was cancelled, or another one was quicker. */
export type ExecutionEndShown =
  | 'running'
  | 'succeeded'
  | 'failed'
  | 'lost'
  | 'returned'
  | 'stopped';

/**
 * One execution of a module, with when it was under way, in ms since 1970. 0 = not yet, or not known: what began before all
 * nodes had a version that keeps it has no times.
 */
export interface ExecutionView {
  readonly fence: Fence;
  /** Number of the attempt. An execution that was lost with its node is not counted, so two may have the same. */
  readonly attempt: number;
  readonly node: string;
  readonly nodeId: NodeId | '';
  readonly state: ExecutionEndShown;
  /** Code of its error, '' for none. */
  readonly code: string;
  /** Since when a node with room could have taken it. */
  readonly readyAt: number;
  /** When it was given to its node. */
  readonly claimedAt: number;
  /** When the files that it takes were there. */
  readonly filesAt: number;
  readonly beganAt: number;
  /** When the cluster learned of its end. Copies of what it left had been made by then. */
  readonly endedAt: number;
  /** For how long it ran, by the clock of its node; 0 while it runs, and when its node did not say. */
  readonly durationMs: number;
  /** As of a module; missing when it is not known. */
  readonly memoryUsed?: number;
  readonly memoryAsked?: number;
}

/** What ran where in the last ten minutes. All times are in ms since 1970. */
export interface Activity {
  readonly since: number;
  readonly now: number;
  /** Executions that took at least `stepMs`. */
  readonly bars: readonly {
    readonly node: string;
    /** Short id of the run, its name, and that of the module. */
    readonly run: string;
    readonly name: string;
    readonly module: string;
    readonly state: ExecutionEndShown;
    readonly from: number;
    readonly to: number;
  }[];
  readonly stepMs: number;
  /** Shorter ones: for how long all that began within `stepMs` after `at` ran together, and how many of them failed. */
  readonly busy: readonly {
    readonly node: string;
    readonly at: number;
    readonly ms: number;
    readonly failed: number;
  }[];
  /** Who led when, as far as the node that answers has seen it. */
  readonly led: readonly { readonly node: string; readonly from: number; readonly to: number }[];
}

/** What happened to a module, execution by execution. */
export interface ModuleExecutions {
  readonly runId: RunId;
  readonly module: string;
  /** In the order in which they were given to nodes. Of many earlier ones only the newest are kept. */
  readonly executions: readonly ExecutionView[];
}

/** All modules of a run as columns: the same position in each of them is the same module. */
export interface RunTable {
  /** All events up to this one are in it: `events` after it tell the rest. */
  readonly sequence: number;
  readonly run: RunSummary;
  readonly params: Readonly<Record<string, Json>>;
  /** Names of the nodes that modules were given to. */
  readonly nodes: readonly string[];
  readonly modules: {
    readonly name: readonly string[];
    readonly phase: readonly ModulePhaseShown[];
    /** Position in `nodes` of the node that it was given to last; -1 before the first time. */
    readonly node: readonly number[];
    /** Number of the current or last attempt, from 1; 0 before the first. */
    readonly attempt: readonly number[];
    /** Time from the submission of the run until the module was last given to a node; -1 before the first time. */
    readonly startedAfterMs: readonly number[];
    /** Duration of the execution whose result is recorded; 0 while there is none. */
    readonly durationMs: readonly number[];
    /**
     * Time from the submission of the run until a node with room could have taken it; -1 while it waits for others. This
     * column and the next two are missing when a node of an earlier version answered.
     */
    readonly readyAfterMs?: readonly number[];
    /** Time from when it was given to its node until its files were there. */
    readonly filesMs?: readonly number[];
    /** Time from when it was given to its node until it ran. */
    readonly beganMs?: readonly number[];
    /** Positions of the modules that have to succeed before it. An item has those of the module that it is an item of. */
    readonly needs: readonly (readonly number[])[];
    /** Position of the module with `foreach` that it is an item of; -1 when it is no item. */
    readonly itemOf: readonly number[];
    /** Position in `demands`; -1 when any node will do for it, one slot is enough, and it is not effectful. */
    readonly demand?: readonly number[];
  };
  /** What items are called, in their order; missing where they have no names, and when a node of an earlier version answered. */
  readonly itemNames?: readonly {
    /** Position of the module with `foreach`. */
    readonly of: number;
    readonly names: readonly string[];
  }[];
  /** Of the modules that have an `if` or may fail, by their position; items go with their module unless they are listed. */
  readonly terms?: readonly (Terms & { readonly module: number })[];
  /** It was cancelled, and what has `if: always()` is still executed: another cancel ends that, too. */
  readonly cleansUp?: boolean;
  /** What modules ask of their nodes, as far as it is more than one slot; missing when a node of an earlier version answered. */
  readonly demands?: readonly {
    readonly slots: number;
    readonly effectful: boolean;
    /** Positions in `nodes` of those that have what it takes; null = all. */
    readonly nodes: readonly number[] | null;
  }[];
  /** Executions that do not count, as columns, too: those that failed, were lost, handed back or stopped. */
  readonly past?: {
    /** Position of the module. */
    readonly module: readonly number[];
    /** Position in `nodes`. */
    readonly node: readonly number[];
    readonly state: readonly ExecutionEndShown[];
    /** Times from the submission of the run, all but `filesMs` and `beganMs`. */
    readonly readyAfterMs: readonly number[];
    readonly startedAfterMs: readonly number[];
    readonly filesMs: readonly number[];
    readonly beganMs: readonly number[];
    readonly endedAfterMs: readonly number[];
  };
  /** The first modules that failed for good, with the end of what they printed. */
  readonly failures: readonly {
    /** Position of the module. */
    readonly module: number;
    readonly exitCode: number | null;
    readonly error: ModuleError | null;
    readonly tail: string;
    readonly note: string;
  }[];
}

/** How far a run has come. */
export interface RunProgress {
  readonly runId: RunId;
  /** Time until it ends, worked out from earlier runs and from what its modules say; null when that is not known. */
  readonly etaMs: number | null;
  /** The modules that are executed now. */
  readonly modules: readonly {
    readonly module: string;
    /** Share that is done, 0 to 1, as the module says; null when it does not. */
    readonly fraction: number | null;
    readonly message: string;
    readonly etaMs: number | null;
    /** When the files that it takes were there, and when it began, in ms since 1970; 0 while they are fetched. Missing when a node of an earlier version answered. */
    readonly filesAt?: number;
    readonly beganAt?: number;
  }[];
}

/** A place in what a module printed: an execution, and the offset of the next byte that is wanted. */
export interface LogPosition {
  readonly fence: Fence;
  readonly offset: number;
}

/** A piece of what a module printed, or what there is to know about it. */
export type LogEvent =
  /** An execution begins: what follows was printed by it. */
  | {
      readonly type: 'execution';
      readonly fence: Fence;
      readonly attempt: number;
      readonly node: string;
      readonly nodeId: NodeId;
      readonly running: boolean;
      /** Where in its output what follows begins, when the last lines were asked for. @default 0 */
      readonly from?: number;
      /** Error code of one that is known to have failed. */
      readonly code?: string;
    }
  /** A piece of the output. `next` is the offset of the piece after it. Text is never cut within a character. */
  | {
      readonly type: 'output';
      readonly fence: Fence;
      readonly attempt: number;
      readonly offset: number;
      readonly next: number;
      readonly bytes: Uint8Array;
    }
  /**
   * The rest of what an execution printed is missing. `node`: it was lost with its node. `dropped`: the execution was
   * stopped or handed back. `silent`: its node does not answer now.
   */
  | {
      readonly type: 'lost';
      readonly fence: Fence;
      readonly attempt: number;
      readonly node: string;
      readonly why: 'node' | 'dropped' | 'silent';
    }
  /** Everything that was printed so far has been given. Told once for each execution. */
  | { readonly type: 'idle' }
  /** Nothing more comes. `final`: the module has ended. */
  | { readonly type: 'end'; readonly phase: ModulePhaseShown; readonly final: boolean };

/** Which output of a module is wanted. */
export interface LogOptions {
  /** Whether to wait for more output until the module has ended. @default false */
  readonly follow?: boolean;
  /** The attempt whose output is wanted. @default all that are kept */
  readonly attempt?: number;
  /** Where an earlier reader stopped. @default the beginning */
  readonly after?: LogPosition;
  /** Nothing from there on is wanted. Not together with `follow`. @default the end */
  readonly before?: LogPosition;
  /** Of what is there already only the last lines, as many as this, and at most 1 MiB. @default all */
  readonly tail?: number;
  readonly signal?: AbortSignal;
}

/** How new an answer has to be. */
export interface ReadOptions {
  /**
   * `local`: what this node knows, which may be a moment old, and costs nothing. `strong`: what is true now, which takes a
   * round trip to the leader and a majority. @default 'local'
   */
  readonly consistency?: 'local' | 'strong';
  readonly signal?: AbortSignal;
}

/** Folders that later runs find by their key. */
export interface CacheView {
  readonly key: string;
  /** Where it can be used, and its paths: `linux/x64: node_modules`. */
  readonly about: string;
  /** As it is stored, bytes. */
  readonly size: number;
  /** Wall ms. */
  readonly keptAt: number;
  /** Names of the nodes that have it. */
  readonly nodes: readonly string[];
}

/**
 * The calls that every node answers. They fail with a SkeinError: RUN_NOT_FOUND, MODULE_NOT_FOUND, NO_LEADER,
 * NO_QUORUM, LIMIT_EXCEEDED, KEY_EXPIRED, REQUEST_KEY_USED, REQUEST_TOO_LARGE.
 */
export interface NodeApi {
  /** The cluster, as this node knows it. */
  status(): ClusterStatus;
  /** Of when its answers are, ms since 1970; undefined while the node hears a majority: then they are of now. */
  asOf(): number | undefined;
  /** All nodes of the cluster, as this node knows them. */
  nodes(): NodeView[];
  /**
   * Submits a run. Resolves when a majority has recorded it.
   * @param options.requestKey names the request: repeat it with the same key, and there is still only one run.
   */
  submit(
    spec: RunSpec | EncodedSpec,
    options?: { readonly requestKey?: string; readonly signal?: AbortSignal },
  ): Promise<SubmitAnswer>;
  /**
   * Runs a finished run again, as a new one.
   * @param options.failedOnly takes over what succeeded, and executes only the rest.
   * @param options.modules does so, too, but executes these modules and all that need them, whether they succeeded or not.
   * @throws SkeinError RUN_LIVE, RUN_SUCCEEDED, RUN_SPEC_GONE
   */
  rerun(
    run: string,
    options?: {
      readonly failedOnly?: boolean;
      readonly modules?: readonly string[];
      readonly requestKey?: string;
      readonly signal?: AbortSignal;
    },
  ): Promise<SubmitAnswer>;
  /**
   * Forgets a finished run on all nodes, with what is known of its modules.
   * @throws SkeinError RUN_LIVE
   */
  remove(run: string): Promise<RunSummary>;
  /** A repeated request returns only the id, because nothing else is known of a removed run. */
  remove(run: string, options: WriteOptions): Promise<RunSummary | Pick<RunSummary, 'runId'>>;
  /** Ends a run, with the modules that it executes. */
  cancel(run: string, reason?: string, options?: WriteOptions): Promise<Warned<RunSummary>>;
  /** All runs that are known, newest first. */
  runs(
    options?: ReadOptions & { readonly limit?: number; readonly phase?: RunPhase },
  ): Promise<RunSummary[]>;
  /** Runs that are looked for, a page at a time or by pipeline, newest first. */
  runList(options: RunListOptions): Promise<RunList>;
  /** A run without its modules. @param run id, unique prefix, or `latest`. */
  summary(run: string, options?: ReadOptions): Promise<RunSummary>;
  /** A run with its modules. @param run id, unique prefix, or `latest`. */
  run(run: string, options?: ReadOptions): Promise<RunView>;
  /**
   * What a run was submitted as. @param run id, unique prefix, or `latest`.
   * @throws SkeinError RUN_SPEC_GONE when it ended long ago, or is too large to be kept
   */
  spec(run: string, options?: ReadOptions): Promise<RunSpec>;
  /** One module of a run. @param module name or unique beginning of it. */
  moduleOf(run: string, module: string, options?: ReadOptions): Promise<ModuleView>;
  /** What ran on which node in the last ten minutes, of all runs, and who led. */
  activity(signal?: AbortSignal): Promise<Activity>;
  /** When each execution of a module was under way, where, and how it ended. @param module name or unique beginning of it. */
  executions(run: string, module: string, signal?: AbortSignal): Promise<ModuleExecutions>;
  /** All modules of a run as columns, without their results. @param run id or unique prefix. */
  table(run: string, options?: ReadOptions): Promise<RunTable>;
  /**
   * Calls `listener` for each event of one run (or of all when `run` is ''), starting after `afterSequence` as far back
   * as the node still holds them; undefined = from now on. Resubscribes by itself when nodes are lost; after a gap the
   * events of the present state are given again with a rising sequence.
   * @returns ends the subscription.
   */
  watch(
    run: string,
    afterSequence: number | undefined,
    listener: (event: RunEvent) => void,
  ): () => void;
  /**
   * As `watch`, with several events at once. All who follow the same run get the same lists, so that what is made of a list
   * can be kept for the others. An empty list says that this was all so far.
   */
  follow(
    run: string,
    afterSequence: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
  ): () => void;
  /** As `follow` of all runs, with what happens to the cluster in the same order. */
  followAll(
    afterSequence: number | undefined,
    listener: (events: readonly (RunEvent | ClusterEvent)[]) => void,
  ): () => void;
  /** Resolves when the run has ended, however it did. */
  wait(run: string, signal?: AbortSignal): Promise<RunView>;
  /** Lets no more modules of a run begin until `resume`; what is under way goes on. @throws SkeinError RUN_FINAL */
  pause(run: string, reason?: string, options?: WriteOptions): Promise<Paused<RunSummary>>;
  /** Ends a `pause`. @throws SkeinError RUN_FINAL */
  resume(run: string, options?: WriteOptions): Promise<Paused<RunSummary>>;
  /** What waits and what runs in the whole cluster. @param options.consistency 'strong' by default. */
  queue(options?: ReadOptions): Promise<QueueView>;
  /** Lets no more modules begin in the whole cluster until `resumeQueue`; what is under way goes on. */
  pauseQueue(reason?: string, options?: WriteOptions): Promise<Paused<QueueView>>;
  /** Ends a `pauseQueue`. */
  resumeQueue(options?: WriteOptions): Promise<Paused<QueueView>>;
  /** How far a run has come, as the leader has heard within the last seconds. */
  progress(run: string, signal?: AbortSignal): Promise<RunProgress>;
  /**
   * What a module printed, execution by execution, in pieces as they are asked for.
   * @param module name or unique beginning of it.
   */
  log(run: string, module: string, options?: LogOptions): AsyncIterable<LogEvent>;
  /** Why a module is not running, for every node at once. @param module name or unique beginning of it. */
  explain(run: string, module: string, signal?: AbortSignal): Promise<ModuleExplanation>;
  /** Why the ready modules of a run do not run yet. */
  explainRun(run: string, signal?: AbortSignal): Promise<RunExplanation>;
  /** Why the ready modules of all runs do not run yet. */
  explainQueue(signal?: AbortSignal): Promise<QueueExplanation>;
  /** What a node executes now. @param node name, peer id or unique prefix. */
  nodeWork(node: string, options?: ReadOptions): Promise<NodeWork>;
  /** How busy a machine was in the last ten minutes. @param node name, peer id or unique prefix. */
  nodeHistory(node: string): NodeHistory;
  /** What would happen if a node were lost now. @param node name, peer id or unique prefix. */
  nodeLoss(node: string, options?: ReadOptions): Promise<NodeLoss>;
  /** What runs keep for later ones by key, on all nodes that answer; newest first. */
  caches(): Promise<readonly CacheView[]>;
  /** Removes what was kept under these keys until now, also where a node is away. @returns what there was. */
  removeCaches(keys: readonly string[]): Promise<readonly CacheView[]>;
  /** Gives a node no new work, or gives it some again. @param node name, peer id or unique prefix. */
  drain(node: string, on: boolean, options?: WriteOptions): Promise<void>;
  /**
   * Says that a node which is out of reach is off, so that what only one may execute need not wait for it.
   * @param node name, peer id or unique prefix. @param by who has seen it.
   */
  vouch(node: string, by: string, options?: WriteOptions): Promise<void>;
  /** Goes on with all runs without those who are out of reach: somebody says that they are gone for good. */
  recoverCluster(options?: WriteOptions): Promise<void>;
  /** Returns the warning that applies to a write accepted now, or undefined if there is no partition. */
  partitionWarning?(): PartitionWarning | undefined;
  /**
   * Lists the rows of a replicated table, sorted by key.
   * @param options.consistency 'strong' by default.
   * @throws SkeinError REQUEST_INVALID, VERSION_MISMATCH
   */
  listRows?(table: string, options?: ReadOptions): Promise<RowView[]>;
  /** Returns the rows of one key: none, one, or several if both sides of a partition created one. */
  getRows?(table: string, key: string, options?: ReadOptions): Promise<RowView[]>;
  /** Creates or updates a row, and returns the rows that the key then has. */
  putRow?(table: string, key: string, value: Json, options?: RowOptions): Promise<RowView[]>;
  /** Deletes the rows of a key, if it has any, and returns those that remain. */
  deleteRows?(table: string, key: string, options?: RowOptions): Promise<RowView[]>;
  /**
   * Takes this node out of the cluster, and stops it when its modules have ended.
   * @param options.now does not wait for them, and hands them back to be executed elsewhere.
   */
  leave(options?: { readonly now?: boolean }): Promise<void>;
}
