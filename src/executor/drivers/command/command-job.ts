/**
 * The state machine of one `run:` or `steps:` module in the supervisor.
 *
 *     new ─▶ preparing ─▶ running ─▶ lingering ─▶ exited ─▶ settling ─▶ ended       exited by itself
 *                            │           ▲
 *                            ▼           └──────────┐
 *                        stopping ─▶ killing ─▶ killed ─▶ ended           cancelled, timed out or fenced
 *                        (SIGTERM)  (SIGKILL)
 *
 * Cancelling a command that has no process yet ends it at once. Cancelling one that has already
 * exited does not change its result. A stop signal from outside leads to `stopping`, even from
 * `exited`, because it may have reached the command first.
 */
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { assert, unreachable } from '../../../core/lib/assert.ts';
import { backoffMs } from '../../../core/lib/backoff.ts';
import { isSkeinError, type ErrorCode, type SkeinError } from '../../../errors.ts';
import { FAILURE_CAUSE } from '../../../records/actions.ts';
import type { ServiceSpec } from '../../../upgrade/services/stored-services.ts';
import { Container, hostNetwork } from '../container/container.ts';
import type { ContainersHead } from '../container/request.ts';
import type { CommandProcess, CommandTools } from './command-process.ts';
import { verdictOn, verdictOnService, type Verdict } from './command-verdict.ts';
import { prepareShell, startShell, type Enclosure, type ShellInit } from './enclosure.ts';
import { freeGpus } from './free-gpus.ts';
import { Services } from './services/services.ts';
import { readSummary } from './summary.ts';
import { endWithLog, stopMessage } from '../job.ts';
import type { Job } from '../job.ts';
import type { Usage } from '../../process/cgroups/cgroup.ts';
import { memoryOf } from '../../process/memory-watch.ts';
import { awaitsSignal, endedByStopSignal } from '../../process/stop-signals.ts';
import { JobFiles } from '../job-files.ts';
import { KILL_WAIT_MS, LINGER_MS, TIMER_MS_MAX } from '../../shared/limits.ts';
import type { CancelMode, EndHead, JobHead } from '../../shared/messages.ts';
import { codeOfError, messageOfError, tailAtEnd } from '../../shared/node-condition.ts';
import { logSizes, OutputLog } from '../../process/output-log.ts';
import { jobMaskOf } from '../../process/job-mask.ts';
import { valuesAfterFailure } from '../../workdir/output-file.ts';
import {
  executionDirectoryPath,
  withMovedPaths,
  type ExecutionDirectory,
} from '../../workdir/working-directory.ts';

/** After SIGTERM, the process group is polled at this interval, which doubles up to the maximum. */
const GROUP_POLL_MS = 20;
const GROUP_POLL_MAX_MS = 250;
/**
 * A command's directory is reused only if the command ran for less than this. After a longer
 * command, reuse would gain little, and the directory may be mounted in a container. A program of
 * `skein exec` has no such limit, because it has nothing to mount outside its working directory.
 */
const BRIEF_MS = 100;

/** A module may fail in these ways because a process of one of its containers was killed. */
const OOM_SYMPTOMS: ReadonlySet<string> = new Set([
  'MODULE_SERVICE',
  'MODULE_SIGNAL',
  'MODULE_TIMEOUT',
]);

/** Head of a command's `start` message. The body is written to SKEIN_PARAMS_FILE unchanged. */
export interface RunHead extends JobHead, ContainersHead {
  readonly command: string;
  readonly env: Readonly<Record<string, string>>;
  readonly services?: readonly ServiceSpec[];
  readonly sandbox?: boolean;
  readonly temporaryHome?: boolean;
}

/** Starts the process of a job, like `startShell`. */
type StartProcess = (init: ShellInit & { readonly log: OutputLog }) => CommandProcess | undefined;

/**
 * The states of a command. `code` is the reason it is being stopped, or '' if it exited by itself.
 */
type State =
  | { readonly name: 'new' | 'preparing' | 'ended' }
  | { readonly name: 'running' | 'exited' | 'settling'; readonly process: CommandProcess }
  | {
      readonly name: 'stopping' | 'killing' | 'killed';
      readonly process: CommandProcess;
      readonly code: ErrorCode;
    }
  | { readonly name: 'lingering'; readonly process: CommandProcess; readonly code: ErrorCode | '' };

