/** The views of runs and their modules. */
import type { RunJob } from '../../records/automation/job.ts';
import type { GitFacts } from '../../records/run.ts';
import type { ConditionFields } from '../../core/cell/state/conditions.ts';
import type { PassthroughFields } from '../../records/module.ts';
import type { Fence, NodeId, RunId } from '../../core/lib/ids.ts';
import type { Pause, ExecutionEnd } from '../../core/cell/state/state.ts';
import type {
  FilesRef,
  Json,
  Limit,
  LogRef,
  ModuleError,
  ModulePhase,
  RunPhase,
  RunPolicy,
} from '../../core/cell/spec/types.ts';
import type { ReadOptions } from './requests.ts';
import type { ModuleCounts } from '../../core/lib/module-counts.ts';
import type { PinnedPackages } from '../../core/cell/images/package-pins.ts';
import type { RunState } from '../../core/text/run-states.ts';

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
  /** The command, if `skein exec` submitted the run. */
  readonly command?: string;
  /** True if `skein exec` submitted the run from a terminal. */
  readonly watched?: boolean;
  /** True if the run does not fit on the nodes, which keep an item's files only until it is delivered. */
  readonly streams?: boolean;
  readonly phase: RunPhase;
  /** The state that lists show, such as `delayed` or `repaired`. Absent if it equals `phase`. */
  readonly state?: RunState;
  /** When a `delayed` job is due, in Unix milliseconds. */
  readonly dueAt?: number;
  readonly status: Status;
  /** When the run was submitted, in Unix milliseconds. */
  readonly submittedAt: number;
  /** When the first module was assigned to a node, in Unix milliseconds; 0 until then. */
  readonly startedAt: number;
  /** When the run finished, in Unix milliseconds; 0 until then. */
  readonly finishedAt: number;
  /** The number of modules in each phase. */
  readonly modules: ModuleCounts;
  /** Why the run did not succeed, or which other run it is waiting for; otherwise ''. */
  readonly reason: string;
  /** The priority, from 1 to 10. Modules of higher-priority runs start first. */
  readonly priority: number;
  /** Why and when the run was paused; null if it is not paused. */
  readonly paused: Pause | null;
  /** The run that this run is a rerun of; '' if it is not a rerun. */
  readonly rerunOf: RunId | '';
  /**
   * The same for a failed or cancelled run, and for its reruns and resumes that ended likewise. It is
   * absent if the run has neither reruns nor an earlier run.
   */
  readonly failureId?: string;
  /** The rerun or resume of what failed or was cancelled that has succeeded, or else is unfinished. */
  readonly repair?: { readonly runId: string; readonly hasSucceeded: boolean };
  /** Who started the run: a token's name, `USER@NODE` or `trigger NAME`. Absent if it is unknown. */
  readonly startedBy?: string;
  /** The trigger that the run belongs to, and the nominal time in Unix milliseconds. */
  readonly trigger?: { readonly name: string; readonly kind: string; readonly time: number };
  /** The parameters on one short line. Absent if the run has none. */
  readonly paramSummary?: string;
  /** Set if `skein exec` or Python's executor chose the parameters. */
  readonly generatedParams?: boolean;
  /** The first failed module of a failed run, by its display name, and the start of its error. */
  readonly failure?: { readonly module: string; readonly code: string; readonly message: string };
  /**
   * The first 10 modules that wait for approval. Absent if there are none. Times are in Unix
   * milliseconds, and `expiresAt` is 0 if the module has no timeout.
   */
  readonly approvals?: readonly {
    readonly module: string;
    readonly message: string;
    readonly since: number;
    readonly expiresAt: number;
    /** The only names that may answer. Absent if any runner may. */
    readonly approvers?: readonly string[];
  }[];
  /**
   * Set only for runs with `concurrency`. `waitsFor` is the run that must finish first, or '' if
   * this run may proceed.
   */
  readonly concurrency?: { readonly group: string; readonly waitsFor: RunId | '' };
  /** The git checkout that the run was submitted from, if any. */
  readonly git?: GitFacts;
  /** Set if the run only asks for approval of a commit or reports its problem: the ref to run instead of a rerun. */
  readonly rebuildRef?: string;
  /** Set while a user keeps the run. `at` is in Unix milliseconds. */
  readonly kept?: {
    readonly reason: string;
    readonly at: number;
    /** Set if the run was deleted on another side of a partition. Releasing it deletes it. */
    readonly isDeleted?: boolean;
  };
  /** Set if the run was submitted through the job queue API. */
  readonly job?: RunJob & {
    /** The HTTP worker or node that runs or ran the only module, or ''. */
    readonly worker: string;
    readonly retries: number;
    /** The error message of the first failed module, or ''. */
    readonly error: string;
  };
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
  readonly state?: RunState;
  readonly status?: Status;
  /**
   * Filters by pipeline name; `*` matches any characters.
   * @default any
   */
  readonly name?: string;
  /**
   * Filters by a case-insensitive substring of the name, error or job's input, by a prefix of the run
   * ID, or by a job's key or `unique` value. `key=value` matches a whole parameter or input field.
   * @default any
   */
  readonly find?: string;
  /**
   * Lets `find` also match a substring of the branch or tag, or a prefix of the commit's ID.
   * @default false
   */
  readonly findGit?: boolean;
  /**
   * Filters by the kind of trigger, such as `schedule`. `manual` includes runs without a trigger.
   * @default any
   */
  readonly trigger?: string;
  /**
   * Excludes runs that belong to none of the triggers with these names.
   * @default any
   */
  readonly triggers?: readonly string[];
  /**
   * Excludes runs submitted before this time, in Unix milliseconds.
   * @default all
   */
  readonly submittedMin?: number;
  /**
   * Filters by the exact branch and tag, and by a prefix of the commit's ID.
   * @default any
   */
  readonly git?: { readonly [Key in 'branch' | 'tag' | 'commit']?: string | undefined };
  /**
   * Excludes runs that are not jobs of the job queue API.
   * @default false
   */
  readonly jobsOnly?: boolean;
  /**
   * Groups the runs by pipeline name.
   * @default false
   */
  readonly byName?: boolean;
  /**
   * Makes `selection` name the runs of all pages. It requires `state`.
   * @default false
   */
  readonly selectsAll?: boolean;
}

