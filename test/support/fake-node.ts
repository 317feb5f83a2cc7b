/** A node in memory that obeys the test: what the CLI and the HTTP API are tried against. */
import { nodeId, type NodeId, type RunId } from '../../src/core/lib/ids.ts';
import type { ModulePhase, RunPhase, RunSpec } from '../../src/core/cell/spec/types.ts';
import { SkeinError } from '../../src/errors.ts';
import { leadLoss, lossText } from '../../src/core/plan/explain/loss-text.ts';
import type { WorkLoss } from '../../src/core/plan/explain/loss.ts';
import { ordinaryRun } from '../../src/core/cell/spec/policy.ts';
import { isRunFinal } from '../../src/core/cell/state/state.ts';
import type {
  CacheView,
  Activity,
  ClusterEvent,
  ClusterStatus,
  LogEvent,
  LogOptions,
  ModuleExecutions,
  ModuleExplanation,
  ModuleView,
  NodeHistory,
  NodeLoss,
  NodeState,
  NodeView,
  NodeWork,
  Paused,
  QueueExplanation,
  QueueCounts,
  QueueView,
  ReadOptions,
  RunEvent,
  RunExplanation,
  RunList,
  RunListOptions,
  RunProgress,
  RunResults,
  RunSummary,
  RunTable,
  RunView,
  Status,
  SubmitAnswer,
} from '../../src/runtime/api.ts';
import type { RuntimeNodeApi } from '../../src/runtime/node-api.ts';
import { UnfakedApi } from './unfaked-api.ts';
import type { AnswerRequest, AnswerResult } from '../../src/runtime/waits/api.ts';
import { listOfViews } from '../../src/runtime/client/views/run-list.ts';

const CELL = '5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90';
/** 2026-03-01T12:00:00Z, so that output with times can be compared. */
export const FAKE_START = Date.UTC(2026, 2, 1, 12, 0, 0);

const statusOfRun: Record<RunPhase, Status> = {
  queued: 'pending',
  running: 'running',
  paused: 'running',
  succeeded: 'completed',
  failed: 'failed',
  cancelled: 'failed',
};
const statusOfModule: Record<Exclude<ModulePhase, 'expanded'>, Status> = {
  waiting: 'pending',
  ready: 'pending',
  claimed: 'running',
  succeeded: 'completed',
  skipped: 'completed',
  failed: 'failed',
  cancelled: 'failed',
};
const finalPhases: readonly RunPhase[] = ['succeeded', 'failed', 'cancelled'];

type Change = Partial<Omit<ModuleView, 'name' | 'phase' | 'status' | 'needs'>>;

interface FakeRun {
  view: RunView;
  readonly spec: RunSpec;
}

interface Watcher {
  readonly runId: string;
  readonly listener: (event: RunEvent) => void;
}

export class FakeNode extends UnfakedApi implements RuntimeNodeApi {
  /** Wall clock in ms; moves only when a test moves it. */
  now = FAKE_START;
  readonly events: RunEvent[] = [];
  readonly submitted: RunSpec[] = [];
  readonly left: boolean[] = [];
  /** Modules that were named in each rerun. */
  readonly rerunModules: (readonly string[])[] = [];
  cluster: ClusterStatus;
  members: NodeView[];
  /** What `queue` answers, but for the pause. */
  queueNow: QueueView = fakeQueue();
  /** What explanations say, but for the run and the module. */
  explanation: Pick<ModuleExplanation, 'summary' | 'reasons' | 'nodes' | 'placement'> = {
    summary: 'about to be claimed',
    reasons: [{ code: 'soon', text: 'about to be claimed' }],
    nodes: [],
    placement: null,
  };
  /** What `progress` answers. */
  progressNow: Pick<RunProgress, 'etaMs' | 'modules'> = { etaMs: null, modules: [] };
  /** What modules have printed, by name. */
  readonly printed = new Map<string, readonly LogEvent[]>();
  /** Thrown by the next calls while set. */
  failure: Error | undefined;
  /** What `caches` answers. */
  cachesNow: readonly CacheView[] = [];
  readonly #runs = new Map<string, FakeRun>();
  readonly #keys = new Map<string, RunId>();
  readonly #watchers = new Set<Watcher>();
  readonly #finals = new Map<string, Set<() => void>>();

