/**
 * Runs the modules that this node has claimed, each through the driver for its kind of action. The
 * runtime decides what to start, cancel and report.
 *
 * If the supervisor dies, its modules are killed at once and fail with SUPERVISOR_LOST, which
 * counts like the loss of the node. The next execution starts a new supervisor. A module that had
 * already exited keeps its outcome, because the node has its files.
 */
import { isSkeinError, type ErrorCode } from '../../errors.ts';
import { isExclusive } from '../../core/cell/spec/policy.ts';
import type { FilesRef, Outcome } from '../../core/cell/spec/types.ts';
import type { Fence } from '../../core/lib/ids.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  CacheCopies,
  CallStream,
  Execution,
  Executor,
  KeptDirectory,
  LogPiece,
  Progress,
  WaitingResult,
} from '../../ports/executor.ts';
import { kindOf } from '../../records/actions.ts';
import { forgetEngine } from '../capabilities/container-engine.ts';
import type { Runner, TaskResult } from '../drivers/driver.ts';
import { drivers, forEachDriver } from '../drivers/registry.ts';
import type { ExecutorInit } from './executor-init.ts';
import { failedOutcome, timesOf, type ActiveExecution, type Streamed } from './active.ts';
import { stopMessage } from '../drivers/job.ts';
import { EXECUTIONS_MAX } from '../shared/limits.ts';
import type { CancelMode } from '../shared/messages.ts';
import { overriddenRemark, withGpus } from '../shared/gpus.ts';
import { hideSecrets, lazyMaskOf } from './hide-secrets.ts';
import { LINKED_BYTES_MIN, mayLinkInputs } from '../shared/linked-inputs.ts';
import { withRemark } from './outcome.ts';
import { SupervisedExecutions } from './supervised.ts';
import { refuseUnexpanded } from './unexpanded.ts';
import {
  environmentOf,
  evaluateText,
  expressionContextOf,
  lostFilesRemarks,
  needsOf,
  outputsOf,
  variablesOf,
  refuseLostFiles,
} from './execution-message.ts';
import { traceparentOf } from '../../io/tracing/ids.ts';
import { secretEnvironment, withNodeSecrets } from './variable-secrets.ts';
import { thrownMessage } from '../shared/thrown.ts';
import { driverTypeOf, type NodeAction } from '../../records/actions.ts';
import { untypedRemark } from './returned-types.ts';
import { isTaskModule } from '../../core/cell/spec/task-modules.ts';

export interface ProcessExecutor extends Executor {
  /**
   * Kills the processes left by an earlier start of this node, and begins to delete its directories.
   * Never rejects. The node must not open a session before this finishes. A new session lets the
   * node's earlier modules run again, and an old exclusive execution must not overlap with a new one.
   * See src/runtime/fencing/DESIGN.md.
   */
  warmUp(): Promise<void>;
  /** Starts the supervisor now, so that it is ready for the first execution. */
  expectWork(): void;
  /** The supervisor's process ID, or undefined while there is none. */
  readonly supervisorPid: number | undefined;
}

type CancelCode = Parameters<Executor['cancel']>[2];

export function createExecutor(init: ExecutorInit): ProcessExecutor {
  return new NodeExecutor(init);
}

class NodeExecutor implements ProcessExecutor {
  readonly #init: ExecutorInit;
  readonly #clock: Clock;
  readonly #runners: Readonly<Record<NodeAction['type'], Runner>>;
  readonly #supervised: SupervisedExecutions;
  readonly #active = new Map<Fence, ActiveExecution>();
  #nextId = 1;
  #stopped = false;