interface Interruption {
  readonly waits: boolean;
  readonly hasHappened: Promise<boolean>;
}

export class CommandJob implements Job {
  readonly id: number;
  readonly exclusive: boolean;
  readonly #tools: CommandTools;
  readonly #startProcess: StartProcess;
  readonly #head: RunHead;
  readonly #log: OutputLog;
  readonly #files: JobFiles;
  readonly #services: Services | undefined;
  readonly #enclosure: Enclosure | undefined;
  readonly #startedAt = performance.now();
  /**
   * When the command started, as returned by `SupervisorDirectory.ensure`. It is used to detect
   * later disk problems.
   */
  #madeAt = 0;
  #state: State = { name: 'new' };
  /** The timers of the current state. Every transition clears them. */
  #timers: NodeJS.Timeout[] = [];
  #timeout: NodeJS.Timeout | undefined;
  /** Whether the command has handled SIGTERM, and all its processes have exited in time. */
  #isOrderly = false;
  /** Whether a stop signal explains the command's exit, and whether that answer takes time. */
  #interruption: Interruption | undefined;

  constructor(id: number, head: RunHead, tools: CommandTools, start: StartProcess = startShell) {
    this.id = id;
    this.#startProcess = start;
    this.exclusive = head.exclusive;
    this.#head = head;
    this.#tools = head.gpus === undefined ? tools : { ...tools, gpus: head.gpus };
    this.#log = new OutputLog(
      join(tools.folder, `l${id}`),
      (live) => tools.onLive(id, live),
      logSizes,
      jobMaskOf(head.secrets),
    );
    this.#files = new JobFiles(id, head, tools);
    const { services: specs, graceMs = tools.init.graceMs } = head;
    this.#services =
      specs && new Services({ id, head, specs, graceMs, log: this.#log, tools: this.#tools });
    this.#enclosure = this.#createEnclosure();
  }

  #createEnclosure(): Enclosure | undefined {
    const { container: request, gpus, effectful } = this.#head;
    if (request === undefined) return undefined;
    return new Container({
      request,
      mark: this.#mark,
      sharesFiles: true,
      network: () => hostNetwork(request, this.#services?.hosts ?? []),
      gpus,
      isEffectful: effectful,
      tools: this.#tools,
    });
  }

  get #mark(): string {
    const { scope, boot } = this.#tools.init;
    return `${scope}/${boot}-${this.id}`;
  }

