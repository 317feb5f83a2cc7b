/**
 * The state machine of one call of a bundled function in the supervisor.
 *
 *     queued ─▶ waiting ─▶ running ─▶ taking ─▶ ended    returned or threw; `taking` with hooks or a wait
 *        │         │          │          ▲        ▲
 *        │         │          ▼          │        │
 *        │         │       stopping ─────┴────────┤      timed out; cancelled or fenced
 *        └─────────┴──────────────────────────────┘
 *
 * Only a job of a stream is queued. If it was sent ahead to a process, it skips `waiting`.
 * While the job is waiting, its `beforeStart` hooks run and it queues for a pooled process. Once
 * the function has returned, the job can no longer be stopped, because its process may already be
 * running another function.
 */
import { performance } from 'node:perf_hooks';
import { join } from 'node:path';
import { assert, unreachable } from '../../../core/lib/assert.ts';
import { type ErrorCode, tryOr } from '../../../errors.ts';
import { endWithLog, afterExitFailure, stopMessage } from '../job.ts';
import type { Job, JobTools } from '../job.ts';
import { JobFiles } from '../job-files.ts';
import { sourceFilesOf } from '../../hooks/source.ts';
import { TIMER_MS_MAX } from '../../shared/limits.ts';
import type { CancelHead, CancelMode, EndHead, StagedFile } from '../../shared/messages.ts';
import { codeOfError, messageOfError, tailAtEnd } from '../../shared/node-condition.ts';
import { logSizes, OutputLog } from '../../process/output-log.ts';
import { awaitsSignal } from '../../process/stop-signals.ts';
import { jobMaskOf } from '../../process/job-mask.ts';
import type { MaskedStream } from '../../shared/secret-mask.ts';
import { CHECKPOINT_VARIABLE } from '../../shared/messages.ts';
import type { DirectoryPool } from '../../workdir/directory-pool.ts';
import { nodeConditionSince } from '../../workdir/supervisor-directory.ts';
import { CallGroup } from './call-group.ts';
import type { CallUse } from './call-meter.ts';
import type { CallHead, WrittenHead } from './messages.ts';
import { adoptWrittenFiles } from './written-files.ts';
import type { Line } from '../../shared/lines.ts';

/** Where a function's output arrives: its process's stdout and stderr, or its message channel. */
export type OutputSource = 'pipe' | 'channel';

/** The operations that a job needs from the pooled process that runs it. */
export interface JobHost {
  abort(id: number, code: ErrorCode, message: string): void;
  reply(line: Line): void;
  /** Sends SIGKILL to the process and all its descendants, unless the job has ended meanwhile. */
  killCall(id: number): void;
}

/** Receives the transitions of a job that may be, or become, part of a stream. */
export interface JobStreams {
  /** Calls `begin`, `startOn` or `withdraw` of a queued job later. */
  add(job: CallJob): void;
  started(job: CallJob): void;
  /** Called when a job needs its slot no longer. */
  released(job: CallJob): void;
  close(stream: number): void;
}

/** The queue in which a job waits for a pooled process. */
export interface JobQueue {
  call(job: CallJob): void;
  forget(job: CallJob): void;
  /** Returns the unused directories of earlier jobs with this pool key, if it has a process. */
  directoriesOf(poolKey: string): DirectoryPool | undefined;
}

/**
 * After a stop signal from outside, a function without a checkpoint has at least this long to finish,
 * since it has nothing to save. It can still be requeued before Slurm kills the node at 30 s.
 */
const FINISH_MS = 20_000;

/** The ways in which a function can fail without throwing. */
const OWN_FAILURES = new Set<ErrorCode>([
  'MODULE_TIMEOUT',
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_MEMORY',
]);

/** The states of a call. `code` is the reason it is being stopped. */
type State =
  | { readonly name: 'waiting' | 'ended' }
  | { readonly name: 'queued'; readonly cancels: CancelHead[] }
  | { readonly name: 'running'; readonly host: JobHost; readonly startedAt: number }
  | {
      readonly name: 'stopping';
      readonly host: JobHost;
      readonly startedAt: number;
      readonly code: ErrorCode;
    }
  | { readonly name: 'taking'; readonly startedAt: number };

