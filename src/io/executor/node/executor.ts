/**
 * Runs the modules that this node has claimed: commands and bundled functions in processes of the supervisor, functions
 * that the embedding program registered in this process. Decides nothing: what to start, cancel and report is the
 * runtime's business.
 *
 * Should the supervisor itself end, its modules are killed at once, they end with SUPERVISOR_LOST (as when the whole node
 * is lost), and the next execution starts a new one. Of a module that had ended the outcome stands: its files are here
 * already.
 */
import { isSkeinError, type ErrorCode } from '../../../errors.ts';
import { isExclusive } from '../../../core/cell/spec/policy.ts';
import type { FilesRef, Outcome } from '../../../core/cell/spec/types.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Execution, Executor, LogPiece, Progress } from '../../../ports/executor.ts';
import type { ModuleFunction } from '../../../ports/module-function.ts';
import type { Observer } from '../../../ports/observer.ts';
import { failedOutcome, timesOf, type Active } from './active.ts';
import type { EvaluateEnv, RemarkOnEnv } from '../shared/environment.ts';
import type { FileShelf } from './files.ts';
import { stopMessage } from '../drivers/job.ts';
import { EXECUTIONS_MAX } from '../shared/limits.ts';
import type { CancelMode } from '../shared/messages.ts';
import { withRemark } from './outcome.ts';
import { readLog } from '../process/output-log.ts';
import { needsOf, RegisteredCall, RegisteredRunner } from '../drivers/registered/driver.ts';
import { Supervised } from './supervised.ts';
import { environmentOf, lostFilesOf } from './execution-message.ts';
import { thrownMessage } from '../shared/thrown.ts';

export type RegisteredFunction = ModuleFunction;

export interface ExecutorInit {
  /** Private to this node and this executor: what an earlier start left there is killed and removed. */
  readonly workDir: string;
  readonly nodeName: string;
  readonly nodeId: string;
  readonly observer: Observer;
  readonly clock: Clock;
  readonly registered?: Readonly<Record<string, RegisteredFunction>>;
  /** Without it, `env` is passed on as it is. */
  readonly evaluate?: EvaluateEnv;
  /** What people should know of the values that a module reads, or ''. */
  readonly remarkOn?: RemarkOnEnv;
  /**
   * Most pooled processes at once; further functions of bundles wait. Each takes some 45 MB. Should be no less than the
   * slots when functions mostly wait for something. @default 4 for each core
   */
  readonly maxPooled?: number;
  /** Most launchers that the limits of the machine have room for. @default 64, and never more */
  readonly maxLaunchers?: number;
  /** Blobs on this disk, for modules with files. Without it they cannot be executed. */
  readonly files?: FileShelf;
  /** From SIGTERM (or the aborted signal) to SIGKILL. @default 5000 */
  readonly graceMs?: number;
}

export interface ProcessExecutor extends Executor {
  /**
   * Kills what an earlier start of this node left running, then starts the supervisor, rather than with the first
   * module. A node opens no session before this is over: its modules may be executed elsewhere or here from then on,
   * and an exclusive one must not go on beside that (PROTOCOL §4). Never rejects.
   */
  warmUp(): Promise<void>;
  /** Process id of the supervisor, undefined while there is none. */
  readonly supervisorPid: number | undefined;
}

type CancelCode = Parameters<Executor['cancel']>[2];

export function createExecutor(init: ExecutorInit): ProcessExecutor {
  return new NodeExecutor(init);
}

class NodeExecutor implements ProcessExecutor {
  readonly #init: ExecutorInit;
  readonly #clock: Clock;
  readonly #registered: ReadonlyMap<string, RegisteredFunction>;
  readonly #runner: RegisteredRunner;
  readonly #supervised: Supervised;
  readonly #active = new Map<Fence, Active>();
  #nextId = 1;
  #stopped = false;