  get otherGroups(): readonly number[] {
    return [...(this.#services?.groups ?? []), ...(this.#process?.groups ?? [])];
  }

  /** The ID of the command's process group, or undefined before it starts and after it ends. */
  get processGroup(): number | undefined {
    return this.#process?.pid;
  }

  get #process(): CommandProcess | undefined {
    return 'process' in this.#state ? this.#state.process : undefined;
  }

  /** Reports the content of the command's SKEIN_PROGRESS file if it has changed. */
  async readProgress(): Promise<void> {
    const progress = await this.#process?.readProgress();
    if (progress !== undefined && this.#state.name !== 'ended')
      this.#tools.onProgress(this.id, progress);
  }

  /**
   * Starts the job. Unless it has to wait for a hook or a launcher, the command is spawned before
   * this method returns.
   * @param params The run's parameters as JSON text.
   */
  start(params: string): void {
    this.#become({ name: 'preparing' }, 'new');
    const { timeoutMs } = this.#head;
    if (timeoutMs > 0)
      this.#timeout = setTimeout(
        () => this.cancel('grace', 'MODULE_TIMEOUT'),
        Math.min(timeoutMs, TIMER_MS_MAX),
      );
    try {
      this.#madeAt = this.#tools.root.ensure();
      const folder = this.#files.make(params);
      if (this.#files.needsPreparing || this.#hasCompanions) void this.#place(folder);
      else void this.#runWhenReady(folder, {});
    } catch (error) {
      this.#onStartFailed(error);
    }
  }

  /** Whether the job has services or an enclosure, which take time to start and to stop. */
  get #hasCompanions(): boolean {
    return this.#services !== undefined || this.#enclosure !== undefined;
  }

  /** Ends the enclosure, the services, and what is left in the cgroup. It may be called repeatedly. */
  async #stopCompanions(): Promise<void> {
    if (this.#enclosure !== undefined) await this.#enclosure.close();
    await this.#services?.stop();
    await this.#tools.cgroup?.kill();
  }

  async #place(folder: ExecutionDirectory): Promise<void> {
    try {
      const variables = await this.#files.beforeStart(this.#log);
      const ports = await this.#services?.start(folder, { ...this.#envIn(folder), ...variables });
      if (this.#state.name === 'preparing') await this.#enclosure?.open(folder);
      await this.#runWhenReady(folder, { ...variables, ...ports });
    } catch (error) {
      if (isSkeinError(error, 'MODULE_SERVICE')) await this.#onServiceFailed(error.message);
      else this.#onStartFailed(error);
    }
  }

  #envIn({ path }: ExecutionDirectory): RunHead['env'] {
    const usual = executionDirectoryPath(this.#tools.folder, this.id);
    return withMovedPaths(this.#head.env, usual, path);
  }

  async #onServiceFailed(message: string): Promise<void> {
    await Promise.all([this.#services?.stop(), this.#checkInterruption().hasHappened]);
    if (this.#state.name !== 'preparing') return;
    const verdict = await verdictOnService(
      {
        head: this.#head,
        files: this.#files,
        madeAt: this.#madeAt,
        tools: this.#tools,
      },
      message,
    );
    if (this.#state.name === 'preparing') this.#end(verdict);
  }

  /** Waits for a launcher if necessary, and runs the command unless the job has ended by then. */
  async #runWhenReady(folder: ExecutionDirectory, places: RunHead['env']): Promise<void> {
    try {
      while (this.#state.name === 'preparing') {
        const pending = prepareShell(this.#enclosure, this.#tools);
        if (pending === undefined) return this.#run(folder, places);
        await pending;
      }
    } catch (error) {
      this.#onStartFailed(error);
    }
  }

  /**
   * Spawns the command and enters the `running` state.
   * @param places The environment variables that the hooks returned.
   */
  #run(folder: ExecutionDirectory, places: Readonly<Record<string, string>>): void {
    const process = this.#startProcess({
      command: this.#services?.command() ?? this.#head.command,
      program: this.#head.program,
      folder,
      env: { ...this.#envIn(folder), ...places },
      mark: this.#mark,
      enclosure: this.#enclosure,
      log: this.#log,
      tools: this.#tools,
      onStartFailed: (error) => this.#onStartFailed(error),
      onExit: () => this.#onExit(),
      onOutputEnd: () => this.#onOutputEnd(),
    });
    if (process !== undefined) this.#become({ name: 'running', process }, 'preparing');
  }

  /**
   * Ends the job with the error that prevented its start, unless the job is cancelled or
   * interrupted in the meantime.
   */
  #onStartFailed(error: unknown): void {
    void this.#checkInterruption().hasHappened.then(() => {
      if (this.#state.name === 'preparing') this.#end(notStarted(error));
    });
  }

  /** Call this as soon as the command or its preparation has ended. */
  #checkInterruption(wasKilled = false): Interruption {
    const startedAt = this.#startedAt;
    const hasCheckpoint = this.#head.checkpoint !== undefined;
    const waits = awaitsSignal({ startedAt, hasCheckpoint, wasKilled });
    return { waits, hasHappened: this.#tools.signals.interrupted(startedAt, waits) };
  }

  interrupt(): void {
    const state = this.#state;
    if (state.name === 'preparing') this.cancel('grace', 'NODE_STOPPING');
    else if (state.name === 'running') this.#stopInterrupted(state.process);
  }

  #stopInterrupted(process: CommandProcess): void {
    const code = 'NODE_STOPPING';
    this.#become({ name: 'stopping', process, code }, 'running', 'exited');
    this.#after(this.#graceMs, () => this.#signalAndKill(process, code));
    if (process.running) process.interrupt?.();
    else this.#awaitGroup(process, code);
  }