export class CallJob implements Job {
  readonly id: number;
  readonly exclusive: boolean;
  readonly head: CallHead;
  /**
   * The JSON header of the `call` message for the pooled process. It is the header received from
   * the node, plus `place` if the function has files.
   */
  headText: string;
  context = '{}';
  /** The JSON text of the values that `head.needsKey` stands for. */
  sharedNeeds: string | undefined;
  streams: JobStreams | undefined;
  /**
   * The job's directory and hooks. It is undefined if no hook applies, and then no directory is
   * created.
   */
  readonly #files: JobFiles | undefined;
  /** The output of the function, including that of native code and child processes. */
  readonly log: OutputLog;
  /** Only jobs with the same key share a process, since a function can leave a secret in memory. */
  readonly poolKey: string;
  /** Whether the process may run other jobs after this one. */
  readonly isPooled: boolean;
  /** A secret may be split between two chunks of one source, so each source has its own stream. */
  readonly #masked: Readonly<Record<OutputSource, MaskedStream>> | undefined;
  waitingSince = performance.now();
  readonly #queue: JobQueue;
  readonly #tools: JobTools;
  /**
   * When the job started, as returned by `SupervisorDirectory.ensure`. It is used to detect later
   * disk problems.
   */
  #made = 0;
  #use: CallUse | undefined;
  #group: CallGroup | undefined;
  #printedBytes = 0;
  #wasSentAhead = false;
  /** Whether the function has succeeded, and has left neither a file nor a process behind. */
  #isUntouched = false;
  /** The stop signals that may have made the function return early. See messages.ts. */
  interruptibleBy = new Set<NodeJS.Signals>();
  /** When the supervisor received the first stop signal during this job. */
  signalledAt: number | undefined;
  /** Stops a function that does not finish in time after a stop signal. */
  #interruptTimer: NodeJS.Timeout | undefined;
  #state: State = { name: 'waiting' };
  /** The timer of the current state. Every transition clears it. */
  #timer: NodeJS.Timeout | undefined;

  /** @param variant See `Language.variantOf`. */
  constructor(
    id: number,
    head: CallHead,
    headText: string,
    tools: JobTools,
    queue: JobQueue,
    variant = '',
  ) {
    const { folder, onLive } = tools;
    this.id = id;
    this.headText = headText;
    this.head = head;
    this.exclusive = head.exclusive;
    this.log = new OutputLog(
      join(folder, `l${id}`),
      (live) => onLive(id, live),
      logSizes,
      jobMaskOf(head.secrets),
    );
    const { mask } = this.log;
    this.#masked = mask && { pipe: mask.stream(), channel: mask.stream() };
    const secrets = (head.secrets?.length ?? 0) === 0 ? '' : JSON.stringify(head.secrets);
    const mustFreeGpus = (head.gpus?.length ?? 0) > 0 && head.keepsGpus !== true;
    // With caches, a later execution may get the same path, and must meet neither this one's timers
    // nor the modules that it imported from there.
    this.isPooled = !mustFreeGpus && head.caches === undefined;
    const gpus = head.gpus === undefined ? '' : JSON.stringify(head.gpus);
    this.poolKey = `${head.bundle} ${secrets} ${gpus} ${head.cpu} ${head.memory} ${variant}`;
    this.#queue = queue;
    this.#tools = tools;
    const files = new JobFiles(id, head, tools);
    this.#files = files.hasHooks ? files : undefined;
  }

  get ended(): boolean {
    return this.#state.name === 'ended';
  }

  /** Identifies the stream that the job belongs to, or that may later follow it. */
  get stream(): number {
    return this.head.stream ?? this.id;
  }

  /** Whether the function is about to be called, or has not returned yet. */
  get holdsSlot(): boolean {
    const { name } = this.#state;
    return name === 'waiting' || name === 'running' || name === 'stopping';
  }

  /** Whether the job needs nothing from the supervisor before or after its call. */
  get isBare(): boolean {
    return this.#files === undefined && this.isPooled && !this.exclusive;
  }

