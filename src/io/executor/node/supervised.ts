/**
 * The executions that processes of the supervisor carry out: commands and bundled functions. Tells the supervisor what to
 * start and stop, and makes of what it answers the outcome.
 */
import { rm } from 'node:fs';
import { availableParallelism } from 'node:os';
import { filesOf } from '../../../core/cell/spec/files.ts';
import { isExclusive } from '../../../core/cell/spec/policy.ts';
import type { Outcome } from '../../../core/cell/spec/types.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import { SkeinError, type ErrorCode } from '../../../errors.ts';
import type { Progress } from '../../../ports/executor.ts';
import { failedOutcome, joinedStop, timesOf, type Active } from './active.ts';
import type { ExecutorInit } from './executor-init.ts';
import { recordAll, recordCaches, type FileShelf } from './files.ts';
import { folderSize } from '../workdir/directory-size.ts';
import { stopMessage } from '../drivers/job.ts';
import { keepCheckpoint } from './store-checkpoint.ts';
import { GRACE_MS, LAUNCHERS_MAX, POOLED_PER_CORE } from '../shared/limits.ts';
import type { Line } from '../shared/lines.ts';
import { systemMonotonicMs } from '../shared/messages.ts';
import type {
  CachedHead,
  CancelHead,
  DeadlineHead,
  DriverHead,
  FilesHead,
  JobHead,
  TakenHead,
} from '../shared/messages.ts';
import { readLog, type KeptLog, type LiveLog } from '../process/output-log.ts';
import type { Handle, JobRequest } from '../drivers/driver.ts';
import { outcomeOfLine } from './outcome.ts';
import { SupervisorLink } from './supervisor-link.ts';
import { headOf } from './execution-message.ts';
import { toldCaches, toldFiles } from './file-sender.ts';
import { commandFolder } from '../workdir/working-directory.ts';

/** An execution with less on the disk is not what fills it. */
const LARGEST_BYTES_MIN = 1024 * 1024;

export interface SupervisedEvents {
  /** It has ended, whatever the outcome. */
  readonly ended: (active: Active, outcome: Outcome) => void;
  /** Begins one that had to wait until a supervisor that ended was cleared away. */
  readonly begin: (active: Active) => void;
  readonly supervisorStarted: () => void;
}

export class Supervised {
  readonly #init: ExecutorInit;
  readonly #events: SupervisedEvents;
  readonly #link: SupervisorLink;
  /** By message id. */
  readonly #told = new Map<number, Active>();
  /** Came while a supervisor that ended was being cleared away. */
  readonly #parked = new Set<Active>();
  #deadline = Number.POSITIVE_INFINITY;

