/**
 * Measures a backlog of delayed jobs with keys and inputs of 100 bytes, on three nodes of the build in
 * dist/. BullMQ holds the same jobs in one Redis. Both sync every write.
 */
import assert from 'node:assert/strict';
import { forEachNumber } from '../test/e2e/support/backlog/many-calls.ts';
import {
  reminderInput,
  reminderKey,
  Reminders,
  type Memory,
} from '../test/e2e/support/backlog/reminders.ts';
import { skip } from '../test/e2e/support/processes.ts';
import { measureIdleNodes } from './idle.bench.ts';
import { startBullMqBacklog } from './peers/bullmq-backlog.ts';
import { watchCpu } from './work/cpu.ts';

const IDLE_PERCENT_MAX = 1;
const COST_RATIO_MAX = 1.5;
/** A node collects its whole heap once after it has become idle, so the figure is a median. */
const IDLE_SAMPLES = 7;

export interface BacklogOptions {
  /** The numbers of jobs at which the backlog is measured, in ascending order. */
  readonly sizes: readonly number[];
  /** The cost of a job is measured in this many rounds, after as many to warm up. */
  readonly rounds: number;
  readonly jobsPerRound: number;
  /** The length of each sample of the idle nodes. */
  readonly idleMs: number;
  readonly withBullMq: boolean;
}

/** What both systems report about one size. The rate and CPU time are those since the previous size. */
interface Holding {
  readonly jobsPerSecond: number;
  /** The CPU time of all servers for one submission. */
  readonly cpuMs: number;
  /** Skein's heap and buffers on the largest member, or Redis's `used_memory`. */
  readonly bytesPerJob: number;
  readonly rssMb: number;
  readonly restartMs: number;
}

/** The CPU milliseconds of all nodes and their children for a job without a delay. */
interface Cost {
  readonly submitMs: number;
  readonly finishMs: number;
}

interface SkeinHolding extends Holding, Cost {
  readonly jobs: number;
  readonly heapGrowthMb: number;
  /** The share of a core that the busiest node uses. */
  readonly idlePercent: number;
}

export interface BacklogFigures {
  readonly empty: Cost & Pick<SkeinHolding, 'idlePercent'>;
  readonly skein: readonly SkeinHolding[];
  readonly bullmq: readonly Holding[];
}

/**
 * Returns undefined without /proc.
 * @throws PeerMissing
 */
export async function measureBacklog(options: BacklogOptions): Promise<BacklogFigures | undefined> {
  if (skip !== false) return undefined;
  const bullmq = options.withBullMq ? await measureBullMq(options) : [];
  const reminders = new Reminders();
  try {
    await reminders.start();
    return { ...(await measureSkein(reminders, options)), bullmq };
  } catch (error) {
    const logs = reminders.cluster.story();
    throw new Error(`backlog: the benchmark failed. Node logs:\n${logs}`, { cause: error });
  } finally {
    await reminders.cluster.end();
  }
}

async function measureSkein(
  reminders: Reminders,
  options: BacklogOptions,
): Promise<Omit<BacklogFigures, 'bullmq'>> {
  const { cluster } = reminders;
  const largest = (all: readonly Memory[], bytesOf: (memory: Memory) => number): number =>
    Math.max(...all.map(bytesOf));
  const measureIdle = async (): Promise<number> => {
    const percents: number[] = [];
    for (let sample = 0; sample < IDLE_SAMPLES; sample++) {
      const nodes = await measureIdleNodes(cluster, 0, options.idleMs);
      percents.push(Math.max(...nodes.map(({ cpuPercent }) => cpuPercent)));
    }
    return percents.sort((a, b) => a - b)[Math.floor(IDLE_SAMPLES / 2)]!;
  };
  const empty = { ...(await measureCost(reminders, options)), idlePercent: await measureIdle() };
  // The retained runs of that measurement are part of every later figure too.
  const before = await reminders.memory();
  const skein: SkeinHolding[] = [];
  for (const jobs of options.sizes) {
    const submissions = await submit(pidsOf(reminders), skein.at(-1)?.jobs ?? 0, jobs, (user) =>
      reminders.remind(user),
    );
    await reminders.untilAllHold(jobs);
    const after = await reminders.memory();
    const growth = (bytesOf: (memory: Memory) => number): number =>
      largest(after, bytesOf) - largest(before, bytesOf);
    const idlePercent = await measureIdle();
    const restartMs = await reminders.restart(jobs);
    skein.push({
      jobs,
      ...submissions,
      bytesPerJob: growth(({ heapUsed, arrayBuffers }) => heapUsed + arrayBuffers) / jobs,
      heapGrowthMb: growth(({ heapUsed }) => heapUsed) / 1e6,
      rssMb: largest(after, ({ rss }) => rss) / 1e6,
      idlePercent,
      restartMs,
      ...(await measureCost(reminders, options)),
    });
  }
  return { empty, skein };
}

