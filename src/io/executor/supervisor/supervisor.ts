/**
 * The supervisor process (`node supervisor.js`): starts every process of a node's modules, and outlives the node by the
 * moment that it takes to kill them all. It holds one socket to the node (descriptor 3).
 *
 * - The socket ends (the node was killed, crashed, left): SIGKILL for all trees, then it ends itself.
 * - The fence deadline passes without a new one (the node hangs, is stopped, lost contact): SIGKILL for the trees of
 *   exclusive modules.
 * - It has its own session, so signals from a terminal do not reach it, and it ignores the polite ones.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { Socket } from 'node:net';
import type { Progress } from '../../../ports/executor.ts';
import { removeTree } from '../../disk/remove-tree.ts';
import { inParallel } from '../../in-parallel.ts';
import { CallJob } from '../drivers/function/call-job.ts';
import { CommandJob } from '../drivers/command/command-job.ts';
import { HeardFiles } from './file-receiver.ts';
import { HostPool } from '../drivers/function/host-pool.ts';
import type { Job, JobEnd, JobTools } from '../drivers/job.ts';
import { Launchers } from '../drivers/command/launchers.ts';
import {
  FILES_PER_LINE,
  LINE_LENGTH_MAX,
  PROGRESS_READ_MS,
  TIMER_MS_MAX,
} from '../shared/limits.ts';
import { LineReader, LineWriter } from '../shared/lines.ts';
import type { Line } from '../shared/lines.ts';
import { MemoryWatch } from '../process/memory-watch.ts';
import { systemMonotonicMs } from '../shared/messages.ts';
import type {
  BundleHead,
  CallHead,
  CancelHead,
  DeadlineHead,
  FilesHead,
  InitHead,
  NoteHead,
  RunHead,
  TakenHead,
} from '../shared/messages.ts';
import type { LiveLog } from '../process/output-log.ts';
import { PipeStock } from '../process/output-pipe.ts';
import { ProcessKiller } from '../process/process-killer.ts';
import { ProcessTable } from '../process/process-table.ts';
import { findPerl, findShell } from '../drivers/command/shell.ts';
import { keepSpareDescriptors } from '../process/spare-descriptors.ts';
import { StopSignals } from '../process/stop-signals.ts';
import { SupervisorFolder } from '../workdir/supervisor-directory.ts';
import { supervisorFolder } from '../workdir/working-directory.ts';

/** Daemons of modules that have ended are looked for so soon after the end, and never for more than 5 % of the time. */
const SWEEP_MS = 500;
const SWEEP_SHARE = 20;

class Supervisor {
  readonly #init: InitHead;
  readonly #writer: LineWriter;
  readonly #jobs = new Map<number, Job>();
  readonly #killer = new ProcessKiller();
  readonly #tools: JobTools;
  readonly #pool: HostPool;
  /** Of executions whose message has not come yet. */
  readonly #files = new HeardFiles();
  #deadline = Number.POSITIVE_INFINITY;
  #deadlineTimer: NodeJS.Timeout | undefined;
  #readingProgress = false;
  #sweeping = false;
  #sweepWaitMs = SWEEP_MS;
  #ending = false;

  constructor(init: InitHead, writer: LineWriter, signals: StopSignals) {
    this.#init = init;
    this.#writer = writer;
    const folder = supervisorFolder(init.workDir, init.boot);
    const root = new SupervisorFolder(folder);
    root.ensure();
    const shell = findShell(init.env['PATH'] ?? '');
    const onEnd: JobEnd = (...end) => this.#onEnd(...end);
    const onProgress = (id: number, progress: Progress): void =>
      writer.send('progress', id, JSON.stringify(progress));
    const onLive = (id: number, live: LiveLog): void =>
      writer.send('log', id, JSON.stringify(live));
    const onCheckpoint: JobTools['onCheckpoint'] = (id, taken) =>
      writer.send('checkpoint', id, JSON.stringify(taken));
    const onCached: JobTools['onCached'] = (id, cached) =>
      writer.send('cached', id, JSON.stringify(cached));
    this.#tools = {
      init,
      folder,
      root,
      signals,
      shell,
      pipes: new PipeStock(folder),
      launchers: new Launchers({
        perl: findPerl(init.env['PATH'] ?? ''),
        countMax: init.launchersMax,
        mark: `${init.scope}/${init.boot}-launcher`,
        signals,
        onLost: () => this.#onLauncherLost(),
      }),
      killer: this.#killer,
      memory: new MemoryWatch(),
      onEnd,
      onLive,
      onProgress,
      onCheckpoint,
      onCached,
      onAbsent: (id) => writer.send('absent', id),
    };
    setInterval(() => void this.#readProgress(), PROGRESS_READ_MS).unref();
    this.#pool = new HostPool(this.#tools);
  }

