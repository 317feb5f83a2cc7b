/** The operations on triggers, and their answers. Times are in Unix milliseconds. */
import type { RunPhase, RunSpec } from '../../core/cell/spec/types.ts';
import type { RunId } from '../../core/lib/ids.ts';
import type { RepositoryListing } from '../../ports/repositories.ts';
import type {
  BuildEvent,
  RepositorySettings,
  Revision,
} from '../../records/automation/repository.ts';
import type { SeenFile } from '../../records/automation/files.ts';
import type {
  Occasion,
  OlderJobs,
  PushedRef,
  RunResult,
  SkipReason,
  FileTimes,
  TriggerKind,
  TriggerSettings,
  TriggerValue,
  Withheld,
} from '../../records/automation/trigger.ts';
import type { ReadOptions, SubmitOptions, WriteOptions } from './requests.ts';
import type { JobSettings } from '../../records/automation/job-settings.ts';
import type { SkeinError } from '../../errors.ts';

/** What a user defines about a trigger. `by` names that user. */
export type TriggerDefinition = Omit<TriggerValue, 'spec' | 'byAdmin' | 'waiting'> & {
  readonly spec: RunSpec;
};

export interface TriggerOccasion extends Occasion {
  /** Says why the occasion was skipped, as one clause. It is '' if the occasion fired. */
  readonly message: string;
  /** The phase of the occasion's run, or its recorded result after the run has expired. */
  readonly result?: RunPhase | RunResult;
}

/** The state of a trigger's `on.files`. */
export interface WatchView {
  /** The names of the nodes that watch the directory. */
  readonly watchers: readonly string[];
  /** The number of files that the trigger remembers. */
  readonly seen: number;
  /** What keeps files from starting runs, each as one clause. */
  readonly problems: readonly string[];
}

/** The state of a trigger's `on.repository`. */
export interface RepositoryView {
  /** Whether the first listing is recorded. Polls build only what has changed since. */
  readonly hasBaseline: boolean;
  /** The name of the pipeline in the latest retained run that is not a fork's. */
  readonly pipeline?: string;
  /** The number of revisions that wait to be built. */
  readonly queued: number;
  /** The first of them. The ref of a scheduled time is `HEAD`. */
  readonly queue: readonly { readonly event: BuildEvent; readonly revision: Revision }[];
  /** Why the last poll failed, or ''. */
  readonly pollProblem: string;
  /** The warnings about the pipeline file of the default branch, when it was last built. */
  readonly warnings: readonly string[];
}

/** Something that keeps a trigger from doing its work. */
export interface TriggerProblem {
  /** The kind of problem, such as `overdue`. Newer nodes may have further codes. */
  readonly code: string;
  /** Says what is wrong and what to do, without a full stop. */
  readonly message: string;
  /** When the problem was found. */
  readonly since: number;
}

export interface TriggerSummary extends Omit<TriggerValue, 'spec' | 'waiting'> {
  readonly name: string;
  /** Distinguishes triggers that share a name because two cells each created one. */
  readonly id: string;
  /** Changes with every edit. */
  readonly version: string;
  readonly createdAt: number;
  readonly paused: { readonly reason: string; readonly by: string; readonly at: number } | null;
  /** The edits that lost a merge. The next edit clears them. */
  readonly conflicts: readonly { readonly version: string; readonly by: string }[];
  /** The IDs of other triggers with this name. */
  readonly sameName: readonly string[];
  /** No scheduled time up to this one is still due. */
  readonly firedUpTo: number;
  /** The latest occasion that started a run. */
  readonly lastFired: TriggerOccasion | null;
  /** The latest occasion, whether it fired or not. */
  readonly last: TriggerOccasion | null;
  /** When a run of the trigger last succeeded. */
  readonly succeededAt?: number;
  /** Set if the latest runs of an active schedule failed: how many in a row, and the last one. */
  readonly failing?: {
    readonly count: number;
    readonly runId: string;
    /** A later run that succeeded with other files than the trigger's. */
    readonly otherFilesRunId?: string;
  };
  /** The unfinished runs, oldest first, except those of backfills. */
  readonly liveRuns: readonly RunId[];
  /** Their number. `liveRuns` is incomplete while more than 10,000 jobs wait in the cluster. */
  readonly liveRunsCount?: number;
  readonly watch?: WatchView;
  readonly repository?: RepositoryView;
  /** @default none */
  readonly problems?: readonly TriggerProblem[];
  /** The deliveries with a bad signature since the last valid one. At most three are counted. */
  readonly rejected?: { readonly count: number; readonly time: number };
}