  get #graceMs(): number {
    return this.#head.graceMs ?? this.#tools.init.graceMs;
  }

  cancel(mode: CancelMode, code: ErrorCode): void {
    if (mode === 'now') this.#services?.kill();
    const state = this.#state;
    switch (state.name) {
      case 'new':
      case 'preparing':
        return this.#end(this.#stopped(code));
      case 'running':
        // Windows has no SIGTERM, so a grace period would only delay the kill.
        if (mode === 'now' || process.platform === 'win32') void this.#kill(state.process, code);
        else this.#terminate(state.process, code);
        return;
      case 'stopping':
        if (mode === 'now') void this.#kill(state.process, state.code);
        return;
      case 'killing':
      case 'killed':
      case 'lingering':
      case 'ended':
        return;
      case 'exited':
        if (mode === 'now') state.process.killGroup();
        return this.#files.hurry();
      case 'settling':
        return this.#files.hurry();
      default:
        return unreachable(state);
    }
  }

  /** Sends SIGTERM, enters the `stopping` state and starts the grace period. */
  #terminate(process: CommandProcess, code: ErrorCode): void {
    this.#become({ name: 'stopping', process, code }, 'running');
    this.#signalAndKill(process, code);
  }

  #signalAndKill(process: CommandProcess, code: ErrorCode): void {
    process.terminate();
    this.#after(this.#graceMs, () => void this.#kill(process, code));
  }

  /**
   * Sends SIGKILL to the process tree. The next state is `lingering` if the shell has exited by
   * then, and `killed` otherwise.
   */
  async #kill(process: CommandProcess, code: ErrorCode): Promise<void> {
    this.#become({ name: 'killing', process, code }, 'running', 'stopping');
    // Services share the cgroup, and have a grace period of their own.
    const cgroup = this.#services === undefined ? this.#tools.cgroup : undefined;
    await Promise.all([cgroup?.kill(), process.killTree(), this.#enclosure?.close()]);
    if (!process.running) return this.#linger(process, code);
    this.#become({ name: 'killed', process, code }, 'killing');
    const { message } = this.#stopped(code);
    this.#after(KILL_WAIT_MS, () =>
      this.#end({ code, message: `${message}; its process did not exit even after SIGKILL` }),
    );
  }

  #onExit(): void {
    const state = this.#state;
    if (state.name === 'running') {
      this.#interruption = this.#checkInterruption(seemsKilled(state.process));
      this.#linger(state.process, '');
    } else if (state.name === 'killed') this.#linger(state.process, state.code);
    else if (state.name === 'stopping') this.#awaitGroup(state.process, state.code);
  }

  /**
   * Waits for the process group to empty. The shell dies of SIGTERM at once, but its children get
   * the rest of the grace period.
   */
  #awaitGroup(process: CommandProcess, code: ErrorCode, polls = 0): void {
    if (!process.groupLives) {
      this.#isOrderly = this.#hasHandledSignal(process);
      return void this.#kill(process, code);
    }
    const pollMs = backoffMs(GROUP_POLL_MS, GROUP_POLL_MAX_MS, polls);
    this.#after(pollMs, () => this.#awaitGroup(process, code, polls + 1));
  }

  #hasHandledSignal(process: CommandProcess): boolean {
    const { code, signal, error } = process.exit;
    // Any other code may come from a wrapper whose child the signal has killed.
    if (!this.#tools.signals.receivedSince(this.#startedAt)) return code === 0;
    // A sandbox or a container reports the death of its shell as an exit code.
    const hidesSignal = this.#head.sandbox === true || this.#enclosure !== undefined;
    if (hidesSignal && seemsKilled(process)) return false;
    return signal === null && (error ?? process.failedStep?.error) === undefined;
  }

  /** Enters the `lingering` state, in which the job reads the output that is still in the pipe. */
  #linger(process: CommandProcess, code: ErrorCode | ''): void {
    this.#become({ name: 'lingering', process, code }, 'running', 'killing', 'killed');
    if (process.outputEnded) this.#onOutputEnd();
    else this.#awaitOutput();
  }

  /**
   * Waits a bounded time for the rest of the output, because a process that left the group may keep
   * the pipe open forever.
   */
  #awaitOutput(): void {
    this.#after(LINGER_MS, () => (this.#log.full ? this.#awaitOutput() : this.#onOutputEnd()));
  }

  /**
   * Handles the end of the command's output. In the `lingering` state, this determines the result
   * and ends the job. Other states ignore it, because a command may close its output long before it
   * exits.
   */
  #onOutputEnd(): void {
    const state = this.#state;
    if (state.name !== 'lingering') return;
    // A step that failed decides the result, even if a later step then ran into the timeout.
    const failedFirst =
      state.code === 'MODULE_TIMEOUT' && state.process.failedStep?.wasCancelled === false;
    if (state.code === '' || failedFirst) void this.#settle(state.process);
    else if (state.code === 'MODULE_TIMEOUT' || this.#files.hasAfterStop(state.code))
      void this.#settleStopped(state.process, state.code);
    else this.#end(this.#stopped(state.code));
  }

  /**
   * Ends a command that was stopped, once its hooks have run. After a timeout, those include the
   * `afterExit` hooks, as for any failed command.
   */
  async #settleStopped(process: CommandProcess, code: ErrorCode): Promise<void> {
    this.#become({ name: 'settling', process }, 'lingering');
    await this.#stopCompanions();
    await this.#files.afterStop(code, this.#isOrderly, this.#log);
    const taken = code === 'MODULE_TIMEOUT' ? await this.#files.afterFailure() : [];
    this.#end({ ...this.#stopped(code), taken });
  }

  /** A module ends with its command, so this kills any background processes that it left. */
  async #endLeftovers(process: CommandProcess): Promise<void> {
    process.killGroup();
    const mayHaveDaemons = this.#tools.cgroup !== undefined && !process.exit.isAlone;
    if (this.#hasCompanions || mayHaveDaemons) await this.#stopCompanions();
  }

  /** Ends a command that exited by itself, after determining its result. */
  async #settle(process: CommandProcess): Promise<void> {
    this.#become({ name: 'exited', process }, 'lingering');
    const { code, error, isAlone } = process.exit;
    // If the shell was interrupted, its children may still be writing the checkpoint.
    const mayBeSaving = this.#head.checkpoint !== undefined && !isAlone && process.groupLives;
    if (!mayBeSaving) {
      await this.#endLeftovers(process);
      const hasSucceeded = code === 0 && process.failedStep === undefined;
      if (this.#interruption?.waits === true) this.#tools.onExited?.(this.id, { hasSucceeded });
    }
    if (await this.#interruption?.hasHappened) return this.#stopInterrupted(process);
    this.#become({ name: 'settling', process }, 'exited');
    if (mayBeSaving) await this.#endLeftovers(process);
    if (error !== undefined) return this.#end(notStarted(error));
    const verdict = await verdictOn({
      exit: process.exit,
      memory: process.memory,
      head: this.#head,
      image: this.#head.container?.image,
      cause: this.#head.env[FAILURE_CAUSE],
      files: this.#files,
      printed: () => this.#tailOf(process),
      error: this.#engineFailure(process) ?? this.#memoryFailure ?? process.failedStep?.error,
      madeAt: this.#madeAt,
      tools: this.#tools,
    });
    this.#end(verdict);
  }

  /** Returns the error for a command that failed after the node's container engine had died. */
  #engineFailure({ exit }: CommandProcess): SkeinError | undefined {
    if (exit.code === 0 || this.#head.effectful) return undefined;
    return this.#lossWith('NODE_EXHAUSTED');
  }

  /** The error of a container that ran out of memory. It is known once the containers have ended. */
  get #memoryFailure(): SkeinError | undefined {
    return this.#lossWith('MODULE_MEMORY');
  }

  #lossWith(code: ErrorCode): SkeinError | undefined {
    const losses = [this.#enclosure?.loss, ...(this.#services?.losses ?? [])];
    return losses.find((loss) => loss?.code === code);
  }

  /** Ends the job, and reports its result once its services have stopped and its GPUs are free. */
  #end(verdict: Verdict): void {
    const process = this.#process;
    this.#become({ name: 'ended' }, 'new', 'preparing', 'killed', 'lingering', 'settling');
    clearTimeout(this.#timeout);
    process?.close();
    const holdsGpus = process !== undefined && (this.#head.gpus?.length ?? 0) > 0;
    if (!this.#hasCompanions && !holdsGpus) return this.#report(process, verdict);
    void this.#stopCompanions()
      .then(() => (holdsGpus ? freeGpus(this.id, process, this.#tools) : undefined))
      .then(() => this.#report(process, verdict));
  }

  #report(process: CommandProcess | undefined, verdict: Verdict): void {
    const { values, taken, remark } = verdict;
    const { code, message } = (OOM_SYMPTOMS.has(verdict.code) && this.#memoryFailure) || verdict;
    const began = process !== undefined && process.exit.error === undefined;
    if (began && !code.startsWith('NODE_')) this.#reportSummary(process);
    if (remark !== undefined) this.#tools.onRemark(this.id, { remark });
    // A requeue with a tail counts against the module, which has not even started here.
    const isBlameless = process === undefined && code === 'NODE_EXHAUSTED' && this.#hasCompanions;
    const head: EndHead = {
      code,
      message,
      ...(code === '' || !process?.failedStep?.name ? {} : { step: process.failedStep.name }),
      exitCode: process?.exit.code ?? null,
      durationMs: performance.now() - this.#startedAt,
      tail: isBlameless ? '' : tailAtEnd(this.#tailOf(process), code, message, began),
      ...this.#usage(process),
      ...this.#files.keepIfFailed(code),
    };
    this.#tools.cgroup?.remove();
    if (process?.failedStep !== undefined && head.tail !== this.#log.tail.text())
      this.#log.requireFile();
    // Dependents that run after a failure get the values that the command had set by then.
    const body = values ?? (began ? valuesAfterFailure(this.#files.output) : '{}');
    endWithLog(this.id, this.#log, JSON.stringify(head), body, this.#tools.onEnd, taken);
    const mayReuse = head.durationMs < BRIEF_MS || this.#head.program !== undefined;
    const isClean = code === '' && mayReuse && !this.#hasCompanions;
    this.#files.end(isClean && process?.exit.isAlone === true && process.outputEnded);
  }

  #reportSummary({ summaries = [] }: CommandProcess): void {
    const files = [{ path: this.#files.summary }, ...summaries];
    const { text, problems } = readSummary(files, this.#log.mask);
    for (const problem of problems) this.#log.append(Buffer.from(`skein: ${problem}\n`));
    if (problems[0] !== undefined) this.#tools.onRemark(this.id, { remark: problems[0] });
    if (text !== '') this.#tools.onSummary(this.id, { text });
  }

  #usage(process: CommandProcess | undefined): Usage {
    const enclosed = this.#enclosure?.usage;
    if (enclosed !== undefined && this.#services === undefined) return enclosed;
    const peak = (process?.memory.peak ?? 0) + (this.#services?.memoryPeak ?? 0);
    // The processes of a container are not in the job's cgroup.
    const hasContainers = (this.#head.container ?? this.#head.serviceContainers) !== undefined;
    return (hasContainers ? undefined : this.#tools.cgroup?.usage(peak)) ?? memoryOf({ peak });
  }

  /** Returns the last lines of the step that failed, or else of the whole log. */
  #tailOf(process: CommandProcess | undefined): string {
    return process?.failedStep?.tail ?? this.#log.tail.text();
  }

  #stopped(code: ErrorCode): Verdict {
    const message = stopMessage(code, this.#head);
    // A shell retries a refused fork, so a module at its process limit may hang.
    const cgroup = code === 'MODULE_TIMEOUT' ? this.#tools.cgroup : undefined;
    return { code, message: cgroup?.withProcessLimit(message) ?? message };
  }

  /** Performs a state transition, asserting that the current state is one of `from`. */
  #become(next: State, ...from: readonly State['name'][]): void {
    const { name } = this.#state;
    assert(from.includes(name), `invalid command transition from ${name} to ${next.name}`);
    for (const timer of this.#timers.splice(0)) clearTimeout(timer);
    this.#state = next;
  }

  /** Calls back after a delay, unless the state has changed by then. */
  #after(delayMs: number, callback: () => void): void {
    this.#timers.push(setTimeout(callback, Math.min(delayMs, TIMER_MS_MAX)));
  }
}

/** Whether a stop signal may have killed the command, or the client of its container. */
function seemsKilled({ exit, failedStep }: CommandProcess): boolean {
  const code = exit.error === undefined ? failedStep?.error?.code : codeOfError(exit.error);
  return code === 'MODULE_SIGNAL' || endedByStopSignal(exit.signal, exit.code);
}

function notStarted(error: unknown): Verdict {
  return { code: codeOfError(error), message: messageOfError(error) };
}