  constructor(init: ExecutorInit) {
    this.#init = init;
    this.#clock = init.clock;
    this.#registered = new Map(Object.entries(init.registered ?? {}));
    this.#runner = new RegisteredRunner(init.clock, (note) => init.observer.notify(note));
    this.#supervised = new Supervised(init, {
      ended: (active, outcome) => this.#finish(active, outcome),
      begin: (active) => this.#begin(active),
    });
  }

  get supervisorPid(): number | undefined {
    return this.#supervised.pid;
  }

  async warmUp(): Promise<void> {
    await this.#supervised.clearPast();
    if (!this.#stopped) this.#supervised.ensure();
  }

  start(
    execution: Execution,
    done: (outcome: Outcome) => void,
    checkpointed?: (checkpoint: FilesRef) => void,
  ): void {
    const active: Active = {
      id: this.#nextId++,
      execution,
      done: (outcome) => done(withRemark(outcome, active.remark)),
      remark: '',
      checkpointed,
      startedWall: this.#clock.wall(),
      startedAt: this.#clock.now(),
      call: undefined,
      telling: undefined,
      live: undefined,
      progress: undefined,
      kept: undefined,
      taken: [],
      cached: [],
      recording: '',
      checkpointing: false,
    };
    const { fence, spec } = execution;
    if (this.#stopped)
      return this.#refuse(active, 'NODE_STOPPING', 'the node stops and starts nothing any more');
    if (this.#active.has(fence))
      return this.#refuse(active, 'MODULE_SPAWN', `fence ${fence} is executed already`);
    if (this.#active.size >= EXECUTIONS_MAX)
      return this.#refuse(
        active,
        'MODULE_SPAWN',
        `this node executes ${EXECUTIONS_MAX} modules already`,
      );
    if (isExclusive(spec) && this.#supervised.fenced)
      return this.#refuse(active, 'MODULE_FENCED', stopMessage('MODULE_FENCED', 0));
    this.#active.set(fence, active);
    this.#begin(active);
  }

  #begin(active: Active): void {
    const { execution } = active;
    const { action } = execution.spec;
    try {
      if (action.type !== 'registered' && this.#supervised.park(active)) return;
      const env = environmentOf(execution, this.#init.evaluate, () =>
        this.#supervised.folderOf(active.id),
      );
      active.remark = [
        ...lostFilesOf(execution),
        this.#init.remarkOn?.(execution.spec.env, needsOf(execution)) ?? '',
      ]
        .filter((text) => text !== '')
        .join('; ');
      if (action.type === 'registered') this.#startRegistered(active, action.function, env);
      else this.#supervised.start(active, action, env);
    } catch (error) {
      this.#active.delete(execution.fence);
      const code = isSkeinError(error) ? error.code : 'MODULE_SPAWN';
      this.#refuse(active, code, error instanceof Error ? error.message : thrownMessage(error));
    }
  }

  #startRegistered(active: Active, name: string, env: Readonly<Record<string, string>>): void {
    const { execution } = active;
    const target = this.#registered.get(name);
    if (target === undefined) {
      const known = [...this.#registered.keys()].sort();
      throw new Error(
        `this node has no registered function "${name}"; ${known.length === 0 ? 'none is registered' : `registered are ${known.join(', ')}`}`,
      );
    }
    if (isExclusive(execution.spec))
      throw new Error(
        `the registered function "${name}" cannot be killed, so it may not be effectful or hold a mutex or limit: use run: or uses:`,
      );
    const call = new RegisteredCall(execution, target, env, (result) => {
      this.#runner.ended(call);
      const { code, message, values, tail } = result;
      this.#finish(active, {
        ok: code === '',
        values,
        error: code === '' ? null : { code, message },
        exitCode: null,
        tail,
        ...timesOf(active, this.#clock),
      });
    });
    active.call = call;
    this.#runner.start(call, execution.spec.timeoutMs);
  }

  cancel(fence: Fence, mode: CancelMode, code: CancelCode): void {
    const active = this.#active.get(fence);
    if (active?.call !== undefined) active.call.stop(code);
    else if (active !== undefined) this.#supervised.stop(active, { mode, code });
  }

  largest(done: (fence: Fence | undefined) => void): void {
    this.#supervised.largest(done);
  }

  setFenceDeadline(monotonicMs: number): void {
    this.#supervised.setFenceDeadline(monotonicMs);
  }

  running(): Fence[] {
    return [...this.#active.keys()];
  }

  progress(fence: Fence): Progress | undefined {
    const active = this.#active.get(fence);
    return active?.call?.said ?? active?.progress;
  }

  readLog(
    fence: Fence,
    offset: number,
    length: number,
    done: (piece: LogPiece | undefined) => void,
  ): void {
    const active = this.#active.get(fence);
    const nothing: LogPiece = { offset, bytes: new Uint8Array(0) };
    if (active?.call !== undefined)
      this.#clock.defer(() => done(active.call?.printed(offset) ?? nothing));
    else if (active?.live === undefined)
      this.#clock.defer(() => done(active === undefined ? undefined : nothing));
    // What cannot be read now is read later, or from the blob that it becomes.
    else void readLog(active.live, offset, length).then(done, () => done(nothing));
  }

  stop(done: () => void): void {
    if (!this.#stopped) {
      this.#stopped = true;
      for (const active of this.#active.values()) active.call?.stop('NODE_STOPPING');
      this.#runner.stop();
    }
    this.#supervised.stopAll(done);
  }

  #finish(active: Active, outcome: Outcome): void {
    this.#active.delete(active.execution.fence);
    active.done(outcome);
  }

  /** For what never started: `done` is never called from inside `start`. */
  #refuse(active: Active, code: ErrorCode, message: string): void {
    const outcome = failedOutcome(active, code, message, this.#clock);
    this.#clock.defer(() => active.done(outcome));
  }
}
