/**
 * Simulates a run in virtual time by driving the real reducer and planner with simulated workers.
 * The result is what a leader would do, because it comes from the same code.
 */
import { apply } from '../../cell/cell.ts';
import { ITEMS_PER_ENTRY_MAX, MEMORY_BYTES_MAX } from '../../cell/spec/limits.ts';
import {
  createCell,
  isFinal,
  withoutParts,
  type CellState,
  type RunRecord,
} from '../../cell/state/state.ts';
import { ordinaryRun } from '../../cell/spec/policy.ts';
import type {
  Capabilities,
  Command,
  ModuleSpec,
  Outcome,
  Reply,
  ResultItem,
  RunPolicy,
} from '../../cell/spec/types.ts';
import { assert } from '../../lib/assert.ts';
import { Heap } from '../../lib/collections/heap.ts';
import { cellId, nodeId, type Fence, type RunNumber, type SessionId } from '../../lib/ids.ts';
import { SimulatedFiles, type SimulatedFile } from './simulated-files.ts';
import { Planner, type PlannableSession } from '../planner.ts';

export interface Worker {
  /** Number of CPU slots. */
  readonly slots: number;
  /**
   * Memory in bytes.
   * @default more than any module requests
   */
  readonly memory?: number;
  /**
   * Download rate. Files are fetched one at a time.
   * @default transfers take no time
   */
  readonly bytesPerSecond?: number;
  /**
   * The download rate reported to the planner. Infinity makes it ignore data locality.
   * @default bytesPerSecond
   */
  readonly measuredBytesPerSecond?: number;
  /**
   * The worker's other capabilities.
   * @default meets the requirements of every module, with as many GPUs as the largest request
   */
  readonly has?: Omit<Capabilities, 'slots' | 'memory'>;
}

/** The fields of a module that the dry run uses. */
export type DryRunModule = Pick<ModuleSpec, 'needs' | 'policy'> & {
  readonly requires: Pick<ModuleSpec['requires'], 'cpu' | 'memory'> &
    Partial<ModuleSpec['requires']>;
};

export interface DryRunResult {
  /** Start time of each module in ms from the start of the run; NaN if it never starts. */
  readonly startsMs: Float64Array;
  /** The zero-based worker index of each module; -1 if it never starts. */
  readonly workerOf: Int32Array;
  /**
   * `movedBytes` is the number of input bytes that each module's worker had to fetch. `moveMs` is
   * the time from the module's start until those bytes arrived.
   */
  readonly movedBytes: Float64Array;
  readonly moveMs: Float64Array;
  /** Time from the start of the run until every module that started has finished. */
  readonly makespanMs: number;
  /** Modules whose dependencies have finished but that no worker can take. */
  readonly unplaced: readonly number[];
}

interface Execution {
  readonly module: number;
  readonly worker: number;
  readonly fence: Fence;
  readonly endsMs: number;
}

const STARTED_AT = 1;
/**
 * The duration used instead of 0, which the planner would treat as unknown. It is too small to
 * change any sum, so paths of equal length stay equal.
 */
const SHORTEST_MS = Number.MIN_VALUE;
const CLAIMS_PER_CALL = 2048;
const nothing: Worker['has'] & object = {
  os: '',
  arch: '',
  gpus: [],
  tools: {},
  labels: {},
  functions: [],
};
const outcome: Outcome = {
  ok: true,
  values: {},
  error: null,
  exitCode: 0,
  tail: '',
  startedAt: 0,
  durationMs: 0,
};

class DryRunCell {
  readonly state: CellState = createCell(withoutParts);
  readonly planner = new Planner();
  readonly sessions: PlannableSession[] = [];
  readonly #files: SimulatedFiles;
  #index = 0;

  constructor(files: SimulatedFiles) {
    this.#files = files;
  }

