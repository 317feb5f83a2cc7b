/**
 * Clients that start bursts of jobs of deployed tasks through random nodes, and operate those tasks.
 * The windows are so small that most jobs wait as records.
 */
import { runOfJob } from '../../src/core/cell/backlog/job-run.ts';
import type { WindowSizes } from '../../src/core/cell/backlog/window.ts';
import type { Reply, RunSpec } from '../../src/core/cell/spec/types.ts';
import { isRunFinal, type CellState } from '../../src/core/cell/state/state.ts';
import { waitOf, waitsOf } from '../../src/core/cell/waits/status.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { JobSettings } from '../../src/records/automation/job-settings.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { REFUSED_UNTIL_VARIABLE } from './behaviour.ts';
import { JobClient, taskRun, type JobRequest } from './job-client.ts';

export interface StoredJobMix {
  /** The mean interval between two bursts of jobs. */
  readonly burstEveryMs: number;
  /** The probability that a job has a delay. */
  readonly delayRate: number;
  /** Whether clients also cancel all waiting jobs of a task. */
  readonly cancelsTasks: boolean;
  /** For how long after its deployment a task throws `RetryLater`, at most. */
  readonly refusalMsMax: number;
  /** Set if bursts are sent in batches, and some are larger than a node admits at once. */
  readonly hasFloods?: true;
}

const TASKS = ['mail', 'resize', 'charge'];
const BURST_MAX = 6;
const FLOOD_JOBS = 50;
const FLOOD_RATE = 0.1;
const DELAYS_MS = [0, 500, 3000, 10_000, 25_000];
const OPERATE_EVERY_MS = 3000;
const OPERATIONS = ['deploy', 'waiting', 'remove', 'pause', 'pause', 'resume', 'cancel'] as const;
const ANSWER_TIMEOUT_MS = 3000;
/** No new job is sent while this many are unanswered. */
const OPEN_MAX = 30;
/** The mean time after which an answered job is sent again, or cancelled. */
const SECOND_THOUGHT_MS = 6000;
const RESUME_AGAIN_MS = 5000;

export function drawStoredJobs(random: Prng, hasFloods: boolean): StoredJobMix {
  return {
    burstEveryMs: random.pick([1500, 3000]),
    delayRate: random.pick([0.2, 0.6]),
    cancelsTasks: random.chance(0.4),
    refusalMsMax: random.pick([0, 30_000]),
    ...(hasFloods && { hasFloods }),
  };
}

export function drawJobWindows(random: Prng): WindowSizes {
  const freeRuns = random.pick([0, 0, 4]);
  const [min, total] = [random.pick([1, 2]), random.pick([2, 6])];
  return { freeRuns, min, total, crowdedRuns: freeRuns + random.pick([1, 6, 9000]) };
}

export class StoredJobs {
  readonly #cluster: Cluster;
  readonly #mix: StoredJobMix;
  readonly #random: Prng;
  readonly #client: JobClient;
  readonly #open = new Set<JobRequest>();
  #isStopped = false;
  #resumedAt = -Infinity;

  constructor(cluster: Cluster, mix: StoredJobMix, random: Prng) {
    this.#cluster = cluster;
    this.#mix = mix;
    this.#random = random;
    this.#client = new JobClient(cluster);
  }

  get open(): number {
    return this.#open.size;
  }

  start(): void {
    const node = this.#random.pick(this.#cluster.up());
    for (const task of TASKS) this.#client.deploy(node, this.#drawTask(task));
    this.#repeat(this.#mix.burstEveryMs, () => this.#burst());
    this.#repeat(OPERATE_EVERY_MS, () => this.#operate());
  }

  /** Unanswered jobs are still sent until they are answered. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resumes all tasks and jobs, and cancels the jobs that a wrong clock has put off for long. */
  resumeAll(state: CellState, nodes: readonly SimNode[]): void {
    const { now } = this.#cluster.kernel;
    if (now < this.#resumedAt + RESUME_AGAIN_MS) return;
    this.#resumedAt = now;
    const node = this.#cluster.leader(nodes) ?? this.#random.pick(nodes);
    for (const task of state.tables.taskPauses.rows.keys())
      this.#client.setPaused(node, task, false);
    for (const { runId, paused } of state.runs.values())
      if (paused !== null) this.#client.pauseJob(node, runId, false);
    const walls = nodes.flatMap(({ incarnation }) => incarnation?.process.wall() ?? []);
    const latest = Math.min(...walls) + Math.max(...DELAYS_MS) + RESUME_AGAIN_MS;
    const stored = Array.from(state.backlog.jobs.from(), (job) => runOfJob(state, job));
    for (const run of [...state.runs.values(), ...stored])
      if (!isRunFinal(run.phase) && waitsOf(run).some((one) => (waitOf(one)?.dueAt ?? 0) > latest))
        this.#client.cancel(node, run.runId);
  }

  #drawTask(name: string): RunSpec {
    const random = this.#random;
    const kind = random.pick(['ok', 'ok', 'ok', 'flaky', 'fail'] as const);
    const durationMs = random.pick([20, 300, 1000]);
    const { refusalMsMax } = this.#mix;
    const until = refusalMsMax && this.#cluster.kernel.now + random.int(0, refusalMsMax);
    const env = until === 0 ? {} : { [REFUSED_UNTIL_VARIABLE]: String(until) };
    return taskRun(name, { kind, durationMs }, { effectful: name === 'charge', env });
  }

