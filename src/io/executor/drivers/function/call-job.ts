/**
 * One function of a bundle in the supervisor.
 *
 *     waiting ─▶ running ─▶ taking ─▶ ended       by itself; `taking` only when it has outputs
 *        │          │                   ▲
 *        │          ▼                   │
 *        │       stopping ──────────────┤         cancelled, too slow, fenced
 *        └──────────────────────────────┘
 *
 * While it waits, its inputs are put into place, and a pooled process becomes free for it. What it left is taken when it
 * has returned; from then on it cannot be stopped, since its process may already run another function.
 */
import { performance } from 'node:perf_hooks';
import { join } from 'node:path';
import { assert, unreachable } from '../../../../core/lib/assert.ts';
import type { ErrorCode } from '../../../../errors.ts';
import {
  endWithLog,
  failureOfTaking,
  starvedMessage,
  stopMessage,
  stoppedFromOutsideMessage,
} from '../job.ts';
import type { Job, JobTools } from '../job.ts';
import { JobFiles } from '../job-files.ts';
import { TIMER_MS_MAX } from '../../shared/limits.ts';
import { memoryOf, type MemoryUse } from '../../process/memory-watch.ts';
import type { CancelMode, EndHead, TakenFile } from '../../shared/messages.ts';
import { codeOfError, messageOfError, tailAtEnd } from '../../shared/node-condition.ts';
import { OutputLog } from '../../process/output-log.ts';
import { CHECKPOINT_VARIABLE } from '../../shared/messages.ts';
import { lackAtEnd } from '../../workdir/supervisor-directory.ts';
import type { CallHead } from './messages.ts';

/** What a job asks of the pooled process that runs it. */
export interface JobHost {
  abort(id: number, code: ErrorCode, message: string): void;
  /** SIGKILL for its whole tree. */
  kill(): void;
}

/** The queue in which a job waits for a pooled process. */
export interface JobQueue {
  call(job: CallJob): void;
  forget(job: CallJob): void;
}