  constructor(init: ExecutorInit, events: SupervisedEvents) {
    this.#init = init;
    this.#events = events;
    this.#link = new SupervisorLink({
      workDir: init.workDir,
      pooledMax: init.maxPooled ?? POOLED_PER_CORE * availableParallelism(),
      launchersMax: Math.min(init.maxLaunchers ?? Infinity, LAUNCHERS_MAX),
      graceMs: init.graceMs ?? GRACE_MS,
      now: () => init.clock.now(),
      onLine: (line) => this.#onLine(line),
      onLost: (why, couldWork) => this.#onSupervisorLost(why, couldWork),
      notify: (note) => init.observer.notify(note),
    });
  }

  /** Process id of the supervisor, undefined while there is none. */
  get pid(): number | undefined {
    return this.#link.pid;
  }

  /** Kills what an earlier start of this node left running. */
  async clearPast(): Promise<void> {
    await this.#link.clearPast();
  }

  /** Starts the supervisor if there is none. @returns false when there can be none now. */
  ensure(): boolean {
    if (this.#link.pid !== undefined) return true;
    if (!this.#link.ensure()) return false;
    this.#events.supervisorStarted();
    if (this.#deadline !== Number.POSITIVE_INFINITY) this.#sendDeadline();
    return true;
  }

  /** Where the files of an execution will be. @throws SkeinError NODE_EXHAUSTED */
  folderOf(id: number): string {
    this.requireSupervisor();
    return commandFolder(this.#link.folder, id);
  }

  /** While a supervisor that ended is cleared away nothing can begin: keeps it for later. @returns whether it did. */
  park(active: Active): boolean {
    if (!this.#link.clearing) return false;
    this.#parked.add(active);
    active.handle = this.#handleOf(active);
    return true;
  }

  /** Sends an execution to the supervisor, which must be running. Throws if the message cannot be built. */
  start(active: Active, request: JobRequest): Handle {
    const { execution } = active;
    try {
      const { head: files, before } = toldFiles(execution, () => this.shelf);
      const head: JobHead = {
        ...request.head,
        ...headOf(execution.spec),
        ...files,
        ...toldCaches(execution, () => this.shelf),
      };
      this.#send(active, before, head, request.body);
    } catch (error) {
      this.#forget(active);
      throw error;
    }
    active.request = request;
    return this.#handleOf(active);
  }

  sendToDriver(head: DriverHead, body?: string): void {
    this.#link.send('driver', 0, JSON.stringify(head), body);
  }

  #handleOf(active: Active): Handle {
    return {
      cancel: (mode, code) => this.#cancel(active, { mode, code }),
      progress: () => active.progress,
      readLog: (offset, length, done) => {
        const nothing = (): void => done({ offset, bytes: new Uint8Array(0) });
        if (active.live === undefined) this.#init.clock.defer(nothing);
        // After a read error, the caller retries later or reads the finished log from its blob.
        else void readLog(active.live, offset, length).then(done, nothing);
      },
    };
  }

  #cancel(active: Active, word: CancelHead): void {
    const { code } = word;
    // A second word to stop it, as the leader says until it is heard, must not take away what it printed.
    if (active.recording === 'output') return;
    // The supervisor has forgotten it.
    if (active.recording === 'files')
      this.#init.clock.defer(
        () => this.#told.has(active.id) && this.#fail(active, code, stopMessage(code, 0)),
      );
    else if (this.#parked.delete(active)) this.#fail(active, code, stopMessage(code, 0));
    // The supervisor does not know it yet.
    else if (active.telling !== undefined)
      active.telling.stop = joinedStop(active.telling.stop, word);
    else this.#link.send('cancel', active.id, JSON.stringify(word));
  }

  largest(done: (fence: Fence | undefined) => void): void {
    const sizes = Array.from(this.#told.values(), async ({ id, execution }) => ({
      fence: execution.fence,
      bytes: await folderSize(commandFolder(this.#link.folder, id)),
    }));
    void Promise.all(sizes).then((found) => {
      const [first] = found.toSorted((a, b) => b.bytes - a.bytes);
      done(first === undefined || first.bytes < LARGEST_BYTES_MIN ? undefined : first.fence);
    });
  }

  /** Whether the deadline of exclusive modules has passed. */
  get fenced(): boolean {
    return this.#init.clock.now() >= this.#deadline;
  }

  setFenceDeadline(monotonicMs: number): void {
    // As those that run are killed when it passes: one that has not begun must not begin under a later word.
    const passed = this.fenced;
    this.#deadline = monotonicMs;
    for (const active of this.#parked) {
      if (passed && isExclusive(active.execution.spec) && this.#parked.delete(active))
        this.#fail(active, 'MODULE_FENCED', stopMessage('MODULE_FENCED', 0));
    }
    // Of one whose files are being told the supervisor did not know when it passed.
    for (const { telling, execution } of this.#told.values())
      if (passed && telling !== undefined && isExclusive(execution.spec))
        telling.stop = joinedStop(telling.stop, { mode: 'now', code: 'MODULE_FENCED' });
    if (this.#link.pid !== undefined) this.#sendDeadline();
  }

  /** Kills all of them and ends the supervisor. */
  stopAll(done: () => void): void {
    this.#link.stop(() => {
      for (const active of [...this.#told.values(), ...this.#parked])
        this.#fail(active, 'NODE_STOPPING', stopMessage('NODE_STOPPING', 0));
      this.#parked.clear();
      done();
    });
  }

  // ── To the supervisor ──────────────────────────────────────────────────────────────────────────────────────────

  /** @param before goes first, a part each turn. */
  #send(active: Active, before: Iterator<FilesHead>, head: JobHead, body: string): void {
    const { id } = active;
    this.#told.set(id, active);
    this.#link.hold(true);
    const next = ({ done, value }: IteratorResult<FilesHead>): void => {
      // The supervisor was lost.
      if (this.#told.get(id) !== active) return;
      if (done !== true) {
        active.telling ??= { stop: '' };
        this.#link.send('files', id, JSON.stringify(value));
        return void this.#init.clock.setTimer(0, () => next(before.next()));
      }
      const stop = active.telling?.stop ?? '';
      active.telling = undefined;
      this.#link.send('start', id, JSON.stringify(head), body);
      if (stop !== '') this.#link.send('cancel', id, JSON.stringify(stop));
    };
    next(before.next());
  }

  #sendDeadline(): void {
    const head: DeadlineHead = {
      remainingMs: Math.min(this.#deadline - this.#init.clock.now(), Number.MAX_SAFE_INTEGER),
      sentAtMs: systemMonotonicMs(),
    };
    this.#link.send('deadline', 0, JSON.stringify(head));
  }

  requireSupervisor(): void {
    if (!this.ensure()) throw new SkeinError('NODE_EXHAUSTED', this.#link.problem);
  }

  get shelf(): FileShelf {
    if (this.#init.files === undefined) throw new Error('this node keeps no files');
    return this.#init.files;
  }

  // ── From the supervisor ────────────────────────────────────────────────────────────────────────────────────────

  #onLine(line: Line): void {
    if (line.kind === 'ready') {
      this.#init.observer.notify({
        level: 'debug',
        event: 'supervisor-ready',
        message: 'the supervisor of module processes is ready',
        data: { pid: this.#link.pid },
      });
      return;
    }
    const active = this.#told.get(line.id);
    if (line.kind === 'checkpoint') return this.#keep(line, active);
    if (active === undefined) return;
    if (line.kind === 'progress') active.progress = JSON.parse(line.head) as Progress;
    else if (line.kind === 'log') active.live = JSON.parse(line.head) as LiveLog;
    else if (line.kind === 'taken')
      active.taken.push(...(JSON.parse(line.head) as TakenHead).files);
    else if (line.kind === 'cached') active.cached.push(JSON.parse(line.head) as CachedHead);
    else if (line.kind === 'kept') active.kept = this.#takenLog(JSON.parse(line.head) as KeptLog);
    else if (line.kind === 'absent') active.request?.onAbsent?.();
    else if (line.kind === 'end') this.#onEnd(active, line);
  }

  /** Where no files are kept there is no log but the tail. */
  #takenLog(kept: KeptLog): KeptLog | undefined {
    if (this.#init.files !== undefined) return kept;
    rm(kept.path, { force: true }, () => undefined);
    return undefined;
  }

  #onEnd(active: Active, line: Line): void {
    const { clock, observer } = this.#init;
    const outcome = outcomeOfLine(line, timesOf(active, clock));
    const { outputs } = filesOf(active.execution.spec);
    const { kept, cached } = active;
    const hasFiles = outcome.ok ? outputs.length > 0 : active.taken.length > 0;
    if (!hasFiles && kept === undefined && cached.length === 0)
      return this.#finish(active, outcome);
    // Until its files are blobs it runs on: it can be cancelled, and another cannot take its fence.
    active.recording = hasFiles ? 'files' : 'output';
    const caches = recordCaches(active.execution, cached, () => this.shelf);
    const files = recordAll(
      outcome,
      active.taken,
      hasFiles ? outputs : [],
      kept,
      this.shelf,
      observer,
    );
    void Promise.all([files, caches]).then(([whole]) => {
      if (!this.#told.has(active.id)) return;
      const { durationMs } = timesOf(active, clock);
      this.#finish(active, hasFiles ? { ...whole, durationMs } : whole);
    });
  }

  #keep(line: Line, active: Active | undefined): void {
    void keepCheckpoint(line, active?.recording === '' ? active : undefined, {
      shelf: this.#init.files,
      kept: (execution, files) =>
        void (this.#told.get(line.id) === execution && execution.checkpointed?.(files)),
      notify: (note) => this.#init.observer.notify(note),
    });
  }

  #onSupervisorLost(why: string, couldWork: boolean): void {
    // One that could not even begin has executed nothing: the node lacks what it takes.
    const code = couldWork ? 'SUPERVISOR_LOST' : 'NODE_EXHAUSTED';
    // Of one that had ended only its files are missing, and they lie where the supervisor has no part in them.
    for (const active of this.#told.values())
      if (active.recording === '') this.#fail(active, code, why);
    const parked = [...this.#parked];
    this.#parked.clear();
    for (const active of parked) this.#events.begin(active);
  }

  // ── Ends ───────────────────────────────────────────────────────────────────────────────────────────────────────

  #fail(active: Active, code: ErrorCode, message: string): void {
    this.#finish(active, failedOutcome(active, code, message, this.#init.clock));
  }

  #finish(active: Active, outcome: Outcome): void {
    this.#forget(active);
    active.request?.onEnd?.(outcome);
    this.#events.ended(active, outcome);
  }

  #forget({ id }: Active): void {
    if (this.#told.delete(id) && this.#told.size === 0) this.#link.hold(false);
  }
}
