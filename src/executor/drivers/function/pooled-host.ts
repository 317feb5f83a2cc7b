/**
 * The supervisor's handle on one pooled process. It starts the process, gives it one job at a time,
 * and kills it with all its descendants. The next jobs of a stream are sent ahead.
 */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { isDeepStrictEqual } from 'node:util';
import { tryOr, type ErrorCode } from '../../../errors.ts';
import { isRecord } from '../../../records/json.ts';
import type { CallJob, JobHost, OutputSource } from './call-job.ts';
import type { Language } from './language.ts';
import type { CallHead } from './messages.ts';
import { activation } from '../../hooks/packages.ts';
import { gpuKeysOf, withGpus } from '../../shared/gpus.ts';
import { killQuietly } from '../../process/process-killer.ts';
import { treeOf, type JobTools } from '../job.ts';
import type { SecretMask } from '../../shared/secret-mask.ts';
import { clipText } from '../../shared/tail.ts';
import {
  ERROR_MESSAGE_BYTES_MAX,
  HOST_EXECUTIONS_MAX,
  HOST_LINE_LENGTH_MAX,
  KILL_WAIT_MS,
} from '../../shared/limits.ts';
import { LineReader, LineWriter } from '../../shared/lines.ts';
import type { Line } from '../../shared/lines.ts';
import type { Cgroup } from '../../process/cgroups/cgroup.ts';
import { CallMeter } from './call-meter.ts';
import { HostInput, withoutReadAhead } from './host-input.ts';
import { SENT_CALLS_MAX, SentCalls } from './streams/sent-calls.ts';
import { IdleVictim } from './idle-victim.ts';
import { MARKER_VARIABLE } from '../../shared/messages.ts';
import type { Progress } from '../../../ports/executor.ts';
import { codeOfError, messageOfError } from '../../shared/node-condition.ts';
import { killGpuUsers } from '../../process/kill-gpu-users.ts';
import { OutputPipe } from '../../process/output-pipe.ts';
import { progressOf } from '../../workdir/progress-file.ts';
import type { TreeQuery } from '../../process/process-table.ts';
import { STOP_SIGNALS } from '../../process/stop-signals.ts';
import { ChildWaits, WAIT_FILE_VARIABLE } from './child-waits.ts';
import { makeModuleDirectory, removeModuleTree } from '../../workdir/isolation/hand-over.ts';
import { isOverlayChanged } from '../../process/overlay/changes.ts';
import { inNewOverlay, type OverlayPlan } from '../../process/overlay/program.ts';

/** The minimum interval between two progress reports to the node. */
const PROGRESS_GAP_MS = 100;
/** The Python client starts a function's progress message with this while it waits for a run. */
const WAIT_TAG = '[waits-for:';
/** The number of unhandled errors that one process may write to the node's log. */
const UNHANDLED_NOTES_MAX = 100;
/** While a process has this many calls ahead, the supervisor reads their results in groups. */
const BUSY_STREAM_CALLS_MIN = 4;

/**
 * Whether calls may be sent ahead. A process is `closed` when it starts and after it has lost permits,
 * `opening` during the next ordinary call, and `open` after that.
 */
type Admission = 'closed' | 'opening' | 'open';

export interface HostEvents {
  /** Called when the process has finished a job and can take the next. */
  free(host: PooledHost): void;
  /** Called when a task has thrown or timed out, before its job ends. */
  taskFailed(task: string): void;
  /** Called when the process has exited. */
  gone(host: PooledHost): void;
}