  /** Removes the files of earlier supervisors of this data directory. The node has killed their processes. */
  clearPast(): void {
    for (const name of readdirSync(this.#init.workDir)) {
      if (/^s-[0-9a-f]+$/.test(name) && name !== `s-${this.#init.boot}`)
        removeTree(join(this.#init.workDir, name)).catch(() => {});
    }
  }

  onLine(line: Line): void {
    if (this.#ending) return;
    switch (line.kind) {
      case 'files':
        this.#files.add(line.id, JSON.parse(line.head) as FilesHead);
        return;
      case 'run':
        this.#run(line);
        return;
      case 'call':
        this.#call(line);
        return;
      case 'bundle':
        this.#bundle(JSON.parse(line.head) as BundleHead, line.body);
        return;
      case 'drop':
        this.#pool.bundles.drop((JSON.parse(line.head) as BundleHead).hash);
        return;
      case 'cancel': {
        const { mode, code } = JSON.parse(line.head) as CancelHead;
        this.#jobs.get(line.id)?.cancel(mode, code);
        return;
      }
      case 'deadline':
        this.#setDeadline(JSON.parse(line.head) as DeadlineHead);
        return;
      case 'stop':
        void this.end(true);
        return;
      default:
        this.#note({
          level: 'error',
          event: 'supervisor-message-unknown',
          message: `the supervisor does not know the message "${line.kind}"`,
        });
    }
  }

  /** Kills everything and ends this process. @param tidy removes its files too; else the next start does. */
  async end(tidy: boolean): Promise<void> {
    if (this.#ending) return;
    this.#ending = true;
    this.#pool.stop();
    const own = `${this.#init.scope}/${this.#init.boot}-`;
    const groups = this.#groupsOfCommands();
    await this.#killer.kill({ groups, owns: (mark) => mark.startsWith(own), known: new Map() });
    try {
      if (tidy) await removeTree(this.#tools.folder);
    } finally {
      process.exit(0);
    }
  }

  #groupsOfCommands(): Set<number> {
    const groups = new Set<number>();
    for (const job of this.#jobs.values())
      if (job instanceof CommandJob && job.pid !== undefined) groups.add(job.pid);
    return groups;
  }

  /** A launcher is a part of the supervisor: whoever kills the parent of a command has killed that. */
  #onLauncherLost(): void {
    if (this.#ending) return;
    process.stderr.write('the process that had started a command was killed\n');
    void this.end(false);
  }

  #run(line: Line): void {
    const job = new CommandJob(
      line.id,
      this.#files.fill(line.id, JSON.parse(line.head) as RunHead),
      this.#tools,
    );
    this.#jobs.set(job.id, job);
    if (this.#fenced(job)) return;
    job.start(line.body);
  }

  #call(line: Line): void {
    const job = new CallJob(
      line.id,
      this.#files.fill(line.id, JSON.parse(line.head) as CallHead),
      line.head,
      line.body,
      this.#tools,
    );
    this.#jobs.set(job.id, job);
    if (this.#fenced(job)) return;
    job.prepare(() => this.#pool.call(job));
  }

  #bundle(head: BundleHead, body: string): void {
    try {
      this.#tools.root.ensure();
      this.#keepBundle(head, body);
    } catch (error) {
      this.#bundleFailed(error);
    }
    this.#pool.sentAgain(head.hash);
  }

  #keepBundle({ hash, file }: BundleHead, body: string): void {
    if (file === undefined) this.#pool.bundles.write(hash, JSON.parse(body) as string);
    else this.#pool.bundles.copy(hash, file).catch((error: unknown) => this.#bundleFailed(error));
  }

  #bundleFailed(error: unknown): void {
    this.#note({
      level: 'error',
      event: 'bundle-not-written',
      message: `a bundle could not be written: ${String(error)}`,
    });
  }

