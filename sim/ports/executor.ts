/**
 * The simulated Executor port. Modules run in their own processes, so they continue while the node
 * is paused. The supervisor kills them when the node dies or fails to renew its lease in time.
 */
import { POSTPONED_OUTPUT } from '../../src/core/cell/spec/task-modules.ts';
import { SIGNAL_SPREAD_MS } from '../../src/records/limits.ts';
import { ALL_UNREAD } from '../../src/upgrade/state/cache/scope.ts';
import { LOG_INDEX_INLINE_LENGTH_MAX, TAIL_LENGTH_MAX } from '../../src/core/cell/spec/limits.ts';
import { markLine, type LogMark } from '../../src/core/lib/log-index.ts';
import { isExclusive } from '../../src/core/cell/spec/policy.ts';
import { modulePolicy } from '../../src/core/cell/spec/policy.ts';
import type { FilesRef, LogRef, Outcome } from '../../src/core/cell/spec/types.ts';
import type { Cid, Fence, NodeId } from '../../src/core/lib/ids.ts';
import type { Timer } from '../../src/ports/clock.ts';
import type {
  CallStream,
  Execution,
  Executor,
  LogPiece,
  WaitingResult,
} from '../../src/ports/executor.ts';
import { RECENT_TREE_CHECK_MS } from '../../src/runtime/worker/recent-trees.ts';
import {
  behaviourTextOf,
  behaviourOf,
  CARELESS_VARIABLE,
  listOutput,
  FINAL_ATTEMPT_VARIABLE,
  MEMORY_VARIABLE,
  inputsSumOf,
  sumOf,
  SERVICE_VARIABLE,
  SUMMARY_VARIABLE,
  TEXT_VARIABLE,
  REFUSED_UNTIL_VARIABLE,
  RESULT_BYTES_VARIABLE,
  UNIQUE_FILES_VARIABLE,
  textOutput,
} from '../workload/behaviour.ts';
import { storeSimCheckpoint, readSimCheckpoint } from '../workload/checkpoints.ts';
import { hasUnstorableOutput, withAwkwardResults } from '../awkward/runs.ts';
import { SimCallStreams } from './call-streams.ts';
import type { BlobDisk } from './blob-store.ts';
import {
  isUsableInput,
  isCorruptBlob,
  storeSimBlob,
  storeOutputFiles,
  simBlobOf,
  sizedBlob,
  requiredBlobsOf,
  type SimBlob,
} from '../workload/files.ts';
import type { Kernel, Process } from '../kernel/kernel.ts';
import type { ExecutionEnd, ExecutionRecord, Ledger } from '../ledger.ts';
import type { Prng } from '../kernel/prng.ts';
import { heldValues } from '../../src/core/lib/values/output-values.ts';

/** Mean time from SIGTERM until a well-behaved module exits. */
const STOP_MEAN_MS = 20;
/** Time from SIGTERM to SIGKILL, unless the module sets `grace`. */
const GRACE_MS = 2000;
/** Mean time for a command to fail because of a missing prerequisite. */
const FAIL_MEAN_MS = 20;
/** Interval between two lines of a module's output. */
const PRINT_MS = 100;
/** Amount of output kept when a module is stopped. */
const TAIL_BYTES = 1024;
/**
 * Module logs smaller than this are not stored. A simulated module prints this much in about two
 * seconds.
 */
const LOG_BYTES_MIN = 256;
/** The log of a module that sets this environment variable has timestamps and a step. */
export const INDEXED_VARIABLE = 'SIM_INDEXED';
/** The result of a module that sets this environment variable waits for a stop signal. */
export const WAITING_VARIABLE = 'SIM_WAITING';
/**
 * Longest time from a node's death until its last module dies. src/runtime/fencing/DESIGN.md allows
 * 1 s.
 */
const ORPHAN_MS = 100;
/** The size of the scratch files of the oldest execution, unless that is an item. */
const SCRATCH_BYTES = 1024 * 1024;