  constructor(names: readonly string[] = ['node1', 'node2', 'node3']) {
    super();
    this.members = names.map((name, i) => fakeMember(name, i));
    this.cluster = fakeStatus(this.members);
  }

  get watcherCount(): number {
    return this.#watchers.size;
  }

  status(): ClusterStatus {
    this.#mayFail();
    const runs = [...this.#runs.values()];
    const finished = runs.filter(({ view }) => finalPhases.includes(view.phase)).length;
    return { ...this.cluster, runs: { live: runs.length - finished, finished } };
  }

  asOf(): number | undefined {
    return this.cluster.asOf;
  }

  async caches(): Promise<readonly CacheView[]> {
    this.#mayFail();
    return this.cachesNow;
  }

  async removeCaches(keys: readonly string[]): Promise<readonly CacheView[]> {
    const gone = this.cachesNow.filter(({ key }) => keys.includes(key));
    this.cachesNow = this.cachesNow.filter((cache) => !gone.includes(cache));
    return gone;
  }

  nodes(): NodeView[] {
    this.#mayFail();
    return this.members;
  }

  async submit(
    spec: RunSpec,
    options: { readonly requestKey?: string } = {},
  ): Promise<SubmitAnswer> {
    this.#mayFail();
    const requestKey = options.requestKey ?? `key-${this.#runs.size}`;
    const known = this.#keys.get(requestKey);
    if (known !== undefined) return { runId: known, requestKey, duplicate: true };
    const number = (this.#runs.size + 1).toString(16).padStart(2, '0');
    const shortId = `7f${number}`;
    const runId = `${shortId}-${CELL}` as RunId;
    this.#keys.set(requestKey, runId);
    this.submitted.push(spec);
    this.#runs.set(runId, { view: newView(spec, runId, shortId, this.now), spec });
    this.#emit(runId, { type: 'run', phase: 'queued' });
    return { runId, requestKey, duplicate: false };
  }

  async cancel(run: string, reason = ''): Promise<RunSummary> {
    const found = this.#find(run);
    if (finalPhases.includes(found.view.phase))
      throw new SkeinError(
        'RUN_FINAL',
        `Run ${found.view.shortId} has ${found.view.phase} already`,
      );
    for (const module of found.view.moduleList)
      if (statusOfModule[module.phase as Exclude<ModulePhase, 'expanded'>] !== 'completed')
        this.module(found.view.runId, module.name, 'cancelled');
    this.finish(found.view.runId, 'cancelled', reason === '' ? 'cancelled' : reason);
    return this.#find(run).view;
  }

  async runs(
    options: ReadOptions & { readonly limit?: number; readonly phase?: RunPhase } = {},
  ): Promise<RunSummary[]> {
    this.#mayFail();
    const all = [...this.#runs.values()].map(({ view }) => view).toReversed();
    return all
      .filter((view) => options.phase === undefined || view.phase === options.phase)
      .slice(0, options.limit);
  }

  async runList(options: RunListOptions): Promise<RunList> {
    return listOfViews(await this.runs(), options);
  }

  async summary(run: string): Promise<RunSummary> {
    return this.#find(run).view;
  }

  async run(run: string, _options?: ReadOptions): Promise<RunView> {
    return this.#find(run).view;
  }

  async queueCounts(): Promise<QueueCounts> {
    const groupsOf = async (status: 'pending' | 'running') =>
      (await this.runList({ limit: 1000, byName: true, status })).groups;
    const [pending, running] = [await groupsOf('pending'), await groupsOf('running')];
    const pipelines = [
      ...pending.map(({ name, count }) => ({ name, pending: count, executing: 0 })),
      ...running.map(({ name, count }) => ({ name, pending: 0, executing: count })),
    ];
    return { tasks: [], pipelines };
  }

  async withRun<T>(
    run: string,
    options: ReadOptions,
    use: (view: RunView) => T | PromiseLike<T>,
  ): Promise<T> {
    return use(await this.run(run, options));
  }

  async moduleOf(run: string, module: string): Promise<ModuleView> {
    const { moduleList } = this.#find(run).view;
    const found =
      moduleList.find(({ name }) => name === module) ??
      moduleList.find(({ item }) => item !== null && `${item.of} (${item.name})` === module);
    if (found === undefined)
      throw new SkeinError('MODULE_NOT_FOUND', `no module called ${JSON.stringify(module)}`);
    return found;
  }

  async table(run: string): Promise<RunTable> {
    const { view } = this.#find(run);
    const { moduleList: modules, policy: _policy, params, ...summary } = view;
    const nodes = [...new Set(modules.map(({ node }) => node).filter((node) => node !== ''))];
    const positions = new Map(modules.map(({ name }, position) => [name, position]));
    return {
      sequence: this.events.at(-1)?.sequence ?? 0,
      run: summary,
      params,
      nodes,
      modules: {
        name: modules.map(({ name }) => name),
        phase: modules.map(({ phase }) => phase),
        node: modules.map(({ node }) => nodes.indexOf(node)),
        attempt: modules.map(({ attempt }) => attempt),
        startedAfterMs: modules.map(({ startedAt }) =>
          startedAt === 0 ? -1 : startedAt - view.submittedAt,
        ),
        durationMs: modules.map(({ durationMs }) => durationMs),
        readyAfterMs: modules.map(() => -1),
        filesMs: modules.map(() => 0),
        beganMs: modules.map(() => 0),
        needs: modules.map(({ needs }) => needs.map((need) => positions.get(need) ?? -1)),
        itemOf: modules.map(({ item }) => (item === null ? -1 : (positions.get(item.of) ?? -1))),
      },
      demands: [],
      artifacts: { count: 0, size: 0 },
      hasResults: modules.some(({ item }) => item !== null),
      failures: modules.flatMap(({ phase, exitCode, error, tail, note }, module) =>
        phase === 'failed' ? [{ module, exitCode, error, tail, note }] : [],
      ),
    };
  }

  watch(
    run: string,
    afterSequence: number | undefined,
    listener: (event: RunEvent) => void,
  ): () => void {
    const watcher = { runId: run === '' ? '' : this.#find(run).view.runId, listener };
    if (afterSequence !== undefined) {
      for (const event of this.events)
        if (event.sequence > afterSequence && (run === '' || event.runId === watcher.runId))
          listener(event);
    }
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  follow(
    run: string,
    afterSequence: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
    scope: 'all' | 'end' = 'all',
  ): () => void {
    const end = this.watch(run, afterSequence, (event) => {
      if (scope === 'all' || (event.type === 'run' && isRunFinal(event.phase))) listener([event]);
    });
    listener([]);
    return end;
  }

  startBefore(): undefined {
    return undefined;
  }

  followAll(
    afterSequence: number | undefined,
    listener: (events: readonly (RunEvent | ClusterEvent)[]) => void,
  ): () => void {
    return this.follow('', afterSequence, listener);
  }

  wait(run: string, signal?: AbortSignal): Promise<RunView> {
    const { runId } = this.#find(run).view;
    const view = (): RunView => this.#find(runId).view;
    return new Promise((resolve, reject) => {
      if (finalPhases.includes(view().phase)) resolve(view());
      const finals = this.#finals.get(runId) ?? new Set();
      this.#finals.set(
        runId,
        finals.add(() => resolve(view())),
      );
      signal?.addEventListener('abort', () => reject(signal.reason as Error));
    });
  }

  async spec(run: string): Promise<RunSpec> {
    return this.#find(run).spec;
  }

  async rerun(
    run: string,
    options: {
      readonly failedOnly?: boolean;
      readonly modules?: readonly string[];
      readonly requestKey?: string;
    } = {},
  ): Promise<SubmitAnswer> {
    const { view } = this.#find(run);
    if (!finalPhases.includes(view.phase))
      throw new SkeinError('RUN_LIVE', `Run ${view.shortId} has not ended yet`);
    if (options.failedOnly === true && view.phase === 'succeeded')
      throw new SkeinError('RUN_SUCCEEDED', `Nothing of run ${view.shortId} has failed`);
    this.rerunModules.push(options.modules ?? []);
    const answer = await this.submit(this.#find(run).spec, options);
    const again = this.#find(answer.runId);
    again.view = { ...again.view, rerunOf: view.runId };
    return answer;
  }

  async remove(run: string): Promise<RunSummary> {
    const { view } = this.#find(run);
    if (!finalPhases.includes(view.phase))
      throw new SkeinError('RUN_LIVE', `Run ${view.shortId} has not ended yet`);
    this.#runs.delete(view.runId);
    return view;
  }

  async pause(run: string, reason = ''): Promise<Paused<RunSummary>> {
    return this.#pause(run, { reason, at: this.now });
  }

  async resume(run: string): Promise<Paused<RunSummary>> {
    return this.#pause(run, null);
  }

  #pause(run: string, paused: RunSummary['paused']): Paused<RunSummary> {
    const found = this.#find(run);
    const { view } = found;
    if (finalPhases.includes(view.phase))
      throw new SkeinError('RUN_FINAL', `Run ${view.shortId} has ${view.phase} already`);
    const changed = (view.paused === null) !== (paused === null);
    if (changed) {
      const phase = paused !== null ? 'paused' : view.startedAt === 0 ? 'queued' : 'running';
      found.view = { ...view, paused, phase, status: statusOfRun[phase] };
      this.#emit(view.runId, { type: 'run', phase, note: paused?.reason ?? '' });
    }
    return { ...found.view, changed };
  }

  async queue(): Promise<QueueView> {
    this.#mayFail();
    return { ...this.queueNow, paused: this.cluster.queuePaused };
  }

  async pauseQueue(reason = ''): Promise<Paused<QueueView>> {
    return this.#pauseQueue({ reason, at: this.now });
  }

  async resumeQueue(): Promise<Paused<QueueView>> {
    return this.#pauseQueue(null);
  }

  async #pauseQueue(paused: QueueView['paused']): Promise<Paused<QueueView>> {
    this.#mayFail();
    const changed = (this.cluster.queuePaused === null) !== (paused === null);
    if (changed) this.cluster = { ...this.cluster, queuePaused: paused };
    return { ...(await this.queue()), changed };
  }

  async progress(run: string): Promise<RunProgress> {
    return { runId: this.#find(run).view.runId, ...this.progressNow };
  }

  async results(run: string): Promise<RunResults> {
    const { runId, moduleList } = this.#find(run).view;
    const rows = moduleList.map(({ name, phase, durationMs, values }) => ({
      module: name,
      name,
      phase,
      durationMs,
      item: {},
      values,
      valuesDropped: false,
    }));
    return { runId, itemKeys: [], rows };
  }

  async answer(run: string, { verb, by, values = {} }: AnswerRequest): Promise<AnswerResult> {
    const { runId, shortId } = this.#find(run).view;
    const answer = ({ approve: 'approved', reject: 'rejected', signal: 'received' } as const)[verb];
    const at = new Date(FAKE_START).toISOString();
    return { runId, shortId, answer, by, at, values, isKept: false, changed: true };
  }

  async activity(): Promise<Activity> {
    const now = FAKE_START;
    return { since: now - 600_000, now, stepMs: 2000, bars: [], busy: [], led: [] };
  }

  async executions(run: string, module: string): Promise<ModuleExecutions> {
    const { name, fence, attempt, node, nodeId, startedAt, durationMs } = await this.moduleOf(
      run,
      module,
    );
    const times = { readyAt: startedAt, claimedAt: startedAt, filesAt: startedAt, beganAt: 0 };
    const one = {
      fence,
      attempt,
      node,
      nodeId: nodeId as NodeId,
      ...times,
      endedAt: 0,
      durationMs,
    };
    return {
      runId: this.#find(run).view.runId,
      module: name,
      executions: startedAt === 0 ? [] : [{ ...one, state: 'running', code: '' }],
    };
  }

  async *log(
    run: string,
    module: string,
    options: LogOptions = {},
  ): AsyncGenerator<LogEvent, void, void> {
    const found = await this.moduleOf(run, module);
    const { fence = 0, offset = 0 } = options.after ?? {};
    for (const event of this.printed.get(module) ?? []) {
      if (
        'fence' in event &&
        (event.fence < fence ||
          (event.type === 'output' && event.fence === fence && event.offset < offset))
      )
        continue;
      if ('attempt' in event && options.attempt !== undefined && event.attempt !== options.attempt)
        continue;
      yield event;
    }
    yield { type: 'end', phase: found.phase, final: true };
  }

  async explain(run: string, module: string): Promise<ModuleExplanation> {
    const { runId, shortId, moduleList } = this.#find(run).view;
    const found = moduleList.find(({ name }) => name === module);
    if (found === undefined)
      throw new SkeinError(
        'MODULE_NOT_FOUND',
        `run ${shortId} has no module called ${JSON.stringify(module)}`,
      );
    return { runId, shortId, module, phase: found.phase, ...this.explanation };
  }

  async explainRun(run: string): Promise<RunExplanation> {
    const { runId, shortId, phase, moduleList } = this.#find(run).view;
    const ready = moduleList.filter((module) => module.phase === 'ready' && module.note !== '');
    const groups = ready.map(({ name, note }) => ({
      modules: [name],
      count: 1,
      summary: note,
      reasons: this.explanation.reasons,
      nodes: this.explanation.nodes,
      placement: this.explanation.placement,
    }));
    return {
      runId,
      shortId,
      phase,
      summary: `0 running, ${ready.length} ready, 0 waiting for others`,
      groups,
    };
  }

  async explainQueue(): Promise<QueueExplanation> {
    const runs = [...this.#runs.values()].filter(({ view }) =>
      view.moduleList.some(({ phase }) => phase === 'ready'),
    );
    const groups = runs.map(({ view: { runId, shortId, name, moduleList } }) => {
      const modules = moduleList.filter(({ phase }) => phase === 'ready').map((one) => one.name);
      const count = modules.length;
      const { summary } = this.explanation;
      const runs = [{ runId, shortId, name, count, modules }];
      return { summary, stuck: false, reasons: [], count, runsCount: 1, runs };
    });
    return { runs: runs.length, explainedRuns: runs.length, groups };
  }

  nodeHistory(): NodeHistory {
    return { stepMs: 5000, load: [null, 0.5], slotsUsed: [null, 1], memoryUsed: [], diskFree: [] };
  }

  async nodeLoss(node: string): Promise<NodeLoss> {
    const nothing = { count: 0, modules: [], bytes: 0 };
    const work: WorkLoss = {
      restarted: nothing,
      effectful: nothing,
      remade: nothing,
      failing: nothing,
      gone: nothing,
      stranded: nothing,
    };
    const { name, nodeId: id } = this.members.find(({ nodeId: known }) => known === node)!;
    const lead = leadLoss(this.cluster.voters, id, this.cluster.leaderId);
    return { node: name, nodeId: id, ...lead, ...work, summary: lossText(name, lead, work) };
  }

  async nodeWork(node: string): Promise<NodeWork> {
    const found = [...this.#runs.values()].flatMap(({ view }) =>
      view.moduleList
        .filter(({ nodeId: id, phase }) => id === node && phase === 'claimed')
        .map((module) => ({ view, module })),
    );
    return {
      count: found.length,
      modules: found.map(({ view, module }) => ({
        runId: view.runId,
        shortId: view.shortId,
        run: view.name,
        module: module.name,
        attempt: module.attempt,
        startedAt: module.startedAt,
      })),
    };
  }

  async drain(node: string, on: boolean): Promise<void> {
    this.#mayFail();
    const state: NodeState = on ? 'draining' : 'alive';
    this.members = this.members.map((member) =>
      member.nodeId === node || member.name === node ? { ...member, state } : member,
    );
  }

  readonly vouched: string[] = [];

  async vouch(node: string, by: string): Promise<void> {
    this.#mayFail();
    this.vouched.push(`${node} by ${by}`);
  }

  async recoverCluster(): Promise<void> {
    this.#mayFail();
    this.vouched.push('all');
  }

  async leave(options: { readonly now?: boolean } = {}): Promise<void> {
    this.left.push(options.now ?? false);
  }

  // ── What tests make happen ──────────────────────────────────────────────────────────────────────────────────────

  /** Moves a module of a run and tells the watchers. */
  module(
    runId: string,
    name: string,
    phase: Exclude<ModulePhase, 'expanded'>,
    change: Change = {},
  ): void {
    const run = this.#find(runId);
    const moduleList = run.view.moduleList.map((module) =>
      module.name === name
        ? {
            ...module,
            ...change,
            phase,
            status: statusOfModule[phase],
            startedAt: phase === 'claimed' ? this.now : module.startedAt,
          }
        : module,
    );
    run.view = { ...run.view, moduleList, modules: countModules(moduleList) };
    if (run.view.phase === 'queued' && phase === 'claimed') {
      run.view = { ...run.view, phase: 'running', status: 'running', startedAt: this.now };
      this.#emit(run.view.runId, { type: 'run', phase: 'running' });
    }
    const module = moduleList.find((one) => one.name === name);
    this.#emit(run.view.runId, {
      type: 'module',
      phase,
      module: name,
      node: module?.node ?? '',
      attempt: module?.attempt ?? 0,
      fence: module?.fence ?? 0,
      durationMs: module?.durationMs ?? 0,
      note: module?.note ?? '',
      printed: (module?.tail ?? '') !== '',
    });
  }

  /** The list of a module with `foreach` is known. */
  expand(runId: string, name: string, items: number): void {
    const run = this.#find(runId);
    run.view = {
      ...run.view,
      moduleList: run.view.moduleList.flatMap((one) =>
        one.name === name
          ? [
              { ...one, items },
              ...Array.from({ length: items }, (_, index) => ({
                ...one,
                name: `${name}[${index}]`,
                item: { of: name, index },
              })),
            ]
          : [one],
      ),
    };
  }

  /** A second copy of a module starts. */
  copy(runId: string, module: string, node: string): void {
    this.#emit(this.#find(runId).view.runId, {
      type: 'copy',
      phase: 'running',
      module,
      node,
      note: 'a second copy was started',
    });
  }