  constructor(init: ExecutorInit) {
    this.#init = init;
    this.#clock = init.clock;
    this.#supervised = new SupervisedExecutions(init, {
      ended: (active, outcome) => this.#finish(active, outcome),
      returned: (active) => {
        this.#active.delete(active.execution.fence);
        active.streamed?.returned();
      },
      begin: (active) => this.#begin(active),
      supervisorStarted: () => {
        for (const runner of Object.values(this.#runners)) runner.supervisorStarted?.();
      },
    });
    this.#runners = forEachDriver((driver, type) =>
      driver.createRunner({
        nodeName: init.nodeName,
        clock: init.clock,
        notify: (note) => init.observer.notify(note),
        registered: init.registered ?? {},
        startChildJob: init.startChildJob,
        pathOf: (cid) => this.#supervised.blobStore.pathOf(cid),
        send: (message, body) => this.#supervised.sendToDriver({ driver: type, message }, body),
      }),
    );
  }

  get supervisorPid(): number | undefined {
    return this.#supervised.pid;
  }

  async warmUp(): Promise<void> {
    await this.#supervised.sweep();
  }

  expectWork(): void {
    this.#supervised.prepare();
  }

  prepare(execution: Execution): void {
    if (isSupervised({ execution })) this.#supervised.prepare();
  }

  openStream(fence: Fence): CallStream | undefined {
    const first = this.#active.get(fence);
    const supervised = this.#supervised;
    if (first?.execution.spec.action.type !== 'bundle' || !supervised.has(first)) return undefined;
    const { id: stream } = first;
    const { pid } = supervised;
    return {
      add: (execution, { begun, returned, done, exited }) => {
        if (!supervised.isAlive(pid)) return this.#clock.defer(returned);
        this.start(execution, done, undefined, exited, { stream, begun, returned });
      },
      close() {
        if (supervised.isAlive(pid)) supervised.closeStream(stream);
      },
    };
  }

  start(
    given: Execution,
    done: (outcome: Outcome) => void,
    checkpointed?: (checkpoint: FilesRef) => void,
    exited?: (waiting?: WaitingResult) => void,
    streamed?: Streamed,
  ): void {
    const execution = withNodeSecrets(given, this.#init.confinement?.user);
    // A function in the node's own process sees every later change of the environment.
    const mask = lazyMaskOf(execution, () =>
      isSupervised({ execution }) ? this.#supervised.credentials : undefined,
    );
    const active: ActiveExecution = {
      id: this.#nextId++,
      execution,
      mask,
      done: (outcome) => {
        const whole = withRemark(outcome, active.remark);
        // The engine may have died, in which case the node must stop advertising it.
        if (outcome.error?.code === 'NODE_EXHAUSTED') forgetEngine();
        const hasText = whole.error !== null || whole.remark !== undefined;
        const needed = hasText || execution.secrets !== undefined ? mask() : undefined;
        const hidden = needed === undefined ? whole : hideSecrets(whole, needed);
        const isResultRefused = whole.ok && !hidden.ok && isTaskModule(execution.spec);
        done(isResultRefused ? { ...hidden, isFinal: true } : hidden);
      },
      remark: '',
      checkpointed,
      exited,
      streamed,
      startedWall: this.#clock.wall(),
      startedAt: this.#clock.now(),
      handle: undefined,
      request: undefined,
      sendingFiles: undefined,
      live: undefined,
      progress: undefined,
      kept: undefined,
      taken: [],
      cached: [],
      recording: '',
      checkpointing: undefined,
    };
    const { fence, spec } = execution;
    if (this.#stopped)
      return this.#refuse(
        active,
        'NODE_STOPPING',
        'the node is shutting down and starts no new modules',
      );
    if (this.#active.has(fence))
      return this.#refuse(
        active,
        'MODULE_SPAWN',
        `an execution with fence ${fence} is already running`,
      );
    if (this.#active.size >= EXECUTIONS_MAX)
      return this.#refuse(
        active,
        'MODULE_SPAWN',
        `this node is already running the maximum of ${EXECUTIONS_MAX} modules`,
      );
    if (isExclusive(spec) && this.#supervised.fenced)
      return this.#refuse(active, 'MODULE_FENCED', stopMessage('MODULE_FENCED'));
    this.#active.set(fence, active);
    this.#begin(active);
  }

  #begin(active: ActiveExecution): void {
    const { execution } = active;
    const { action } = execution.spec;
    try {
      const kind = kindOf(action);
      if (!kind.killable && isExclusive(execution.spec))
        throw new Error(
          `"${kind.describe(action)}" cannot be killed, so it may not be effectful or hold a mutex or limit; use run: or uses: instead`,
        );
      refuseLostFiles(execution);
      refuseUnexpanded(execution.spec);
      this.#init.checkRow?.(execution);
      if (this.#supervised.park(active, isSupervised(active))) return;
      const { nodeName } = this.#init;
      const site = { nodeName, folderOf: (): string => this.#supervised.folderOf(active) };
      const written = {
        ...(this.#init.traceRatio !== undefined && {
          TRACEPARENT: traceparentOf(execution.runId, execution.fence, this.#init.traceRatio),
        }),
        ...environmentOf(execution, this.#init.evaluate, site),
        ...secretEnvironment(execution, nodeName),
      };
      const env = withGpus(written, execution.gpus);
      active.outputs = outputsOf(execution, this.#init.evaluate, nodeName);
      active.remark = [
        untypedRemark(execution.untyped),
        ...lostFilesRemarks(execution),
        overriddenRemark(written, env),
        this.#init.remarkOn?.(variablesOf(execution.spec), needsOf(execution), execution) ?? '',
      ]
        .filter((text) => text !== '')
        .join('; ');
      if (isSupervised(active)) this.#supervised.requireSupervisor();
      active.handle = this.#runners[driverTypeOf(action)].start({
        execution,
        action,
        env,
        mask: active.mask,
        needs: () => needsOf(execution),
        evaluate: (template) => evaluateText(template, execution, this.#init.evaluate, site),
        expressionContext: () => expressionContextOf(execution, site),
        startJob: (request) => this.#supervised.start(active, request),
        end: (result) => this.#end(active, result),
      });
    } catch (error) {
      this.#active.delete(execution.fence);
      const code = isSkeinError(error) ? error.code : 'MODULE_SPAWN';
      this.#refuse(active, code, error instanceof Error ? error.message : thrownMessage(error));
    }
  }

  #end(active: ActiveExecution, { code, message, values, tail, isFinal }: TaskResult): void {
    const outcome: Outcome = {
      ok: code === '',
      values,
      error: code === '' ? null : { code, message },
      exitCode: null,
      tail,
      ...(isFinal && { isFinal }),
      ...timesOf(active, this.#clock),
    };
    this.#finish(active, outcome);
  }

  cancel(fence: Fence, mode: CancelMode, code: CancelCode): void {
    this.#active.get(fence)?.handle?.cancel(mode, code);
  }

  diskUse(done: (bytes: ReadonlyMap<Fence, number>) => void): void {
    void this.#supervised.diskUse().then(done);
  }

  get cacheCopies(): CacheCopies {
    return this.#supervised.cacheCopies;
  }

  get linkedBytesMin(): number {
    return mayLinkInputs(this.#init.confinement?.user !== undefined) ? LINKED_BYTES_MIN : Infinity;
  }

  keptDirectories(done: (directories: readonly KeptDirectory[]) => void): void {
    void this.#supervised.keptDirectories().then(done);
  }

  setFenceDeadline(monotonicMs: number): void {
    this.#supervised.setFenceDeadline(monotonicMs);
  }

  running(): Fence[] {
    return [...this.#active.keys()];
  }

  progress(fence: Fence): Progress | undefined {
    const active = this.#active.get(fence);
    const progress = active?.handle?.progress();
    const mask = progress && active?.mask();
    return progress && mask ? { ...progress, message: mask.message(progress.message) } : progress;
  }

  readLog(
    fence: Fence,
    offset: number,
    length: number,
    done: (piece: LogPiece | undefined) => void,
    indexFrom?: number,
    service?: string,
  ): void {
    const handle = this.#active.get(fence)?.handle;
    if (handle === undefined) this.#clock.defer(() => done(undefined));
    else handle.readLog(offset, length, done, indexFrom, service);
  }

  stop(done: () => void): void {
    if (!this.#stopped) {
      this.#stopped = true;
      for (const active of this.#active.values())
        if (!isSupervised(active)) active.handle?.cancel('now', 'NODE_STOPPING');
      for (const runner of Object.values(this.#runners)) runner.stop?.();
    }
    this.#supervised.stopAll(done);
  }

  #finish(active: ActiveExecution, outcome: Outcome): void {
    this.#active.delete(active.execution.fence);
    active.done(outcome);
  }

  /**
   * Fails an execution that never started. The call is deferred because `start` must not call
   * `done` synchronously.
   */
  #refuse(active: ActiveExecution, code: ErrorCode, message: string): void {
    const outcome = failedOutcome(active, code, message, this.#clock);
    this.#clock.defer(() => active.done(outcome));
  }
}

/** Whether the execution's driver runs it in the supervisor. */
function isSupervised({ execution }: Pick<ActiveExecution, 'execution'>): boolean {
  const { type } = execution.spec.action;
  return type !== 'worker' && drivers[type].createJobFactory !== undefined;
}
