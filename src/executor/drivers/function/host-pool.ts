/**
 * The pool of processes that run bundled functions. A process loads one bundle for its whole life
 * and runs its functions one at a time, for any run that has the same `CallJob.poolKey`, apart from
 * the exceptions in process-variables.ts and failing-tasks.ts. Modules that must not share memory should use `run:`.
 *
 * Up to one process per core starts immediately. More are added one by one, up to the maximum,
 * while jobs wait longer than GROW_MS, or wait behind calls that all take QUICK_MS or more. Idle
 * processes exit after `Language.idleMs`. If a job needs another bundle and the pool is full, a
 * process that is idle or has served its bundle for TURN_MS is replaced, unless only two bundles
 * alternate. Each language has its own pool.
 *
 * The pool cannot tell whether a program has finished. Idle processes therefore also give way, least
 * recently used first, to new processes and when memory is scarce.
 */
import { availableParallelism } from 'node:os';
import { performance } from 'node:perf_hooks';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { tryOr } from '../../../errors.ts';
import { isMemoryScarce } from '../../../io/resources.ts';
import { gpuKeysOf } from '../../shared/gpus.ts';
import { BundleDirectory } from './bundle-directory.ts';
import type { CallJob, JobQueue } from './call-job.ts';
import type { JobTools } from '../job.ts';
import { HOST_EXECUTIONS_MAX } from '../../shared/limits.ts';
import { codeOfError, messageOfError } from '../../shared/node-condition.ts';
import type { DirectoryPool } from '../../workdir/directory-pool.ts';
import { bareDirectoryPool } from '../../workdir/working-directory.ts';
import { FailingTasks } from './failing-tasks.ts';
import type { Language } from './language.ts';
import { UnpackedPackages } from './npm/unpacked-packages.ts';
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
/** A shorter call costs mostly its messages, so further processes would not make it faster. */
const QUICK_MS = 3;
/** A process that has been idle for this long is not merely between two calls of a batch. */
const UNUSED_MS = 2_000;
/** The number of processes that failing tasks may keep beyond those of two alternating bundles. */
const SEPARATED_MAX = 8;

/** The number of processes that all pools have started. It makes their names unique. */
let hostsStarted = 0;

export class HostPool implements JobQueue {
  readonly bundles: BundleDirectory;
  readonly #packages: UnpackedPackages;
  readonly #tools: JobTools;
  readonly #language: Language;
  readonly #hosts = new Set<PooledHost>();
  readonly #failing = new FailingTasks(() => performance.now());
  /**
   * The jobs waiting for a process, in arrival order. The node limits their number to
   * EXECUTIONS_MAX.
   */
  readonly #waiting = new Set<CallJob>();
  /** The jobs whose files are still being placed. */
  readonly #expected = new Set<CallJob>();
  /** The jobs whose bundle is missing from the disk and has been requested from the node again. */
  #absent: CallJob[] = [];
  /** The unused working directories, by the pool keys that have a process. */
  readonly #directories = new Map<string, DirectoryPool>();
  /** The shortest call that has ended since `#growTimer` was set, except each process's first. */
  #shortestMs = Infinity;
  #stopped = false;
  #idleTimer: NodeJS.Timeout | undefined;
  #growTimer: NodeJS.Timeout | undefined;
  readonly #base: number;

  constructor(tools: JobTools, language: Language) {
    this.#language = language;
    this.#tools = tools;
    this.bundles = new BundleDirectory(tools.folder, language.extension);
    this.#packages = new UnpackedPackages(tools.init.workDir, (id) =>
      [...this.#hosts, ...this.#waiting].some(({ poolKey }) => poolKey.includes(id)),
    );
    this.#base = Math.min(tools.init.pooledMax, availableParallelism());
  }

  get isEmpty(): boolean {
    return this.#hosts.size === 0;
  }

  /** Keeps the processes that could run this job from `freeMemory`, until `call` or `forget`. */
  expect(job: CallJob): void {
    this.#expected.add(job);
  }

