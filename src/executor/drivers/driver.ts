/**
 * The interface of a driver, which runs one kind of action. Every driver has a `Runner` in the node.
 * A driver whose executions can be killed also has a `JobFactory` in the supervisor, where timeouts
 * and the fence deadline are enforced even while the node hangs. See ../DESIGN.md.
 */
import type { ModuleAction, Outcome } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { ErrorCode } from '../../errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Execution, LogPiece, Progress } from '../../ports/executor.ts';
import type { ModuleContext, ModuleFunction } from '../../ports/module-function.ts';
import type { Note } from '../../ports/observer.ts';
import type { ModuleExpressionContext } from '../shared/environment.ts';
import type { CancelMode } from '../shared/messages.ts';
import type { JobFactory, JobTools } from './job.ts';
import type { SecretMask } from '../shared/secret-mask.ts';
import type { OutputValues } from '../../core/lib/values/output-values.ts';
import type { StartChildJob } from '../../ports/task-host.ts';

export type ActionOf<Type> = Extract<ModuleAction, { readonly type: Type }>;

export interface Driver<Action extends ModuleAction = ModuleAction> {
  /** Called once per executor, in the node. */
  createRunner(tools: RunnerTools): Runner<Action>;
  /** Called once per supervisor, in the supervisor. */
  createJobFactory?(tools: JobTools): JobFactory;
  /**
   * Cleans up resources other than processes, such as containers, that the driver created for
   * executions whose SKEIN_EXECUTION value begins with `markPrefix`. Processes with such a value
   * are killed separately. The node calls this method at startup and after the supervisor has died,
   * and the supervisor calls it on exit.
   * @param workDir The node's work directory, in which the driver may keep records.
   * @returns Whether nothing is left running.
   */
  sweep?(markPrefix: string, workDir: string): Promise<boolean>;
}

/** The services that the node offers to a runner. */
export interface RunnerTools {
  readonly nodeName: string;
  readonly clock: Clock;
  readonly notify: (note: Note) => void;
  /** The functions that the embedding program registered, by name. */
  readonly registered: Readonly<Record<string, ModuleFunction>>;
  readonly startChildJob?: StartChildJob | undefined;
  /** Returns the absolute path of a local blob. Throws if the node has no blob store. */
  readonly pathOf: (cid: Cid) => string;
  /** Sends a message to `JobFactory.receive` of the same driver. @param body JSON text. */
  readonly send: (message: object, body?: string) => void;
}

/** The part of a driver that runs in the node. */
export interface Runner<Action extends ModuleAction = ModuleAction> {
  /** Starts an execution, or throws if it cannot. The execution must not end during this call. */
  start(task: Task<Action>): Handle;
  /**
   * Called when a new supervisor has started. Anything sent to the previous supervisor with `send`
   * is lost.
   */
  supervisorStarted?(): void;
  /** Releases timers and other resources when the executor stops. */
  stop?(): void;
}

/** One execution for a runner to start. The runner either calls `startJob`, or calls `end` later. */
export interface Task<Action extends ModuleAction = ModuleAction> {
  readonly execution: Execution;
  /** Returns the mask that a runner applies to any log that it keeps itself. */
  readonly mask: () => SecretMask | undefined;
  readonly action: Action;
  /** The `env` of the pipeline and the module, with expressions evaluated. */
  readonly env: Readonly<Record<string, string>>;
  /** Evaluates a text whose expressions may read the module's `env`. Throws if that fails. */
  readonly evaluate: (template: string) => string;
  /** Returns the results of the module's dependencies, as functions receive them. */
  readonly needs: () => Needs;
  /** Returns the values that expressions read, for a driver that evaluates some of them later. */
  readonly expressionContext: () => ModuleExpressionContext;
  /** Runs the execution as a job of the driver's `JobFactory`, which then reports the result. */
  readonly startJob: (request: JobRequest) => Handle;
  /** Reports the result of an execution that ran in the node. Call it exactly once. */
  readonly end: (result: TaskResult) => void;
}

export interface JobRequest {
  /**
   * The driver-specific fields of the `start` message. The executor adds the common fields of
   * `JobHead`.
   */
  readonly head: object;
  /** JSON text that is passed to `Job.start` without being parsed. */
  readonly body: string;
  /** Called when the supervisor lacks the code that the job needs, such as a function bundle. */
  readonly onAbsent?: () => void;
  /** Answers a request of the job's process, which is untrusted JSON text. It must not reject. */
  readonly onRequest?: (body: string, hasEnded: () => boolean) => Promise<object>;
  /** Called before the outcome is reported, or without one if a stream returns the execution. */
  readonly onEnd?: (outcome?: Outcome) => void;
}

export interface TaskResult {
  /** The error code, or '' on success. */
  readonly code: ErrorCode | '';
  readonly message: string;
  readonly values: OutputValues;
  /** The end of the execution's log. */
  readonly tail: string;
  /** See `Outcome.isFinal`. */
  readonly isFinal?: true;
}

/** Controls and observes an execution that has started. The methods match those of `Executor`. */
export interface Handle {
  cancel(mode: CancelMode, code: ErrorCode): void;
  progress(): Progress | undefined;
  /** Must not call `done` synchronously. */
  readLog(
    offset: number,
    length: number,
    done: (piece: LogPiece) => void,
    indexFrom?: number,
    service?: string,
  ): void;
}

/** The `needs` of a function's context, before its large values are parsed. */
export type Needs = Readonly<
  Record<
    string,
    Omit<ModuleContext['needs'][string], 'outputs'> & { readonly outputs: OutputValues }
  >
>;
