/** The views that explain what is waiting, and why. */
import type { RunId } from '../../core/lib/ids.ts';
import type { Pause } from '../../core/cell/state/state.ts';
import type { RunPhase } from '../../core/cell/spec/types.ts';
import type { ExplainedGroup, Explanation, Reason } from '../../core/plan/explain/explain.ts';
import type { CacheExplanation } from '../../core/plan/explain/cache.ts';
import type { ModulePhaseShown, RunSummary } from './runs.ts';
import type { RunWait } from '../../core/plan/explain/run-wait.ts';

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
   * Why the module did or did not reuse a cached result. Absent until it is ready.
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
   * Whether no node meets the modules' requirements, so an operator must intervene.
   */
  readonly stuck: boolean;
  /** The parts of `summary`. */
  readonly reasons: readonly Reason[];
  readonly count: number;
  readonly runsCount: number;
  /** The first few affected runs, oldest first. */
  readonly runs: readonly {
    readonly runId: RunId;
    readonly shortId: string;
    readonly name: string;
    /** The command, if `skein exec` submitted the run. */
    readonly command?: string;
    readonly count: number;
    /** The names of the first few affected modules of the run. */
    readonly modules: readonly string[];
    /** The display names of `modules`, if they differ. */
    readonly titles?: readonly string[];
  }[];
}

/** What the unfinished runs are doing. A run that is partly blocked both runs and waits. */
export interface ActiveRuns {
  readonly runningCount: number;
  /** The oldest runs that have a running module. */
  readonly running: readonly RunSummary[];
  readonly waitingCount: number;
  /** The most urgent reasons, starting with those of blocked runs. */
  readonly waiting: readonly WaitingGroup[];
  /** The names of the online nodes that are drained. */
  readonly drained: readonly string[];
}

/** Runs that wait for the same reason. The advice is about the first of them. */
export interface WaitingGroup extends RunWait {
  readonly count: number;
  /** The oldest of the runs. */
  readonly runs: readonly RunSummary[];
}

/** A run that is paused. */
export interface PausedRun {
  readonly runId: RunId;
  readonly shortId: string;
  readonly name: string;
  /** The command, if `skein exec` submitted the run. */
  readonly command?: string;
  readonly paused: Pause;
}

/** A run that is waiting for an earlier run, an approval, an event or a time. */
export interface WaitingRun {
  readonly runId: RunId;
  readonly shortId: string;
  readonly name: string;
  /** A human-readable description of what the run is waiting for. */
  readonly waits: string;
  /** The run that must finish first, and the trigger or `concurrency` group that both share. */
  readonly behind?: {
    readonly shortId: string;
    readonly kind: 'trigger' | 'group';
    readonly name: string;
  };
  /** The first of the run's `count` open waits. Times are in Unix milliseconds, or 0 for none. */
  readonly wait?: {
    readonly module: string;
    readonly kind: 'approval' | 'event' | 'duration';
    readonly event: string;
    readonly message: string;
    readonly elapsesAt: number;
    readonly expiresAt: number;
    readonly count: number;
  };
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
    /** The display name, if the module is a `foreach` item. */
    readonly title?: string;
    /** When the execution started, in Unix milliseconds. Absent once it is stopping. */
    readonly since?: number;
  }[];
}

/** The queue of the whole cluster. */
export interface QueueView {
  /** Why and when the queue was paused; null if it is not paused. */
  readonly paused: Pause | null;
  /** The number of unfinished runs. */
  readonly runs: number;
  /** The number of jobs whose `delay` has not ended. `modules` leaves them out. */
  readonly delayedJobs?: number;
  readonly pausedRunsCount: number;
  /** The oldest paused runs, oldest first. `pausedRunsCount` is the total. */
  readonly pausedRuns: readonly PausedRun[];
  readonly waitingRunsCount: number;
  /** The oldest waiting runs, oldest first. `waitingRunsCount` is the total. */
  readonly waitingRuns: readonly WaitingRun[];
  readonly modules: {
    readonly waiting: number;
    readonly ready: number;
    readonly claimed: number;
    /** How many of the ready modules are waiting for their next attempt. */
    readonly delayed: number;
    /** The modules of all retained runs that succeeded, including cached ones. */
    readonly completed: number;
    /** The modules of all retained runs that failed and will not be retried. */
    readonly failed: number;
  };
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
  /**
   * The users with unfinished runs who hold the most slots. It is present only if there are several
   * users, or one with a slot limit.
   */
  readonly users?: readonly {
    readonly kind: 'token' | 'owner' | 'trigger' | 'anonymous';
    readonly name: string;
    readonly runs: number;
    /** The number of ready modules. */
    readonly ready: number;
    /** The slots that the user's running and queued modules hold. */
    readonly slots: number;
    /** The slot limit of a token. */
    readonly slotsMax?: number;
  }[];
}

/** The jobs of one task. */
export interface TaskCounts {
  /** The name of the task's trigger, or of the task if its jobs are submitted without one. */
  readonly name: string;
  /** The name of its runs. It differs from `name` if the trigger was given another name. */
  readonly pipeline: string;
  /** Why and when the task was paused; null if it is not paused. */
  readonly paused: Pause | null;
  readonly executing: number;
  /** The jobs that are due, and wait for a slot, a limit or the end of a pause. */
  readonly ready: number;
  /** The jobs that wait for the end of their `delay`, or for their next attempt. */
  readonly delayed: number;
  /** The retained jobs that have failed, and have no rerun that has succeeded or is unfinished. */
  readonly failed: number;
}

/** The unfinished runs with one name. A job is pending whenever it is not executing. */
export interface PipelineCounts {
  readonly name: string;
  readonly pending: number;
  readonly executing: number;
}

export interface QueueCounts {
  /** The tasks that are deployed, are paused or have unfinished jobs, sorted by name. */
  readonly tasks: readonly TaskCounts[];
  readonly pipelines: readonly PipelineCounts[];
  /** How full the backlog is. It is 1 when `trigger` begins to refuse jobs. */
  readonly load?: number;
  readonly warnings?: readonly JobWarning[];
}

/** A problem of the backlog that needs an operator. */
export interface JobWarning {
  readonly code: 'backlog-full' | 'runs-full' | 'keys-full';
  readonly text: string;
  /** What to do next. */
  readonly advice: string;
}

export interface CancelledJobs {
  /** The name of the task. */
  readonly name: string;
  /** The jobs that were waiting. One that started before its cancel counts too. */
  readonly cancelled: number;
}