export interface SimJob {
  readonly durationMs: number;
  readonly output: SimBlob;
}

interface Running {
  readonly execution: Execution;
  readonly record: ExecutionRecord;
  readonly done: (outcome: Outcome) => void;
  readonly exited: ((waiting: WaitingResult) => void) | undefined;
  timer: Timer | undefined;
  /**
   * Virtual start time. For a module that was already running when the simulation began, it is
   * earlier than `record.startedAt`.
   */
  beganAt: number;
  /** Virtual time at which the execution finishes by itself. */
  dueAt: number;
  /** Timer for the next checkpoint. */
  keeping: Timer | undefined;
  /** The supervisor's timer for the module's timeout. */
  timeout: Timer | undefined;
  /** The error code for which the execution is being stopped, or ''. */
  stopping: string;
}

export class SimExecutor implements Executor {
  /** Returns the factor by which executions take longer on this machine. */
  slowness = (): number => 1;
  /** Gives executions an exact duration and one output file, in place of their usual behaviour. */
  job: ((execution: Execution) => SimJob) | undefined;
  readonly streams: SimCallStreams;
  readonly #kernel: Kernel;
  readonly #process: Process;
  readonly #modules: Process;
  readonly #node: NodeId;
  readonly #ledger: Ledger;
  readonly #random: Prng;
  readonly #shelf: BlobDisk;
  readonly #added: (cid: Cid, size: number) => void;
  readonly #fails: (name: string) => boolean;
  readonly #running = new Map<Fence, Running>();
  /** When the node began to gather the files of each execution, on its own clock. */
  readonly #preparedAt = new Map<Fence, number>();
  #deadline: Timer | undefined;

  /**
   * @param modules The simulated process that runs the supervisor and the modules. It stops when
   * the machine is suspended, but not when only the node's process is paused.
   * @param added Notifies the node of a new blob on its disk.
   * @param fails Whether the module with this name fails immediately if it starts now.
   */
  constructor(
    kernel: Kernel,
    process: Process,
    modules: Process,
    node: NodeId,
    ledger: Ledger,
    random: Prng,
    shelf: BlobDisk,
    added: (cid: Cid, size: number) => void,
    fails: (name: string) => boolean,
  ) {
    this.#kernel = kernel;
    this.#process = process;
    this.#modules = modules;
    this.#node = node;
    this.#ledger = ledger;
    this.#random = random;
    this.#shelf = shelf;
    this.#added = added;
    this.#fails = fails;
    this.streams = new SimCallStreams({
      modules,
      begin: ({ execution, callbacks: { done, exited }, cancelled }) => {
        this.start(execution, done, undefined, exited);
        if (cancelled !== undefined) this.cancel(execution.fence, 'grace', cancelled);
      },
      toNode: (callback) => void kernel.after(0, process, callback),
    });
  }

  openStream(fence: Fence): CallStream | undefined {
    return this.#running.has(fence) ? this.streams.open(fence) : undefined;
  }