export class PooledHost implements JobHost {
  /** The `poolKey` of the jobs that this process may run. */
  readonly poolKey: string;
  /**
   * The process's name, such as `h3`. It is also the name of its directory and the suffix of its
   * SKEIN_EXECUTION value.
   */
  readonly name: string;
  readonly #tools: JobTools;
  readonly #language: Language;
  readonly #events: HostEvents;
  readonly #folder: string;
  /** The process's private view of its `packages`. */
  #overlay: OverlayPlan | undefined;
  readonly #childWaits: ChildWaits;
  #writer: LineWriter | undefined;
  readonly #input = new HostInput((line) => this.#onLine(line));
  #pipe: OutputPipe | undefined;
  /**
   * The creation time of the supervisor's directory, as recorded when this process started.
   * `directoryLost` uses it to detect that the directory was recreated.
   */
  readonly #made: number;
  #pid: number | undefined;
  #tree: TreeQuery;
  #cgroup: Cgroup | undefined;
  #meter: CallMeter | undefined;
  #victim: IdleVictim | undefined;
  #job: CallJob | undefined;
  /** The job that the output in the pipe belongs to. With calls ahead, it may be a later one. */
  #printingJob: CallJob | undefined;
  /** It is created for the first call that is sent ahead. */
  #ahead: SentCalls<CallJob> | undefined;
  #admission: Admission = 'closed';
  /** Whether the pool knows that the process has no job. */
  #isFreed = false;
  /** Whether the process must not run another function. */
  #spent = false;
  /** The latest `progress` message, if it has not been forwarded yet. */
  #progress: Line | undefined;
  #progressTimer: NodeJS.Timeout | undefined;
  /** The head of the current job's `written` message, if there was one. */
  #written: string | undefined;
  /** Whether the current job has sent `touched` or `written`. */
  #isTouched = false;
  #dying = false;
  /** Set while the process runs its shutdown hooks. */
  #shutdownTimer: NodeJS.Timeout | undefined;
  #killed: Promise<boolean> | undefined;
  /** Whether the process has exited, and its last results are being read. */
  #isExiting = false;
  #exited = false;
  #waitingJobId: number | undefined;
  #whyKilled = '';
  /** The mask for the secrets that all of this process's jobs share. */
  #mask: SecretMask | undefined;
  #unhandledNotes = 0;
  /** The key of the shared values that the process has. */
  #needsKey: string | undefined;
  /**
   * The first call's `ProcessVariables.perCall`. Once the bundle has loaded, these are the values that
   * it has read outside its functions.
   */
  #loadedValues: (readonly [name: string, digest: unknown])[] = [];
  /** The tasks that have run in this process. */
  readonly tasks = new Set<string>();
  /** Whether the process gets no more jobs. It ends as any idle one, so background work can finish. */
  isRetired = false;
  /** The devices that the process was given, as `gpuKeysOf` names them. */
  gpus: readonly string[] = [];
  executions = 0;
  /** When the process was given its latest job. */
  busySince = 0;
  idleSince = 0;
  /**
   * When the process finished its first job, or 0 before that. The pool measures from this time how
   * long the process has served its bundle.
   */
  turnSince = 0;

  constructor(
    name: string,
    poolKey: string,
    tools: JobTools,
    language: Language,
    events: HostEvents,
  ) {
    this.#language = language;
    this.name = name;
    this.poolKey = poolKey;
    this.#tools = tools;
    this.#events = events;
    this.#folder = join(tools.folder, name);
    // A file inside the directory would count as one that the function has left behind.
    this.#childWaits = new ChildWaits(`${this.#folder}.wait`);
    this.#made = tools.root.made;
    this.#tree = treeOf(undefined, this.#mark);
  }