  /** The time at which a pooled process took the job, or undefined if none has. */
  get #startedAt(): number | undefined {
    return 'startedAt' in this.#state ? this.#state.startedAt : undefined;
  }

  start(context: string): void {
    this.context = context;
    if (this.head.stream === undefined) return this.begin();
    this.#state = { name: 'queued', cancels: [] };
    this.#made = this.waitingSince;
    this.streams!.add(this);
  }

  /** Gives a queued job back to the node. */
  withdraw(): void {
    this.#become({ name: 'ended' }, 'queued');
    this.#queue.forget(this);
    this.#tools.onReturned?.(this.id);
  }

  /** Runs the `beforeStart` hooks, then queues the job for a pooled process. */
  begin(): void {
    if (this.#state.name === 'queued') {
      this.#become({ name: 'waiting' }, 'queued');
      this.waitingSince = performance.now();
      this.#tools.onBegun?.(this.id);
    }
    try {
      this.#made = this.#tools.root.ensure();
      this.#files?.makeForFunction(
        this.head.reusesDirectory === true ? this.#queue.directoriesOf(this.poolKey) : undefined,
      );
    } catch (error) {
      return this.lost(codeOfError(error), messageOfError(error), null);
    }
    const files = this.#files;
    if (files === undefined) return this.#queue.call(this);
    files.beforeStart(this.log).then(
      ({ [CHECKPOINT_VARIABLE]: checkpointDir = '', ...inputs }) => {
        if (this.ended) return;
        const { checkpoint: _placed, caches: _unpacked, ...head } = this.head;
        const hasSource = sourceFilesOf(head.inputs).length > 0;
        this.headText = JSON.stringify({
          ...head,
          inputs: [],
          outputs: [],
          place: { workDir: files.work, inputs, checkpointDir, hasSource, isPooled: this.isPooled },
        } satisfies CallHead);
        this.#queue.call(this);
      },
      (error: unknown) => this.lost(codeOfError(error), messageOfError(error), null),
    );
  }

  /** Records that a pooled process has taken the job, and starts the timeout. */
  startOn(host: JobHost, use: CallUse | undefined): void {
    this.#use = use;
    const before = this.#state;
    this.#become({ name: 'running', host, startedAt: performance.now() }, 'waiting', 'queued');
    if (this.head.timeoutMs > 0)
      this.#after(this.head.timeoutMs, () => this.cancel('grace', 'MODULE_TIMEOUT'));
    this.streams?.started(this);
    if (before.name !== 'queued') return;
    this.#wasSentAhead = true;
    this.#tools.onBegun?.(this.id);
    // These came when the process had already taken the job's permit.
    for (const { mode, code } of before.cancels) this.cancel(mode, code);
    if (this.signalledAt !== undefined) this.interrupt();
  }

  /** Handles the function's announcement that it runs several calls. */
  beginGroup(): void {
    if (this.#state.name !== 'running' || this.#group !== undefined) return;
    this.#group = new CallGroup((text) => this.#append(Buffer.from(text), 'channel'));
    // The first call's output can overtake the announcement.
    this.#group.beforeOutput(this.#printedBytes);
  }

  /** Returns whether the group's next call may start, and gives that call a timeout of its own. */
  advanceGroup(result: string): boolean {
    if (this.#state.name !== 'running' || this.#group?.advance(result) !== true) return false;
    this.#timer?.refresh();
    return true;
  }

  reply(line: Line): void {
    if ('host' in this.#state) this.#state.host.reply(line);
  }

  cancel(mode: CancelMode, code: ErrorCode): void {
    this.streams?.close(this.stream);
    const state = this.#state;
    switch (state.name) {
      case 'queued':
        return void state.cancels.push({ mode, code });
      case 'waiting':
        return this.#stopped(code);
      case 'running':
        return this.#stop(state, mode, code);
      case 'stopping':
        if (mode === 'now') state.host.killCall(this.id);
        return;
      case 'taking':
        this.#files?.hurry();
        return;
      case 'ended':
        return;
      default:
        return unreachable(state);
    }
  }

  interrupt(): void {
    this.signalledAt ??= performance.now();
    this.streams?.close(this.stream);
    const stop = (): void => this.cancel('grace', 'NODE_STOPPING');
    const { graceMs = this.#tools.init.graceMs } = this.head;
    const waitMs = this.head.checkpoint === undefined ? Math.max(graceMs, FINISH_MS) : graceMs;
    if (this.#state.name === 'waiting') stop();
    else if (this.#state.name === 'running') this.#interruptTimer ??= setTimeout(stop, waitMs);
  }

  /** Calls `conclude` for a function that has just ended, unless a stop signal explains that end. */
  #unlessInterrupted(end: 'succeeded' | 'exited' | 'threw' | 'killed', conclude: () => void): void {
    const startedAt = this.#startedAt!;
    const hasCheckpoint = this.head.checkpoint !== undefined;
    const wasKilled = end === 'killed';
    // An error may mean that the signal has killed a child process in the middle of a write.
    const isOrderly = end === 'succeeded' || end === 'exited';
    const waits = awaitsSignal({ startedAt, hasCheckpoint, wasKilled });
    // The supervisor learns late of the start of a call that it has sent ahead.
    const since = this.#wasSentAhead ? this.waitingSince : startedAt;
    if (end !== 'succeeded') this.streams?.close(this.stream);
    this.#take();
    if (waits) this.#tools.onExited?.(this.id, { hasSucceeded: end === 'succeeded' });
    void this.#tools.signals
      .interrupted(since, waits, end === 'succeeded' ? [...this.interruptibleBy] : undefined)
      .then((was) => (was ? this.#stopped('NODE_STOPPING', isOrderly) : conclude()));
  }

  /**
   * Stops a running function. Mode `now` kills its process. Mode `grace` aborts its AbortSignal,
   * and kills the process after the grace period.
   */
  #stop(
    { host, startedAt }: Extract<State, { name: 'running' }>,
    mode: CancelMode,
    code: ErrorCode,
  ) {
    this.#become({ name: 'stopping', host, startedAt, code }, 'running');
    if (mode === 'now') return host.killCall(this.id);
    host.abort(this.id, code, stopMessage(code, this.head));
    const { graceMs = this.#tools.init.graceMs } = this.head;
    this.#after(graceMs, () => host.killCall(this.id));
  }

  get hasOutputs(): boolean {
    return this.#files !== undefined && this.head.outputs.length > 0;
  }

  /**
   * Puts what the function wrote beside its code where its outputs are collected.
   * @param written A `WrittenHead` as untrusted JSON text.
   */
  async adoptWritten(home: string, written: string): Promise<void> {
    await adoptWrittenFiles(JSON.parse(written) as WrittenHead, home, this.#files!.work, this.head);
  }

  /** Whether the function has thrown or timed out, given its `end` message. Call it before `returned`. */
  hasFailed(head: string): boolean {
    if (this.#state.name === 'stopping') return this.#state.code === 'MODULE_TIMEOUT';
    const { code, isPostponed } = endOf(head);
    return code === 'MODULE_THREW' && isPostponed !== true;
  }

  /**
   * Handles the function returning or throwing. `head` and `values` are untrusted JSON text.
   * @param isTouched Whether the process has sent `touched` or `written`, or is not reused.
   */
  returned(head: string, values: string, isTouched = true): void {
    if (this.#state.name === 'stopping') return this.#stopped(this.#state.code, isSuccess(head));
    // The process may report the end more than once. Only the first report counts.
    if (this.#state.name !== 'running') return;
    const hasSucceeded = isSuccess(head);
    // The explanation must be read before the process starts another call.
    const explained = hasSucceeded ? head : this.#withStarved(head);
    const conclude = (): void => this.#conclude(explained, values, hasSucceeded, isTouched);
    if (hasSucceeded && this.interruptibleBy.size === 0) conclude();
    else if (hasSucceeded) this.#unlessInterrupted('succeeded', conclude);
    else
      this.#unlessInterrupted(endOf(head).code === 'MODULE_THREW' ? 'threw' : 'exited', conclude);
  }

  #conclude(head: string, values: string, hasSucceeded: boolean, isTouched: boolean): void {
    // Looking for an excuse takes several system calls, and a success needs none. A final failure
    // must not be requeued.
    const excuse = hasSucceeded || endOf(head).isFinal === true ? undefined : this.#excuse;
    if (excuse !== undefined) return this.#fail(excuse.code, excuse.message, null);
    this.#isUntouched = hasSucceeded && !isTouched && this.head.reusesDirectory === true;
    const tail = this.#finalTail();
    const told = tail === '' ? head : withChange(head, { tail });
    if (this.#files === undefined) return this.#end(told, values);
    this.#leave(this.#files, told, values, hasSucceeded);
  }

  /** Adds the function's output to the log. Returns false if the caller should stop reading. */
  print(bytes: Uint8Array, source: OutputSource): boolean {
    this.#printedBytes += bytes.byteLength;
    this.#group?.beforeOutput(this.#printedBytes);
    return this.#append(bytes, source);
  }

  #append(bytes: Uint8Array, source: OutputSource): boolean {
    return this.log.append(this.#masked?.[source].write(bytes) ?? bytes);
  }

  /** Returns the end of the log, once the function has stopped printing. */
  #finalTail(): string {
    this.#group?.close();
    for (const stream of Object.values(this.#masked ?? {})) this.log.append(stream.end());
    return this.log.tail.text();
  }

  /**
   * If the function threw and the OOM killer had killed one of its child processes, adds that
   * likely cause to the error. The same goes for the process limit.
   */
  #withStarved(head: string): string {
    const starved = this.#starved;
    const { code, message } = endOf(head);
    if (code !== 'MODULE_THREW') return head;
    if (starved === undefined) {
      const explained = this.#use?.withProcessLimit(String(message)) ?? message;
      return explained === message ? head : withChange(head, { message: String(explained) });
    }
    return withChange(head, {
      code: this.head.tellsMemory === true ? starved.code : code,
      message: `${String(message)} (${starved.message})`,
    });
  }

  /** Runs the hooks after the function has returned or thrown, and then ends the job. */
  #leave(files: JobFiles, told: string, values: string, hasSucceeded: boolean): void {
    if (!hasSucceeded) {
      this.#take();
      return void files.afterFailure().then((taken) => this.#end(told, values, taken));
    }
    const rejected = files.verify();
    if (rejected !== undefined)
      return this.#end(JSON.stringify(this.#headOf(rejected.code, rejected.message, null)), '{}');
    const hasNoOutputs = this.#isUntouched && !files.hasBeforeStart;
    if (hasNoOutputs || !files.hasAfterExit) return this.#end(told, values);
    this.#take();
    files.afterSuccess().then(
      (taken: readonly StagedFile[]) => this.#end(told, values, taken),
      (error: unknown) => {
        const { code, message } = afterExitFailure(error);
        this.#end(JSON.stringify(this.#headOf(code, message, null)), '{}');
      },
    );
  }

  /** Enters the `taking` state, in which the `afterExit` hooks collect the job's files. */
  #take(): void {
    const startedAt = this.#startedAt!;
    this.#become({ name: 'taking', startedAt }, 'running', 'stopping', 'taking');
  }

  /**
   * Fails the job because it could not start or its process is gone. It has no effect once the
   * function has returned.
   */
  lost(code: ErrorCode, message: string, exitCode: number | null): void {
    const state = this.#state;
    if (state.name === 'stopping') this.#stopped(state.code);
    else if (state.name === 'waiting' || state.name === 'running')
      this.#fail(code, message, exitCode);
  }

  /** Ends the job. If the function itself failed, the `afterExit` hooks run first. */
  #fail(code: ErrorCode, message: string, exitCode: number | null): void {
    const head = JSON.stringify(this.#headOf(code, message, exitCode));
    const files = this.#files;
    this.streams?.close(this.stream);
    if (files === undefined || this.#startedAt === undefined || !OWN_FAILURES.has(code))
      return this.#end(head, '{}');
    this.#take();
    void files.afterFailure().then((taken) => this.#end(head, '{}', taken));
  }

  /**
   * Handles the death of the pooled process, blaming the node or the OOM killer if either explains
   * it.
   */
  died(code: ErrorCode, message: string, exitCode: number | null): void {
    if (this.#state.name !== 'running') return this.lost(code, message, exitCode);
    const excuse = this.#excuse;
    const why = excuse ?? this.#starved;
    const explained =
      why === undefined
        ? (this.#use?.withProcessLimit(message) ?? message)
        : `${why.message}: ${message}`;
    this.#unlessInterrupted(exitCode === null ? 'killed' : 'exited', () =>
      this.#fail(why?.code ?? code, explained, excuse === undefined ? exitCode : null),
    );
  }

  /**
   * The error to report if a problem on the node, such as a full disk, explains the
   * failure. An effectful module is not requeued for a lack of resources; its `retry` setting
   * decides whether it runs again.
   */
  get #excuse(): { readonly code: ErrorCode; readonly message: string } | undefined {
    const lack = nodeConditionSince(this.#tools.root, this.#made);
    if (lack !== '' && !this.head.effectful) return { code: 'NODE_EXHAUSTED', message: lack };
    return undefined;
  }

  get #starved(): { readonly code: ErrorCode; readonly message: string } | undefined {
    const message = this.#use?.outOfMemoryMessage();
    return message === undefined ? undefined : { code: 'MODULE_MEMORY', message };
  }

  /** @param isOrderly Whether the function has returned within its grace period. */
  #stopped(code: ErrorCode, isOrderly = false): void {
    const fail = (): void => this.#fail(code, stopMessage(code, this.head), null);
    if (this.#state.name === 'waiting' || this.#files?.hasAfterStop(code) !== true) return fail();
    this.#take();
    void this.#files.afterStop(code, isOrderly, this.log).then(fail);
  }

  #headOf(code: ErrorCode | '', message: string, exitCode: number | null): EndHead {
    const startedAt = this.#startedAt;
    const durationMs = startedAt === undefined ? 0 : performance.now() - startedAt;
    const tail = tailAtEnd(this.#finalTail(), code, message, startedAt !== undefined);
    return { code, message, exitCode, durationMs, tail };
  }

  #end(head: string, values: string, taken?: readonly StagedFile[]): void {
    this.#become({ name: 'ended' }, 'waiting', 'running', 'stopping', 'taking');
    clearTimeout(this.#interruptTimer);
    const more = {
      ...this.#use?.usage,
      ...this.#files?.keepIfFailed(String(endOf(head).code)),
    };
    const told = Object.keys(more).length === 0 ? head : withChange(head, more);
    this.#queue.forget(this);
    const allValues = this.#group?.addRecordTo(values) ?? values;
    endWithLog(this.id, this.log, told, allValues, this.#tools.onEnd, taken);
    this.#files?.end(this.#isUntouched);
  }

  /** Performs a state transition, asserting that the current state is one of `from`. */
  #become(next: State, ...from: readonly State['name'][]): void {
    const { name } = this.#state;
    assert(from.includes(name), `invalid function call transition from ${name} to ${next.name}`);
    const heldSlot = this.holdsSlot;
    clearTimeout(this.#timer);
    this.#state = next;
    if (heldSlot && !this.holdsSlot) this.streams?.released(this);
  }

  /** Calls back after a delay, unless the state has changed by then. */
  #after(delayMs: number, callback: () => void): void {
    this.#timer = setTimeout(callback, Math.min(delayMs, TIMER_MS_MAX));
  }
}

function withChange(head: string, change: Partial<EndHead>): string {
  return tryOr(() => JSON.stringify({ ...(JSON.parse(head) as object), ...change }), head);
}

function isSuccess(head: string): boolean {
  return endOf(head).code === '';
}

/** Parses the head of an `end` message, which user code may have forged or corrupted. */
function endOf(head: string): Partial<Record<keyof EndHead, unknown>> {
  return tryOr(() => (JSON.parse(head) ?? {}) as object, {});
}