/** `code`: why the function is made to end. */
type State =
  | { readonly name: 'waiting' | 'ended' }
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
  /** JSON texts for the host: as they came, but for where its files are. The head may have been without these. */
  headText: string;
  context = '{}';
  /** Undefined for a function without files. */
  readonly #files: JobFiles | undefined;
  /** What the function prints, and native code and child processes of it. */
  readonly log: OutputLog;
  readonly waitingSince = performance.now();
  readonly #queue: JobQueue;
  readonly #tools: JobTools;
  /** What `ensure` of the supervisor's folder gave when the call came. */
  #made = 0;
  #memory: Readonly<MemoryUse> | undefined;
  #state: State = { name: 'waiting' };
  /** Timer of the present state: the next state clears it. */
  #timer: NodeJS.Timeout | undefined;

  constructor(id: number, head: CallHead, headText: string, tools: JobTools, queue: JobQueue) {
    const { folder, onLive } = tools;
    this.id = id;
    this.headText = headText;
    this.head = head;
    this.exclusive = head.exclusive;
    this.log = new OutputLog(join(folder, `l${id}`), (live) => onLive(id, live));
    this.#queue = queue;
    this.#tools = tools;
    const files = new JobFiles(id, head, tools);
    this.#files = files.hasHooks ? files : undefined;
  }

  get ended(): boolean {
    return this.#state.name === 'ended';
  }

  /** When a process began with the function; undefined when none has. */
  get #startedAt(): number | undefined {
    return 'startedAt' in this.#state ? this.#state.startedAt : undefined;
  }

  /** Runs the `beforeStart` hooks, then queues the job for a pooled process. */
  start(context: string): void {
    this.context = context;
    try {
      this.#made = this.#tools.root.ensure();
      this.#files?.make('{}');
    } catch (error) {
      return this.lost(codeOfError(error), messageOfError(error), null);
    }
    const files = this.#files;
    if (files === undefined) return this.#queue.call(this);
    files.beforeStart().then(
      ({ [CHECKPOINT_VARIABLE]: checkpointDir = '', ...inputs }) => {
        if (this.ended) return;
        const { checkpoint: _placed, caches: _unpacked, ...head } = this.head;
        this.headText = JSON.stringify({
          ...head,
          inputs: [],
          outputs: [],
          place: { workDir: files.work, inputs, checkpointDir },
        } satisfies CallHead);
        this.#queue.call(this);
      },
      (error: unknown) => this.lost(codeOfError(error), messageOfError(error), null),
    );
  }

  /** waiting → running. */
  startOn(host: JobHost, memory: Readonly<MemoryUse> | undefined): void {
    this.#memory = memory;
    this.#become({ name: 'running', host, startedAt: performance.now() }, 'waiting');
    if (this.head.timeoutMs > 0)
      this.#after(this.head.timeoutMs, () => this.cancel('grace', 'MODULE_TIMEOUT'));
  }

  cancel(mode: CancelMode, code: ErrorCode): void {
    const state = this.#state;
    switch (state.name) {
      case 'waiting':
        return this.#stopped(code);
      case 'running':
        return this.#stop(state, mode, code);
      case 'stopping':
        if (mode === 'now') state.host.kill();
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

  /** running → stopping. */
  #stop(
    { host, startedAt }: Extract<State, { name: 'running' }>,
    mode: CancelMode,
    code: ErrorCode,
  ) {
    this.#become({ name: 'stopping', host, startedAt, code }, 'running');
    if (mode === 'now') return host.kill();
    host.abort(this.id, code, stopMessage(code, this.head.timeoutMs));
    const { graceMs = this.#tools.init.graceMs } = this.head;
    this.#after(graceMs, () => host.kill());
  }

  /** The function has returned or thrown. `head` and `values` are JSON texts of code that is not ours. */
  returned(head: string, values: string): void {
    if (this.#state.name === 'stopping') return this.#stopped(this.#state.code);
    // Its process may say more than once that it is over: the first word counts.
    if (this.#state.name !== 'running') return;
    const excuse = this.#excuse;
    if (excuse !== undefined && !isSuccess(head))
      return this.lost(excuse.code, excuse.message, null);
    const told = this.#withStarved(head);
    if (this.#files !== undefined) return this.#leave(this.#files, told, values);
    this.#end(
      this.log.tail.empty ? told : withChange(told, { tail: this.log.tail.text() }),
      values,
    );
  }

  /** What a function throws whose child process was killed is its own word for that. */
  #withStarved(head: string): string {
    const starved = this.#starved;
    const { code, message } = endOf(head);
    if (starved === undefined || code !== 'MODULE_THREW') return head;
    return withChange(head, {
      code: this.head.tellsMemory === true ? starved.code : code,
      message: `${String(message)} (${starved.message})`,
    });
  }

  /** running → ended, or taking → ended when there is anything to take. */
  #leave(files: JobFiles, head: string, values: string): void {
    const told = withChange(head, { tail: this.log.tail.text() });
    if (!isSuccess(told)) {
      this.#take();
      return void files.afterFailure().then((taken) => this.#end(told, values, taken));
    }
    const rejected = files.verify();
    if (rejected !== undefined)
      return this.#end(JSON.stringify(this.#headOf(rejected.code, rejected.message, null)), '{}');
    if (!files.hasAfterExit) return this.#end(told, values);
    this.#take();
    files.afterSuccess().then(
      (taken: readonly TakenFile[]) => this.#end(told, values, taken),
      (error: unknown) => {
        const { code, message } = failureOfTaking(error);
        this.#end(JSON.stringify(this.#headOf(code, message, null)), '{}');
      },
    );
  }

  /** running → taking. */
  #take(): void {
    const startedAt = this.#startedAt!;
    this.#become({ name: 'taking', startedAt }, 'running');
  }

  /** The pooled process ended, or could not be started. Of a function that has returned this says nothing. */
  lost(code: ErrorCode, message: string, exitCode: number | null): void {
    const state = this.#state;
    if (state.name === 'stopping') this.#stopped(state.code);
    else if (state.name === 'waiting' || state.name === 'running')
      this.#end(JSON.stringify(this.#headOf(code, message, exitCode)), '{}');
  }

  /** The pooled process ended by itself, or was ended from outside. */
  died(code: ErrorCode, message: string, exitCode: number | null): void {
    const excuse = this.#excuse;
    const why = excuse ?? this.#starved;
    if (why === undefined) this.lost(code, message, exitCode);
    else this.lost(why.code, `${why.message}: ${message}`, excuse === undefined ? exitCode : null);
  }

  /** Why a failure now says nothing of the function. One that is effectful has ended all the same: `retry` says whether it is done again. */
  get #excuse(): { readonly code: ErrorCode; readonly message: string } | undefined {
    const lack = lackAtEnd(this.#tools.root, this.#made);
    if (lack !== '' && !this.head.effectful) return { code: 'NODE_EXHAUSTED', message: lack };
    const startedAt = this.#startedAt;
    return startedAt !== undefined && this.#tools.signals.heardSince(startedAt)
      ? { code: 'NODE_STOPPING', message: stoppedFromOutsideMessage }
      : undefined;
  }

  get #starved(): { readonly code: ErrorCode; readonly message: string } | undefined {
    return this.#memory?.starved === true
      ? { code: 'MODULE_MEMORY', message: starvedMessage(this.#memory.peak) }
      : undefined;
  }

  #stopped(code: ErrorCode): void {
    const message = stopMessage(code, this.head.timeoutMs);
    this.#end(JSON.stringify(this.#headOf(code, message, null)), '{}');
  }

  #headOf(code: ErrorCode | '', message: string, exitCode: number | null): EndHead {
    const startedAt = this.#startedAt;
    const durationMs = startedAt === undefined ? 0 : performance.now() - startedAt;
    const tail = tailAtEnd(this.log.tail.text(), code, message, startedAt !== undefined);
    return { code, message, exitCode, durationMs, tail };
  }

  #end(head: string, values: string, taken?: readonly TakenFile[]): void {
    this.#become({ name: 'ended' }, 'waiting', 'running', 'stopping', 'taking');
    const memory = memoryOf(this.#memory);
    const told = memory.memory === undefined ? head : withChange(head, memory);
    this.#queue.forget(this);
    endWithLog(this.id, this.log, told, values, this.#tools.onEnd, taken);
    this.#files?.end();
  }

  /** The only way from one state to another. */
  #become(next: State, ...from: readonly State['name'][]): void {
    const { name } = this.#state;
    assert(from.includes(name), `a function that is ${name} cannot be ${next.name}`);
    clearTimeout(this.#timer);
    this.#state = next;
  }

  /** Calls back if the function is still in the same state by then. */
  #after(delayMs: number, callback: () => void): void {
    this.#timer = setTimeout(callback, Math.min(delayMs, TIMER_MS_MAX));
  }
}

function withChange(head: string, change: Partial<EndHead>): string {
  try {
    return JSON.stringify({ ...(JSON.parse(head) as object), ...change });
  } catch {
    return head;
  }
}

function isSuccess(head: string): boolean {
  return endOf(head).code === '';
}

/** The text comes from code that is not ours. */
function endOf(head: string): { readonly code?: unknown; readonly message?: unknown } {
  try {
    return (JSON.parse(head) ?? {}) as object;
  } catch {
    return {};
  }
}
