/**
 * The pool of processes that run bundled functions. A process loads one bundle for its whole life
 * and runs its functions one at a time, for any run that has the same `CallJob.poolKey`.
 * Modules that must not share memory should use `run:`.
 *
 * Up to one process per core starts immediately. More are added one by one, up to the maximum,
 * while jobs wait longer than GROW_MS. Idle processes exit after `Language.idleMs`. If a job needs
 * another bundle and the pool is full, a process that is idle or has served its bundle for TURN_MS
 * is replaced. Each language has its own pool.
 */
import { availableParallelism } from 'node:os';
import { performance } from 'node:perf_hooks';
import { BundleDirectory } from './bundle-directory.ts';
import type { CallJob, JobQueue } from './call-job.ts';
import type { JobTools } from '../job.ts';
import { HOST_EXECUTIONS_MAX } from '../../shared/limits.ts';
import { codeOfError, messageOfError } from '../../shared/node-condition.ts';
import type { Language } from './language.ts';
import { PooledHost } from './pooled-host.ts';

/**
 * How long a process keeps serving its own bundle while another bundle waits. Switching costs a
 * process start.
 */
const TURN_MS = 500;
/**
 * Once a job has waited this long, the running functions are evidently slow, so the pool grows
 * beyond one process per core.
 */
const GROW_MS = 50;

/** The number of processes that all pools have started. It makes their names unique. */
let hostsStarted = 0;

export class HostPool implements JobQueue {
  readonly bundles: BundleDirectory;
  readonly #tools: JobTools;
  readonly #language: Language;
  readonly #hosts = new Set<PooledHost>();
  /**
   * The jobs waiting for a process, in arrival order. The node limits their number to
   * EXECUTIONS_MAX.
   */
  readonly #waiting = new Set<CallJob>();
  /** The jobs whose bundle is missing from the disk and has been requested from the node again. */
  #absent: CallJob[] = [];
  #stopped = false;
  #idleTimer: NodeJS.Timeout | undefined;
  #growTimer: NodeJS.Timeout | undefined;
  readonly #base: number;

  constructor(tools: JobTools, language: Language) {
    this.#language = language;
    this.#tools = tools;
    this.bundles = new BundleDirectory(tools.folder, language.extension);
    this.#base = Math.min(tools.init.pooledMax, availableParallelism());
  }

  get isEmpty(): boolean {
    return this.#hosts.size === 0;
  }

  /**
   * Runs a job as soon as a process is free.
   * @param isSentAgain Whether the node has already resent the job's bundle. A bundle that is still
   * missing then could not be written to disk, so the job fails.
   */
  call(job: CallJob, isSentAgain = false): void {
    const host = this.#idleHost(job.poolKey);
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

  /**
   * Retries the jobs that were waiting for the node to resend this bundle. They fail if the bundle
   * could not be written to disk.
   */
  sentAgain(bundle: string): void {
    if (this.#absent.length === 0) return;
    const waiting = this.#absent.filter((job) => job.head.bundle === bundle);
    this.#absent = this.#absent.filter((job) => job.head.bundle !== bundle);
    for (const job of waiting) if (!job.ended) this.call(job, true);
  }

  /** Stops starting processes. The supervisor kills the running ones when it exits. */
  stop(): void {
    this.#waiting.clear();
    this.#stopped = true;
    clearTimeout(this.#idleTimer);
    clearTimeout(this.#growTimer);
  }

  /** Removes a job from the queue, for example because it was cancelled. */
  forget(job: CallJob): void {
    this.#waiting.delete(job);
  }

  #idleHost(poolKey: string): PooledHost | undefined {
    for (const host of this.#hosts)
      if (host.usable && !host.busy && !host.directoryLost && host.poolKey === poolKey) return host;
    return undefined;
  }

  /** Assigns waiting jobs to idle processes, or to new ones up to `countMax`. */
  #serve(countMax = this.#base): void {
    if (this.#stopped) return;
    for (const job of this.#waiting) {
      const host = this.#idleHost(job.poolKey) ?? this.#newHost(job, countMax);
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
      this.#serve(late ? Math.min(this.#usable() + 1, this.#countMax()) : this.#base);
    }, GROW_MS);
  }

  #countMax(): number {
    return this.#tools.init.pooledMax + [...this.#hosts].filter((host) => host.waitsForRun).length;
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
      if (this.#usable() >= this.#language.warmCount) idle.kill();
    }
    const host = new PooledHost(`h${++hostsStarted}`, job.poolKey, this.#tools, this.#language, {
      free: (freed) => this.#freed(freed),
      gone: (gone) => this.#gone(gone),
    });
    this.#hosts.add(host);
    try {
      host.start(job.head, this.bundles.fileOf(job.head.bundle));
    } catch (error) {
      this.#hosts.delete(host);
      host.kill();
      job.lost(
        codeOfError(error),
        `could not start a process for the function: ${messageOfError(error)}`,
        null,
      );
    }
    return host;
  }

  #freed(host: PooledHost): void {
    if (host.executions >= HOST_EXECUTIONS_MAX || host.directoryLost) {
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
    this.#idleTimer ??= setTimeout(() => this.#endIdle(), this.#language.idleMs);
  }

  /**
   * Returns the oldest waiting job for this process's bundle. Once the process has served its
   * bundle for TURN_MS, it returns undefined if a job for another bundle has waited longer.
   */
  #nextFor(host: PooledHost): CallJob | undefined {
    const turnOver = host.idleSince - host.turnSince > TURN_MS;
    for (const job of this.#waiting) {
      if (job.poolKey === host.poolKey) return job;
      if (turnOver) return undefined;
    }
    return undefined;
  }

  #gone(host: PooledHost): void {
    this.#hosts.delete(host);
    if (this.#waiting.size > 0) this.#serve();
    if (this.isEmpty) this.#tools.onPoolEmpty?.();
  }

  #endIdle(): void {
    this.#idleTimer = undefined;
    const now = performance.now();
    const { idleMs } = this.#language;
    for (const host of this.#hosts)
      if (host.usable && !host.busy && now - host.idleSince >= idleMs) host.kill();
    if ([...this.#hosts].some((host) => host.usable))
      this.#idleTimer = setTimeout(() => this.#endIdle(), idleMs / 2);
  }
}