/** Submits jobs of the backlog's task while it is paused, and then lets them run. */
async function measureCost(
  reminders: Reminders,
  { rounds, jobsPerRound }: BacklogOptions,
): Promise<Cost> {
  const { client, cluster } = reminders;
  const post = async (verb: 'pause' | 'resume'): Promise<void> => {
    const { status } = await cluster.alive[0]!.ask('POST', `/api/v1/queue/tasks/remind:${verb}`);
    assert.equal(status, 200);
  };
  const inputs = Array.from({ length: jobsPerRound }, (_, user) => reminderInput(user));
  const total = { submitMs: 0, finishMs: 0 };
  for (let round = -rounds; round < rounds; round++) {
    await post('pause');
    const submitting = watchTotalCpu(pidsOf(reminders));
    const jobs = await Promise.all(inputs.map((input) => client.trigger('remind', input)));
    const submitMs = submitting();
    const finishing = watchTotalCpu(pidsOf(reminders));
    await post('resume');
    assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), inputs);
    if (round < 0) continue;
    total.submitMs += submitMs;
    total.finishMs += finishing();
  }
  const count = rounds * jobsPerRound;
  return { submitMs: total.submitMs / count, finishMs: total.finishMs / count };
}

async function measureBullMq({ sizes }: BacklogOptions): Promise<Holding[]> {
  const backlog = await startBullMqBacklog();
  const { redis } = backlog;
  try {
    const before = redis.memory();
    const figures: Holding[] = [];
    for (const [position, jobs] of sizes.entries()) {
      const submissions = await submit([redis.pid], sizes[position - 1] ?? 0, jobs, (user) =>
        backlog.add(reminderKey(user), reminderInput(user)),
      );
      const { usedBytes, rssBytes } = redis.memory();
      figures.push({
        ...submissions,
        bytesPerJob: (usedBytes - before.usedBytes) / jobs,
        rssMb: rssBytes / 1e6,
        restartMs: await backlog.restart(jobs),
      });
    }
    return figures;
  } finally {
    await backlog.stop();
  }
}

async function submit(
  pids: readonly number[],
  start: number,
  end: number,
  call: (user: number) => Promise<unknown>,
): Promise<Pick<Holding, 'jobsPerSecond' | 'cpuMs'>> {
  const cpuMs = watchTotalCpu(pids);
  const began = performance.now();
  await forEachNumber(start, end, call);
  const seconds = (performance.now() - began) / 1000;
  return { jobsPerSecond: (end - start) / seconds, cpuMs: cpuMs() / (end - start) };
}

function pidsOf({ cluster }: Reminders): number[] {
  return cluster.alive.map(({ pid }) => pid);
}

function watchTotalCpu(pids: readonly number[]): () => number {
  const since = watchCpu(pids);
  return () => {
    const { nodes = 0, supervisors = 0, modules = 0 } = since();
    return nodes + supervisors + modules;
  };
}

export function describeBacklog(figures: BacklogFigures | undefined): string {
  if (figures === undefined) return 'backlog: skipped, because it needs /proc';
  const { empty, skein, bullmq } = figures;
  const holding = (name: string, one: Holding): string =>
    `    ${name}: ${Math.round(one.bytesPerJob)} bytes a job, ${Math.round(one.rssMb)} MB resident; ` +
    `${Math.round(one.jobsPerSecond)} submissions/s at ${one.cpuMs.toFixed(2)} ms of CPU; restart ${(one.restartMs / 1000).toFixed(1)} s`;
  const cost = (one: Cost, key: keyof Cost): string =>
    `${one[key].toFixed(2)} ms (${(one[key] / empty[key]).toFixed(2)} times)`;
  return [
    'backlog of delayed jobs on 3 nodes; memory is of one member, and CPU time of all',
    `  empty queue: idle ${empty.idlePercent} % of a core, submit ${empty.submitMs.toFixed(2)} ms, finish ${empty.finishMs.toFixed(2)} ms`,
    ...skein.flatMap((one, position) => [
      `  ${one.jobs} jobs`,
      holding('skein', one),
      ...(bullmq[position] === undefined ? [] : [holding('bullmq', bullmq[position])]),
      `    heap ${Math.round(one.heapGrowthMb)} MB more; idle ${one.idlePercent} % of a core, limit ${IDLE_PERCENT_MAX} %`,
      `    submit ${cost(one, 'submitMs')}, finish ${cost(one, 'finishMs')}, limit ${COST_RATIO_MAX} times`,
    ]),
  ].join('\n');
}
