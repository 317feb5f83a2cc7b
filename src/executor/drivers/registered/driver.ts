/**
 * The driver of functions that the embedding program registered. They run in the node's process and
 * cannot be killed: a cancellation or timeout aborts their signal and is reported at once, and a
 * later result is dropped.
 */
import { format } from 'node:util';
import { SkeinError } from '../../../errors.ts';
import type { ErrorCode } from '../../../errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { LogPiece, Progress } from '../../../ports/executor.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import type { ModuleContext, ModuleFunction } from '../../../ports/module-function.ts';
import { copierOf } from '../function/copied-needs.ts';
import { sharesNeeds } from '../function/shared-needs.ts';
import { stopMessage } from '../job.ts';
import { progressOf } from '../../workdir/progress-file.ts';
import { jsonLosses } from '../../shared/json-losses.ts';
import { TAIL_BYTES_MAX } from '../../shared/limits.ts';
import { clipText, Tail } from '../../shared/tail.ts';
import { thrownMessage, thrownReport } from '../../shared/thrown.ts';
import { TimeoutWheel } from './timeout-wheel.ts';
import { valuesOfReturn } from '../../shared/values.ts';
import type { Values, ValuesResult } from '../../shared/values.ts';
import type { ActionOf, Driver, Handle, Runner, RunnerTools, Task } from '../driver.ts';
import { hasOpaque, stringify, type OutputValues } from '../../../core/lib/values/output-values.ts';

/**
 * After running functions for this long, the runner yields to the event loop so that messages and
 * timers are not delayed.
 */
const TURN_MS = 4;
/**
 * If a function blocks the event loop for longer than this, the node logs a warning with the
 * function's name. A blocked node cannot answer its peers.
 */
const HELD_MS_MAX = 500;
/** The log is only a tail, so a longer error would displace its own beginning and all output. */
const REPORT_BYTES_MAX = TAIL_BYTES_MAX * 0.75;

type Action = ActionOf<'registered'>;

export const registeredDriver: Driver<Action> = {
  createRunner: (tools) => new RegisteredRunner(tools),
};

type Done = Task['end'];

const nothing: Values = {};
const noValues: ValuesResult = { ok: true, values: nothing };

/** One execution. The same object is passed to the function as its context. */
class RegisteredCall implements ModuleContext {
  readonly params: Readonly<Record<string, Json>>;
  readonly env: Readonly<Record<string, string>>;
  readonly inputs = {};
  readonly workDir = '';
  readonly checkpointDir = '';
  readonly attempt: number;
  readonly fence: number;
  readonly runId: string;
  readonly runName: string;
  readonly module: string;
  /** The name under which the function was registered. */
  readonly functionName: string;
  readonly idempotencyKey: string;
  readonly item: Json | undefined;
  readonly itemIndex: number | undefined;
  readonly #task: Task;
  readonly #target: ModuleFunction;
  #done: Done | undefined;
  #needs: ModuleContext['needs'] | undefined;
  #controller: AbortController | undefined;
  #reason: SkeinError | undefined;
  #tail: Tail | undefined;
  /** The progress that the function last reported. */
  lastProgress: Progress | undefined;

  constructor(task: Task<Action>, target: ModuleFunction, done: Done) {
    const { execution, action, env } = task;
    this.params = execution.params;
    this.env = env;
    this.attempt = execution.attempt;
    this.fence = execution.fence;
    this.runId = execution.runId;
    this.runName = execution.runName;
    this.module = execution.spec.name;
    this.functionName = action.function;
    this.idempotencyKey = execution.idempotencyKey;
    this.item = execution.item?.value;
    this.itemIndex = execution.item?.index;
    this.#task = task;
    this.#target = target;
    this.#done = done;
  }

  get needs(): ModuleContext['needs'] {
    this.#needs ??= this.#ownNeeds();
    return this.#needs;
  }