  /** An exclusive module is not even started after the deadline. */
  #fenced(job: Job): boolean {
    if (!job.exclusive || performance.now() < this.#deadline) return false;
    job.cancel('now', 'MODULE_FENCED');
    return true;
  }

  #onEnd(...[id, head, values, log, problem, taken]: Parameters<JobEnd>): void {
    const job = this.#jobs.get(id);
    // What dies because all is ended has no outcome of its own.
    if (this.#ending || job === undefined || !this.#jobs.delete(id)) return;
    if (job instanceof CallJob) this.#pool.forget(job);
    else this.#sweepSoon();
    if (problem !== '')
      this.#note({
        level: 'warn',
        event: 'log-not-kept',
        message: `the output of a module could not be written to the disk, only its end is kept: ${problem}`,
      });
    if (log !== undefined) this.#writer.send('kept', id, JSON.stringify(log));
    for (let at = 0; at < taken.length; at += FILES_PER_LINE)
      this.#writer.send(
        'taken',
        id,
        JSON.stringify({ files: taken.slice(at, at + FILES_PER_LINE) } satisfies TakenHead),
      );
    this.#writer.send('end', id, head, values);
  }

  /** A few at a time: each takes a descriptor. */
  async #readProgress(): Promise<void> {
    if (this.#jobs.size > 0) this.#tools.root.room.look();
    if (this.#readingProgress) return;
    this.#readingProgress = true;
    const commands = [...this.#jobs.values()].filter((job) => job instanceof CommandJob);
    await inParallel(commands, (job) => job.readProgress());
    this.#readingProgress = false;
  }

  #setDeadline(head: DeadlineHead): void {
    const lainMs = Math.max(0, systemMonotonicMs() - head.sentAtMs);
    const sentAt = performance.now() - lainMs;
    // The one before had passed when this was said, and its timer is late, as this process was: who should be dead does not live by a later word.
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

  #sweepSoon(): void {
    if (this.#sweeping) return;
    this.#sweeping = true;
    setTimeout(() => this.#sweep(), this.#sweepWaitMs);
  }

  /** Daemons that left group and session of a module that has ended. */
  #sweep(): void {
    this.#sweeping = false;
    const startedAt = performance.now();
    const own = `${this.#init.scope}/${this.#init.boot}-`;
    const owns = (mark: string): boolean =>
      mark.startsWith(own) &&
      !mark.startsWith(`${own}h`) &&
      mark !== `${own}launcher` &&
      !this.#jobs.has(Number(mark.slice(own.length)));
    const running = this.#groupsOfCommands();
    const groups = new Set(this.#tools.launchers.giveUpHolding((pid) => running.has(pid)));
    const query = { groups, owns, known: new Map<number, string>() };
    try {
      if (groups.size > 0 || new ProcessTable().findTree(query).length > 0)
        void this.#killer.kill(query);
    } catch {
      // The table cannot be read now.
      this.#sweepSoon();
    }
    this.#sweepWaitMs = Math.max(SWEEP_MS, (performance.now() - startedAt) * SWEEP_SHARE);
  }

  #note(note: NoteHead): void {
    this.#writer.send('note', 0, JSON.stringify(note));
  }
}

function main(): void {
  const channel = new Socket({ fd: 3 });
  const writer = new LineWriter(channel);
  let supervisor: Supervisor | undefined;
  const signals = new StopSignals();
  signals.listen();
  keepSpareDescriptors();
  const end = (): void => {
    if (supervisor === undefined) process.exit(0);
    void supervisor.end(false);
  };
  const onLine = (line: Line): void => {
    if (line.kind !== 'init') {
      supervisor?.onLine(line);
      return;
    }
    supervisor = new Supervisor(JSON.parse(line.head) as InitHead, writer, signals);
    supervisor.clearPast();
    writer.send('ready', 0);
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