  /** Fails the calls of streams that have not begun, as the node does when it loses its supervisor. */
  #failStreamed(code: string): void {
    const ended = { ok: false, values: {}, exitCode: null, tail: '', durationMs: 0 };
    const startedAt = Math.round(this.#process.wall());
    for (const { callbacks } of this.streams.abandon())
      this.#kernel.after(0, this.#process, () =>
        callbacks.done({ ...ended, startedAt, error: { code, message: 'stopped' } }),
      );
  }

  prepare({ fence }: Execution): void {
    this.#preparedAt.set(fence, this.#process.now());
  }

  start(
    execution: Execution,
    done: (outcome: Outcome) => void,
    kept?: (checkpoint: FilesRef) => void,
    exited?: (waiting: WaitingResult) => void,
  ): void {
    const { spec, runId, module, fence, generation, attempt } = execution;
    if (this.#running.has(fence))
      throw new Error(`an execution under fence ${fence} is already running`);
    const startedAt = this.#kernel.now;
    this.#ledger.onExecution?.(execution, this.#node);
    const record = this.#ledger.open({
      node: this.#node,
      runId,
      module,
      name: spec.name,
      fence,
      generation,
      attempt,
      effectful: spec.effectful,
      limits: modulePolicy(spec).limits,
      startedAt,
    });
    this.#ledger.onStarted?.(execution, record);
    for (const watcher of this.#ledger.watchers) watcher.opened(record, execution);
    const running: Running = {
      execution,
      record,
      done,
      exited,
      timer: undefined,
      beganAt: startedAt,
      dueAt: Infinity,
      keeping: undefined,
      timeout: undefined,
      stopping: '',
    };
    this.#running.set(fence, running);
    if (spec.timeoutMs > 0)
      running.timeout = this.#modules.setTimer(spec.timeoutMs, () =>
        this.cancel(fence, 'grace', 'MODULE_TIMEOUT'),
      );
    // A node may rely on the check that it made for another module a moment earlier.
    const checkedAt = (this.#preparedAt.get(fence) ?? this.#process.now()) - RECENT_TREE_CHECK_MS;
    this.#preparedAt.delete(fence);
    const taken = requiredBlobsOf(execution);
    const lacking = taken.find(({ cid }) => !isUsableInput(this.#shelf, cid));
    if (lacking !== undefined) {
      // A missing input is a violation unless a fault removed it after it was fetched.
      const isDamaged = this.#shelf.whole.has(lacking.cid) || this.#shelf.harmed.has(lacking.cid);
      this.#ledger.onMissingInput?.(record, lacking, isDamaged ? 'damaged-copy' : undefined);
      running.timer = this.#modules.setTimer(0, () => {
        if (this.#end(running, 'stopped', false))
          this.#tell(running, {
            ok: false,
            values: {},
            error: {
              code: 'INPUT_MISSING',
              message: `${lacking.what}: ${lacking.cid} is not on the disk any more`,
            },
            exitCode: null,
          });
      });
      return;
    }
    for (const { cid, what } of taken) {
      if (!isCorruptBlob(this.#shelf, cid)) continue;
      const exemption = this.#shelf.isRotRecent(cid, checkedAt) ? 'undetected-rot' : undefined;
      this.#ledger.onMissingInput?.(record, { cid, what: `an intact copy of ${what}` }, exemption);
    }
    if (this.#fails(spec.name)) {
      running.timer = this.#modules.setTimer(this.#random.exponential(FAIL_MEAN_MS), () =>
        this.#finish(running, false),
      );
      return;
    }
    const { kind, durationMs, sinceMs } = behaviourOf(behaviourTextOf(running.execution));
    if (kind === 'hang') return;
    const ok = kind === 'flaky' ? attempt > 1 : kind !== 'fail';
    const drawMs = (): number =>
      kind === 'exact' ? durationMs : durationMs * this.#random.between(0.8, 1.2);
    const doneMs = this.#reached(running);
    const begun = record.again ? undefined : sinceMs;
    const leftMs = Math.max(
      0,
      begun === undefined
        ? (this.job?.(execution).durationMs ?? drawMs()) * this.slowness() - doneMs
        : begun + durationMs - startedAt,
    );
    running.timer = this.#modules.setTimer(leftMs, () => this.#finish(running, ok));
    running.beganAt = begun ?? startedAt;
    running.dueAt = startedAt + leftMs;
    if (spec.checkpoint !== undefined && kept !== undefined)
      this.#keep(running, doneMs, spec.checkpoint.everyMs, kept);
  }

  /** Returns the progress in ms that an earlier execution saved in its checkpoint. */
  #reached({ execution, record }: Running): number {
    const reached = readSimCheckpoint(this.#shelf, execution.checkpoint);
    if (reached === undefined) return 0;
    this.#ledger.resumedFromCheckpoint += 1;
    if (reached.sum !== inputsSumOf(execution)) this.#ledger.onForeignCheckpoint?.(record);
    return reached.doneMs;
  }

  #keep(
    running: Running,
    beforeMs: number,
    everyMs: number,
    kept: (checkpoint: FilesRef) => void,
  ): void {
    const { execution, record } = running;
    running.keeping = this.#modules.setTimer(everyMs, () => {
      const doneMs = beforeMs + this.#kernel.now - record.startedAt;
      // The supervisor has copied the checkpoint's files, and the node's process now stores them as
      // blobs.
      this.#kernel.after(0, this.#process, () => {
        const files = storeSimCheckpoint(
          this.#shelf,
          { sum: inputsSumOf(execution), doneMs },
          this.#process.wall(),
          this.#added,
        );
        if (files !== undefined) kept(files);
      });
      this.#keep(running, beforeMs, everyMs, kept);
    });
  }

  cancel(fence: Fence, mode: 'grace' | 'now', code: string): void {
    this.streams.cancel(fence, code);
    const running = this.#running.get(fence);
    if (running === undefined) return;
    if (mode === 'now') {
      running.stopping = code;
      running.timer?.cancel();
      running.timer = this.#modules.setTimer(0, () => this.#stopped(running));
      return;
    }
    if (running.stopping !== '') return;
    running.stopping = code;
    const late = commandKind(running.execution) === 'late';
    const { graceMs = GRACE_MS } = running.execution.spec;
    const delayMs = late ? graceMs : this.#random.exponential(STOP_MEAN_MS);
    // A module that ignores SIGTERM may still finish by itself before the SIGKILL.
    const natural = running.timer;
    running.timer = this.#modules.setTimer(Math.min(delayMs, graceMs), () => {
      natural?.cancel();
      this.#stopped(running);
    });
    if (!late) natural?.cancel();
  }

  setFenceDeadline(monotonicMs: number): void {
    this.#deadline?.cancel();
    if (monotonicMs === Infinity) return;
    this.#deadline = this.#modules.setTimer(monotonicMs - this.#process.now(), () => {
      for (const running of this.#running.values()) {
        if (!isExclusive(running.execution.spec)) continue;
        running.stopping = 'MODULE_FENCED';
        this.#stopped(running);
      }
    });
  }

  running(): Fence[] {
    return [...this.#running.keys()];
  }

  /**
   * Yields the running executions with their progress from 0 to 1, or -1 for one that never
   * finishes.
   */
  *executionsInProgress(): Generator<{
    readonly record: ExecutionRecord;
    readonly progress: number;
  }> {
    for (const { record, beganAt, dueAt } of this.#running.values()) {
      const share = (this.#kernel.now - beganAt) / (dueAt - beganAt);
      yield { record, progress: dueAt === Infinity ? -1 : Math.min(1, share) };
    }
  }

  progress(): undefined {
    return undefined;
  }

  readLog(
    fence: Fence,
    offset: number,
    length: number,
    done: (piece: LogPiece | undefined) => void,
    indexFrom?: number,
  ): void {
    const running = this.#running.get(fence);
    const printed = new TextEncoder().encode(running === undefined ? '' : this.#printed(running));
    const index =
      running === undefined || indexFrom === undefined
        ? {}
        : { index: this.#indexOf(running).slice(indexFrom) };
    this.#kernel.after(0, this.#process, () =>
      done(
        running === undefined
          ? undefined
          : { offset, bytes: printed.subarray(offset, offset + length), ...index },
      ),
    );
  }

  /** Returns the index of the execution's output so far, which is one step. Times are simulated. */
  #indexOf(running: Running): string {
    if (running.execution.spec.env[INDEXED_VARIABLE] === undefined) return '';
    const began = Math.round(running.record.startedAt);
    const marks: LogMark[] = [{ offset: 0, at: began, step: { name: 'print' } }];
    let offset = 0;
    for (const [i, text] of this.#printed(running).split('\n').slice(0, -1).entries()) {
      marks.push({ offset, at: began + (i + 1) * PRINT_MS });
      offset += text.length + 1;
    }
    return marks.map((mark, i) => markLine(mark, marks[i - 1])).join('');
  }

  /** Returns the execution's output so far: one line per `PRINT_MS`. */
  #printed({ execution: { fence }, record }: Running): string {
    const lines = Math.floor((this.#kernel.now - record.startedAt) / PRINT_MS);
    return Array.from({ length: lines }, (_, i) => `${fence} line ${i}\n`).join('');
  }

  /** A simulated module writes its outputs when it ends. */
  diskUse(done: (bytes: ReadonlyMap<Fence, number>) => void): void {
    const [fence] = this.#running.keys();
    const hasFiles = fence !== undefined && this.#running.get(fence)!.execution.item === undefined;
    const used = new Map(hasFiles ? [[fence, SCRATCH_BYTES]] : []);
    this.#kernel.after(0, this.#process, () => done(used));
  }

  stop(done: () => void): void {
    this.#failStreamed('NODE_STOPPING');
    this.#deadline?.cancel();
    for (const running of this.#running.values()) {
      running.stopping = 'NODE_STOPPING';
      this.#stopped(running);
    }
    this.#kernel.after(0, this.#process, done);
  }

  /**
   * Kills the modules after the node has died: immediately on a power loss, otherwise when the
   * supervisor sees its pipe close.
   */
  nodeDied(how: 'process' | 'power'): void {
    this.streams.abandon();
    this.#deadline?.cancel();
    for (const running of this.#running.values()) {
      cancelTimers(running);
      const kill = (): void => void this.#end(running, 'killed', false);
      if (how === 'power') kill();
      else this.#kernel.after(this.#random.between(0, ORPHAN_MS), undefined, kill);
    }
  }

  /**
   * The executions that depend on the supervisor. Registered functions run in the node's own
   * process instead.
   */
  get #inSupervisor(): Running[] {
    return [...this.#running.values()].filter(
      ({ execution }) => execution.spec.action.type !== 'registered',
    );
  }

  get hasProcesses(): boolean {
    return this.#inSupervisor.length > 0;
  }

  /**
   * Simulates the supervisor being killed. The node kills the orphaned modules and reports them as
   * failed.
   */
  supervisorDied(): void {
    this.#failStreamed('SUPERVISOR_LOST');
    for (const running of this.#inSupervisor)
      if (this.#end(running, 'killed', false))
        this.#tell(running, {
          ok: false,
          values: {},
          error: { code: 'SUPERVISOR_LOST', message: 'the supervisor ended (SIGKILL)' },
          exitCode: null,
        });
  }

  /** Kills leftover modules, as the next supervisor does before a restarted node accepts work. */
  killOrphans(): void {
    for (const running of this.#running.values()) this.#end(running, 'killed', false);
  }

  #finish(running: Running, isGood: boolean): void {
    const { spec, attempt, memory = 0 } = running.execution;
    const isStarved = memory < Number(spec.env[MEMORY_VARIABLE] ?? 0);
    const delayMs = Number(spec.env[REFUSED_UNTIL_VARIABLE] ?? 0) - this.#kernel.now;
    const ok = isGood && !isStarved && delayMs <= 0;
    if (!this.#end(running, 'finished', ok && !hasUnstorableOutput(spec))) return;
    if (delayMs > 0)
      return this.#tell(running, {
        ok,
        values: { [POSTPONED_OUTPUT]: delayMs },
        error: { code: 'MODULE_THREW', message: 'the provider asks to wait' },
        exitCode: null,
      });
    if (isStarved)
      return this.#tell(running, {
        ok,
        values: {},
        error: { code: 'MODULE_MEMORY', message: 'killed' },
        exitCode: null,
        memoryUsed: memory,
      });
    const sum = sumOf(running.execution);
    const text = textOutput(Number(spec.env[TEXT_VARIABLE] ?? 0), sum);
    const values = { sum, ...listOutput(spec.env, sum), ...(text !== '' && { text }) };
    const content = spec.env[UNIQUE_FILES_VARIABLE] === undefined ? sum : this.#kernel.now;
    const keepsFiles = ok || spec.outputsOnFailure === true;
    const files = keepsFiles ? this.#storeOutputs(running.execution, content) : {};
    // If the node cannot store the outputs, the module is requeued for another node.
    if (files === undefined)
      return this.#tell(running, {
        ok: false,
        values: {},
        error: { code: 'NODE_EXHAUSTED', message: 'no space is left on the disk (ENOSPC)' },
        exitCode: null,
      });
    const error = ok ? null : { code: 'MODULE_EXIT', message: 'exit code 1' };
    this.#tell(running, {
      ok,
      // Some failures set no values, and the others set values that differ between attempts.
      values: ok ? heldValues(values) : failedValues(running.execution.fence),
      error,
      exitCode: ok ? 0 : 1,
      ...(!ok && spec.env[FINAL_ATTEMPT_VARIABLE] === String(attempt) && { isFinal: true }),
      ...(Object.keys(files).length > 0 ? { files } : {}),
      ...(ok && spec.cache === true ? { unread: sum % (ALL_UNREAD + 1) } : {}),
      ...(text === '' ? this.#leaveLog(running) : { tail: text.slice(-TAIL_LENGTH_MAX) }),
    });
  }

  #storeOutputs(execution: Execution, content: number): Record<string, FilesRef> | undefined {
    const at = this.#process.wall();
    const bytes = execution.spec.env[RESULT_BYTES_VARIABLE];
    const output =
      bytes === undefined
        ? this.job?.(execution).output
        : sizedBlob(`${execution.item!.index} ${content}`, this.#written(execution, Number(bytes)));
    if (output === undefined)
      return storeOutputFiles(this.#shelf, execution.spec, content, at, this.#added);
    if (!storeSimBlob(this.#shelf, output, at, this.#added, false)) return undefined;
    const { name } = execution.spec.files!.outputs[0]!;
    const file = bytes === undefined ? name : `${name}-${execution.item!.index}`;
    return {
      [name]: {
        kind: 'file',
        cid: output.cid,
        name: file,
        size: output.bytes.byteLength,
        count: 1,
      },
    };
  }

  /** Returns how much of its result a module writes. A careless one stops where the disk is full. */
  #written({ spec, onFullDisk }: Execution, bytes: number): number {
    const usedBytes = this.#shelf.bytesMax - this.#shelf.bytes;
    if (spec.env[CARELESS_VARIABLE] === undefined || bytes <= usedBytes) return bytes;
    onFullDisk?.({ why: 'no space is left on the disk (ENOSPC)', usedBytes });
    return usedBytes;
  }

  /** Stores what an execution printed as a blob, if it is long enough and the disk has space. */
  #leaveLog(running: Running): Pick<Outcome, 'log' | 'logIndex'> {
    const bytes = new TextEncoder().encode(this.#printed(running));
    if (bytes.byteLength < LOG_BYTES_MIN) return {};
    const blob = simBlobOf(bytes);
    if (!storeSimBlob(this.#shelf, blob, this.#process.wall(), this.#added)) return {};
    const log = {
      cid: blob.cid,
      size: bytes.byteLength,
      cut: 0,
      cutAt: 0,
      ...this.#leaveServiceLog(running),
      ...this.#leaveSummary(running),
    };
    const logIndex = this.#indexOf(running);
    if (logIndex === '') return { log };
    if (logIndex.length <= LOG_INDEX_INLINE_LENGTH_MAX) return { log, logIndex };
    const index = simBlobOf(new TextEncoder().encode(logIndex));
    if (!storeSimBlob(this.#shelf, index, this.#process.wall(), this.#added)) return { log };
    return { log: { ...log, index: { cid: index.cid, size: logIndex.length } } };
  }

  #leaveSummary({ execution }: Running): Pick<LogRef, 'summary'> {
    const text = execution.spec.env[SUMMARY_VARIABLE];
    if (text === undefined) return {};
    const bytes = new TextEncoder().encode(`${text} ${execution.fence}\n`);
    const blob = simBlobOf(bytes);
    if (!storeSimBlob(this.#shelf, blob, this.#process.wall(), this.#added)) return {};
    return { summary: { cid: blob.cid, size: bytes.byteLength } };
  }

  #leaveServiceLog({ execution }: Running): Pick<LogRef, 'services'> {
    const name = execution.spec.env[SERVICE_VARIABLE];
    if (name === undefined) return {};
    const bytes = new TextEncoder().encode(`${name} served ${execution.fence}\n`);
    const blob = simBlobOf(bytes);
    if (!storeSimBlob(this.#shelf, blob, this.#process.wall(), this.#added)) return {};
    return {
      services: [{ name, log: { cid: blob.cid, size: bytes.byteLength, cut: 0, cutAt: 0 } }],
    };
  }

  #stopped(running: Running): void {
    if (!this.#end(running, 'stopped', false)) return;
    const printed = this.#printed(running);
    const cut = Math.max(0, printed.length - TAIL_BYTES);
    const tail = cut === 0 ? printed : `[${cut} bytes cut]\n${printed.slice(cut)}`;
    this.#tell(running, {
      ok: false,
      values: failedValues(running.execution.fence),
      error: { code: running.stopping, message: 'stopped' },
      exitCode: null,
      tail,
    });
  }

  #end(running: Running, end: ExecutionEnd, ok: boolean): boolean {
    if (this.#running.get(running.execution.fence) !== running) return false;
    cancelTimers(running);
    this.#running.delete(running.execution.fence);
    this.#ledger.close(running.record, end, ok, this.#kernel.now);
    this.streams.ended(running.execution.fence, ok);
    return true;
  }

  #tell(
    running: Running,
    came: {
      ok: boolean;
      values: Outcome['values'];
      error: Outcome['error'];
      exitCode: number | null;
      tail?: string;
      files?: NonNullable<Outcome['files']>;
      log?: NonNullable<Outcome['log']>;
      logIndex?: string;
      memoryUsed?: number;
    },
  ): void {
    const isUnstorable = hasUnstorableOutput(running.execution.spec);
    running.record.code = came.error?.code ?? (isUnstorable ? 'MODULE_OUTPUT' : '');
    for (const watcher of this.#ledger.watchers) watcher.closed(running.record);
    const durationMs = Math.round(this.#kernel.now - running.record.startedAt);
    const outcome = withAwkwardResults(running.execution.spec, {
      tail: '',
      ...came,
      startedAt: Math.round(this.#process.wall() - durationMs),
      durationMs,
    });
    const waits = WAITING_VARIABLE in running.execution.spec.env;
    if (waits)
      this.#kernel.after(0, this.#process, () => running.exited?.(came.ok ? 'success' : 'failure'));
    // Defer the callback, because the Executor interface must never call back synchronously.
    this.#kernel.after(waits ? SIGNAL_SPREAD_MS : 0, this.#process, () => running.done(outcome));
  }
}

function cancelTimers({ timer, keeping, timeout }: Running): void {
  for (const each of [timer, keeping, timeout]) each?.cancel();
}

function commandKind(execution: Execution): string {
  return behaviourOf(behaviourTextOf(execution)).kind;
}

function failedValues(fence: number): Outcome['values'] {
  return fence % 3 === 0 ? {} : { sum: fence };
}