  /** Copies the values if other items have the same objects. */
  #ownNeeds(): ModuleContext['needs'] {
    const needs = this.#task.needs();
    const { execution } = this.#task;
    if (Object.values(execution.needs).some(hasOpaque))
      return JSON.parse(stringify(needs)) as ModuleContext['needs'];
    if (!sharesNeeds(execution)) return needs as ModuleContext['needs'];
    return copierOf(needs as unknown as Json)() as unknown as ModuleContext['needs'];
  }

  /** The abort signal, which is created on first use. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason !== undefined) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  get progress(): (fraction: number, message?: string) => void {
    return (fraction, message = '') => void (this.lastProgress = progressOf(fraction, message));
  }

  get log(): (...parts: unknown[]) => void {
    return (...parts) => {
      if (this.#done === undefined) return;
      this.#tail ??= new Tail();
      const line = `${format(...parts)}\n`;
      this.#tail.appendText(this.#task.mask()?.message(line) ?? line);
    };
  }

  /** Returns the part of the function's log, from `offset` on, that is still in memory. */
  printed(offset: number): LogPiece | undefined {
    return this.#tail?.since(offset);
  }

  /**
   * Calls the function. If the function throws, the execution fails with that error. This method
   * itself throws only if the `done` callback does.
   */
  run(): void {
    if (this.#done === undefined) return;
    let returned: unknown;
    let later: boolean;
    try {
      returned = this.#target(this);
      later = isThenable(returned);
    } catch (error) {
      this.#threw(error);
      return;
    }
    if (!later) this.#returned(returned);
    else
      Promise.resolve(returned).then(
        (value) => this.#returned(value),
        (error: unknown) => this.#threw(error),
      );
  }

  stop(code: ErrorCode): void {
    if (this.#done === undefined) return;
    const { spec, wholeTimeoutMs } = this.#task.execution;
    const message = stopMessage(code, { timeoutMs: spec.timeoutMs, wholeTimeoutMs });
    this.#reason = new SkeinError(code, message);
    const controller = this.#controller;
    this.#end(code, message);
    controller?.abort(this.#reason);
  }

  #returned(value: unknown): void {
    const result = value === undefined ? noValues : keptValues(value);
    const problem = result.ok ? jsonLosses(value) : result.message;
    if (result.ok && problem === '') return this.#end('', '', result.values);
    this.#end('MODULE_OUTPUT', `invalid return value: ${problem}`);
  }

  #threw(error: unknown): void {
    this.log(clipText(thrownReport(error), REPORT_BYTES_MAX));
    this.#end('MODULE_THREW', thrownMessage(error));
  }

  #end(code: ErrorCode | '', message: string, values: OutputValues = nothing): void {
    const done = this.#done;
    this.#done = undefined;
    // Another attempt would repeat the work, and return the same kind of value.
    const isFinal = code === 'MODULE_OUTPUT';
    done?.({ code, message, values, tail: this.#tail?.text() ?? '', ...(isFinal && { isFinal }) });
  }
}

/** Starts calls in order, for at most TURN_MS per turn of the event loop. */
class RegisteredRunner implements Runner<Action> {
  readonly #functions: ReadonlyMap<string, ModuleFunction>;
  readonly #clock: Clock;
  readonly #notify: RunnerTools['notify'];
  readonly #timeouts: TimeoutWheel<RegisteredCall>;
  #queue: RegisteredCall[] = [];
  #at = 0;
  #scheduled = false;

  constructor({ clock, notify, registered }: RunnerTools) {
    this.#functions = new Map(Object.entries(registered));
    this.#clock = clock;
    this.#notify = notify;
    this.#timeouts = new TimeoutWheel(clock, (call) => call.stop('MODULE_TIMEOUT'));
  }

  start(task: Task<Action>): Handle {
    const call = new RegisteredCall(task, this.#find(task.action.function), (result) => {
      this.#timeouts.remove(call);
      task.end(result);
    });
    this.#queue.push(call);
    const { timeoutMs } = task.execution.spec;
    if (timeoutMs > 0) this.#timeouts.add(call, timeoutMs);
    this.#schedule();
    return {
      cancel: (_mode, code) => call.stop(code),
      progress: () => call.lastProgress,
      readLog: (offset, _length, done) =>
        this.#clock.defer(() => done(call.printed(offset) ?? { offset, bytes: new Uint8Array(0) })),
    };
  }

  #find(name: string): ModuleFunction {
    const target = this.#functions.get(name);
    if (target !== undefined) return target;
    const known = [...this.#functions.keys()].sort();
    throw new Error(
      `this node has no registered function "${name}"; ${known.length === 0 ? 'no functions are registered' : `registered functions: ${known.join(', ')}`}`,
    );
  }

  stop(): void {
    this.#timeouts.stop();
  }

  #warn({ functionName: name, module }: RegisteredCall, heldMs: number): void {
    this.#notify({
      level: 'warn',
      event: 'function-held-node',
      message: `the function "${name}" (module ${module}) blocked this node's event loop for ${(heldMs / 1000).toFixed(1)} s, so the node could not answer peers or act as leader: move CPU-heavy code to its own file (uses: ./file.ts#${name}), which runs in a separate process`,
      data: { function: name, module, heldMs: Math.round(heldMs) },
    });
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    this.#scheduled = false;
    const until = this.#clock.now() + TURN_MS;
    while (this.#at < this.#queue.length) {
      const call = this.#queue[this.#at++];
      const before = this.#clock.now();
      call?.run();
      const now = this.#clock.now();
      if (call !== undefined && now - before > HELD_MS_MAX) this.#warn(call, now - before);
      if (now > until) break;
    }
    if (this.#at < this.#queue.length) this.#schedule();
    else {
      this.#queue = [];
      this.#at = 0;
    }
  }
}

/** Converts a return value into output values. That runs the user's getters, which may throw. */
function keptValues(value: unknown): ValuesResult {
  try {
    return valuesOfReturn(value);
  } catch (error) {
    return { ok: false, message: thrownMessage(error) };
  }
}

function isThenable(value: unknown): boolean {
  return (
    typeof value === 'object' &&
    value !== null &&
    'then' in value &&
    typeof value.then === 'function'
  );
}