  finish(runId: string, phase: RunPhase, reason = ''): void {
    const run = this.#find(runId);
    run.view = { ...run.view, phase, status: statusOfRun[phase], finishedAt: this.now, reason };
    this.#emit(run.view.runId, { type: 'run', phase, note: reason });
    for (const resolve of this.#finals.get(run.view.runId) ?? []) resolve();
  }

  /** Executes every module in turn, one second each, and ends the run. */
  play(runId: string): void {
    for (const { name } of this.#find(runId).view.moduleList) {
      this.module(runId, name, 'claimed', {
        node: 'node1',
        nodeId: String(this.members[0]?.nodeId),
        attempt: 1,
        fence: 4096,
      });
      this.now += 1000;
      this.module(runId, name, 'succeeded', { durationMs: 1000, exitCode: 0 });
    }
    this.finish(runId, 'succeeded');
  }

  #emit(runId: RunId, change: Pick<RunEvent, 'type' | 'phase'> & Partial<RunEvent>): void {
    const event: RunEvent = {
      sequence: this.events.length + 1,
      at: this.now,
      runId,
      runName: this.#find(runId).spec.name,
      module: '',
      node: '',
      attempt: 0,
      fence: 0,
      durationMs: 0,
      note: '',
      printed: false,
      items: null,
      ...change,
    };
    this.events.push(event);
    for (const watcher of this.#watchers)
      if (watcher.runId === '' || watcher.runId === runId) watcher.listener(event);
  }

  #find(prefix: string): FakeRun {
    this.#mayFail();
    const found =
      prefix === 'latest'
        ? [...this.#runs].slice(-1)
        : [...this.#runs].filter(([id]) => prefix !== '' && id.startsWith(prefix));
    const [first] = found;
    if (first === undefined)
      throw new SkeinError('RUN_NOT_FOUND', `No run has the id ${JSON.stringify(prefix)}`);
    if (found.length > 1)
      throw new SkeinError('RUN_NOT_FOUND', `${JSON.stringify(prefix)} fits ${found.length} runs`);
    return first[1];
  }

  #mayFail(): void {
    if (this.failure !== undefined) throw this.failure;
  }
}

function newView(spec: RunSpec, runId: RunId, shortId: string, now: number): RunView {
  const moduleList = spec.modules.map((module): ModuleView => ({
    name: module.name,
    item: null,
    items: null,
    phase: module.needs.length === 0 ? 'ready' : 'waiting',
    status: 'pending',
    needs: module.needs.map((need) => spec.modules[need]?.name ?? ''),
    node: '',
    nodeId: '',
    attempt: 0,
    losses: 0,
    fence: 0,
    startedAt: 0,
    durationMs: 0,
    values: {},
    exitCode: null,
    error: null,
    tail: '',
    log: null,
    earlierExecutions: 0,
    files: {},
    holders: [],
    generation: 1,
    note: '',
    priority: 5,
    limits: [],
    copy: null,
  }));
  return {
    runId,
    shortId,
    name: spec.name,
    phase: 'queued',
    status: 'pending',
    submittedAt: now,
    startedAt: 0,
    finishedAt: 0,
    modules: countModules(moduleList),
    reason: '',
    priority: (spec.policy ?? ordinaryRun).priority,
    paused: null,
    rerunOf: '',
    policy: spec.policy ?? ordinaryRun,
    params: spec.params,
    moduleList,
  };
}

function countModules(list: readonly ModuleView[]): RunSummary['modules'] {
  const count = (phase: ModulePhase): number =>
    list.filter((module) => module.phase === phase).length;
  return {
    total: list.length,
    succeeded: count('succeeded'),
    failed: count('failed'),
    claimed: count('claimed'),
    ready: count('ready'),
    waiting: count('waiting'),
    cancelled: count('cancelled'),
    skipped: count('skipped'),
  };
}

function fakeMember(name: string, i: number): NodeView {
  return {
    nodeId: fakeId(i),
    name,
    state: 'alive',
    role: i === 0 ? 'leader' : 'voter',
    self: i === 0,
    addresses: [`/ip4/192.168.1.${i + 10}/tcp/9000`],
    capabilities: {
      os: 'linux',
      arch: 'x64',
      slots: 4,
      memory: 8 * 1024 ** 3,
      gpus: [],
      tools: { git: '2.43.0' },
      labels: i === 1 ? { gpu: '', disk: 'ssd' } : {},
      functions: [],
    },
    slotsUsed: i === 0 ? 1 : 0,
    load: 0.25 * i,
    receiveBytesPerSecond: i * 1024 * 1024,
    lastSeenMs: i * 1000,
    version: '0.8.0',
  };
}

function fakeId(i: number): NodeId {
  return nodeId(
    `12D3KooWFakeFakeFakeFakeFakeFakeFakeFakeFakeNode${String.fromCodePoint(65 + i).repeat(4)}`,
  );
}

function fakeStatus(members: readonly NodeView[]): ClusterStatus {
  const [first] = members;
  return {
    clusterName: 'skein',
    health: {
      code: 'healthy',
      severity: 'ok',
      summary: 'Healthy',
      details: [],
      online: members.length,
      offline: [],
    },
    node: {
      nodeId: first?.nodeId ?? nodeId(''),
      name: first?.name ?? '',
      phase: 'member',
      version: '0.8.0',
    },
    cellId: CELL as ClusterStatus['cellId'],
    term: 3,
    leader: first?.name ?? '',
    leaderId: first?.nodeId ?? '',
    voters: members.slice(0, 3).map(({ nodeId: id, name }) => ({ nodeId: id, name, alive: true })),
    standbys: [],
    quorum: true,
    lossesTolerated: members.length >= 3 ? 1 : 0,
    advice: 'any one may be lost',
    safer: 'with five machines any two may be lost',
    commitIndex: 41,
    appliedIndex: 41,
    nodes: members.length,
    slots: { total: 4 * members.length, used: 1 },
    runs: { live: 0, finished: 0 },
    queuePaused: null,
  };
}

function fakeQueue(): QueueView {
  return {
    paused: null,
    runs: 0,
    pausedRunsCount: 0,
    pausedRuns: [],
    waitingRunsCount: 0,
    waitingRuns: [],
    modules: { waiting: 0, ready: 0, claimed: 0, delayed: 0, completed: 0, failed: 0 },
    priorities: [],
    oldest: null,
    slots: { total: 12, used: 1, free: 11 },
    limitsCount: 0,
    limits: [],
  };
}

/** A run of the given modules: name → needs by name. */
export function fakeSpec(
  modules: Readonly<Record<string, readonly string[]>> = fourModules,
  name = 'four-modules',
): RunSpec {
  const names = Object.keys(modules);
  return {
    name,
    params: {},
    env: {},
    bundles: {},
    modules: names.map((module) => ({
      name: module,
      needs: (modules[module] ?? []).map((need) => names.indexOf(need)),
      action: { type: 'run', command: 'true' },
      env: {},
      requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
      timeoutMs: 1_800_000,
      retry: { attempts: 1, backoffMs: 5000, factor: 2, jitter: true, capMs: 300_000 },
      effectful: false,
      durationMs: 0,
    })),
  };
}

const fourModules = {
  FetchData: [],
  ValidateEnvironment: [],
  ProcessData: ['FetchData'],
  PublishResults: ['ProcessData', 'ValidateEnvironment'],
};
