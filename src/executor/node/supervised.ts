/**
 * The node's side of the executions that run in the supervisor. It sends start and cancel messages,
 * and builds each outcome from the supervisor's replies.
 */
import { rm } from 'node:fs';
import { availableParallelism } from 'node:os';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import { isExclusive } from '../../core/cell/spec/policy.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import type { Fence } from '../../core/lib/ids.ts';
import { SkeinError, type ErrorCode } from '../../errors.ts';
import type {
  Execution,
  FullDiskReport,
  KeptDirectory,
  Progress,
  SecretValue,
} from '../../ports/executor.ts';
import { SIGNAL_SPREAD_MS } from '../../records/limits.ts';
import { programPath } from '../../programs.ts';
import { failedOutcome, mergeCancels, timesOf, type ActiveExecution } from './active.ts';
import type { ExecutorInit } from './executor-init.ts';
import { emptyOutputs, recordAll, recordCaches, type BlobFileStore } from './files.ts';
import { directorySize } from '../workdir/directory-size.ts';
import { KeptDirectories, keptName } from '../workdir/kept-directories.ts';
import { stopMessage } from '../drivers/job.ts';
import { storeCheckpoint } from './store-checkpoint.ts';
import { GRACE_MS, LAUNCHERS_MAX, POOLED_PER_CORE, SUPERVISOR_IDLE_MS } from '../shared/limits.ts';
import type { Line } from '../shared/lines.ts';
import { isResumable } from '../shared/node-condition.ts';
import { RecentSources } from '../shared/recent-sources.ts';
import { FIXED_PATH } from '../shared/fixed-path.ts';
import { hasFixedPath, systemMonotonicMs } from '../shared/messages.ts';
import type {
  CachedHead,
  CancelHead,
  DeadlineHead,
  ExitedHead,
  DriverHead,
  FilesHead,
  JobHead,
  RemarkHead,
  ServiceHead,
  SummaryHead,
  TakenHead,
} from '../shared/messages.ts';
import { readIndexedLog, readLog, type KeptLog, type LiveLog } from '../process/output-log.ts';
import type { Handle, JobRequest } from '../drivers/driver.ts';
import { CacheCopyList } from './cache-copies.ts';
import { KeptWatch } from './kept-watch.ts';
import { outcomeOfLine, withKeyFacts } from './outcome.ts';
import { storeSummary } from './store-summary.ts';
import { ServiceLogs } from './service-logs.ts';
import { SupervisorLink } from './supervisor-link.ts';
import { WarmGpus } from './warm-gpus.ts';
import { headOf, readsPaths } from './execution-message.ts';
import { cacheHeadsOf, fileListsOf } from './file-sender.ts';
import { executionDirectoryPath } from '../workdir/working-directory.ts';
import { stringify } from '../../core/lib/values/output-values.ts';

/** A supervisor that keeps dying without any work is replaced only this often. */
const IDLE_LOSSES_MAX = 2;

export interface SupervisedEvents {
  /** Called when an execution has ended, successfully or not. */
  readonly ended: (active: ActiveExecution, outcome: Outcome) => void;
  /** Called when a stream has returned an execution. */
  readonly returned: (active: ActiveExecution) => void;
  /** Starts an execution that `park` has postponed. */
  readonly begin: (active: ActiveExecution) => void;
  readonly supervisorStarted: () => void;
}

export class SupervisedExecutions {
  readonly cacheCopies: CacheCopyList;
  readonly #init: ExecutorInit;
  readonly #events: SupervisedEvents;
  readonly #link: SupervisorLink;
  readonly #kept: KeptWatch;
  /** The executions sent to the supervisor, by message ID. */
  readonly #told = new Map<number, ActiveExecution>();
  /** The executions that `park` has postponed. */
  readonly #parked = new Set<ActiveExecution>();
  readonly #warmGpus = new WarmGpus();
  #isStopped = false;
  #sources = new RecentSources<true>();
  #deadline = Number.POSITIVE_INFINITY;
  /** The deadline that the supervisor has. It is not updated while there is no execution. */
  #deadlineSent = Number.POSITIVE_INFINITY;
  /** The supervisors that were lost in a row while they had no executions. */
  #idleLosses = 0;