export interface TriggerView extends TriggerSummary {
  readonly spec: RunSpec;
  /** The latest fired and skipped occasions, newest first. */
  readonly history: readonly TriggerOccasion[];
}

/** What is needed to start a trigger. Its size does not grow with the trigger's backlog. */
export type TriggerToStart = Pick<
  TriggerView,
  Exclude<keyof TriggerValue, 'waiting'> | 'name' | 'id' | 'version' | 'sameName'
>;

export interface PutTriggerOptions extends WriteOptions {
  /** Selects one of several triggers with this name. */
  readonly id?: string;
  /**
   * The version that the write must replace, or '' if the trigger must not exist.
   * @default replace any version
   */
  readonly expectedVersion?: string;
  /** Gives the new code of a task to its unfinished jobs too, and to the reruns of earlier ones. */
  readonly waiting?: boolean;
}

export interface FireRequest extends Pick<SubmitOptions, 'by' | 'isAbandoned'> {
  readonly trigger: { readonly name: string; readonly id: string };
  /** The version of the trigger that the caller acted on. */
  readonly version: string;
  /** An occasion starts at most one run. `id` is any text, such as the ID of a delivery. */
  readonly occasion: {
    readonly kind: Exclude<TriggerKind, 'schedule'>;
    readonly id: string;
    /** Whether the sender of a delivery has chosen `id`, which then lasts for `keep-keys`. */
    readonly hasOwnId?: boolean;
  };
  /** @default the stored run */
  readonly spec?: RunSpec;
  /** Set if `spec` is just the stored run of a task with these settings. The job may then be stored. */
  readonly job?: JobSettings;
  /** The ID of the run whose task starts the job. That run and its repairs start it only once. */
  readonly parent?: string;
  /** A file that the trigger has seen is a duplicate. Its `runId` is '' if the run is forgotten. */
  readonly file?: SeenFile;
  /** In Unix milliseconds. After a restore, they decide whether the file's run is held. */
  readonly fileTimes?: FileTimes;
  /** The ref that a delivery reports as pushed. */
  readonly push?: PushedRef;
  /** Records in the history why there is no run, instead of starting one. */
  readonly withheld?: Withheld;
}

export interface JobsRequest extends Pick<
  FireRequest,
  'trigger' | 'version' | 'by' | 'isAbandoned'
> {
  /** `key` is the ID of the job's occasion. */
  readonly jobs: readonly { readonly key: string; readonly job: JobSettings }[];
}

export interface FollowDefinition {
  readonly on: TriggerSettings & { readonly repository: RepositorySettings };
  readonly by: string;
  /** The baseline, unless the trigger has one for this URL. By default, this node lists the refs. */
  readonly listing?: RepositoryListing;
  /** The warnings about the pipeline file of the default branch. */
  readonly warnings?: readonly string[];
}

export interface ReportRequest extends Pick<WriteOptions, 'isAbandoned'> {
  readonly trigger: Pick<TriggerSummary, 'name' | 'id' | 'version'>;
  readonly revisions: readonly Revision[];
  /**
   * The commit that the push has replaced, or zeros for a new ref. Without it, a commit is built only
   * if it is still the latest of its ref.
   */
  readonly before?: string;
}

