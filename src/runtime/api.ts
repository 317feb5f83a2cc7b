/**
 * The API that a node offers within its own process, used by the HTTP server, the CLI and embedding
 * programs. Any node can serve any call: from its own state if it stores the log, otherwise by
 * forwarding the call to a node that does.
 */
import type { Json, RunPhase, RunSpec } from '../core/cell/spec/types.ts';
import type { FoundTools, WantedTool } from '../core/lib/wanted-tool.ts';
import type { EncodedSpec } from '../protocol/spec-codec.ts';
import type {
  RunSummary,
  RunListOptions,
  RunList,
  ModuleView,
  RunView,
  ModuleExecutions,
  RunTable,
  RunResults,
  RunProgress,
} from './api/runs.ts';
import type {
  ActiveRuns,
  ModuleExplanation,
  RunExplanation,
  QueueCounts,
  QueueExplanation,
  QueueView,
} from './api/queue.ts';
import type {
  SubmitOptions,
  WriteOptions,
  PartitionWarning,
  Warned,
  Paused,
  RowView,
  RowOptions,
  SubmitAnswer,
  ReadOptions,
  ModuleReadOptions,
} from './api/requests.ts';
import type { RunEvent, ClusterEvent } from './api/events.ts';
import type {
  NodeView,
  NodeHistory,
  NodeWork,
  NodeLoss,
  ClusterStatus,
  Activity,
  CacheView,
} from './api/cluster.ts';
import type { DryRun, DryRunOptions } from './api/dry-run.ts';
import type { LogEvent, LogOptions } from './api/logs.ts';
import type { NotificationsApi } from './api/notifications.ts';
import type { SecretsApi } from './api/secrets.ts';
import type { TriggerApi } from './api/triggers.ts';
import type { AnswerRequest, AnswerResult } from './waits/api.ts';

export type * from './api/cluster.ts';
export type * from './api/dry-run.ts';
export type * from './api/events.ts';
export type * from './api/logs.ts';
export type * from './api/notifications.ts';
export type * from './api/queue.ts';
export type * from './api/requests.ts';
export type * from './api/runs.ts';
export type * from './api/secrets.ts';
export type * from './api/triggers.ts';

/**
 * The operations available on every node. They fail with a SkeinError, such as RUN_NOT_FOUND,
 * MODULE_NOT_FOUND, NO_LEADER, NO_QUORUM, LIMIT_EXCEEDED, KEY_EXPIRED, REQUEST_KEY_USED or
 * REQUEST_TOO_LARGE.
 */