  /**
   * Runs a job as soon as a process is free.
   * @param isSentAgain Whether the node has already resent the job's bundle. A bundle that is still
   * missing then could not be written to disk, so the job fails.
   */
  call(job: CallJob, isSentAgain = false): void {
    this.#expected.delete(job);
    const { task } = job.head;
    if (task?.isRetry === true) this.#failing.separate(job.poolKey, task.name);
    const host = this.#idleHost(job);
    if (host !== undefined) return host.run(job);
    const gpus = gpuKeysOf(job.head.gpus);
    if (this.#idleOn(gpus).length === 0) this.#enqueue(job, isSentAgain);
    else void this.freeGpus(gpus).then(() => !job.ended && this.#enqueue(job, isSentAgain));
  }

  /** Sends jobs to the process that runs their stream, up to the first that may not run there. */
  sendAhead(host: PooledHost, jobs: readonly CallJob[]): void {
    // While other jobs wait for a process, a stream gets one for a single batch.
    if (this.#stopped || (this.#waiting.size > 0 && host.isStreaming)) return;
    if (!host.takesCallsAhead || !tryOr(() => this.#tools.root.ensure() > 0, false)) return;
    if (!host.directoryLost) host.sendAhead(jobs, (job) => job.isBare && this.#mayRun(host, job));
  }

  /** Returns the process that is running this job. */
  hostOf(job: CallJob): PooledHost | undefined {
    for (const host of this.#hosts) if (host.runs(job)) return host;
    return undefined;
  }

  /** See `JobFactory.freeGpus`. */
  freeGpus(keys: readonly string[]): Promise<unknown> {
    return Promise.all(this.#idleOn(keys).map((host) => host.end()));
  }

  /** Returns the processes without a job on any of these devices, including those being killed. */
  #idleOn(keys: readonly string[]): PooledHost[] {
    if (keys.length === 0) return [];
    return [...this.#hosts].filter(
      ({ busy, gpus }) => !busy && gpus.some((key) => keys.includes(key)),
    );
  }

  /** If memory is scarce, ends the unused processes of the least recently used program. */
  freeMemory(): void {
    const oldest = this.#firstToEvict(new Set(Array.from(this.#expected, (job) => job.poolKey)));
    if (oldest === undefined || !isUnused(oldest) || !isMemoryScarce()) return;
    for (const host of this.#hosts)
      if (host.poolKey === oldest.poolKey && isUnused(host)) host.kill();
  }

  #enqueue(job: CallJob, isSentAgain: boolean): void {
    const arriving = this.bundles.arriving(job.head.bundle);
    if (arriving !== undefined) void arriving.then(() => !job.ended && this.call(job, isSentAgain));
    else if (!this.bundles.has(job.head.bundle) && !isSentAgain) {
      this.#absent.push(job);
      this.#tools.onAbsent(job.id);
    } else if (!this.bundles.has(job.head.bundle))
      job.lost('NODE_EXHAUSTED', `the bundle of ${job.head.sourceName} could not be written`, null);
    else this.#enqueueWithPackages(job, isSentAgain);
  }

  #enqueueWithPackages(job: CallJob, isSentAgain: boolean): void {
    const { npm, sourceName } = job.head;
    const unpacking = npm && this.#packages.prepare(npm);
    if (unpacking === undefined) {
      this.#waiting.add(job);
      return this.#serve();
    }
    unpacking.then(
      () => !job.ended && this.call(job, isSentAgain),
      (error: unknown) => {
        const message = `could not unpack the npm packages of ${sourceName}: ${messageOfError(error)}`;
        job.lost(codeOfError(error), message, null);
      },
    );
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
    this.#expected.delete(job);
    this.#waiting.delete(job);
  }

  directoriesOf(poolKey: string): DirectoryPool | undefined {
    return this.#directories.get(poolKey);
  }

  #idleHost(job: CallJob): PooledHost | undefined {
    for (const host of this.#hosts)
      if (host.usable && !host.busy && !host.directoryLost && this.#mayRun(host, job)) return host;
    return undefined;
  }

  #mayRun(host: PooledHost, job: CallJob): boolean {
    const { task } = job.head;
    return (
      !host.isRetired &&
      host.isLoadedFor(job) &&
      (task === undefined || this.#failing.mayJoin(job.poolKey, task, host.tasks))
    );
  }

  /** Assigns waiting jobs to idle processes, or to new ones up to `countMax`. */
  #serve(countMax = this.#base): void {
    if (this.#stopped) return;
    for (const job of this.#waiting) {
      const host = this.#idleHost(job) ?? this.#newHost(job, countMax);
      if (host === undefined) {
        this.#growLater();
        return;
      }
      this.#waiting.delete(job);
      if (!job.ended) host.run(job);
    }
  }

  #growLater(): void {
    if (this.#growTimer !== undefined) return;
    this.#shortestMs = Infinity;
    this.#growTimer = setTimeout(() => {
      this.#growTimer = undefined;
      const [first] = this.#waiting;
      if (first === undefined) return;
      const areSlow = this.#shortestMs >= QUICK_MS && this.#shortestMs < Infinity;
      const late = areSlow || performance.now() - first.waitingSince >= GROW_MS;
      const busy = [...this.#hosts].filter((host) => host.usable && host.busy).length;
      this.#serve(late ? Math.min(busy + 1, this.#countMax()) : this.#base);
    }, GROW_MS);
  }

  #countMax(): number {
    const { pooledMax, pooledWithFreeMemoryMax = 0 } = this.#tools.init;
    const mayExceed = pooledWithFreeMemoryMax > pooledMax && !isMemoryScarce();
    const countMax = mayExceed ? pooledWithFreeMemoryMax : pooledMax;
    return countMax + [...this.#hosts].filter((host) => host.waitsForRun).length;
  }

  /** Idle processes with GPUs do not count, because there is at most one per device. */
  #usable(): number {
    let count = 0;
    for (const host of this.#hosts)
      if (host.usable && (host.busy || host.gpus.length === 0)) count++;
    return count;
  }

  /** Returns the least recently used idle process. One with a GPU costs most to replace, so it is last. */
  #firstToEvict(sparedKeys?: ReadonlySet<string>): PooledHost | undefined {
    const cost = ({ gpus }: PooledHost): number => Math.sign(gpus.length);
    return [...this.#hosts]
      .filter((host) => host.usable && !host.busy && sparedKeys?.has(host.poolKey) !== true)
      .sort((a, b) => cost(a) - cost(b) || a.idleSince - b.idleSince)[0];
  }

  #busyWith(job: CallJob): number {
    let count = 0;
    for (const host of this.#hosts) if (host.usable && host.busy && host.isLoadedFor(job)) count++;
    return count;
  }

  /**
   * Whether a process that was just used may stay beside those of `job`. After a deployment, a
   * backlog mixes the jobs of the old and the new code, and each change would start a process.
   */
  #mayAlternate(idle: PooledHost, job: CallJob): boolean {
    // Processes that stay warm for minutes may hold models, and have a limit of their own.
    if (this.#language.warmCount > 0) return false;
    const usable = [...this.#hosts].filter((host) => host.usable);
    return (
      usable.every((host) => host.isLoadedLike(idle) || host.isLoadedFor(job)) &&
      usable.length < 2 * this.#countMax() + SEPARATED_MAX &&
      usable.filter(({ busy }) => busy).length < this.#countMax() &&
      !isMemoryScarce()
    );
  }

  #newHost(job: CallJob, countMax: number): PooledHost | undefined {
    const oldest = this.#firstToEvict();
    const idle = oldest?.gpus.length === 0 ? oldest : undefined;
    const count = this.#usable();
    const isFull = count >= countMax;
    // The idle processes of other programs do not entitle this one to more than `countMax`.
    if (isFull && (idle === undefined || this.#busyWith(job) >= countMax)) return undefined;
    if (idle !== undefined && count >= this.#language.warmCount)
      if (isUnused(idle) || (isFull && !this.#mayAlternate(idle, job))) idle.shutDown();
    this.freeMemory();
    const host = new PooledHost(`h${++hostsStarted}`, job.poolKey, this.#tools, this.#language, {
      free: (freed) => this.#freed(freed),
      taskFailed: (task) => this.#failing.separate(job.poolKey, task),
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
      host.shutDown();
      this.#serve();
      return;
    }
    host.idleSince = performance.now();
    host.turnSince ||= host.idleSince;
    if (host.executions === 1) getOrCreate(this.#directories, host.poolKey, bareDirectoryPool);
    else this.#shortestMs = Math.min(this.#shortestMs, host.idleSince - host.busySince);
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
      if (this.#mayRun(host, job)) return job;
      if (turnOver) return undefined;
    }
    return undefined;
  }

  #gone(host: PooledHost): void {
    this.#hosts.delete(host);
    if (![...this.#hosts].some(({ poolKey }) => poolKey === host.poolKey))
      this.#directories.delete(host.poolKey);
    if (this.#waiting.size > 0) this.#serve();
    if (this.isEmpty) this.#tools.onPoolEmpty?.();
  }

  #endIdle(): void {
    this.#idleTimer = undefined;
    const now = performance.now();
    const { idleMs } = this.#language;
    for (const host of this.#hosts)
      if (host.usable && !host.busy && now - host.idleSince >= idleMs) host.shutDown();
    if ([...this.#hosts].some((host) => host.usable))
      this.#idleTimer = setTimeout(() => this.#endIdle(), idleMs / 2);
  }
}

function isUnused(host: PooledHost): boolean {
  return !host.busy && performance.now() - host.idleSince >= UNUSED_MS;
}