/** The runs that match a query, newest first. */
export interface RunList {
  /** The number of matching runs across all pages. */
  readonly count: number;
  /** The number of matching runs in each phase, ignoring the phase filter. */
  readonly phases: { readonly [phase in RunPhase]: number };
  /** The same for each state that has runs. A node of version 0.7.0 omits it. */
  readonly states?: { readonly [state in RunState]?: number };
  /** Names the runs of this page and their states, for an action on them. */
  readonly selection?: string;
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
    'runId' | 'shortId' | 'phase' | 'state' | 'submittedAt' | 'startedAt' | 'finishedAt'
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
   * How many of its last eight executions were requeued without a node loss, for example by a
   * drain. Absent if none were.
   */
  readonly requeues?: number;
  /**
   * The fencing token of the last execution, which increases with each execution; 0 before the
   * first.
   */
  readonly fence: Fence;
  /** When the module was assigned to its node, in Unix milliseconds; 0 if it was never assigned. */
  readonly startedAt: number;
  readonly durationMs: number;
  /**
   * The peak memory usage of the module's processes, in bytes; 0 if unknown.
   */
  readonly memoryUsed?: number;
  /**
   * The memory in bytes that was reserved for the module. For an unfinished module, the amount that
   * it currently requests. 0 means none.
   */
  readonly memoryAsked?: number;
  /** Set if `memoryUsed` is the kernel's count. Otherwise it was sampled, and may be far too low. */
  readonly memoryExact?: true;
  /** The CPU time of the module's processes, in milliseconds; absent if it was not measured. */
  readonly cpuMs?: number;
  /** The slots that were reserved for the module (`requires.cpu`). It is present with `cpuMs`. */
  readonly cpuAsked?: number;
  /**
   * Suggested changes to `requires`, if use and reservation are far apart. They cover all items of a
   * `foreach`. Lists of modules omit this field.
   */
  readonly requiresAdvice?: readonly string[];
  /** Set if a function made this item's result without reading its index from the context. */
  readonly indexUnread?: true;
  /** Set for a `foreach` module over a table whose rows succeed or fail one by one. */
  readonly independentRows?: true;
  /** Output values by name. */
  readonly values: Readonly<Record<string, Json>>;
  /** A Python function's `values` as JSON text, if they have lost number types or key order. */
  readonly valuesJson?: string;
  readonly exitCode: number | null;
  readonly error: ModuleError | null;
  /** The end of the module's log, at most 2 KB. */
  readonly tail: string;
  /**
   * Set only if `tail` is the module's whole log, and not empty. It encodes the times and step
   * boundaries of that log, in an internal format.
   */
  readonly tailIndex?: string;
  /** Set if `values` is empty because no reachable node has them. See `ReadOptions.partial`. */
  readonly valuesUnavailable?: true;
  /** Set if `tail` is empty because it is unreachable, or too much for one view. Read the log. */
  readonly tailOmitted?: true;
  /** The outputs in `files` that were saved or published, and that the nodes no longer keep. */
  readonly delivered?: readonly string[];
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
  /** Set while the module waits for an approval, an event or a duration. */
  readonly waitsFor?: 'approval' | 'event' | 'duration';
}