export interface NodeApi {
  /** Manages and fires triggers. */
  readonly triggers: TriggerApi;
  /** Manages secrets, and the triggers that they are limited to. */
  readonly secrets: SecretsApi;
  /** Manages the receivers of notifications. */
  readonly notifications: NotificationsApi;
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
  /** Lists what a run would execute and what it would reuse, without starting it. */
  dryRun(
    spec: RunSpec | EncodedSpec,
    signal?: AbortSignal,
    options?: DryRunOptions,
  ): Promise<DryRun>;
  /**
   * Starts a new run from a finished one.
   * @param options.failedOnly Reuses the results of successful modules and runs only the rest.
   * @param options.modules Implies `failedOnly`, but also reruns these modules and their
   * dependents, even if they succeeded. The named ones replace their cached results.
   * @throws SkeinError RUN_LIVE, RUN_SUCCEEDED, RUN_REPAIRED, RUN_OUTDATED, RUN_SPEC_GONE
   */
  rerun(
    run: string,
    options?: Pick<SubmitOptions, 'by'> & {
      readonly failedOnly?: boolean;
      /** Keeps the working directories of failed modules, even if the earlier run did not. */
      readonly keepFailed?: boolean;
      /** Executes cached modules too, and replaces their cached results. */
      readonly noCache?: boolean;
      /** Throws RUN_REPAIRED if the run or a rerun has succeeded, or if a rerun is unfinished. */
      readonly skipRepaired?: boolean;
      /** Keeps the due time of a job that ended before it was due. */
      readonly keepsDueTime?: boolean;
      readonly modules?: readonly string[];
      readonly requestKey?: string;
      readonly signal?: AbortSignal;
    },
  ): Promise<SubmitAnswer>;
  /**
   * Deletes a finished run and its module records from all nodes.
   * @throws SkeinError RUN_LIVE, RUN_KEPT
   */
  remove(run: string): Promise<Warned<RunSummary>>;
  /**
   * Deletes a finished run, using a request key. A repeated request returns only the run ID,
   * because the run has already been deleted. So does the deletion of an expired run's summary.
   */
  remove(
    run: string,
    options: WriteOptions & {
      /** Deletes the summary of an expired run, instead of throwing RUN_NOT_FOUND. */
      readonly expired?: boolean;
    },
  ): Promise<Warned<RunSummary> | Pick<RunSummary, 'runId'>>;
  /** Cancels a run and stops its running modules. */
  cancel(run: string, reason?: string, options?: WriteOptions): Promise<Warned<RunSummary>>;
  /**
   * Approves or rejects a module, or sends an event to a run. The first answer counts.
   * @throws SkeinError WAIT_NOT_FOUND, WAIT_NOT_OPEN or WAIT_ANSWERED
   */
  answer(run: string, request: AnswerRequest, options?: WriteOptions): Promise<AnswerResult>;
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
  moduleOf(run: string, module: string, options?: ModuleReadOptions): Promise<ModuleView>;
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
  results(run: string, options?: ReadOptions): Promise<RunResults>;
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
   * @param scope With `end`, the node may omit all events of one run except its last.
   */
  follow(
    run: string,
    afterSequence: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
    scope?: 'all' | 'end',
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
   * Counts the jobs of each task, and the unfinished runs of each pipeline.
   * @param options.consistency Defaults to 'strong'.
   */
  queueCounts(options?: ReadOptions): Promise<QueueCounts>;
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
   * Lists the runs that are running, and says why the others wait.
   * @param runs The IDs of the only runs to examine. By default, all are examined.
   */
  activeRuns(runs?: readonly string[], signal?: AbortSignal): Promise<ActiveRuns>;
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
   * @throws SkeinError NODE_NOT_FOUND, NODE_ONLINE
   */
  removeNode(node: string, options?: WriteOptions): Promise<void>;
  /**
   * Sends a Wake-on-LAN packet to a node that was started with `--wake-on-lan`.
   * @param node A node name, a peer ID or a unique prefix.
   * @returns The name of the node that sends the packet.
   * @throws SkeinError NODE_NOT_FOUND, NODE_ONLINE, REQUEST_INVALID
   */
  wakeNode(node: string): Promise<string>;
  /** Makes the nodes with slots search for at most 64 tools. Those that do not answer are omitted. */
  findTools(tools: readonly WantedTool[]): Promise<readonly FoundTools[]>;
  /**
   * Declares the unreachable nodes permanently lost and continues all runs without them.
   * `vouchedBy` names who confirms that they are off, so that exclusive modules continue too.
   */
  recoverCluster(options?: WriteOptions & { readonly vouchedBy?: string }): Promise<void>;
  /** Returns the warning that applies to a write accepted now, or undefined if there is no partition. */
  partitionWarning(): PartitionWarning | undefined;
  /**
   * Lists the rows of a replicated table, sorted by key.
   * @param options.consistency Defaults to 'strong'.
   * @throws SkeinError REQUEST_INVALID
   */
  listRows(table: string, options?: ReadOptions): Promise<RowView[]>;
  /** Returns the rows of one key: none, one, or several if both sides of a partition created one. */
  getRows(table: string, key: string, options?: ReadOptions): Promise<RowView[]>;
  /** Creates or updates a row, and returns all rows with that key after the write. */
  putRow(table: string, key: string, value: Json, options?: RowOptions): Promise<RowView[]>;
  /**
   * Deletes the rows with this key, or only `options.row` if it is given. Returns the key's
   * remaining rows.
   */
  deleteRows(table: string, key: string, options?: RowOptions): Promise<RowView[]>;
  /**
   * Removes this node from the cluster and stops it once its modules have finished.
   * @param options.now Requeues the running modules instead of waiting for them.
   */
  leave(options?: { readonly now?: boolean }): Promise<void>;
}