  enter(command: Command): Reply {
    const { reply, events } = apply(this.state, ++this.#index, command);
    this.planner.onEvents(this.state, events);
    return reply;
  }

  /** @param assumed The capabilities of a worker that does not give its own. */
  open(workers: readonly Worker[], assumed: typeof nothing): void {
    this.enter({
      type: 'genesis',
      cellId: cellId('0'.repeat(32)),
      clusterName: 'plan',
      createdAt: STARTED_AT,
      founder: nodeId('worker-0'),
    });
    for (const [
      n,
      {
        slots,
        memory = MEMORY_BYTES_MAX,
        bytesPerSecond = Infinity,
        measuredBytesPerSecond = bytesPerSecond,
        has = assumed,
      },
    ] of workers.entries()) {
      const capabilities: Capabilities = { ...has, slots, memory };
      const reply = this.enter({
        type: 'sessionOpen',
        now: STARTED_AT,
        node: nodeId(`worker-${n}`),
        member: '',
        bootId: 'plan',
        name: `worker-${n}`,
        capabilities,
        running: [],
      });
      assert(reply.type === 'session', 'the dry run could not open a session for a worker');
      this.sessions.push({
        session: reply.session,
        slots,
        load: 0,
        bytesPerSecond: measuredBytesPerSecond,
      });
    }
  }

  /** @param everywhere Whether to assume that every worker meets every module's requirements. */
  submit(
    modules: readonly DryRunModule[],
    durations: Float64Array,
    policy: RunPolicy,
    everywhere: boolean,
  ): RunRecord {
    const reply = this.enter({
      type: 'submit',
      now: STARTED_AT,
      requestKey: 'plan',
      spec: {
        name: 'plan',
        params: this.#files.params(),
        env: {},
        bundles: {},
        policy,
        modules: modules.map((module, i) => ({
          ...played(module, i, durations[i]!, everywhere),
          ...this.#files.ofModule(i),
        })),
      },
    });
    assert(
      reply.type === 'run',
      `the dry run rejected a validated pipeline: ${reply.type === 'error' ? reply.message : ''}`,
    );
    return this.state.runs.get(reply.run)!;
  }

  /** Claims every module that can be claimed at this time. */
  *claims(
    run: RunNumber,
    nowMs: number,
  ): Generator<{ module: number; session: SessionId; fence: Fence }> {
    // A dry run has no latency constraint, so prepare the whole graph first.
    while (this.planner.busy) this.planner.advance();
    for (;;) {
      const now = STARTED_AT + nowMs;
      const claims = this.planner.plan(this.state, now, this.sessions, CLAIMS_PER_CALL);
      if (claims.length === 0) return;
      this.planner.proposed(claims);
      const reply = this.enter({ type: 'claimBatch', now, claims });
      this.planner.settled(this.state, claims);
      assert(reply.type === 'claims', 'expected a claims reply to a claim batch');
      for (const [i, { module, session, run: of }] of claims.entries()) {
        assert(
          of === run && reply.fences[i]! > 0,
          'a planned claim was refused, although a dry run has no competing claims',
        );
        yield { module, session, fence: reply.fences[i]! };
      }
    }
  }

  finish(run: RunNumber, ended: readonly Execution[], nowMs: number): void {
    for (let from = 0; from < ended.length; from += ITEMS_PER_ENTRY_MAX) {
      const items = ended
        .slice(from, from + ITEMS_PER_ENTRY_MAX)
        .map(({ module, worker, fence }): ResultItem => ({
          run,
          module,
          generation: 1,
          fence,
          inputsHash: '',
          outcome: { ...outcome, files: this.#files.outputsOf(module) },
          holders: [nodeId(`worker-${worker}`)],
        }));
      this.enter({ type: 'results', now: STARTED_AT + nowMs, jitter: 0, items });
    }
  }
}

/** Returns capabilities with just enough GPUs for each of the modules. */
function enoughFor(modules: readonly DryRunModule[]): typeof nothing {
  const length = modules.reduce(
    (most, { requires }) => Math.max(most, requires.gpu?.count ?? 0),
    0,
  );
  const device = {
    name: '',
    memory: MEMORY_BYTES_MAX,
    vendor: 'nvidia',
    uuid: '',
    path: '',
  } as const;
  const gpuDevices = Array.from({ length }, (_, at) => ({ ...device, id: String(at) }));
  return length === 0 ? nothing : { ...nothing, gpuDevices };
}

const anywhere = { labels: [], tools: {}, os: [], arch: [] };

function played(
  { needs, policy, requires }: DryRunModule,
  index: number,
  durationMs: number,
  everywhere: boolean,
): ModuleSpec {
  const { cpu, memory, gpu } = requires;
  return {
    name: `m${index}`,
    needs,
    action: { type: 'run', command: '' },
    env: {},
    requires: everywhere
      ? { cpu, memory, ...anywhere, ...(gpu && { gpu }) }
      : { ...anywhere, ...requires },
    timeoutMs: 0,
    retry: { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 },
    effectful: false,
    durationMs: Math.max(SHORTEST_MS, durationMs),
    // Disable hedging, because no module takes longer than predicted in a dry run.
    ...(policy === undefined ? {} : { policy: { ...policy, hedgeFactor: 0 } }),
  };
}

export interface DryRunOptions {
  readonly policy?: RunPolicy | undefined;
  /**
   * The files that modules pass to each other or that are submitted with the run.
   * @default none
   */
  readonly files?: readonly SimulatedFile[] | undefined;
}

/**
 * Simulates a run on the given workers.
 * @param durations The duration of each module in ms, used both as the prediction and as the actual
 * time.
 */
export function dryRunModules(
  modules: readonly DryRunModule[],
  durations: Float64Array,
  workers: readonly Worker[],
  { policy = ordinaryRun, files: carried = [] }: DryRunOptions = {},
): DryRunResult {
  assert(
    workers.length > 0 && workers.every(({ slots }) => slots > 0),
    'a dry run needs at least one worker, and each worker needs a slot',
  );
  const startsMs = new Float64Array(modules.length).fill(Number.NaN);
  const workerOf = new Int32Array(modules.length).fill(-1);
  const movedBytes = new Float64Array(modules.length);
  const moveMs = new Float64Array(modules.length);
  if (modules.length === 0)
    return { startsMs, workerOf, movedBytes, moveMs, makespanMs: 0, unplaced: [] };
  const files = new SimulatedFiles(
    carried,
    workers.map(({ bytesPerSecond = Infinity }) => bytesPerSecond),
  );
  const stage = new DryRunCell(files);
  stage.open(workers, enoughFor(modules));
  const run = stage.submit(
    modules,
    durations,
    policy,
    workers.every(({ has }) => has === undefined),
  );
  const numbers = new Map(stage.sessions.map(({ session }, i): [number, number] => [session, i]));
  const running = new Heap<Execution>((a, b) =>
    a.endsMs === b.endsMs ? a.module < b.module : a.endsMs < b.endsMs,
  );
  let nowMs = 0;
  for (;;) {
    for (const { module, session, fence } of stage.claims(run.number, nowMs)) {
      const worker = numbers.get(session)!;
      const fetched = files.fetch(module, worker, nowMs);
      startsMs[module] = nowMs;
      workerOf[module] = worker;
      movedBytes[module] = fetched.bytes;
      moveMs[module] = fetched.ms;
      running.push({ module, worker, fence, endsMs: nowMs + fetched.ms + durations[module]! });
    }
    const first = running.peek();
    if (first === undefined) break;
    const wakeMs = stage.planner.nextWakeAt(STARTED_AT + nowMs) - STARTED_AT;
    nowMs = Math.min(first.endsMs, wakeMs);
    const ended: Execution[] = [];
    for (let top = running.peek(); top !== undefined && top.endsMs === nowMs; top = running.peek())
      ended.push(running.pop()!);
    for (const { module, worker } of ended) files.made(module, worker, nowMs);
    stage.finish(run.number, ended, nowMs);
  }
  const unplaced = run.modules.filter(({ phase }) => phase === 'ready').map(({ index }) => index);
  assert(
    unplaced.length > 0 || run.modules.every(({ phase }) => isFinal(phase)),
    'the dry run stalled although no module is unplaceable',
  );
  return { startsMs, workerOf, movedBytes, moveMs, makespanMs: nowMs, unplaced };
}
