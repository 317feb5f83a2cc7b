/**
 * The entry point of the supervisor process (`node supervisor.js`). It starts every process of a
 * node's modules, and outlives the node just long enough to kill them. It talks to the node over a
 * socket on descriptor 3.
 *
 * - If the socket closes because the node exited or was killed, the supervisor kills all process
 *   trees and exits.
 * - If the fence deadline passes because the node hangs or has lost contact, it kills the process
 *   trees of exclusive modules.
 * - It has its own session, so terminal signals do not reach it, and it survives the
 *   `STOP_SIGNALS`. They mean that the modules were signalled too, so it interrupts all jobs.
 * - It never exits because it is idle. It only reports that, and the node decides.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { Socket } from 'node:net';
import { assert } from '../../core/lib/assert.ts';
import { inParallel } from '../../io/in-parallel.ts';
import { FileReceiver } from './file-receiver.ts';
import { processGroupsOf } from '../drivers/job.ts';
import type { Job, JobEnd, JobFactory, JobTools } from '../drivers/job.ts';
import { forEachDriver, sweepDrivers } from '../drivers/registry.ts';
import {
  FILES_PER_LINE,
  LINE_LENGTH_MAX,
  PROGRESS_READ_MS,
  TIMER_MS_MAX,
} from '../shared/limits.ts';
import { environmentOfUser, supervisorEnvironment } from '../shared/environment.ts';
import { LineReader, LineWriter } from '../shared/lines.ts';
import type { Line } from '../shared/lines.ts';
import { Cgroups, sweepCgroups } from '../process/cgroups/cgroups.ts';
import { MemoryWatch } from '../process/memory-watch.ts';
import { ModuleSpawner } from '../process/module-spawner.ts';
import { systemMonotonicMs } from '../shared/messages.ts';
import type {
  CancelHead,
  DeadlineHead,
  DriverHead,
  FilesHead,
  InitHead,
  JobHead,
  NoteHead,
  TakenHead,
} from '../shared/messages.ts';
import { ChildWatch } from '../process/child-watch.ts';
import { PipePool } from '../process/output-pipe.ts';
import { ProcessKiller } from '../process/process-killer.ts';
import { keepSpareDescriptors } from '../process/spare-descriptors.ts';
import { StopSignals } from '../process/stop-signals.ts';
import { KeptDirectories } from '../workdir/kept-directories.ts';
import { SourcePool } from '../workdir/source-pool.ts';
import { StablePaths } from '../workdir/stable-paths.ts';
import { SupervisorDirectory } from '../workdir/supervisor-directory.ts';
import {
  isSupervisorDirectoryName,
  supervisorDirectoryPath,
} from '../workdir/working-directory.ts';
import { CacheUnpacker } from '../workdir/cache-copies/unpacker.ts';
import { removeModuleTree } from '../workdir/isolation/hand-over.ts';
import { isolateModules } from '../workdir/isolation/module-user.ts';

class Supervisor {
  readonly #init: InitHead;
  readonly #writer: LineWriter;
  readonly #jobs = new Map<number, Job>();
  readonly #killer = new ProcessKiller();
  readonly #tools: JobTools;
  readonly #factories: Readonly<Record<JobHead['driver'], JobFactory | undefined>>;
  /** The file lists of executions whose `start` message has not arrived yet. */
  readonly #files = new FileReceiver();
  #deadline = Number.POSITIVE_INFINITY;
  #deadlineTimer: NodeJS.Timeout | undefined;
  #progressTimer: NodeJS.Timeout | undefined;
  #readingProgress = false;
  /** The number of deletions in progress outside the supervisor's own directory. */
  #deletions = 0;
  /** The ID of the `await-idle` message that has not been answered yet. */
  #idleRequest: number | undefined;
  #ending = false;

  constructor(init: InitHead, writer: LineWriter, signals: StopSignals) {
    this.#init = init;
    this.#writer = writer;
    const { user, nice } = init;
    if (user !== undefined)
      isolateModules({ user, env: environmentOfUser(supervisorEnvironment(process.env), user) });
    const folder = supervisorDirectoryPath(init.workDir, init.boot);
    const root = new SupervisorDirectory(folder);
    try {
      root.ensure();
    } catch {
      // The directories of an earlier supervisor may have filled the disk, and only this one can
      // delete them. Each job tries again, and reports the error.
    }
    const sender =
      (kind: string) =>
      (id: number, head: object = {}): void =>
        writer.send(kind, id, JSON.stringify(head));
    const markOf = (id: number): string => `${init.scope}/${init.boot}-${id}`;
    const sources = new SourcePool(folder, markOf);
    sources.onEmpty = () => this.#reportIdle();
    const spawner = new ModuleSpawner(this.#killer, init.env['PATH'] ?? '', user, nice);
    const memory = new MemoryWatch();
    memory.onSample = (table) => spawner.lowerRemaining(table);
    this.#tools = {
      kept: new KeptDirectories(init.workDir),
      init,
      folder,
      root,
      diskPressure: root.diskPressure,
      // A module user could change a pooled directory at any time.
      ...(user === undefined && { sources }),
      stablePaths: new StablePaths(folder, markOf),
      unpacker: new CacheUnpacker(init.workDir, folder),
      signals,
      pipes: new PipePool(folder, user?.gid),
      killer: this.#killer,
      spawner,
      cgroups:
        init.cgroups &&
        new Cgroups(init.cgroups, `${init.scope}/${init.boot}-`, init.enforcesLimits === true),
      memory,
      jobs: this.#jobs,
      notify: (note) => this.#note(note),
      onFatal: (reason) => this.#onFatal(reason),
      children: new ChildWatch(),
      onEnd: (...end) => this.#onEnd(...end),
      onLive: sender('log'),
      onService: sender('service'),
      onRemark: sender('remark'),
      onFullDisk: sender('full-disk'),
      onSummary: sender('summary'),
      onProgress: sender('progress'),
      onCheckpoint: sender('checkpoint'),
      onCached: sender('cached'),
      onExited: sender('exited'),
      onBegun: (id) => writer.send('begun', id),
      onReturned: (id) => this.#onReturned(id),
      onAbsent: sender('absent'),
      onRequest: ({ id, head, body }) => writer.send('request', id, head, body),
      onPoolEmpty: () => this.#reportIdle(),
    };
    this.#factories = forEachDriver((driver) => driver.createJobFactory?.(this.#tools));
  }

  /**
   * Deletes the directories of earlier supervisors. The node has already killed their processes.
   */
  removeOldDirectories(): void {
    this.#stayFor(this.#tools.stablePaths?.clear());
    for (const name of readdirSync(this.#init.workDir)) {
      if (isSupervisorDirectoryName(name) && name !== `s-${this.#init.boot}`)
        this.#stayFor(removeModuleTree(join(this.#init.workDir, name)));
    }
  }

  onLine(line: Line): void {
    if (this.#ending) return;
    switch (line.kind) {
      case 'files':
        this.#files.add(line.id, JSON.parse(line.head) as FilesHead);
        return;
      case 'start':
        this.#start(line);
        return;
      case 'driver': {
        const { driver, message } = JSON.parse(line.head) as DriverHead;
        this.#factories[driver]?.receive?.(message, line.body);
        return;
      }
      case 'cancel': {
        const { mode, code } = JSON.parse(line.head) as CancelHead;
        this.#jobs.get(line.id)?.cancel(mode, code);
        return;
      }
      case 'close-stream':
        for (const factory of Object.values(this.#factories)) factory?.closeStream?.(line.id);
        return;
      case 'reply':
        this.#jobs.get(line.id)?.reply?.(line);
        return;
      case 'deadline':
        this.#setDeadline(JSON.parse(line.head) as DeadlineHead);
        return;
      case 'prune':
        this.#stayFor(this.#tools.unpacker?.emptyTrash());
        this.#stayFor(this.#tools.kept?.prune());
        return;
      case 'free-gpus':
        void this.#freeGpus(line.id, JSON.parse(line.head) as string[]);
        return;
      case 'await-idle':
        this.#idleRequest = line.id;
        this.#reportIdle();
        return;
      case 'retire':
        void this.end('own');
        return;
      case 'stop':
        void this.end('all');
        return;
      default:
        this.#note({
          level: 'error',
          event: 'supervisor-message-unknown',
          message: `the supervisor received an unknown message "${line.kind}"`,
        });
    }
  }

  /**
   * Kills all jobs and exits.
   * @param deletes The directories to delete; the next supervisor deletes the rest. `own` spares the
   * stable paths, which a successor may already be using.
   */
  async end(deletes: 'none' | 'own' | 'all'): Promise<void> {
    if (this.#ending) return;
    this.#ending = true;
    for (const factory of Object.values(this.#factories)) factory?.stop?.();
    const own = `${this.#init.scope}/${this.#init.boot}-`;
    const groups = processGroupsOf(this.#jobs);
    await Promise.all([
      sweepCgroups(this.#init.cgroups, own),
      this.#killer.kill({ groups, owns: (mark) => mark.startsWith(own), known: new Map() }),
    ]);
    // A launcher may have created another cgroup before it was killed.
    await sweepCgroups(this.#init.cgroups, own);
    await sweepDrivers(own, this.#init.workDir);
    try {
      if (deletes === 'all') await this.#tools.stablePaths?.clear();
      if (deletes !== 'none') await removeModuleTree(this.#tools.folder);
    } finally {
      process.exit(0);
    }
  }

  /** Handles a stop signal. */
  interrupt(): void {
    if (this.#ending || this.#jobs.size === 0) return;
    this.#note({
      level: 'info',
      event: 'modules-interrupted',
      message:
        'the stop signal was also sent to the modules: those that it interrupts are requeued',
    });
    for (const job of this.#jobs.values()) job.interrupt();
  }

  async #freeGpus(id: number, keys: readonly string[]): Promise<void> {
    await Promise.all(
      Object.values(this.#factories).map(async (factory) => factory?.freeGpus?.(keys)),
    );
    this.#writer.send('gpus-freed', id);
  }

  #onFatal(reason: string): void {
    if (this.#ending) return;
    process.stderr.write(`${reason}\n`);
    void this.end('none');
  }

  /** Answers `await-idle` if nothing of value would be lost by exiting. */
  #reportIdle(): void {
    if (this.#idleRequest === undefined || this.#jobs.size > 0 || this.#deletions > 0) return;
    if (this.#tools.sources?.isEmpty === false) return;
    if (Object.values(this.#factories).some((factory) => factory?.hasPooled?.())) return;
    this.#writer.send('idle', this.#idleRequest);
    this.#idleRequest = undefined;
  }

  /** Keeps the supervisor from being idle until a deletion has succeeded or failed. */
  #stayFor(deletion: Promise<void> | undefined): void {
    this.#deletions++;
    void Promise.allSettled([deletion]).then(() => {
      this.#deletions--;
      this.#reportIdle();
    });
  }

  #start({ id, head: headText, body }: Line): void {
    const head = this.#files.fill(id, JSON.parse(headText) as JobHead);
    const factory = this.#factories[head.driver];
    assert(factory !== undefined, 'a driver that starts jobs must have a job factory');
    const job = factory.create(id, head, headText);
    this.#jobs.set(id, job);
    this.#progressTimer ??= setInterval(() => void this.#readProgress(), PROGRESS_READ_MS).unref();
    // An exclusive module must not start after the fence deadline.
    if (job.exclusive && performance.now() >= this.#deadline) job.cancel('now', 'MODULE_FENCED');
    else if (this.#tools.signals.isSpreading) job.cancel('now', 'NODE_STOPPING');
    else job.start(body);
  }

  #onReturned(id: number): void {
    if (this.#ending || !this.#jobs.delete(id)) return;
    this.#writer.send('returned', id);
    this.#reportIdle();
  }

  #onEnd(...[id, head, values, log, problem, taken, logIndex = '']: Parameters<JobEnd>): void {
    // Jobs that are killed because the supervisor is exiting report no outcome. The node fails
    // them.
    if (this.#ending || !this.#jobs.delete(id)) return;
    if (problem !== '')
      this.#note({
        level: 'warn',
        event: 'log-not-kept',
        message: `could not write a module's log to disk, so only its last lines are kept: ${problem}`,
      });
    if (log !== undefined) this.#writer.send('kept', id, JSON.stringify(log));
    if (logIndex !== '' && problem === '') this.#writer.send('index', id, JSON.stringify(logIndex));
    for (let at = 0; at < taken.length; at += FILES_PER_LINE)
      this.#writer.send(
        'taken',
        id,
        JSON.stringify({ files: taken.slice(at, at + FILES_PER_LINE) } satisfies TakenHead),
      );
    this.#writer.send('end', id, head, values);
    this.#reportIdle();
  }

  /**
   * Checks free disk space and memory, and polls the jobs' progress, a few at a time because each
   * read needs a descriptor.
   */
  async #readProgress(): Promise<void> {
    if (this.#jobs.size === 0) {
      clearInterval(this.#progressTimer);
      this.#progressTimer = undefined;
      return;
    }
    this.#tools.root.diskPressure.sample();
    for (const factory of Object.values(this.#factories)) factory?.freeMemory?.();
    if (this.#readingProgress) return;
    this.#readingProgress = true;
    const polled = [...this.#jobs.values()].filter((job) => job.readProgress !== undefined);
    await inParallel(polled, async (job) => job.readProgress?.());
    this.#readingProgress = false;
  }

  #setDeadline(head: DeadlineHead): void {
    const lainMs = Math.max(0, systemMonotonicMs() - head.sentAtMs);
    const sentAt = performance.now() - lainMs;
    // If the old deadline passed before the new one was sent, kill the exclusive jobs now. The
    // timer may not have fired yet, and a late extension must not keep them alive.
    if (sentAt >= this.#deadline) this.#fenceAll();
    this.#deadline = sentAt + head.remainingMs;
    clearTimeout(this.#deadlineTimer);
    const waitMs = Math.min(Math.max(0, this.#deadline - performance.now()), TIMER_MS_MAX);
    this.#deadlineTimer = setTimeout(() => this.#onDeadline(), waitMs);
  }

  #onDeadline(): void {
    if (performance.now() < this.#deadline) {
      this.#deadlineTimer = setTimeout(
        () => this.#onDeadline(),
        Math.min(this.#deadline - performance.now() + 1, TIMER_MS_MAX),
      );
      return;
    }
    this.#fenceAll();
  }

  #fenceAll(): void {
    for (const job of this.#jobs.values()) if (job.exclusive) job.cancel('now', 'MODULE_FENCED');
  }

  #note(note: NoteHead): void {
    this.#writer.send('note', 0, JSON.stringify(note));
  }
}

function main(): void {
  // Node.js has read this variable. A container engine could pass it on to modules.
  delete process.env['NODE_COMPILE_CACHE'];
  const channel = new Socket({ fd: 3 });
  const writer = new LineWriter(channel);
  let supervisor: Supervisor | undefined;
  const signals = new StopSignals();
  signals.listen(() => supervisor?.interrupt());
  keepSpareDescriptors();
  const end = (): void => {
    if (supervisor === undefined) process.exit(0);
    void supervisor.end('none');
  };
  const onLine = (line: Line): void => {
    if (line.kind !== 'init') {
      supervisor?.onLine(line);
      return;
    }
    supervisor = new Supervisor(JSON.parse(line.head) as InitHead, writer, signals);
    supervisor.removeOldDirectories();
    writer.send('ready', 0);
    // Without this message, the node assumes that no job has started.
    writer.flush();
  };
  process.on('uncaughtException', (error) => {
    process.stderr.write(`${error.stack ?? String(error)}\n`);
    end();
  });
  process.stderr.on('error', () => {});
  const reader = new LineReader(LINE_LENGTH_MAX, onLine, end);
  channel.setEncoding('utf8');
  channel.on('data', (text: string) => reader.push(text));
  channel.on('end', end);
  channel.on('close', end);
  channel.on('error', end);
}

main();