/** A run with its modules. */
export interface RunView extends RunSummary {
  /** The original text of numeric parameters that JavaScript prints differently, such as 3.10. */
  readonly spelledParams?: Readonly<Record<string, string>>;
  /** Set if the run has many short logs, and none of them can have been dropped. */
  readonly logsComplete?: true;
  /** The container images that the run has pinned so far, for each CPU architecture. */
  readonly images?: ReadonlyArray<{
    readonly name: string;
    readonly arch: string;
    readonly id: string;
  }>;
  /** The versions that the run has pinned so far, for each list of `packages` and platform. */
  readonly packages?: readonly PinnedPackages[];
  /** The warnings about the tables of a triggered run. */
  readonly tableWarnings?: readonly string[];
  /** The modules and items that were skipped because no node met their requirements. */
  readonly unplaceable?: ReadonlyArray<{ readonly name: string; readonly lacks: string }>;
  readonly policy: RunPolicy;
  readonly params: Readonly<Record<string, Json>>;
  readonly moduleList: readonly ModuleView[];
}

/**
 * How an execution ended. `returned`: its node requeued the module. `stopped`: it was cancelled, or
 * another execution finished first.
 */
export type ExecutionEndShown = 'running' | ExecutionEnd;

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
  /** For a job, the version of its trigger whose code was run. */
  readonly triggerVersion?: string;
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
  readonly spelledParams?: RunView['spelledParams'];
  readonly packages?: readonly PinnedPackages[];
  /** The warnings about the tables of a triggered run. */
  readonly tableWarnings?: readonly string[];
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
     * dependencies.
     */
    readonly readyAfterMs: readonly number[];
    /** The time from assignment until the input files had arrived. */
    readonly filesMs: readonly number[];
    /** The time from assignment until the module started running. */
    readonly beganMs: readonly number[];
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
   * The display names of items, in order. Absent if the items have no names.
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
  /** The number of files in all artifacts, and their size in bytes. */
  readonly artifacts: { readonly count: number; readonly size: number };
  /** Whether any item has output values. */
  readonly hasResults: boolean;
  /** The blobs of the modules' summaries, if there are any. */
  readonly summaries?: readonly {
    readonly module: number;
    readonly cid: string;
    readonly size: number;
  }[];
  /** The open waits of `wait` modules. Absent if there are none. */
  readonly waits?: readonly {
    /** The module's index. */
    readonly module: number;
    readonly kind: 'approval' | 'event' | 'duration';
    readonly event: string;
    readonly message: string;
    /** The time from the run's submission until the wait elapses or times out; -1 if never. */
    readonly endsAfterMs: number;
    readonly approvers?: readonly string[];
  }[];
  /**
   * The requirements of modules that need several slots or particular nodes, or are effectful.
   */
  readonly demands: readonly {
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
  /** The name under which an item is shown, such as `train (0.1, 8)`. */
  readonly title?: string;
  readonly phase: ModulePhaseShown;
  readonly durationMs: number;
  /** The combination of a matrix. Any other item is under the key `item`. */
  readonly item: Readonly<Record<string, Json>>;
  readonly values: Readonly<Record<string, Json>>;
  /** `item` as JSON text with exact numbers and key order, if `item` lacks them. */
  readonly itemJson?: string;
  /** The same for `values`. */
  readonly valuesJson?: string;
  /** Whether the values are missing: they were not kept, or they are unavailable. */
  readonly valuesDropped: boolean;
  /** Set if no reachable node has the values. See `ReadOptions.partial`. */
  readonly valuesUnavailable?: true;
}

/** The progress of a run. */
export interface RunProgress {
  readonly runId: RunId;
  /**
   * The remaining time, estimated from earlier runs and from the modules' progress reports; null if
   * unknown.
   */
  readonly etaMs: number | null;
  /** See `RunSummary.streams`. */
  readonly streams?: boolean;
  /** The modules that are currently running. */
  readonly modules: readonly {
    readonly module: string;
    /** The progress reported by the module, from 0 to 1; null if it reports none. */
    readonly fraction: number | null;
    readonly message: string;
    /** Set while the node resolves or installs the module's packages, which `message` describes. */
    readonly isPreparing?: boolean;
    readonly etaMs: number | null;
    /**
     * When the input files arrived (`filesAt`) and when the module started (`beganAt`), in Unix
     * milliseconds; 0 while the inputs are being fetched.
     */
    readonly filesAt: number;
    readonly beganAt: number;
  }[];
}
