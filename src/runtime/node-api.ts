/** Implements the promise-based `NodeApi` (api.ts) on top of the runtime's callbacks. */
import { absentNodes } from '../core/cell/rules/diverged-cells.ts';
import { supports } from '../core/cell/spec/level.ts';
import type { NodeId, RunId } from '../core/lib/ids.ts';
import { nodeOfMember } from '../core/lib/ids.ts';
import { uuidV7 } from '../core/lib/uuid-v7.ts';
import { isLatest } from '../core/cell/state/accessors.ts';
import { leadLoss, lossText } from '../core/plan/explain/loss-text.ts';
import type { WorkLoss } from '../core/plan/explain/loss.ts';
import { safetyOf } from '../core/plan/explain/safety.ts';
import { majorityOf } from '../core/raft/quorum.ts';
import type { Json, RunPhase, RunSpec } from '../core/cell/spec/types.ts';
import { needsNewer } from '../core/cell/spec/versioned-fields.ts';
import { isSkeinError, SkeinError, type ErrorCode } from '../errors.ts';
import { TEXT_LENGTH_MAX } from '../protocol/limits.ts';
import type { WriteRequest } from '../protocol/messages.ts';
import { encodeSpec, type EncodedSpec } from '../protocol/spec-codec.ts';
import type {
  Activity,
  CacheView,
  ClusterEvent,
  ClusterStatus,
  LogEvent,
  LogOptions,
  ModuleExecutions,
  ModuleExplanation,
  ModuleView,
  NodeApi,
  NodeHistory,
  NodeLoss,
  NodeTrouble,
  NodeView,
  NodeWork,
  PartitionWarning,
  Paused,
  QueueExplanation,
  QueueView,
  ReadOptions,
  Replication,
  RowOptions,
  RowView,
  RunEvent,
  RunExplanation,
  RunList,
  RunListOptions,
  RunProgress,
  RunResults,
  RunSummary,
  RunTable,
  RunView,
  SubmitAnswer,
  SubmitOptions,
  Warned,
  WriteOptions,
} from './api.ts';
import { cacheViews } from './caches/view.ts';
import { withChangedFiles } from './client/views/changed-files.ts';
import { withoutLeader, withGossip } from './client/views/explanations.ts';
import { recoverAndVouch, VOUCHED_RECOVERY } from './cluster/vouched-recovery.ts';
import { run as runFlow } from './flow.ts';
import type { NodeRuntime } from './node-runtime.ts';
import { ReceiversApi } from './notifications/receivers-api.ts';
import { deliveryProblems } from './notifications/views.ts';
import { healthView, isOffline } from './client/views/health-view.ts';
import { mergeViews } from './client/views/merge-views.ts';
import { nodeViews, ownBuild } from './client/views/node-views.ts';
import { listOfViews } from './client/views/run-list.ts';
import type { RunPlace } from './client/events/run-followers.ts';
import { partitionWarning } from './client/partition-warning.ts';
import { checkedTable, checkRowAddress, encodedValue } from './client/table-requests.ts';
import { tablesUnavailable } from './client/tables.ts';
import { oneByOne } from './client/events/watch.ts';
import { writeId } from './client/write-ids.ts';
import { RuntimeTriggerApi } from './triggers/trigger-api.ts';
import { checkedAnswer } from './waits/answer-request.ts';
import type { AnswerRequest, AnswerResult, RecordedAnswer } from './waits/api.ts';
import { requestWake } from './elastic/wake-request.ts';
import type { WakeAddress } from '../records/automation/elastic.ts';
import type { DryRun } from './api/dry-run.ts';
import { requireValues } from '../core/cell/state/packs/unavailable.ts';

/** The delay before retrying the lookup of a run to follow. */
const RETRY_MS = 1000;

/** The run of a dry run must fit into one message to the leader, at up to twice its size. */
const DRY_RUN_BYTES_MAX = 1536 * 1024;

const STRONG = { consistency: 'strong' } as const;

/** A write that fails with one of these error codes may still have been committed. */
const UNKNOWN_OUTCOMES: ReadonlySet<ErrorCode> = new Set([
  'NO_LEADER',
  'NO_QUORUM',
  'NODE_STOPPING',
]);

const NOT_COUNTED = {
  singleCopyFiles: 0,
  singleCopyBytes: 0,
  offlineFiles: 0,
  offlineBytes: 0,
  outOfSpace: false,
};

interface Resolved extends RunPlace {
  readonly final: boolean;
  readonly summary: RunSummary;
}