  constructor(init: ExecutorInit, events: SupervisedEvents) {
    this.#init = init;
    this.#events = events;
    this.#link = new SupervisorLink({
      program: init.supervisorProgram ?? programPath('supervisor'),
      workDir: init.workDir,
      pooledMax: init.maxPooled ?? POOLED_PER_CORE * availableParallelism(),
      pooledWithFreeMemoryMax: init.maxPooledWithFreeMemory,
      launchersMax: Math.min(init.maxLaunchers ?? Infinity, LAUNCHERS_MAX),
      graceMs: init.graceMs ?? GRACE_MS,
      nice: init.nice,
      cgroups: init.cgroups,
      enforcesLimits: init.confinement?.enforcesLimits,
      user: init.confinement?.user,
      consent: init.confinement,
      idleMs: init.supervisorIdleMs ?? SUPERVISOR_IDLE_MS,
      now: () => init.clock.now(),
      onLine: (line) => this.#onLine(line),
      onLost: (why, couldWork) => this.#onSupervisorLost(why, couldWork),
      notify: (note) => init.observer.notify(note),
    });
    this.#kept = new KeptWatch(init.workDir, () => this.#prune());
    this.cacheCopies = new CacheCopyList(
      init.workDir,
      init.confinement?.user,
      () => void this.#prune(),
    );
  }

  /** Makes the supervisor delete what is no longer kept. Returns false if it cannot be started now. */
  #prune(): boolean {
    if (this.#isStopped || !this.prepare()) return false;
    this.#link.send('prune', 0);
    return true;
  }

  /** The supervisor's process ID, or undefined while there is none. */
  get pid(): number | undefined {
    return this.#link.pid;
  }

  get credentials(): readonly SecretValue[] | undefined {
    return this.#link.credentials;
  }

  /** Kills the processes left by an earlier start of this node, and has its directories deleted. */
  async sweep(): Promise<void> {
    const hasDirectories = await this.#link.killOrphans();
    if (hasDirectories && this.#ensure()) this.#link.retireWhenIdle();
    this.#kept.schedule(0);
    this.cacheCopies.load();
  }

  /** Starts the supervisor or keeps it from retiring. Returns false if it cannot be started now. */
  prepare(): boolean {
    this.#link.postponeRetirement();
    return !this.#link.clearing && this.#ensure();
  }

  /** Starts the supervisor if there is none. Returns false if it cannot be started now. */
  #ensure(): boolean {
    if (this.#link.pid !== undefined) return true;
    if (!this.#link.ensure()) return false;
    this.#sources = new RecentSources();
    this.#events.supervisorStarted();
    this.#deadlineSent = Number.POSITIVE_INFINITY;
    return true;
  }

  /**
   * Returns the path under which a module will see the directory of its execution.
   * @throws SkeinError NODE_EXHAUSTED
   */
  folderOf({ id, execution }: ActiveExecution): string {
    if (hasFixedPath(this.#fixedPathOf(execution))) return FIXED_PATH;
    this.requireSupervisor();
    return executionDirectoryPath(this.#link.folder, id);
  }

  #fixedPathOf({ spec }: Execution): Pick<JobHead, 'fixedPath'> {
    const { fixedPath } = this.#init;
    return spec.fixedPath === true && fixedPath !== undefined ? { fixedPath } : {};
  }

  /**
   * Postpones an execution if a dead supervisor's processes are still being killed, or until the
   * warm processes on its GPUs have ended. Returns true if the execution was postponed.
   */
  park(active: ActiveExecution, isSupervised: boolean): boolean {
    const gpus = this.#warmGpus.toFree(active.execution);
    if (this.#link.clearing) {
      if (!isSupervised && gpus.length === 0) return false;
    } else {
      if (gpus.length === 0 || this.#link.pid === undefined) return false;
      this.#link.hold(true);
      this.#link.send('free-gpus', active.id, JSON.stringify(gpus));
    }
    this.#parked.add(active);
    active.handle = this.#handleOf(active);
    return true;
  }

  /** Sends an execution to the supervisor, which must be running. Throws if the message cannot be built. */
  start(active: ActiveExecution, request: JobRequest): Handle {
    const { execution } = active;
    try {
      const { head: files, before } = fileListsOf(execution, () => this.blobStore, this.#sources);
      const head: JobHead = {
        ...request.head,
        ...headOf(execution.spec),
        wholeTimeoutMs: execution.wholeTimeoutMs,
        ...(execution.streams === true && { streams: true }),
        ...(active.outputs === undefined ? {} : { outputs: active.outputs }),
        ...(execution.keepFailed === true && {
          keepAs: keptName(execution.runId, execution.spec.name, execution.module),
        }),
        ...(execution.secrets !== undefined && { secrets: execution.secrets }),
        ...(execution.environment && { environment: execution.environment }),
        ...(readsPaths(execution) && { readsPaths: true }),
        ...(execution.gpus !== undefined && { gpus: execution.gpus }),
        ...(this.#init.confinement?.enforcesLimits === true && {
          cpu: execution.spec.requires.cpu,
          memory: execution.memory ?? execution.spec.requires.memory,
        }),
        ...this.#fixedPathOf(execution),
        ...files,
        ...cacheHeadsOf(execution, () => this.blobStore),
        ...(active.streamed && { stream: active.streamed.stream }),
      };
      this.#send(active, before, head, request.body);
    } catch (error) {
      this.#forget(active);
      throw error;
    }
    active.request = request;
    this.#warmGpus.started(execution);
    return this.#handleOf(active);
  }

  /** Whether the supervisor has been sent this execution, and has not reported its end. */
  has({ id, sendingFiles, recording }: ActiveExecution): boolean {
    return this.#told.has(id) && sendingFiles === undefined && recording === '';
  }

  /** Whether the supervisor with this process ID still takes messages. */
  isAlive(pid: number | undefined): boolean {
    return pid === this.#link.pid && !this.#link.clearing && !this.#isStopped;
  }

  closeStream(stream: number): void {
    this.#link.send('close-stream', stream);
  }

  sendToDriver(head: DriverHead, body?: string): void {
    this.#link.send('driver', 0, JSON.stringify(head), body);
  }

  #handleOf(active: ActiveExecution): Handle {
    return {
      cancel: (mode, code) => this.#cancel(active, { mode, code }),
      progress: () => active.progress,
      readLog: (offset, length, done, indexFrom, service) => {
        const live = service === undefined ? active.live : active.services?.live(service);
        const nothing = (): void => done({ offset, bytes: new Uint8Array(0) });
        if (live === undefined) this.#init.clock.defer(nothing);
        // After a read error, the caller retries later or reads the finished log from its blob.
        else if (indexFrom === undefined) void readLog(live, offset, length).then(done, nothing);
        else void readIndexedLog(live, offset, length, indexFrom).then(done, nothing);
      },
    };
  }

  #cancel(active: ActiveExecution, word: CancelHead): void {
    const { code } = word;
    // The execution has exited and only its log is being stored, so ignore the cancellation. The
    // leader repeats cancellations until it gets a result, and a repeated one must not discard the
    // log.
    if (active.recording === 'output') return;
    // The process has exited and its artifacts are being stored. The supervisor has nothing left to
    // cancel, so the node fails the execution itself.
    if (active.recording === 'files')
      this.#init.clock.defer(
        () => this.#told.has(active.id) && this.#fail(active, code, stopMessage(code)),
      );
    else if (this.#parked.delete(active)) this.#fail(active, code, stopMessage(code));
    // The supervisor has not received this execution yet, so remember the cancellation.
    else if (active.sendingFiles !== undefined)
      active.sendingFiles.stop = mergeCancels(active.sendingFiles.stop, word);
    else this.#link.send('cancel', active.id, JSON.stringify(word));
  }

  keptDirectories(): Promise<KeptDirectory[]> {
    return new KeptDirectories(this.#init.workDir).measure();
  }

  async diskUse(): Promise<Map<Fence, number>> {
    const sizes = Array.from(this.#told.values(), async ({ id, execution }) => {
      const bytes = await directorySize(executionDirectoryPath(this.#link.folder, id), 'own');
      return [execution.fence, bytes] as const;
    });
    return new Map(await Promise.all(sizes));
  }

  /**
   * Whether the fence deadline has passed, after which exclusive modules must not run on this node.
   */
  get fenced(): boolean {
    return this.#init.clock.now() >= this.#deadline;
  }

  setFenceDeadline(monotonicMs: number): void {
    // Once a fence deadline has passed, running exclusive modules are killed. Exclusive modules
    // that are still waiting to start must fail too, even though the deadline is now being
    // extended.
    const passed = this.fenced;
    this.#deadline = monotonicMs;
    for (const active of this.#parked) {
      if (passed && isExclusive(active.execution.spec) && this.#parked.delete(active))
        this.#fail(active, 'MODULE_FENCED', stopMessage('MODULE_FENCED'));
    }
    // The supervisor does not yet have executions whose file lists are still being sent, so it
    // cannot kill them at the deadline. Cancel the exclusive ones here.
    for (const { sendingFiles: telling, execution } of this.#told.values())
      if (passed && telling !== undefined && isExclusive(execution.spec))
        telling.stop = mergeCancels(telling.stop, { mode: 'now', code: 'MODULE_FENCED' });
    if (this.#link.pid !== undefined && this.#told.size > 0) this.#sendDeadline();
  }

  /** Kills all supervised executions and stops the supervisor. */
  stopAll(done: () => void): void {
    this.#isStopped = true;
    this.#kept.stop();
    this.#link.stop(() => {
      for (const active of [...this.#told.values(), ...this.#parked])
        this.#fail(active, 'NODE_STOPPING', stopMessage('NODE_STOPPING'));
      this.#parked.clear();
      done();
    });
  }

  // ── Messages to the supervisor ──

  /** Sends the `files` messages in `before`, one per turn of the event loop, and then `start`. */
  #send(active: ActiveExecution, before: Iterator<FilesHead>, head: JobHead, body: string): void {
    const { id } = active;
    this.#told.set(id, active);
    this.cacheCopies.started(id, active.execution);
    this.#link.hold(true);
    if (this.#deadlineSent !== this.#deadline) this.#sendDeadline();
    const next = (): void => {
      // Stop sending if the execution has failed in the meantime because the supervisor died.
      if (this.#told.get(id) !== active) return;
      const { done, value } = before.next();
      if (done !== true) {
        active.sendingFiles ??= { stop: '' };
        this.#link.send('files', id, JSON.stringify(value));
        return void this.#init.clock.setTimer(0, next);
      }
      const stop = active.sendingFiles?.stop ?? '';
      active.sendingFiles = undefined;
      this.#link.send(
        'start',
        id,
        head.driver === 'steps' ? stringify(head) : JSON.stringify(head),
        body,
      );
      if (stop !== '') this.#link.send('cancel', id, JSON.stringify(stop));
    };
    next();
  }

  #sendDeadline(): void {
    this.#deadlineSent = this.#deadline;
    const head: DeadlineHead = {
      remainingMs: Math.min(this.#deadline - this.#init.clock.now(), Number.MAX_SAFE_INTEGER),
      sentAtMs: systemMonotonicMs(),
    };
    this.#link.send('deadline', 0, JSON.stringify(head));
  }

  requireSupervisor(): void {
    if (!this.#ensure()) throw new SkeinError('NODE_EXHAUSTED', this.#link.problem);
  }

  get blobStore(): BlobFileStore {
    if (this.#init.files === undefined)
      throw new Error('this node has no blob store, so it cannot run modules with files');
    return this.#init.files;
  }

  // ── Messages from the supervisor ──

  #onLine(line: Line): void {
    if (line.kind === 'ready') {
      this.#init.observer.notify({
        level: 'debug',
        event: 'supervisor-ready',
        message: 'the process supervisor is ready',
        data: { pid: this.#link.pid },
      });
      return;
    }
    if (line.kind === 'gpus-freed') return this.#onGpusFreed(line.id);
    const active = this.#told.get(line.id);
    if (line.kind === 'checkpoint') return this.#keep(line, active);
    if (active === undefined) return;
    if (line.kind === 'begun') active.streamed?.begun();
    else if (line.kind === 'returned') this.#onReturned(active);
    else if (line.kind === 'progress') active.progress = JSON.parse(line.head) as Progress;
    else if (line.kind === 'log') active.live = JSON.parse(line.head) as LiveLog;
    else if (line.kind === 'taken')
      active.taken.push(...(JSON.parse(line.head) as TakenHead).files);
    else if (line.kind === 'cached') active.cached.push(JSON.parse(line.head) as CachedHead);
    else if (line.kind === 'kept') active.kept = this.#takenLog(JSON.parse(line.head) as KeptLog);
    else if (line.kind === 'index') active.logIndex = JSON.parse(line.head) as string;
    else if (line.kind === 'service') this.#onService(active, JSON.parse(line.head) as ServiceHead);
    else if (line.kind === 'remark')
      addRemark(active, (JSON.parse(line.head) as RemarkHead).remark);
    else if (line.kind === 'full-disk')
      active.execution.onFullDisk?.(JSON.parse(line.head) as FullDiskReport);
    else if (line.kind === 'summary' && this.#init.files !== undefined)
      active.summary = (JSON.parse(line.head) as SummaryHead).text;
    else if (line.kind === 'absent') active.request?.onAbsent?.();
    else if (line.kind === 'request') void this.#answer(active, line);
    else if (line.kind === 'exited') this.#onExited(active, JSON.parse(line.head) as ExitedHead);
    else if (line.kind === 'end') this.#onEnd(active, line);
  }

  async #answer({ request }: ActiveExecution, { id, head, body }: Line): Promise<void> {
    const hasEnded = (): boolean => !this.#told.has(id);
    const reply = await request?.onRequest?.(body, hasEnded);
    if (reply !== undefined && !hasEnded())
      this.#link.send('reply', id, head, JSON.stringify(reply));
  }

  #onReturned(active: ActiveExecution): void {
    this.#forget(active);
    active.request?.onEnd?.();
    this.#events.returned(active);
  }

  #onExited(active: ActiveExecution, { hasSucceeded }: ExitedHead): void {
    active.waitingSince = this.#init.clock.now();
    // The next module would miss the caches that this one has yet to pack, and their stable path.
    if ((active.execution.caches?.length ?? 0) === 0)
      active.exited?.(hasSucceeded ? 'success' : 'failure');
  }

  #onGpusFreed(id: number): void {
    const active = [...this.#parked].find((parked) => parked.id === id);
    if (active === undefined || this.#link.pid === undefined) return;
    this.#parked.delete(active);
    this.#warmGpus.freed(active.execution);
    this.#resume(active);
  }

  #resume(active: ActiveExecution): void {
    this.#events.begin(active);
    this.#releaseIfUnused();
  }

  #onService(active: ActiveExecution, head: ServiceHead): void {
    const { ended, remark } = head;
    if (remark !== undefined) addRemark(active, remark);
    if (this.#init.files !== undefined) (active.services ??= new ServiceLogs()).receive(head);
    else if (ended !== undefined && 'path' in ended) this.#takenLog(ended);
  }

  /**
   * Returns the log file to store. A node without a blob store deletes it and keeps only the tail.
   */
  #takenLog(kept: KeptLog): KeptLog | undefined {
    if (this.#init.files !== undefined) return kept;
    for (const path of [kept.path, kept.indexPath])
      if (path !== undefined) rm(path, { force: true }, () => undefined);
    return undefined;
  }

  #onEnd(active: ActiveExecution, line: Line): void {
    const { clock, observer } = this.#init;
    const { logIndex, waitingSince = Infinity } = active;
    const waitedMs = Math.min(Math.max(0, clock.now() - waitingSince), SIGNAL_SPREAD_MS);
    const reported = withKeyFacts(
      outcomeOfLine(line, timesOf(active, clock, waitedMs)),
      line,
      active.execution,
    );
    const outcome = logIndex === undefined ? reported : { ...reported, logIndex };
    const { outputs } = filesOf(active.execution.spec);
    const { kept, cached, services, summary } = active;
    const withRows = outputs.some(({ table }) => table) ? this.#init.withRows : undefined;
    const hasFiles = outcome.ok ? outputs.length > 0 : active.taken.length > 0;
    const checkpoints = isResumable(outcome.error?.code) ? active.checkpointing : undefined;
    if ((kept ?? services ?? summary ?? checkpoints) === undefined && cached.length === 0) {
      if (!hasFiles) return this.#finish(active, outcome);
      const empty = active.taken.length === 0 && emptyOutputs(outputs, this.blobStore);
      if (empty && withRows === undefined)
        return this.#finish(active, { ...outcome, files: empty });
    }
    // The execution counts as running until its files are stored, so it can be cancelled and its
    // fence cannot be reused.
    active.recording = hasFiles ? 'files' : 'output';
    const caches = recordCaches(active.execution, cached, () => this.blobStore);
    const stored = recordAll(
      outcome,
      active.taken,
      hasFiles ? (active.outputs ?? outputs) : [],
      kept,
      this.blobStore,
      observer,
      active.execution.item !== undefined,
    );
    const files =
      withRows === undefined
        ? stored
        : stored.then((whole) =>
            whole.ok ? withRows(whole, outputs, (cid) => this.blobStore.pathOf(cid)) : whole,
          );
    const logs = services?.record(files, this.blobStore, observer) ?? files;
    const all = summary === undefined ? logs : storeSummary(logs, summary, this.blobStore);
    void Promise.all([all, caches, checkpoints]).then(([whole]) => {
      if (!this.#told.has(active.id)) return;
      const { durationMs } = timesOf(active, clock, waitedMs);
      this.#finish(active, hasFiles ? { ...whole, durationMs } : whole);
    });
    active.exited?.();
  }

  /** Stores an execution's checkpoints one at a time, so that the newest is reported last. */
  #keep(line: Line, active: ActiveExecution | undefined): void {
    const stored = active?.checkpointing?.then(() => this.#store(line)) ?? this.#store(line);
    if (active !== undefined) active.checkpointing = stored;
  }

  #store(line: Line): Promise<void> {
    return storeCheckpoint(line, this.#told.get(line.id), {
      shelf: this.#init.files,
      kept: (execution, files) =>
        void (this.#told.get(line.id) === execution && execution.checkpointed?.(files)),
      notify: (note) => this.#init.observer.notify(note),
    });
  }

  #onSupervisorLost(why: string, couldWork: boolean): void {
    // If the supervisor died while starting, it ran no module. That is reported as a lack of
    // resources on the node.
    const code = couldWork ? 'SUPERVISOR_LOST' : 'NODE_EXHAUSTED';
    this.#idleLosses = this.#told.size > 0 ? 0 : this.#idleLosses + 1;
    // An execution that has already exited is unaffected, because its files have left the
    // supervisor's directory.
    for (const active of this.#told.values())
      if (active.recording === '') this.#fail(active, code, why);
    const parked = [...this.#parked];
    this.#parked.clear();
    for (const active of parked) this.#resume(active);
    // Only a new supervisor deletes its files, and no module starts one while they fill the disk.
    if (couldWork && this.#idleLosses <= IDLE_LOSSES_MAX && this.#ensure())
      this.#link.retireWhenIdle();
  }

  // ── Ending executions ──

  #fail(active: ActiveExecution, code: ErrorCode, message: string): void {
    this.#finish(active, failedOutcome(active, code, message, this.#init.clock));
  }

  #finish(active: ActiveExecution, outcome: Outcome): void {
    this.#forget(active);
    if (active.execution.keepFailed === true) this.#kept.schedule();
    active.request?.onEnd?.(outcome);
    this.#events.ended(active, outcome);
  }

  #forget({ id }: ActiveExecution): void {
    this.#told.delete(id);
    this.cacheCopies.ended(id);
    this.#releaseIfUnused();
  }

  #releaseIfUnused(): void {
    if (this.#told.size === 0 && this.#parked.size === 0) this.#link.hold(false);
  }
}

function addRemark(active: ActiveExecution, remark: string): void {
  active.remark += active.remark === '' ? remark : `; ${remark}`;
}
