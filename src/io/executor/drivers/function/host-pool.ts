/**
 * Pooled processes for functions of bundles. A process belongs to one bundle (by hash) for its whole life and executes
 * its functions one at a time, for whichever run asks: runs with the same bundle run the same code. Modules that must
 * not share memory are `run:` modules. As many processes as cores start at once; further ones, up to the maximum, one by
 * one while executions wait longer than short functions would let them. Idle processes end after HOST_IDLE_MS; a bundle
 * that waits takes over the place of an idle one, or of one that has had its turn.
 */
import { availableParallelism } from 'node:os';
import { performance } from 'node:perf_hooks';
import { BundleFolder } from './bundle-directory.ts';
import type { CallJob, JobQueue } from './call-job.ts';
import type { JobTools } from '../job.ts';
import { HOST_EXECUTIONS_MAX, HOST_IDLE_MS } from '../../shared/limits.ts';
import { codeOfError, messageOfError } from '../../shared/node-condition.ts';
import { PooledHost } from './pooled-host.ts';

/** How long a process goes on with functions of its own bundle while those of another one wait: a change costs the start of a process. */
const TURN_MS = 500;
/** A function that has waited for so long gets a further process, beyond one for each core: those that run are no short ones. */
const GROW_MS = 50;

export class HostPool implements JobQueue {
  readonly bundles: BundleFolder;
  readonly #tools: JobTools;
  readonly #hosts = new Set<PooledHost>();
  /** Jobs without a process, first come first served. The node bounds them by EXECUTIONS_MAX. */
  readonly #waiting = new Set<CallJob>();
  /** Jobs whose bundle somebody has removed from the disk: the node is asked to send it again. */
  #absent: CallJob[] = [];
  #started = 0;
  #stopped = false;
  #idleTimer: NodeJS.Timeout | undefined;
  #growTimer: NodeJS.Timeout | undefined;
  readonly #base: number;

  constructor(tools: JobTools) {
    this.#tools = tools;
    this.bundles = new BundleFolder(tools.folder);
    this.#base = Math.min(tools.init.pooledMax, availableParallelism());
  }

  /**
   * Executes a function as soon as a process is free.
   * @param isSentAgain whether its bundle was missing and has been sent again: if it is still missing, there is no room for it.
   */
  call(job: CallJob, isSentAgain = false): void {
    const host = this.#idleHost(job.head.bundle);
    if (host !== undefined) return host.run(job);
    const arriving = this.bundles.arriving(job.head.bundle);
    if (arriving !== undefined) void arriving.then(() => !job.ended && this.call(job, isSentAgain));
    else if (!this.bundles.has(job.head.bundle) && !isSentAgain) {
      this.#absent.push(job);
      this.#tools.onAbsent(job.id);
    } else if (!this.bundles.has(job.head.bundle))
      job.lost('NODE_EXHAUSTED', `the bundle of ${job.head.sourceName} could not be written`, null);
    else {
      this.#waiting.add(job);
      this.#serve();
    }
  }

  /** A missing bundle has come once more, whether it could be written or not: jobs that waited for it go on, or fail. */
  sentAgain(bundle: string): void {
    if (this.#absent.length === 0) return;
    const waiting = this.#absent.filter((job) => job.head.bundle === bundle);
    this.#absent = this.#absent.filter((job) => job.head.bundle !== bundle);
    for (const job of waiting) if (!job.ended) this.call(job, true);
  }

  /** Starts no process any more. Those that run are killed by whoever stops the supervisor. */
  stop(): void {
    this.#waiting.clear();
    this.#stopped = true;
    clearTimeout(this.#idleTimer);
    clearTimeout(this.#growTimer);
  }

  /** A job that ended while it waited, since it was cancelled for example, needs no process any more. */
  forget(job: CallJob): void {
    this.#waiting.delete(job);
  }

  #idleHost(bundle: string): PooledHost | undefined {
    for (const host of this.#hosts)
      if (host.usable && !host.busy && !host.homeless && host.bundle === bundle) return host;
    return undefined;
  }

  /** Gives waiting jobs idle processes, or new ones while there is room. */
  #serve(countMax = this.#base): void {
    if (this.#stopped) return;
    for (const job of this.#waiting) {
      const host = this.#idleHost(job.head.bundle) ?? this.#newHost(job, countMax);
      if (host === undefined) {
        this.#growLater();
        return;
      }
      this.#waiting.delete(job);
      if (!job.ended) host.run(job);
    }
  }

  #growLater(): void {
    this.#growTimer ??= setTimeout(() => {
      this.#growTimer = undefined;
      const [first] = this.#waiting;
      if (first === undefined) return;
      const late = performance.now() - first.waitingSince >= GROW_MS;
      this.#serve(late ? Math.min(this.#usable() + 1, this.#tools.init.pooledMax) : this.#base);
    }, GROW_MS);
  }

  #usable(): number {
    let count = 0;
    for (const host of this.#hosts) if (host.usable) count++;
    return count;
  }

  #newHost(job: CallJob, countMax: number): PooledHost | undefined {
    if (this.#usable() >= countMax) {
      let idle: PooledHost | undefined;
      for (const host of this.#hosts)
        if (host.usable && !host.busy && (idle === undefined || host.idleSince < idle.idleSince))
          idle = host;
      if (idle === undefined) return undefined;
      idle.kill();
    }
    const host = new PooledHost(`h${++this.#started}`, job.head.bundle, this.#tools, {
      free: (freed) => this.#freed(freed),
      gone: (gone) => this.#gone(gone),
    });
    this.#hosts.add(host);
    try {
      host.start(this.bundles.fileOf(job.head.bundle));
    } catch (error) {
      this.#hosts.delete(host);
      host.kill();
      job.lost(codeOfError(error), `no process for it: ${messageOfError(error)}`, null);
    }
    return host;
  }

  #freed(host: PooledHost): void {
    if (host.executions >= HOST_EXECUTIONS_MAX || host.homeless) {
      host.kill();
      this.#serve();
      return;
    }
    host.idleSince = performance.now();
    host.turnSince ||= host.idleSince;
    const next = this.#nextFor(host);
    if (next !== undefined) {
      this.#waiting.delete(next);
      host.run(next);
      return;
    }
    if (this.#waiting.size > 0) this.#serve();
    this.#idleTimer ??= setTimeout(() => this.#endIdle(), HOST_IDLE_MS);
  }

  /** The job that has waited longest for this process, none if a job of another bundle waits and the process has had its turn. */
  #nextFor(host: PooledHost): CallJob | undefined {
    const turnOver = host.idleSince - host.turnSince > TURN_MS;
    for (const job of this.#waiting) {
      if (job.head.bundle === host.bundle) return job;
      if (turnOver) return undefined;
    }
    return undefined;
  }

  #gone(host: PooledHost): void {
    this.#hosts.delete(host);
    if (this.#waiting.size > 0) this.#serve();
  }

  #endIdle(): void {
    this.#idleTimer = undefined;
    const now = performance.now();
    for (const host of this.#hosts)
      if (host.usable && !host.busy && now - host.idleSince >= HOST_IDLE_MS) host.kill();
    if ([...this.#hosts].some((host) => host.usable))
      this.#idleTimer = setTimeout(() => this.#endIdle(), HOST_IDLE_MS / 2);
  }
}
