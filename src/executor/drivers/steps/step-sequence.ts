/**
 * Runs the steps of a module one after another. To its job, the sequence looks like one process
 * that exits after the last step. The job thus enforces the module's timeout, grace period and fence
 * deadline exactly as for a command.
 */
import { existsSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import type { StepResult } from '../../../core/lib/log-index.ts';
import { isSkeinError } from '../../../errors.ts';
import type { Progress } from '../../../ports/executor.ts';
import { SIGNAL_SPREAD_MS } from '../../../records/limits.ts';
import { endedByStopSignal, isLongWork } from '../../process/stop-signals.ts';
import type { StepSpec, StepsSpec } from '../../../records/steps.ts';
import type { OutputLog } from '../../process/output-log.ts';
import type { ModuleExpressionContext } from '../../shared/environment.ts';
import { codeOfError, messageOfError } from '../../shared/node-condition.ts';
import { ProgressFile } from '../../workdir/progress-file.ts';
import type { RunHead } from '../command/command-job.ts';
import type { CommandProcess, CommandTools, StepFailure } from '../command/command-process.ts';
import { prepareShell, type ShellInit } from '../command/enclosure.ts';
import type { CommandEnd } from '../command/launcher.ts';
import type { SummaryFile } from '../command/summary.ts';
import { treeOf } from '../job.ts';
import {
  makeStepDirectory,
  readIntactOutputs,
  readStepFiles,
  writeModuleOutput,
} from './step-files.ts';
import type { StepExports } from './step-files.ts';
import { StepProcess } from './step-process.ts';
import { asModuleSees, variablesAsModuleSees } from '../../shared/fixed-path.ts';
import { executionPaths, summaryPath } from '../../workdir/working-directory.ts';
import type { StepState } from './step-state.ts';

/** Head of the `start` message of a module with steps. Its `command` is unused. */
export interface StepsHead extends RunHead {
  readonly action: StepsSpec;
  readonly context: ModuleExpressionContext;
}

type SequenceInit = ShellInit & {
  readonly log: OutputLog;
  /** Adds a note to the module's result. */
  readonly onRemark: (remark: string) => void;
};

/** How a step ended, before `continue-on-error` is applied. */
interface StepOutcome {
  readonly result: StepResult;
  readonly process?: StepProcess | undefined;
  readonly exports?: StepExports | undefined;
  readonly error?: StepFailure['error'];
}

const NO_EXIT: CommandEnd = { code: null, signal: null, isAlone: false };
/** Matches every condition that can be true after the module was cancelled. */
const TESTS_STATUS = /\b(?:always|cancelled|failure|success)\s*\(/i;

export class StepSequence implements CommandProcess {
  readonly summaries: SummaryFile[] = [];
  readonly #head: StepsHead;
  readonly #init: SequenceInit;
  readonly #tools: CommandTools;
  readonly #graceMs: number;
  readonly #progress: ProgressFile;
  readonly #processes: StepProcess[] = [];
  /** Aborted when no further step may start. */
  readonly #killed = new AbortController();
  #status: 'success' | 'failure' | 'cancelled' = 'success';
  /** Stops the running step unless its `if` still holds. It is set only while a step runs. */
  #interrupt: (() => Promise<void>) | undefined;
  #failed: (StepFailure & { readonly shell: CommandProcess | undefined }) | undefined;
  #stepStartedAt = Number.NEGATIVE_INFINITY;
  #running = true;
  #closed = false;

  constructor(head: StepsHead, init: SequenceInit, tools: CommandTools) {
    this.#head = head;
    this.#init = init;
    this.#tools = tools;
    this.#graceMs = head.graceMs ?? tools.init.graceMs;
    this.#progress = new ProgressFile(init.folder.env['SKEIN_PROGRESS'] ?? '');
    void this.#runAll();
  }

  get groups(): readonly number[] {
    return this.#liveShells.flatMap(({ pid }) => pid ?? []);
  }

  get running(): boolean {
    return this.#running;
  }

  get failedStep(): StepFailure | undefined {
    return this.#failed;
  }

  get exit(): CommandEnd {
    if (this.#failed === undefined)
      return this.#status === 'success' && !this.#running ? { ...NO_EXIT, code: 0 } : NO_EXIT;
    const { code, signal } = this.#failed.shell?.exit ?? NO_EXIT;
    return { code, signal, isAlone: false };
  }

  get memory(): CommandProcess['memory'] {
    return {
      peak: Math.max(0, ...this.#processes.map(({ shell }) => shell?.memory.peak ?? 0)),
      oomKilled: this.#failed?.shell?.memory.oomKilled ?? false,
    };
  }

  get outputEnded(): boolean {
    return this.#processes.every(({ shell }) => shell?.outputEnded ?? true);
  }

  get groupLives(): boolean {
    return this.#liveShells.some((shell) => shell.groupLives);
  }

  get #liveShells(): CommandProcess[] {
    return this.#processes.flatMap(({ liveShell }) => liveShell ?? []);
  }

  /** Cancels the module. Only steps whose `if` holds after a cancellation still run. */
  terminate(): void {
    this.#status = 'cancelled';
    void this.#interrupt?.();
  }

  interrupt(): void {
    this.#status = 'cancelled';
    // A step that has only just started may follow one that the signal has ended, and have missed it.
    const isNew = performance.now() - this.#stepStartedAt <= SIGNAL_SPREAD_MS;
    if (isNew && this.#head.checkpoint === undefined) this.terminate();
  }

  killGroup(): void {
    for (const shell of this.#liveShells) shell.killGroup();
  }

  async killTree(): Promise<void> {
    this.#status = 'cancelled';
    this.#killed.abort();
    await Promise.all([
      ...this.#liveShells.map((shell) => shell.killTree()),
      this.#tools.killer.kill(treeOf(undefined, this.#init.mark)),
    ]);
  }

  readProgress(): Promise<Progress | undefined> {
    return this.#progress.read();
  }

  close(): void {
    this.#closed = true;
    this.#killed.abort();
    for (const each of this.#processes) each.close();
  }

  async #runAll(): Promise<void> {
    const { action, context } = this.#head;
    const { env, folder } = this.#init;
    try {
      // The expression library is loaded on first use, so that it does not delay other modules.
      const { StepState } = await import('./step-state.ts');
      const state = new StepState({
        context: { ...context, paths: executionPaths(asModuleSees(folder.path, folder.fixedRoot)) },
        env: variablesAsModuleSees(env, folder.fixedRoot),
        nodePath: this.#init.enclosure?.inside?.path ?? this.#tools.init.env['PATH'] ?? '',
        work: folder.work,
        signal: this.#killed.signal,
        status: () => this.#status,
      });
      for (const [index, step] of action.steps.entries())
        if (!this.#killed.signal.aborted) await this.#runStep(step, index, state);
      if (this.#closed) return;
      const { values, problem } = action.dropsOutputs
        ? { values: {}, problem: '' }
        : state.outputValues(action.outputValues);
      const remark = state.describeEmptyValues();
      if (remark !== '') this.#init.onRemark(remark);
      writeModuleOutput(folder, values);
      if (problem !== '') this.#failModule({ code: 'MODULE_OUTPUT', message: problem });
    } catch (error) {
      this.#failModule(errorOf(error));
    }
    if (this.#status === 'cancelled')
      for (const each of this.#processes) each.terminateBackground();
    else this.killGroup();
    this.#running = false;
    this.#init.onExit();
  }

  /** Records an error that belongs to no step, unless a step has failed before. */
  #failModule(error: StepFailure['error']): void {
    const wasCancelled = this.#status === 'cancelled';
    this.#failed ??= { name: '', tail: '', error, wasCancelled, shell: undefined };
  }

  async #runStep(step: StepSpec, index: number, state: StepState): Promise<void> {
    const { log } = this.#init;
    const startedAt = performance.now();
    const name = await state.nameOf(step);
    let outcome: StepOutcome;
    let mayFail = false;
    try {
      ({ outcome, mayFail } = await this.#attempt(step, index, name, state));
    } catch (error) {
      outcome = { result: 'failure', error: errorOf(error) };
    }
    const { result, process, exports, error } = outcome;
    const isExcused = result === 'failure' && mayFail;
    if ((result === 'failure' || result === 'cancelled') && !isExcused) {
      const wasCancelled = this.#status === 'cancelled';
      const tail = process?.tail.text() ?? '';
      this.#failed ??= { name, tail, error, wasCancelled, shell: process?.shell };
      if (!wasCancelled) this.#status = 'failure';
    }
    state.record(step.id, result, isExcused ? 'success' : result, exports);
    // Only the first failure becomes the module's error, so the others are explained in the log.
    if (error !== undefined)
      log.append(Buffer.from(`skein: ${log.mask?.message(error.message) ?? error.message}\n`));
    const exitCode = process?.shell?.exit.code ?? null;
    log.endStep(name, { result, exitCode, durationMs: performance.now() - startedAt });
  }

  /** Runs the step if its `if` holds. Rejects if that or `continue-on-error` cannot be evaluated. */
  async #attempt(
    step: StepSpec,
    index: number,
    name: string,
    state: StepState,
  ): Promise<{ readonly outcome: StepOutcome; readonly mayFail: boolean }> {
    const status = this.#status;
    if (!(await state.shouldRun(step))) return { outcome: { result: 'skipped' }, mayFail: false };
    const mayFail = await state.mayFail(step);
    const settings = await state.settingsOf(step).catch(errorOf);
    while (!this.#killed.signal.aborted) {
      const pending = prepareShell(this.#init.enclosure, this.#tools);
      if (pending === undefined) break;
      await pending;
    }
    if (this.#killed.signal.aborted) return { outcome: { result: 'cancelled' }, mayFail };
    // The module may have been cancelled during these waits, which changes the condition.
    if (status !== this.#status) return this.#attempt(step, index, name, state);
    this.#init.log.beginStep(name);
    if ('code' in settings) return { outcome: { result: 'failure', error: settings }, mayFail };
    // If the shell cannot be started, the node is at fault, so `continue-on-error` does not apply.
    const folder = makeStepDirectory(this.#init.folder, index);
    if (!existsSync(folder.work)) throw new Error('the working directory has been deleted');
    const process = new StepProcess({
      ...this.#init,
      tools: this.#tools,
      command: step.command,
      env: settings.env,
      folder,
      onOutputEnd: () => (this.outputEnded ? this.#init.onOutputEnd() : undefined),
    });
    this.#processes.push(process);
    this.summaries.push({ path: summaryPath(folder.path), step: index + 1 });
    const wasStopped = await this.#watch(process, index, settings.timeoutMs, state);
    let exports: StepExports | undefined;
    let error: StepFailure['error'];
    const hasSucceeded = process.shell?.exit.code === 0;
    try {
      exports = readStepFiles(folder);
      state.admit(exports);
    } catch (thrown) {
      exports = readIntactOutputs(folder);
      if (hasSucceeded) error = errorOf(thrown);
    }
    if (process.hasTimedOut) {
      const message = `the step ran longer than its timeout of ${settings.timeoutMs / 1000} s`;
      error = { code: 'MODULE_TIMEOUT', message };
    }
    const own = hasSucceeded && error === undefined ? 'success' : 'failure';
    return {
      outcome: { result: wasStopped ? 'cancelled' : own, process, exports, error },
      mayFail,
    };
  }

  /** Waits for a step to end. Resolves to whether it was stopped because the module was cancelled. */
  async #watch(
    process: StepProcess,
    index: number,
    timeoutMs: number,
    state: StepState,
  ): Promise<boolean> {
    const { steps } = this.#head.action;
    this.#stepStartedAt = performance.now();
    let wasStopped = false;
    this.#interrupt = async () => {
      if (await state.shouldRun(steps[index]!).catch(() => false)) return;
      wasStopped = process.shell?.running === true && !process.hasTimedOut;
      // A step that ignores SIGTERM must leave time for the steps that clean up.
      const hasCleanUp = steps.slice(index + 1).some((each) => TESTS_STATUS.test(each.condition));
      process.stop(hasCleanUp ? this.#graceMs / 2 : this.#graceMs);
    };
    try {
      await process.wait(timeoutMs, this.#graceMs, () => this.#init.log.full);
    } finally {
      this.#interrupt = undefined;
    }
    if (wasStopped || (this.#killed.signal.aborted && process.shell?.exit.code !== 0)) return true;
    return this.#wasInterrupted(process, index === steps.length - 1);
  }

  /** Resolves to whether a stop signal from outside has ended the step. */
  #wasInterrupted({ shell, hasTimedOut }: StepProcess, isLast: boolean): Promise<boolean> {
    const { signal, code, isAlone } = shell?.exit ?? NO_EXIT;
    // Neither the next step nor the killing of leftovers may disturb an interrupted step's checkpoint.
    const guardsCheckpoint = this.#head.checkpoint !== undefined && !(isLast && isAlone);
    // The next step could publish half-done work, which a requeue would not undo.
    const guardsEffects = this.#head.effectful && !isLast && isLongWork(this.#stepStartedAt);
    const wasKilled = !hasTimedOut && endedByStopSignal(signal, code);
    const waits = guardsCheckpoint || guardsEffects || wasKilled;
    return this.#tools.signals.interrupted(this.#stepStartedAt, waits);
  }
}

function errorOf(error: unknown): NonNullable<StepFailure['error']> {
  return isSkeinError(error)
    ? { code: error.code, message: error.message }
    : { code: codeOfError(error), message: messageOfError(error) };
}