  get #mark(): string {
    return `${this.#tools.init.scope}/${this.#tools.init.boot}-${this.name}`;
  }

  get usable(): boolean {
    return !this.#dying && !this.#isExiting && !this.#exited && this.#shutdownTimer === undefined;
  }

  /**
   * Whether another program has deleted the process's directory. Such a process cannot write files,
   * so it gets no more jobs.
   */
  get directoryLost(): boolean {
    return this.#made !== this.#tools.root.made;
  }

  /** Whether the function is waiting for a nested run, which may need a process of this pool. */
  get waitsForRun(): boolean {
    return this.#job !== undefined && this.#job.id === this.#waitingJobId;
  }

  get busy(): boolean {
    return this.#job !== undefined || (this.#ahead?.size ?? 0) > 0;
  }

  get takesCallsAhead(): boolean {
    return this.#admission === 'open' && this.usable && this.#pipe?.path !== undefined;
  }

  /** Whether calls have been sent ahead since the latest ordinary one. */
  isStreaming = false;

  runs(job: CallJob): boolean {
    return this.#job === job;
  }

  /** Whether a job was sent ahead, has not started, and has not been taken back. */
  hasAhead(job: CallJob): boolean {
    return this.#ahead?.has(job) === true;
  }

  /** Whether the bundle was loaded as it would be for this job. */
  isLoadedFor({ poolKey, head }: CallJob): boolean {
    return (
      poolKey === this.poolKey &&
      this.#loadedValues.every(
        ([name, digest]) => head.processVariables?.perCall?.[name] === digest,
      )
    );
  }

  isLoadedLike(other: PooledHost): boolean {
    return (
      other.poolKey === this.poolKey && isDeepStrictEqual(other.#loadedValues, this.#loadedValues)
    );
  }

  /** Starts the process, which loads `bundleFile`. Throws if the system cannot create it. */
  start(head: CallHead, bundleFile: string): void {
    withoutReadAhead(() => this.#spawn(head, bundleFile));
  }

  #spawn(head: CallHead, bundleFile: string): void {
    const program = this.#language.programOf(head, bundleFile, this.#tools.init);
    this.gpus = gpuKeysOf(head.gpus);
    this.#loadedValues = Object.entries(head.processVariables?.perCall ?? {});
    makeModuleDirectory(this.#folder, 0o700);
    const { overlay: kind, prefix: shared = '' } = head.environment ?? {};
    this.#overlay = kind && { kind, shared, directory: `${this.#folder}.overlay` };
    this.#childWaits.open();
    this.#pipe = new OutputPipe(
      this.#tools.pipes,
      (bytes) => (this.#ahead === undefined ? this.#onPipe(bytes) : this.#ahead.read(bytes)),
      () => {},
    );
    this.#input.add(this.#pipe);
    let child: ChildProcess | undefined;
    try {
      this.#cgroup = this.#tools.cgroups?.create(head);
      const start = {
        argv: [program.file, ...program.args],
        cwd: this.#folder,
        env: {
          ...withGpus(program.env, head.gpus),
          ...activation(head, this.#folder, program.env),
          [MARKER_VARIABLE]: this.#mark,
          [WAIT_FILE_VARIABLE]: this.#childWaits.path,
        },
      };
      child = this.#tools.spawner.spawn({
        ...(this.#overlay === undefined ? start : inNewOverlay(start, this.#overlay)),
        cgroup: this.#cgroup,
        stdio: ['ignore', this.#pipe.target, this.#pipe.target, program.channel],
      });
    } finally {
      this.#pipe.attach(child);
      if (child === undefined) this.#cgroup?.remove();
    }
    child.once('error', (error) =>
      this.#onGone(
        codeOfError(error),
        `could not start a process for the function: ${messageOfError(error)}`,
        null,
      ),
    );
    child.once('exit', (code, signal) => this.#afterLastResults(() => this.#onExit(code, signal)));
    this.#pid = child.pid;
    if (child.pid !== undefined) {
      this.#tree = treeOf(child.pid, this.#mark);
      this.#meter = new CallMeter(this.#tools.memory, child.pid, this.#cgroup);
      if (this.#cgroup?.limits?.isDeclared === true) this.#victim = new IdleVictim(child.pid);
    }
    // If file descriptors have run out, `spawn` creates neither a process nor a socket. The child
    // emits `error` shortly afterwards.
    const channel = (child.stdio as readonly unknown[] | undefined)?.[3];
    if (!(channel instanceof Socket)) return;
    this.#input.add(channel);
    this.#writer = new LineWriter(channel);
    const reader = new LineReader(
      HOST_LINE_LENGTH_MAX,
      (line) => this.#input.receive(line),
      () => this.#input.afterOutput(() => this.#onOversizedLine()),
    );
    channel.setEncoding('utf8');
    channel.on('data', (text: string) => reader.push(text));
    channel.on('error', () => channel.destroy());
  }

  run(job: CallJob): void {
    if (this.#admission === 'closed') this.#admission = 'opening';
    this.isStreaming = false;
    this.#isFreed = false;
    this.#printingJob = job;
    this.#noteTask(job);
    this.#begin(job);
    this.#writer?.send('call', job.id, job.headText, this.#contextOf(job));
  }

  /** Sends jobs that are to follow the current one, up to the first that `mayRun` refuses. */
  sendAhead(jobs: readonly CallJob[], mayRun: (job: CallJob) => boolean): void {
    const sent: CallJob[] = [];
    const countMax = Math.min(SENT_CALLS_MAX, HOST_EXECUTIONS_MAX - this.executions);
    for (const job of jobs) {
      const ahead = mayRun(job) ? (this.#ahead ??= this.#openStream()) : undefined;
      if (ahead === undefined || ahead.size + sent.length >= countMax) break;
      this.#noteTask(job);
      this.#writer?.send('ahead', job.id, job.headText, this.#contextOf(job));
      sent.push(job);
    }
    if (sent.length === 0) return;
    this.isStreaming = true;
    this.#ahead!.add(sent);
  }

  /** Returns undefined if the node lacks the resources. The calls are then sent one at a time. */
  #openStream(): SentCalls<CallJob> | undefined {
    const create = (): SentCalls<CallJob> =>
      new SentCalls(this.#tools.pipes, this.#pipe!.path!, {
        output: (bytes) => this.#onPipe(bytes),
        separated: (job) => {
          this.#printingJob = job;
          this.#proceed();
        },
      });
    const ahead = tryOr(create, undefined);
    if (ahead !== undefined) this.#writer?.send('stream', 0, JSON.stringify(ahead.head));
    return ahead;
  }

  /** Makes sure that the calls ahead do not begin, except those whose permits the process has. */
  takeBack(): void {
    if (this.#ahead === undefined || this.#exited) return;
    this.#ahead.takeBack();
    this.#admission = 'closed';
    // The shared values may have been part of a call that the process drops.
    this.#needsKey = undefined;
    process.nextTick(() => this.#proceed());
  }

  /** Starts the next job that was sent ahead, or frees a process that has none. */
  #proceed(): void {
    if (this.#job !== undefined || !this.usable || this.#isFreed) return;
    const next = this.#ahead?.first;
    if (next === undefined) {
      this.#isFreed = true;
      this.#victim?.onIdle();
      this.#events.free(this);
    } else if (this.#ahead!.hasFirstBegun || this.#admission !== 'open') this.#begin(next);
  }

  #noteTask({ head: { task } }: CallJob): void {
    if (task !== undefined) this.tasks.add(task.name);
  }

  #begin(job: CallJob): void {
    this.#ahead?.delete(job);
    this.#job = job;
    this.#mask = job.log.mask;
    this.executions++;
    this.busySince = performance.now();
    this.#isTouched = false;
    this.#victim?.onBusy();
    this.#childWaits.watch((message) =>
      this.#onLine({ kind: 'progress', id: job.id, head: JSON.stringify({ message }), body: '' }),
    );
    if (this.#pid !== undefined) this.#tools.children?.begin(this.#tree, this.#pid);
    job.startOn(this, this.#meter?.begin());
  }

  #contextOf({ context, sharedNeeds, head }: CallJob): string {
    if (sharedNeeds === undefined || head.needsKey === this.#needsKey) return context;
    this.#needsKey = head.needsKey;
    return `{"sharedNeeds":${sharedNeeds},${context.slice(1)}`;
  }

  abort(id: number, code: ErrorCode, message: string): void {
    this.#writer?.send('abort', id, JSON.stringify({ code, message }));
    const { abortSignal } = this.#language;
    if (abortSignal === undefined || this.#pid === undefined || !this.usable) return;
    this.#writer?.flush();
    killQuietly(this.#pid, abortSignal);
  }

  reply({ id, head, body }: Line): void {
    this.#writer?.send('reply', id, head, body);
  }

  /** Ends a process that has no job, and lets it run its shutdown hooks first. */
  shutDown(): void {
    const { shutdownMs } = this.#language;
    if (shutdownMs === undefined || !this.usable) return this.kill();
    this.#shutdownTimer = setTimeout(() => this.kill(), shutdownMs).unref();
    this.#writer?.send('shutdown', 0);
  }

  killCall(id: number): void {
    if (!this.isStreaming) return this.kill();
    // The job's result may be unread, and the process may be running the next one.
    this.#input.afterOutput(() => this.#job?.id === id && this.kill());
  }

  kill(): void {
    if (this.#dying || this.#exited) return;
    this.takeBack();
    this.#dying = true;
    this.#killed = this.#killTree();
    void this.#killed.then(() => {
      // A killed process normally emits `exit`. Give up on one that is stuck in the kernel, or its
      // job would never end.
      setTimeout(
        () =>
          this.#onGone(
            'MODULE_SPAWN',
            "the function's process did not exit even after SIGKILL",
            null,
          ),
        KILL_WAIT_MS,
      ).unref();
    });
  }

  /** Kills the process, and resolves once it and all its descendants are gone. */
  async end(): Promise<void> {
    this.kill();
    await this.#killed;
  }

  async #killTree(): Promise<boolean> {
    const results = await Promise.all([
      this.#cgroup?.kill(),
      this.gpus.length > 0
        ? killGpuUsers(this.#tree, this.#tools)
        : this.#tools.killer.kill(this.#tree),
    ]);
    return !results.includes(false);
  }

  #onLine(line: Line): void {
    if (line.kind === 'unhandled') return this.#noteUnhandled(line.body);
    // Start-up work may read a variable between two calls.
    if (line.kind === 'loaded') return this.#onLoaded(line.body);
    if (this.#dying) return;
    const next = this.#job === undefined ? this.#ahead?.first : undefined;
    // A message can overtake its call's separator, which is in another pipe.
    if (next?.id === line.id) this.#begin(next);
    const job = this.#job;
    if (job === undefined || line.id !== job.id) return;
    if (line.kind === 'end') {
      this.#onEnd(job, line);
    } else if (line.kind === 'group') {
      job.beginGroup();
    } else if (line.kind === 'next') {
      this.#onNext(job, line);
    } else if (line.kind === 'written') {
      this.#written = line.head;
      this.#isTouched = true;
    } else if (line.kind === 'touched') {
      this.#isTouched = true;
    } else if (line.kind === 'interruptible') {
      job.interruptibleBy = new Set(STOP_SIGNALS);
    } else if (line.kind === 'unwatched') {
      const name = STOP_SIGNALS.find((one) => JSON.stringify(one) === line.body);
      if (name !== undefined) job.interruptibleBy.add(name);
    } else if (line.kind === 'children') {
      if (this.#tools.children?.endedWellBefore(this.#tree, job.signalledAt) !== true)
        job.interruptibleBy = new Set(STOP_SIGNALS);
    } else if (line.kind === 'output') {
      this.#output(job, outputOf(line.body), 'channel');
    } else if (line.kind === 'progress') {
      this.#progress = line;
      if (this.#progressTimer === undefined) this.#forwardProgress();
    } else if (line.kind === 'request') {
      this.#tools.onRequest?.(line);
    } else if (line.kind === 'spent') {
      this.#spent = true;
    } else if (line.kind === 'fatal') {
      this.#spent = true;
      this.#onReturned(job, line);
    }
  }

  /** Handles a `loaded` message. User code may have written it, so it can contain anything. */
  #onLoaded(json: string): void {
    const read = tryOr((): unknown => JSON.parse(json), undefined);
    if (isRecord(read)) this.#loadedValues = Object.entries(read);
    // The process stops taking calls ahead, because they may need other values.
    if (this.isStreaming) this.takeBack();
  }

  /** Logs an `unhandled` message. User code may have written it, so it can contain anything. */
  #noteUnhandled(json: string): void {
    if (++this.#unhandledNotes > UNHANDLED_NOTES_MAX) return;
    const warning = tryOr((): unknown => JSON.parse(json), undefined);
    if (typeof warning !== 'string') return;
    const text = clipText(warning, ERROR_MESSAGE_BYTES_MAX);
    const message = this.#mask?.message(text) ?? text;
    this.#tools.notify({ level: 'warn', event: 'function-unhandled-error', message });
  }

  #forwardProgress(): void {
    const line = this.#progress;
    this.#progress = undefined;
    this.#progressTimer = undefined;
    if (line === undefined || line.id !== this.#job?.id) return;
    const progress = progressOfLine(line.head);
    this.#waitingJobId = progress.message.startsWith(WAIT_TAG) ? line.id : undefined;
    this.#tools.onProgress(line.id, progress);
    this.#progressTimer = setTimeout(() => this.#forwardProgress(), PROGRESS_GAP_MS).unref();
  }

  #onPipe(bytes: Uint8Array): void {
    if (this.#printingJob !== undefined) this.#output(this.#printingJob, bytes, 'pipe');
  }

  /**
   * Appends to the job's log. If disk writes cannot keep up, reading pauses, so the pipe fills up
   * and the function blocks.
   */
  #output(job: CallJob, bytes: Uint8Array, source: OutputSource): void {
    if (!job.print(bytes, source)) job.log.whenDrained(this.#input.pause());
  }

  #onNext(job: CallJob, line: Line): void {
    if (this.#job !== job || !this.usable) return;
    this.#writer?.send(job.advanceGroup(line.body) ? 'proceed' : 'halt', job.id);
  }

  #onEnd(job: CallJob, line: Line): void {
    const written = this.#written;
    this.#written = undefined;
    if (written === undefined || !job.hasOutputs) return this.#onReturned(job, line);
    job.adoptWritten(this.#folder, written).then(
      // The directory of a dying process is being deleted, so its files may be incomplete.
      () => this.usable && this.#onReturned(job, line),
      (error: unknown) =>
        this.#misbehaved(
          `could not collect the files that the function wrote beside its code: ${messageOfError(error)}`,
        ),
    );
  }

  #onReturned(job: CallJob, line: Line): void {
    if (this.#job !== job) return;
    this.#job = undefined;
    if (this.#printingJob === job) this.#printingJob = undefined;
    if (this.#admission === 'opening') this.#admission = 'open';
    this.#childWaits.stop();
    this.#tools.children?.end(this.#tree);
    this.#meter?.end(false);
    const { task } = job.head;
    if (task !== undefined && job.hasFailed(line.head)) {
      this.#events.taskFailed(task.name);
      // Another task may have caused the failure. See failing-tasks.ts.
      if (this.tasks.size > 1) this.isRetired = true;
    }
    const hasInstalled = this.#overlay !== undefined && isOverlayChanged(this.#overlay);
    if (this.#spent || !job.isPooled || hasInstalled) {
      // The job ends only when its processes are gone, because they may hold a GPU.
      this.kill();
      const end = (): void => job.returned(line.head, line.body);
      return void (this.#killed?.then(end) ?? end());
    }
    job.returned(line.head, line.body, this.#isTouched);
    this.#proceed();
    if ((this.#ahead?.size ?? 0) >= BUSY_STREAM_CALLS_MIN) this.#input.rest();
  }

  #onOversizedLine(): void {
    this.#misbehaved("the function's process sent a message that is too large");
  }

  /** Lets the jobs end that a process had finished when it exited. */
  #afterLastResults(callback: () => void): void {
    if (this.#dying) return callback();
    this.#isExiting = true;
    this.takeBack();
    this.#input.afterOutput(callback);
  }

  #misbehaved(why: string): void {
    this.#whyKilled = why;
    this.kill();
  }

  #onExit(code: number | null, signal: NodeJS.Signals | null): void {
    this.#meter?.end(signal === 'SIGKILL' && this.#killed === undefined);
    this.#victim?.stop();
    this.#killed ??= this.#killTree();
    this.#dying = true;
    // Wait until the function's child processes are gone before ending the job, because the module
    // may be restarted as soon as the job ends.
    void this.#killed.then(() => this.#afterExit(code, signal));
  }

  #afterExit(code: number | null, signal: NodeJS.Signals | null): void {
    if (this.#whyKilled !== '') this.#onGone('MODULE_OUTPUT', this.#whyKilled, null);
    else if (signal !== null)
      this.#onGone('MODULE_SIGNAL', `the function's process was killed by ${signal}`, null);
    else
      this.#onGone(
        'MODULE_EXIT',
        `the function's process exited with exit code ${code ?? -1}`,
        code,
      );
  }

  #onGone(code: ErrorCode, message: string, exitCode: number | null): void {
    if (this.#exited) return;
    this.takeBack();
    this.#exited = true;
    clearTimeout(this.#shutdownTimer);
    this.#childWaits.close();
    this.#tools.children?.end(this.#tree);
    const job = this.#job;
    // The process's last output may still be in the pipe. Waiting for `setImmediate` lets the event
    // loop read it first.
    setImmediate(() => {
      job?.died(code, message, exitCode);
      for (const begun of this.#ahead?.close() ?? []) {
        begun.startOn(this, undefined);
        begun.died(code, message, exitCode);
      }
      this.#pipe?.close();
      this.#cgroup?.remove();
      // The directory may hold a copy of the source files, so it is deleted in the background.
      removeModuleTree(this.#folder).catch(() => {});
      if (this.#overlay !== undefined) removeModuleTree(this.#overlay.directory).catch(() => {});
    });
    this.#job = undefined;
    this.#printingJob = undefined;
    this.#events.gone(this);
  }
}

/** Parses a `progress` message. User code may have written it, so it can contain anything. */
function progressOfLine(json: string): Progress {
  try {
    const { fraction, message } = JSON.parse(json) as { fraction?: unknown; message?: unknown };
    return progressOf(fraction, message);
  } catch {
    return progressOf(null, '');
  }
}

/** Decodes an `output` message. User code may have written it, so it can contain anything. */
function outputOf(json: string): Uint8Array {
  try {
    const text: unknown = JSON.parse(json);
    return Buffer.from(typeof text === 'string' ? text : '', 'base64');
  } catch {
    return Buffer.alloc(0);
  }
}