export class RuntimeNodeApi implements NodeApi {
  readonly triggers: RuntimeTriggerApi;
  readonly notifications: ReceiversApi;
  readonly #runtime: NodeRuntime;
  /** The write ID of the last `recoverCluster` call that made this node take over. */
  #takeoverWrite = '';

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime;
    this.triggers = new RuntimeTriggerApi(runtime);
    this.notifications = new ReceiversApi(runtime);
  }

  async submit(spec: RunSpec | EncodedSpec, options: SubmitOptions = {}): Promise<SubmitAnswer> {
    const requestKey = options.requestKey ?? this.#newKey();
    const answer = await promise<{ runId: RunId; duplicate: boolean }>(options.signal, (done) =>
      this.#runtime.submit(spec, requestKey, done, options.by, abandonment(options)),
    );
    return { runId: answer.runId, requestKey, duplicate: answer.duplicate };
  }

  async dryRun(spec: RunSpec | EncodedSpec, signal?: AbortSignal): Promise<DryRun> {
    const { self, ports } = this.#runtime.context;
    const leader = this.#runtime.leaderHint().node;
    const isPeer = leader !== '' && leader !== self && ports.transport.isConnected(leader);
    if (isPeer && !supports(ports.transport.levelOf(leader), 'dryRun'))
      throw needsNewer('a dry run');
    const bytes = 'bytes' in spec ? spec.bytes : encodeSpec(spec);
    if (bytes.length > DRY_RUN_BYTES_MAX)
      throw new SkeinError(
        'REQUEST_TOO_LARGE',
        `the compiled run has ${bytes.length} bytes, and the limit for a dry run is ${DRY_RUN_BYTES_MAX}; select modules with --only`,
      );
    const argument = { bytes: Array.from(bytes, (byte) => String.fromCharCode(byte)).join('') };
    return (await this.#explained('dryRun', argument, signal)).json as unknown as DryRun;
  }

  async rerun(
    run: string,
    options: SubmitOptions & {
      readonly failedOnly?: boolean;
      readonly keepFailed?: boolean;
      readonly noCache?: boolean;
      readonly modules?: readonly string[];
    } = {},
  ): Promise<SubmitAnswer> {
    const found = await this.#resolve(run);
    const { failedOnly = false, modules: names = [], by, keepFailed, noCache } = options;
    const modules = names.length === 0 ? [] : await this.#positions(found.runId, names);
    const requestKey = options.requestKey ?? this.#newKey();
    const answer = await this.#ofRun(found, (number) =>
      promise<{ runId: RunId; duplicate: boolean }>(options.signal, (done) =>
        this.#runtime.rerun(
          {
            run: number,
            failedOnly,
            modules,
            requestKey,
            ...(by && { by }),
            ...(keepFailed === true && { keepFailed }),
            ...(noCache === true && { noCache }),
          },
          done,
          abandonment(options),
        ),
      ),
    );
    return { runId: answer.runId, requestKey, duplicate: answer.duplicate };
  }

  /** Resolves module names, or unique prefixes of them, to indexes. */
  async #positions(run: RunId, names: readonly string[]): Promise<number[]> {
    return (await this.#read('modulePositions', { run, modules: names }, {})) as number[];
  }

  remove(run: string): Promise<RunSummary>;
  remove(run: string, options: WriteOptions): Promise<RunSummary | Pick<RunSummary, 'runId'>>;
  remove(run: string, options: WriteOptions = {}): Promise<Pick<RunSummary, 'runId'>> {
    return this.#withKey(options, async (key) => {
      const found = await this.#resolve(run, STRONG).catch((error: unknown) => {
        if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
        return error;
      });
      const isGone = found instanceof SkeinError;
      const earlier = await this.#earlierRun(options, 'remove', run, isGone ? undefined : found);
      if (earlier !== undefined) return { runId: earlier };
      if (isGone) throw found;
      const { final, summary } = found;
      if (!final)
        throw new SkeinError(
          'RUN_LIVE',
          `run ${summary.shortId} has not finished; only finished runs can be removed`,
          { runId: summary.runId },
        );
      const write = writeId(key, ['remove'], found.runId);
      await this.#ofRun(found, (number) =>
        this.#write({ type: 'removeRun', run: number, write }, options),
      );
      return summary;
    });
  }

  #newKey(): string {
    const { clock, random } = this.#runtime.context.ports;
    return uuidV7(clock.wall(), random.bytes(10));
  }

  cancel(run: string, reason = '', options: WriteOptions = {}): Promise<Warned<RunSummary>> {
    return this.#withKey(options, async (key) => {
      const found = await this.#resolve(run);
      // Check for an earlier attempt only if necessary, since that queries the leader. For an
      // unfinished run given by ID, the reducer detects repeated requests itself.
      if (found.final || isLatest(run)) {
        const earlier = await this.#earlierRun(options, 'cancel', run, found);
        if (earlier !== undefined) return this.#warned(await this.summary(earlier, STRONG));
      }
      if (found.final) throw alreadyFinal(found.summary);
      const write = writeId(key, ['cancel'], found.runId);
      let late: SkeinError | undefined;
      await this.#ofRun(found, (number) =>
        this.#write(
          {
            type: 'cancel',
            run: number,
            reason: reason.slice(0, TEXT_LENGTH_MAX),
            write,
          },
          options,
        ),
      ).catch((error: unknown) => {
        if (!isSkeinError(error, 'RUN_FINAL')) throw error;
        late = error;
      });
      const now = await this.summary(found.runId, STRONG);
      // RUN_FINAL counts as success if the run is cancelled and no write IDs are available. An
      // earlier attempt of this request may have cancelled the run and lost its response.
      if (
        late !== undefined &&
        (now.phase !== 'cancelled' || (await this.#accepted(options, ['cancel'])) !== null)
      )
        throw late;
      return this.#warned(now);
    });
  }

  answer(run: string, request: AnswerRequest, options: WriteOptions = {}): Promise<AnswerResult> {
    return this.#withKey(options, async (key) => {
      const given = checkedAnswer(request);
      const { verb, name, values } = given;
      const operation = [verb, name, ...Object.entries(values).flat()];
      // A repeated request for `latest` must not answer a newer run.
      const earlier = (await this.#accepted(options, operation)) ?? [];
      const found = await this.#resolve(isLatest(run) ? (earlier.at(-1) ?? run) : run, STRONG);
      const { runId, shortId } = found.summary;
      const recorded = async (): Promise<RecordedAnswer | null> =>
        (await this.#read('answer', { run: runId, verb, name }, STRONG)) as RecordedAnswer | null;
      const changed = earlier.includes(runId) || (await recorded()) === null;
      const write = writeId(key, operation, runId);
      await this.#ofRun(found, (number) =>
        this.#write({ type: 'answer', run: number, ...given, write }, options),
      );
      const first = await recorded();
      if (first !== null) return { runId, shortId, ...first, changed };
      throw new SkeinError(
        'WAIT_NOT_OPEN',
        `the answer to ${name} of run ${shortId} no longer counts, because the run has changed since`,
      );
    });
  }

  pause(run: string, reason = '', options: WriteOptions = {}): Promise<Paused<RunSummary>> {
    return this.#pauseRun(run, true, reason.slice(0, TEXT_LENGTH_MAX), options);
  }

  resume(run: string, options: WriteOptions = {}): Promise<Paused<RunSummary>> {
    return this.#pauseRun(run, false, '', options);
  }

  #pauseRun(
    run: string,
    on: boolean,
    reason: string,
    options: WriteOptions,
  ): Promise<Paused<RunSummary>> {
    const operation = on ? 'pause' : 'resume';
    return this.#withKey(options, async (key) => {
      const found = await this.#resolve(run, STRONG);
      const earlier = await this.#earlierRun(options, operation, run, found);
      if (earlier !== undefined)
        return this.#warned({ ...(await this.summary(earlier, STRONG)), changed: true });
      if (found.final) throw alreadyFinal(found.summary);
      const write = writeId(key, [operation], found.runId);
      await this.#ofRun(found, (number) =>
        this.#write({ type: 'pauseRun', run: number, on, reason, write }, options),
      );
      const changed = (found.summary.paused !== null) !== on;
      return this.#warned({ ...(await this.summary(found.runId, STRONG)), changed });
    });
  }

  async queue(options: ReadOptions = {}): Promise<QueueView> {
    return (await this.#read('queue', null, {
      consistency: 'strong',
      ...options,
    })) as unknown as QueueView;
  }

  pauseQueue(reason = '', options: WriteOptions = {}): Promise<Paused<QueueView>> {
    return this.#pauseQueue(true, reason.slice(0, TEXT_LENGTH_MAX), options);
  }

  resumeQueue(options: WriteOptions = {}): Promise<Paused<QueueView>> {
    return this.#pauseQueue(false, '', options);
  }

  #pauseQueue(on: boolean, reason: string, options: WriteOptions): Promise<Paused<QueueView>> {
    const operation = [on ? 'pauseQueue' : 'resumeQueue'];
    return this.#withKey(options, async (key) => {
      const before = await this.queue();
      const changed = (before.paused !== null) !== on || (await this.#isRepeat(options, operation));
      await this.#write(
        { type: 'pauseQueue', on, reason, write: writeId(key, operation) },
        options,
      );
      return this.#warned({ ...(await this.queue()), changed });
    });
  }

  listRows(table: string, options: ReadOptions = {}): Promise<RowView[]> {
    return this.#rows(table, null, options);
  }

  getRows(table: string, key: string, options: ReadOptions = {}): Promise<RowView[]> {
    return this.#rows(table, key, options);
  }

  async #rows(name: string, key: string | null, options: ReadOptions): Promise<RowView[]> {
    const argument = { table: checkedTable(name), key };
    try {
      return (await this.#read('rows', argument, {
        ...STRONG,
        ...options,
      })) as unknown as RowView[];
    } catch (error) {
      // An older leader does not support the query or the table.
      const isOld =
        isSkeinError(error, 'REQUEST_INVALID') || isSkeinError(error, 'VERSION_MISMATCH');
      throw isOld ? tablesUnavailable() : error;
    }
  }

  async putRow(
    name: string,
    key: string,
    value: Json,
    options: RowOptions = {},
  ): Promise<RowView[]> {
    const table = checkedTable(name);
    const encoded = encodedValue(table, value);
    if (table === 'drains' && !this.nodes().some(({ nodeId }) => nodeId === key))
      throw new SkeinError(
        'NODE_NOT_FOUND',
        `a key in the drains table must be the full id of a node, and no node has the id ${JSON.stringify(key.slice(0, 100))}`,
      );
    return this.#writeRow(
      { type: 'put', table, key, row: options.row ?? '', value: encoded },
      options,
    );
  }

  deleteRows(table: string, key: string, options: RowOptions = {}): Promise<RowView[]> {
    return this.#writeRow({ type: 'delete', table, key, row: options.row ?? '' }, options);
  }

  #writeRow(
    request: Extract<WriteRequest, { type: 'put' | 'delete' }>,
    options: WriteOptions,
  ): Promise<RowView[]> {
    const { type, table, key, row } = request;
    return this.#withKey(options, async (requestKey) => {
      checkRowAddress(checkedTable(table), key, row);
      // The value is part of the write ID, so that a write with a reused key and a different value
      // is not ignored.
      const operation = [type, table, key, row, type === 'put' ? request.value : ''];
      await this.#write({ ...request, write: writeId(requestKey, operation) }, options).catch(
        (error: unknown) => {
          throw isSkeinError(error, 'VERSION_MISMATCH') ? tablesUnavailable() : error;
        },
      );
      return this.getRows(table, key);
    });
  }

  async explain(run: string, module: string, signal?: AbortSignal): Promise<ModuleExplanation> {
    const { json, led } = await this.#explained('explainModule', { run, module }, signal);
    const found = json as unknown as ModuleExplanation;
    const { context, blobs } = this.#runtime;
    const named = await promise<ModuleExplanation>(signal, (done) =>
      withChangedFiles(context, blobs, found, (result) => done(undefined, result)),
    );
    const whole = withGossip(named, this.nodes());
    return led ? whole : withoutLeader(whole);
  }

  async explainRun(run: string, signal?: AbortSignal): Promise<RunExplanation> {
    const { json, led } = await this.#explained('explainRun', run, signal);
    const explained = json as unknown as RunExplanation;
    const nodes = this.nodes();
    const groups = explained.groups.map((group) => withGossip(group, nodes));
    return { ...explained, groups: led ? groups : groups.map(withoutLeader) };
  }

  async explainQueue(signal?: AbortSignal): Promise<QueueExplanation> {
    const given = signal === undefined ? {} : { signal };
    const json = await this.#explained('explainQueue', null, signal).then(
      (answer) => answer.json,
      (error: unknown) => {
        // An older leader does not support this query, so answer from the local state.
        if (!isSkeinError(error, 'REQUEST_INVALID')) throw error;
        return this.#read('explainQueue', null, { consistency: 'local', ...given });
      },
    );
    return json as unknown as QueueExplanation;
  }

  async progress(run: string, signal?: AbortSignal): Promise<RunProgress> {
    return (await this.#explained('progress', run, signal)).json as unknown as RunProgress;
  }

  async results(run: string, options: ReadOptions = {}): Promise<RunResults> {
    const { runId } = await this.summary(run, options);
    const results = (await this.#read('results', runId, options)) as unknown as RunResults;
    if (options.partial !== true) requireValues(results.rows);
    return results;
  }

  async activity(signal?: AbortSignal): Promise<Activity> {
    const json = await this.#read('activity', null, signal === undefined ? {} : { signal });
    return json as unknown as Activity;
  }

  async executions(run: string, module: string, signal?: AbortSignal): Promise<ModuleExecutions> {
    const { json } = await this.#explained('executions', { run, module }, signal);
    return json as unknown as ModuleExecutions;
  }

  async *log(
    run: string,
    module: string,
    options: LogOptions = {},
  ): AsyncGenerator<LogEvent, void, void> {
    const { signal } = options;
    // Resolve `latest` once, so that the stream stays with this run if another is submitted.
    const id = isLatest(run) ? (await this.summary(run)).runId : run;
    const follower = this.#runtime.logs.follow(id, module, options);
    try {
      for (;;) {
        const event = await promise<LogEvent | undefined>(signal, (done) => follower.next(done));
        if (event === undefined) return;
        yield event;
      }
    } finally {
      follower.stop();
    }
  }

  /**
   * Sends a query to the leader, which knows which nodes are responsive. Without a leader, it is
   * answered from the local state.
   */
  async #explained(
    query: string,
    argument: Json,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly json: Json; readonly led: boolean }> {
    const ask = (consistency: 'local' | 'strong'): Promise<Json> =>
      this.#read(query, argument, { consistency, ...(signal === undefined ? {} : { signal }) });
    try {
      if (this.#runtime.hasQuorum) return { json: await ask('strong'), led: true };
    } catch (error) {
      if (!isSkeinError(error, 'NO_LEADER') && !isSkeinError(error, 'NO_QUORUM')) throw error;
    }
    return { json: await ask('local'), led: false };
  }

  async runs(
    options: ReadOptions & { readonly limit?: number; readonly phase?: RunPhase } = {},
  ): Promise<RunSummary[]> {
    return (await this.#read(
      'runs',
      { limit: options.limit ?? 0, phase: options.phase ?? '' },
      options,
    )) as unknown as RunSummary[];
  }

  async runList({ signal, consistency, ...list }: RunListOptions): Promise<RunList> {
    const options = { ...(signal && { signal }), ...(consistency && { consistency }) };
    const answer = await this.#read('runs', { limit: 0, phase: '', list }, options);
    // An older node ignores the list options and returns all its runs.
    return Array.isArray(answer) ? listOfViews(answer, list) : (answer as unknown as RunList);
  }

  async summary(run: string, options: ReadOptions = {}): Promise<RunSummary> {
    return (await this.#resolve(run, options)).summary;
  }

  async run(run: string, options: ReadOptions = {}): Promise<RunView> {
    const view = (await this.#read('run', run, options)) as unknown as RunView;
    if (options.partial !== true) requireValues(view.moduleList);
    return view;
  }

  async spec(run: string, options: ReadOptions = {}): Promise<RunSpec> {
    return (await this.#read('spec', run, options)) as unknown as RunSpec;
  }

  async moduleOf(run: string, module: string, options: ReadOptions = {}): Promise<ModuleView> {
    const view = (await this.#read('module', { run, module }, options)) as unknown as ModuleView;
    if (options.partial !== true) requireValues([view]);
    return view;
  }

  async table(run: string, options: ReadOptions = {}): Promise<RunTable> {
    return (await this.#read('table', run, options)) as unknown as RunTable;
  }

  /**
   * Looks up a run by ID, prefix or `latest`. If the local state lacks the run, the leader is
   * queried, because the run may have just been accepted.
   */
  async #resolve(run: string, options: ReadOptions = {}): Promise<Resolved> {
    for (;;) {
      const cell = this.#runtime.numbering;
      const found = (await this.#read('resolve', run, options)) as unknown as Resolved;
      if (this.#runtime.numbering === cell) return { ...found, runId: found.summary.runId, cell };
    }
  }

  /**
   * Performs a request that identifies a run by its number, which is valid only within one cell. If
   * this node changes cells, the number is looked up again and the request is repeated.
   */
  async #ofRun<T>(found: Resolved, ask: (number: Resolved['number']) => Promise<T>): Promise<T> {
    for (let place = found; ; place = await this.#resolve(found.runId, { consistency: 'strong' })) {
      if (place.cell !== this.#runtime.numbering) continue;
      try {
        return await ask(place.number);
      } catch (error) {
        if (!isSkeinError(error, 'CELL_CLOSED')) throw error;
      }
    }
  }

  #write(request: WriteRequest, { isAbandoned }: WriteOptions): Promise<void> {
    return promise<void>(undefined, (done) => this.#runtime.write(request, done, isAbandoned));
  }

  /**
   * Performs a write with the caller's request key or a new one. If the outcome is unknown, the
   * error includes the key.
   */
  async #withKey<T>(options: WriteOptions, perform: (key: string) => Promise<T>): Promise<T> {
    const requestKey = options.requestKey ?? this.#newKey();
    try {
      return await perform(requestKey);
    } catch (error) {
      if (!isSkeinError(error) || !UNKNOWN_OUTCOMES.has(error.code)) throw error;
      throw new SkeinError(
        error.code,
        error.message,
        { ...error.data, requestKey },
        { cause: error },
      );
    }
  }

  /**
   * Looks up earlier accepted writes with this request key and operation. Returns one element per
   * write: its run ID, or '' if it targeted no run. Returns null if the caller gave no key or the
   * cell does not record writes.
   */
  async #accepted(
    { requestKey }: WriteOptions,
    operation: readonly string[],
  ): Promise<RunId[] | null> {
    if (requestKey === undefined) return null;
    try {
      return (await this.#read('acceptedWrites', writeId(requestKey, operation), STRONG)) as
        | RunId[]
        | null;
    } catch (error) {
      // An older leader does not support this query.
      if (isSkeinError(error, 'REQUEST_INVALID')) return null;
      throw error;
    }
  }

  async #isRepeat(options: WriteOptions, operation: readonly string[]): Promise<boolean> {
    return ((await this.#accepted(options, operation)) ?? []).length > 0;
  }

  /**
   * Returns the run that an earlier attempt of this request was applied to, if any.
   * @param found The run that `name` resolves to now.
   */
  async #earlierRun(
    options: WriteOptions,
    operation: string,
    name: string,
    found: Resolved | undefined,
  ): Promise<RunId | undefined> {
    const runs = (await this.#accepted(options, [operation])) ?? [];
    if (isLatest(name)) return runs.at(-1);
    const prefix = found?.runId ?? name.trim().toLowerCase();
    return runs.find((runId) => prefix !== '' && runId.startsWith(prefix));
  }

  partitionWarning(): PartitionWarning | undefined {
    return partitionWarning(this.#runtime, this.status(), this.nodes());
  }

  #warned<T>(answer: T): Warned<T> {
    const warning = this.partitionWarning();
    return { ...answer, ...(warning && { warning }) };
  }

  async #read(query: string, argument: Json, options: ReadOptions): Promise<Json> {
    const strong =
      options.consistency === 'strong' || (asksForLatest(argument) && this.status().quorum);
    const ask = (strongly: boolean): Promise<Json> =>
      promise<Json>(options.signal, (done) => this.#runtime.read(query, argument, strongly, done));
    try {
      return await ask(strong);
    } catch (error) {
      if (strong || !(error instanceof SkeinError) || error.code !== 'RUN_NOT_FOUND') throw error;
      return await ask(true);
    }
  }

  watch(
    run: string,
    afterSequence: number | undefined,
    listener: (event: RunEvent) => void,
  ): () => void {
    return oneByOne((told) => this.follow(run, afterSequence, told), listener);
  }

  follow(
    run: string,
    afterSequence: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
  ): () => void {
    if (run === '') return this.#runtime.watches.follow(0, afterSequence, listener);
    let end: (() => void) | undefined;
    let ended = false;
    const begin = (): void => {
      if (ended || this.#runtime.context.stopped) return;
      this.#resolve(run).then(
        (found) => {
          if (!ended) end = this.#runtime.followers.follow(found, afterSequence, listener);
        },
        // Retry after temporary errors, such as no node being reachable. Give up if the run does
        // not exist.
        (error: unknown) =>
          void (
            isSkeinError(error, 'RUN_NOT_FOUND') || this.#runtime.context.after(RETRY_MS, begin)
          ),
      );
    };
    begin();
    return () => {
      ended = true;
      end?.();
    };
  }

  followAll(
    afterSequence: number | undefined,
    listener: (events: readonly (RunEvent | ClusterEvent)[]) => void,
  ): () => void {
    return this.#runtime.watches.followAll(afterSequence, listener);
  }

  async wait(run: string, signal?: AbortSignal): Promise<RunView> {
    const found = await this.#resolve(run, signal === undefined ? {} : { signal });
    const { final, summary } = found;
    if (!final) await this.#final(found, signal);
    const view = await this.run(summary.runId);
    // The leader may have reported the end of the run before the local replica applied it.
    return isFinalPhase(view.phase)
      ? view
      : await this.run(summary.runId, { consistency: 'strong' });
  }

  #final(run: RunPlace, signal: AbortSignal | undefined): Promise<void> {
    const { followers, context } = this.#runtime;
    return promise<void>(signal, (done) => {
      const ends: (() => void)[] = [];
      const finish = (error?: SkeinError | Error): void => {
        for (const end of ends.splice(0)) end();
        done(error);
      };
      const aborted = (): void => finish(new Error('aborted'));
      const told = (events: readonly RunEvent[]): void => {
        if (events.some(({ type, phase }) => type === 'run' && isFinalPhase(phase))) finish();
      };
      ends.push(
        followers.follow(run, 0, told, 'end', () =>
          finish(new SkeinError('RUN_NOT_FOUND', `run ${run.runId} has been removed`)),
        ),
        context.onStop(() => finish(new SkeinError('NODE_STOPPING', 'the node is shutting down'))),
      );
      signal?.addEventListener('abort', aborted);
      ends.push(() => signal?.removeEventListener('abort', aborted));
    });
  }

  async nodeWork(node: string, options: ReadOptions = {}): Promise<NodeWork> {
    return (await this.#read('nodeWork', this.#findNode(node), options)) as unknown as NodeWork;
  }

  nodeHistory(node: string): NodeHistory {
    const { history, context } = this.#runtime;
    return history.of(this.#findNode(node), context.now());
  }

  async nodeLoss(node: string, options: ReadOptions = {}): Promise<NodeLoss> {
    const nodeId = this.#findNode(node);
    const work = (await this.#read('nodeLoss', nodeId, options)) as unknown as WorkLoss;
    const nodes = this.nodes();
    const { name = nodeId } = nodes.find((known) => known.nodeId === nodeId) ?? {};
    const { voters, standbys, leaderId } = this.status();
    // If no voter list is available, use the roles in the node list.
    const seats =
      voters.length > 0
        ? voters
        : nodes
            .filter(({ role }) => role === 'leader' || role === 'voter')
            .map((one) => ({ ...one, alive: one.state === 'alive' || one.state === 'draining' }));
    const lead = leadLoss(seats, nodeId, leaderId);
    const second = voters.length === 1 ? standbys.find((one) => one.nodeId !== nodeId) : undefined;
    const summary = lossText(name, lead, work, second?.name);
    return { node: name, nodeId, ...lead, ...work, summary };
  }

  caches(): Promise<readonly CacheView[]> {
    const { caches, context } = this.#runtime;
    return new Promise((resolve) =>
      caches.list((seen) => resolve(cacheViews(seen, context.ports.clock.wall()))),
    );
  }

  removeCaches(keys: readonly string[]): Promise<readonly CacheView[]> {
    const { caches, context } = this.#runtime;
    return new Promise((resolve) =>
      caches.remove(keys, (seen) => resolve(cacheViews(seen, context.ports.clock.wall()))),
    );
  }

  drain(node: string, on: boolean, options: WriteOptions = {}): Promise<void> {
    return this.#withKey(options, (key) => {
      const id = this.#findNode(node);
      const write = writeId(key, [on ? 'drain' : 'undrain', id]);
      return this.#write({ type: 'drain', node: id, on, write }, options);
    });
  }

  /**
   * Confirms that a node is powered off. The write ID uses the node name as given, because on a
   * retry the name may no longer resolve to a node ID.
   */
  vouch(node: string, by: string, options: WriteOptions = {}): Promise<void> {
    const operation = ['vouch', node];
    return this.#withKey(options, async (key) => {
      if (await this.#isRepeat(options, operation)) return;
      const write = writeId(key, operation);
      await this.#write({ type: 'vouch', node: this.#findAbsentNode(node), by, write }, options);
    });
  }

  /** The write ID uses the node name as given, because a removed node's name no longer resolves. */
  removeNode(node: string, options: WriteOptions = {}): Promise<void> {
    const operation = ['removeNode', node];
    return this.#withKey(options, async (key) => {
      if (await this.#isRepeat(options, operation)) return;
      // A reinstalled machine has the name of its former self, so prefer an offline node.
      const nodes = this.nodes();
      const offline = nodes.filter((one) => isOffline(this.#runtime, one));
      const [named, another] = offline.filter(({ name }) => name === node);
      const id = named !== undefined && another === undefined ? named.nodeId : this.#findNode(node);
      if (!offline.some(({ nodeId }) => nodeId === id))
        throw new SkeinError('NODE_ONLINE', `${this.#runtime.context.nameOf(id)} is online`);
      const write = writeId(key, operation);
      await this.#write({ type: 'delete', table: 'nodes', key: id, row: '', write }, options).catch(
        (error: unknown) => {
          throw isSkeinError(error, 'VERSION_MISMATCH') ? tablesUnavailable() : error;
        },
      );
    });
  }

  async wakeNode(node: string): Promise<string> {
    const id = this.#findNode(node);
    const nodes = this.nodes();
    // A local read also works while the cluster has no quorum, which is when it is needed most.
    const address = await this.#read('wakeAddress', id, { consistency: 'local' });
    const target = nodes.find(({ nodeId }) => nodeId === id)!;
    return requestWake(this.#runtime.context, target, address as WakeAddress | null, nodes);
  }

  #findAbsentNode(text: string): NodeId {
    const { cutOff, replica } = this.#runtime;
    const state = (cutOff.known ?? replica)?.state;
    const ids = new Set([...cutOff.absent, ...(state === undefined ? [] : absentNodes(state))]);
    const absent = [...ids].map((nodeId) => ({
      nodeId,
      name: state?.nodeNames.get(nodeId) ?? nodeId,
    }));
    const found = absent.filter(
      ({ nodeId, name }) => name === text || nodeId === text || nodeId.endsWith(text),
    );
    return found.length === 1 ? found[0]!.nodeId : this.#findNode(text);
  }

  #recoverAndVouch(options: WriteOptions, by: string): Promise<void> {
    return this.#withKey(options, async (key) => {
      // Without a quorum, no leader could answer the query.
      if (this.#runtime.hasQuorum && (await this.#isRepeat(options, VOUCHED_RECOVERY))) return;
      await promise<void>(undefined, (done) =>
        runFlow(recoverAndVouch(this.#runtime, key, by, options.isAbandoned), { done }),
      );
    });
  }

  recoverCluster(options: WriteOptions & { readonly vouchedBy?: string } = {}): Promise<void> {
    const { vouchedBy } = options;
    if (vouchedBy !== undefined) return this.#recoverAndVouch(options, vouchedBy);
    return this.#withKey(options, async (key) => {
      const write = writeId(key, ['recover']);
      if (write === this.#takeoverWrite) return;
      const takesOver = this.#runtime.phase === 'stalled' && !this.#runtime.isCutOff;
      await promise<void>(undefined, (done) =>
        this.#runtime.recoverCluster(done, write, options.isAbandoned),
      );
      if (!takesOver) return;
      this.#takeoverWrite = write;
      // Record the write ID, so that other nodes recognize a retry. A takeover is not a log
      // command, so use a write that changes nothing else. If that write fails, a retry
      // through another node is rejected and changes nothing.
      this.#runtime.demandCell(() => undefined, write);
    });
  }

  #findNode(text: string): NodeId {
    const nodes = this.nodes();
    const exact = nodes.filter((node) => node.name === text || node.nodeId === text);
    const found =
      exact.length > 0
        ? exact
        : nodes.filter(
            (node) =>
              node.name.startsWith(text) ||
              node.nodeId.startsWith(text) ||
              node.nodeId.endsWith(text),
          );
    if (found.length === 1) return found[0]!.nodeId;
    const what = found.length === 0 ? 'no node has' : `${found.length} nodes have`;
    throw new SkeinError(
      'NODE_NOT_FOUND',
      `${what} the name or id ${JSON.stringify(text)}; known: ${nodes.map((node) => node.name).join(', ')}`,
    );
  }

  leave(options: { readonly now?: boolean } = {}): Promise<void> {
    const { context } = this.#runtime;
    return new Promise((resolve) => {
      if (context.stopped) return resolve();
      // Also resolve when the node stops. If `leave` is called concurrently, the first call to
      // finish stops the node, and the other calls never get their callbacks.
      context.onStop(resolve);
      this.#runtime.leave(options.now === true, resolve);
    });
  }

  asOf(): number | undefined {
    return this.#runtime.asOf;
  }

  nodes(): NodeView[] {
    return nodeViews(this.#runtime);
  }

  status(): ClusterStatus {
    const { context, current: replica, shown, isCutOff } = this.#runtime;
    const phase = this.#phase();
    const nodes = this.nodes();
    const nameOf = (id: NodeId): string =>
      nodes.find((node) => node.nodeId === id)?.name ?? id.slice(-8);
    const alive = (id: NodeId): boolean =>
      nodes.some((node) => node.nodeId === id && node.state !== 'dead' && node.state !== 'suspect');
    const member = (id: NodeId): { nodeId: NodeId; name: string; alive: boolean } => ({
      nodeId: id,
      name: nameOf(id),
      alive: alive(id),
    });
    const { cell, leaderReport: told, asOf, hasQuorum: quorum } = this.#runtime;
    const config = shown?.config;
    const voters = (config?.voters.map(nodeOfMember) ?? told.voters(cell)).map(member);
    const standbys = (config?.standbys.map(nodeOfMember) ?? told.standbys(cell)).map(member);
    const leaderId = isCutOff ? '' : this.#runtime.leaderHint().node;
    const replication = this.#replication();
    const live = voters.filter((voter) => voter.alive).length;
    const spare = quorum ? Math.max(0, live - majorityOf(voters.length)) : 0;
    const merges = mergeViews(this.#runtime);
    const usable = nodes.filter((node) => node.state === 'alive');
    const machines = nodes.filter((node) => node.state !== 'dead').length;
    const troubles = nodes.flatMap(({ nodeId, name, state, troubles: own = [] }) =>
      state === 'dead' ? [] : own.map((trouble): NodeTrouble => ({ nodeId, name, ...trouble })),
    );
    const undelivered = this.#runtime.notifications.stalls.withOwnProblems(
      shown === undefined ? told.undelivered(cell) : deliveryProblems(shown.state),
    );
    const status: ClusterStatus = {
      clusterName: context.init.clusterName,
      node: { nodeId: context.self, name: context.init.name, phase, ...ownBuild(this.#runtime) },
      ...(asOf !== undefined && { asOf }),
      cellId: cell,
      term: replica?.raft.term ?? 0,
      leader: leaderId === '' ? '' : nameOf(leaderId),
      leaderId,
      voters,
      standbys,
      quorum: quorum || isCutOff,
      ...(isCutOff && { cutOff: true }),
      lossesTolerated: spare,
      ...this.#safety(voters, standbys, nodes, replication),
      ...(isCutOff ? this.#cutOffFrom([...voters, ...standbys]) : this.#apart()),
      ...(merges.length === 0 ? {} : { merges }),
      commitIndex: replica?.raft.commitIndex ?? 0,
      appliedIndex: replica?.appliedIndex ?? 0,
      nodes: machines,
      slots: {
        total: usable.reduce((sum, node) => sum + node.capabilities.slots, 0),
        used: usable.reduce((sum, node) => sum + node.slotsUsed, 0),
      },
      runs:
        shown === undefined
          ? told.runs(cell)
          : {
              live: shown.state.runs.size - shown.state.finished.size,
              finished: shown.state.finished.size,
            },
      queuePaused: shown?.state.queuePaused ?? null,
      ...(troubles.length === 0 ? {} : { troubles }),
      ...(undelivered.length === 0 ? {} : { undelivered }),
      ...(replication && { replication }),
    };
    return { ...status, health: healthView(this.#runtime, status, nodes) };
  }

  #phase(): ClusterStatus['node']['phase'] {
    const { phase, isReplaced, isCutOff, cutOff } = this.#runtime;
    if (isCutOff && phase !== 'damaged') return cutOff.known === undefined ? 'worker' : 'member';
    return isReplaced && phase === 'member' ? 'worker' : phase;
  }

  #cutOffFrom(members: ClusterStatus['voters']): Pick<ClusterStatus, 'apart'> {
    const { cutOff, context } = this.#runtime;
    const lost = members.filter(({ alive }) => !alive).map(({ nodeId }) => nodeId);
    const absent = cutOff.known === undefined ? lost : cutOff.absent;
    const nodes = absent.map((nodeId) => ({ nodeId, name: context.nameOf(nodeId) }));
    return { apart: { nodes, yields: true } };
  }

  #replication(): Replication | undefined {
    const { host, leaderReport: told, cell, current } = this.#runtime;
    if (host.leader !== undefined) return host.leader.replication;
    const reported = told.replication(cell);
    if (reported !== undefined || current === undefined) return reported;
    // The leader has not reported the counts yet. Show them as being checked, so that a newly
    // joined node does not claim that all files are replicated.
    const { level, runs } = current.state;
    return supports(level, 'inventory') ? { ...NOT_COUNTED, checking: runs.size > 0 } : undefined;
  }

  #apart(): Pick<ClusterStatus, 'apart'> {
    const state = this.#runtime.current?.state;
    if (state === undefined || state.lineage.divergedCells.size === 0) return {};
    const nodes = absentNodes(state).map((nodeId) => ({
      nodeId,
      name: state.nodeNames.get(nodeId) ?? nodeId.slice(-8),
    }));
    const yields = [...state.lineage.divergedCells.values()].some((rival) => rival.yields);
    return nodes.length === 0 ? {} : { apart: { nodes, yields } };
  }

  #safety(
    voters: ClusterStatus['voters'],
    standbys: ClusterStatus['standbys'],
    nodes: readonly NodeView[],
    replication: Replication | undefined,
  ): Pick<ClusterStatus, 'advice' | 'safer'> {
    const { context, discovery, phase, host, replica, hasQuorum: quorum } = this.#runtime;
    if (context.keyWait.isWaiting && phase !== 'damaged')
      return { advice: 'unknown until the cluster key is confirmed', safer: '' };
    if (phase === 'seeking') return { advice: 'looking for other nodes', safer: '' };
    if (phase === 'damaged') return { advice: host.damageText, safer: '' };
    if (this.#runtime.isCutOff)
      return {
        advice: 'this node is cut off from the other voters, and tolerates no failure',
        safer: '',
      };
    const alive = (seats: ClusterStatus['voters']): number =>
      seats.filter((seat) => seat.alive).length;
    const online = nodes.filter((node) => !isOffline(this.#runtime, node));
    const { losses, safer } = safetyOf({
      voters: voters.length,
      alive: alive(voters),
      standbys: alive(standbys),
      machines: online.length,
      offline: nodes.filter((one) => isOffline(this.#runtime, one) && !one.asleep && !one.away)
        .length,
      roaming: online.filter(({ role, capabilities }) => role === 'standby' && capabilities.roaming)
        .length,
      hasAway: nodes.some(({ away }) => away),
      hasNonVoter: online.some(({ nodeId, self }) =>
        self ? !context.init.vote : discovery.node(nodeId)?.beacon.votes === false,
      ),
      oneCopy: replica?.oneCopy,
      quorum,
      ...(replication && { files: replication }),
    });
    return { advice: losses, safer };
  }
}

/**
 * Whether a query refers to the `latest` run, which a slightly stale node would resolve
 * incorrectly.
 */
function asksForLatest(argument: Json): boolean {
  const { run = argument } = (argument ?? {}) as { readonly run?: Json };
  return typeof run === 'string' && isLatest(run);
}

export function isFinalPhase(phase: string): boolean {
  return phase === 'succeeded' || phase === 'failed' || phase === 'cancelled';
}

function alreadyFinal({ shortId, runId, phase }: RunSummary): SkeinError {
  return new SkeinError(
    'RUN_FINAL',
    `run ${shortId} has already ${phase === 'cancelled' ? 'been cancelled' : phase}`,
    { runId },
  );
}

function abandonment({ signal, isAbandoned }: SubmitOptions): () => boolean {
  return () => signal?.aborted === true || isAbandoned?.() === true;
}

function abortError(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error('aborted');
}

function promise<T>(
  signal: AbortSignal | undefined,
  begin: (done: (error?: Error, value?: T) => void) => void,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    signal?.throwIfAborted();
    const aborted = (): void => reject(abortError(signal!));
    signal?.addEventListener('abort', aborted, { once: true });
    begin((error, value) => {
      signal?.removeEventListener('abort', aborted);
      if (error !== undefined) reject(error);
      else resolve(value as T);
    });
  });
}