/** `known` means that there is nothing to build. After `changed`, read the trigger again and retry. */
export type ReportAnswer = 'queued' | 'known' | 'changed' | 'removed';

export interface ManualBuild extends Pick<SubmitOptions, 'by' | 'isAbandoned'> {
  /** The name or the ID of the trigger. */
  readonly trigger: string;
  /** The version that the trigger must have. By default, any will do. */
  readonly version?: string;
  /**
   * A branch, a tag, `pull/NUMBER` or a full ref. By default, it is the default branch. With the
   * prefix `push:`, the run has the event, the filters and the status of a push.
   */
  readonly ref?: string;
  readonly params?: RepositorySettings['params'];
  readonly requestKey?: string;
}

export type FireAnswer =
  /** `duplicate` means that the occasion had already started this run. */
  | { readonly outcome: 'fired' | 'duplicate'; readonly runId: RunId }
  | {
      readonly outcome: 'skipped';
      /** After `changed`, read the trigger again and retry. A skipped occasion may be fired again. */
      readonly reason: SkipReason | 'changed' | 'removed';
      readonly message: string;
    };

/**
 * `trigger` is a name or an ID. An unknown one fails with REQUEST_INVALID and `data.status` 404, and
 * a name that several triggers have with status 409. Reads are strong by default.
 */
export interface TriggerApi {
  /** Counts the jobs of the trigger with this ID. */
  olderJobs(id: string): Promise<OlderJobs | undefined>;
  /**
   * Adds a trigger, or edits the one with this name. No scheduled time of the past fires.
   * @throws SkeinError TRIGGER_CHANGED
   */
  put(
    name: string,
    definition: TriggerDefinition,
    options?: PutTriggerOptions,
  ): Promise<TriggerView>;
  /** Lists all triggers, sorted by name. */
  list(options?: ReadOptions): Promise<TriggerSummary[]>;
  get(trigger: string, options?: ReadOptions): Promise<TriggerView>;
  /** Works like `get`, but leaves out the trigger's runs and history. */
  getToStart(trigger: string): Promise<TriggerToStart>;
  /** Skips all occasions except manual ones until `resume` is called. */
  pause(
    trigger: string,
    options?: WriteOptions & { readonly reason?: string; readonly by?: string },
  ): Promise<TriggerView>;
  resume(trigger: string, options?: WriteOptions): Promise<TriggerView>;
  /** Ends the problems that lie in the past, such as a missed time, and restarts `expect`. */
  dismiss(trigger: string, options?: WriteOptions): Promise<TriggerView>;
  /** Counts a delivery with a bad signature, or resets the count after a valid one. */
  noteSignature(trigger: Pick<TriggerView, 'name' | 'id'>, isValid: boolean): Promise<void>;
  /** Removes a trigger permanently. Its runs continue. */
  remove(trigger: string, options?: WriteOptions): Promise<void>;
  /** Fires one occasion. Resolves once a quorum has stored the outcome. */
  fire(request: FireRequest): Promise<FireAnswer>;
  /**
   * Starts several jobs of a task, with as few log entries as possible.
   * @returns The answer or the error of each job, or undefined if it must be fired alone.
   */
  fireJobs(request: JobsRequest): Promise<(FireAnswer | SkeinError | undefined)[]>;
  /** Adds or edits a trigger that follows a repository. Resolves once its baseline is recorded. */
  follow(
    name: string,
    definition: FollowDefinition,
    options?: PutTriggerOptions,
  ): Promise<TriggerView>;
  /**
   * Queues the revisions of a delivery. Resolves once a quorum has stored them.
   * @throws SkeinError LIMIT_EXCEEDED if the queue is full
   */
  report(request: ReportRequest): Promise<ReportAnswer>;
  /** Fetches the latest commit of a ref on this node, and starts its run. */
  build(request: ManualBuild): Promise<FireAnswer>;
}