  #drawOptions(task: string): JobSettings {
    const random = this.#random;
    const value = (): string => `${task} ${random.int(1, 3)}`;
    const hasDelay = random.chance(this.#mix.delayRate);
    const rule = random.pick(['none', 'none', 'none', 'debounce', 'unique', 'limit'] as const);
    return {
      ...(hasDelay && { delayMs: random.pick(DELAYS_MS) }),
      ...(hasDelay && rule === 'debounce' && { debounce: value() }),
      ...(rule === 'unique' && { unique: value() }),
      ...(rule === 'limit' && { limits: [{ key: value(), max: random.pick([1, 1, 2]) }] }),
    };
  }

  #burst(): void {
    const random = this.#random;
    const [node, task] = [this.#anyNode(), random.pick(TASKS)];
    const isFlood = this.#mix.hasFloods === true && random.chance(FLOOD_RATE);
    const openMax = isFlood ? FLOOD_JOBS : OPEN_MAX;
    const count = isFlood ? FLOOD_JOBS : random.int(1, BURST_MAX);
    const batched: JobRequest[] = [];
    for (let left = count; left > 0 && this.#open.size < openMax; left--) {
      const job = this.#client.newJob(node, task, this.#drawOptions(task));
      if (job === undefined) return this.#client.deploy(node, this.#drawTask(task));
      this.#open.add(job);
      if (this.#mix.hasFloods) batched.push(job);
      else this.#sendUntilAnswered(node, [job]);
      if (random.chance(0.15)) this.#client.start(this.#anyNode(), job);
    }
    if (batched.length > 0) this.#sendUntilAnswered(node, batched);
  }

  #sendUntilAnswered(node: SimNode, jobs: readonly JobRequest[]): void {
    const answered = (job: JobRequest, reply?: Reply): void => {
      if (reply === undefined || !this.#open.delete(job)) return;
      if (reply.type === 'run') this.#thinkAgain(job, reply.runId);
    };
    if (jobs.length > 1) this.#client.startAll(node, jobs, answered);
    else this.#client.start(node, jobs[0]!, (reply) => answered(jobs[0]!, reply));
    this.#after(ANSWER_TIMEOUT_MS, () => {
      const next = this.#cluster.nodes[(node.index + 1) % this.#cluster.nodes.length]!;
      const open = jobs.filter((job) => this.#open.has(job));
      if (open.length > 0) this.#sendUntilAnswered(next, open);
    });
  }

  #thinkAgain(job: JobRequest, runId: RunId): void {
    const random = this.#random;
    const later = (action: (node: SimNode) => void): void =>
      this.#after(random.exponential(SECOND_THOUGHT_MS), () => {
        if (!this.#isStopped) action(this.#anyNode());
      });
    if (random.chance(0.3)) later((node) => this.#client.start(node, job));
    if (random.chance(0.1)) later((node) => this.#client.cancel(node, runId));
    if (random.chance(0.03)) later((node) => this.#client.pauseJob(node, runId));
  }

  #operate(): void {
    const [random, client] = [this.#random, this.#client];
    const [node, task, operation] = [this.#anyNode(), random.pick(TASKS), random.pick(OPERATIONS)];
    if (operation === 'deploy') client.deploy(node, this.#drawTask(task));
    else if (operation === 'waiting') client.deploy(node, this.#drawTask(task), '--waiting');
    else if (operation === 'remove') client.remove(node, task);
    else if (operation !== 'cancel') client.setPaused(node, task, operation === 'pause');
    else if (this.#mix.cancelsTasks) client.cancelWaiting(node, task);
  }

  #anyNode(): SimNode {
    return this.#random.pick(this.#cluster.nodes);
  }

  #repeat(everyMs: number, action: () => void): void {
    this.#after(this.#random.exponential(everyMs), () => {
      if (this.#isStopped) return;
      action();
      this.#repeat(everyMs, action);
    });
  }

  #after(delayMs: number, callback: () => void): void {
    this.#cluster.kernel.after(delayMs, undefined, callback);
  }
}
