/**
 * Checks that load alone repeats no effect. Modules keep the cores of three nodes busy while one long
 * effectful job runs, and beside it a sweep with large output values is repeated. The nodes have the
 * default timing profile. The benchmark fails unless the job runs exactly once.
 */
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunSpec } from '../src/core/cell/spec/types.ts';
import { singleQuote } from '../src/core/text/shell-quote.ts';
import { textOf } from '../src/io/process-limits.ts';
import { compileRun } from '../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../src/pipeline/load.ts';
import type { ClusterStatus } from '../src/runtime/api.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import type { LogLine } from './node-program.ts';
import { within } from './within.ts';

const NODES = ['a', 'b', 'c'];
/** The slots that each node has for the job and the sweep. */
const FREE_SLOTS = 3;
/** The time for the modules to start, and for the job and the last sweep to end once they are due. */
const PATIENCE_MS = 300_000;
const POLL_MS = 100;

export interface BusySize {
  readonly jobSeconds: number;
  /** The number of modules on each node that compute without a pause. */
  readonly busyPerNode: number;
  /** The sweep has this many items, and each returns a table of `rows` rows. */
  readonly items: number;
  readonly rows: number;
}

export const FULL_BUSY_SIZE: BusySize = {
  jobSeconds: 600,
  busyPerNode: 2 * availableParallelism(),
  items: 8,
  rows: 25_000,
};

export interface BusyFigures extends BusySize {
  readonly jobStarts: number;
  readonly jobEnds: number;
  /** The number of terms that began after the cluster had formed. */
  readonly elections: number;
  /** The duration of each sweep that succeeded. */
  readonly sweepsMs: readonly number[];
}

/** The pipelines of the benchmark. Their commands record events as lines of files in a directory. */
class Workload {
  readonly #directory: string;
  readonly #size: BusySize;

  constructor(directory: string, size: BusySize) {
    this.#directory = directory;
    this.#size = size;
  }

  count(event: 'busy' | 'started' | 'ended'): number {
    return textOf(join(this.#directory, event)).length;
  }

  load(): Promise<RunSpec> {
    const foreach = Array.from({ length: this.#size.busyPerNode }, (_, index) => index);
    const run = `${this.#record('busy')}; while :; do :; done`;
    const modules = NODES.map((node) => [
      node,
      { foreach, requires: { labels: `node=${node}` }, run },
    ]);
    return this.#compile('load', Object.fromEntries(modules) as object);
  }

  job(): Promise<RunSpec> {
    const run = `${this.#record('started')}; sleep ${this.#size.jobSeconds}; ${this.#record('ended')}`;
    return this.#compile('job', { job: { effectful: true, run } });
  }

  sweep(): Promise<RunSpec> {
    const { items, rows } = this.#size;
    writeFileSync(
      join(this.#directory, 'table.js'),
      `export const make = () => ({
        table: Array.from({ length: ${rows} }, (_, id) => ({ id, s: 's' + id, x: id / 8 })),
      });
      export function gather({ needs }) {
        const { length } = needs.make.outputs.table.flat();
        if (length !== ${items * rows}) throw new Error('gathered ' + length + ' rows');
      }`,
    );
    const foreach = Array.from({ length: items }, (_, index) => index);
    return this.#compile('sweep', {
      make: { foreach, uses: './table.js#make' },
      gather: { needs: 'make', uses: './table.js#gather' },
    });
  }

  #record(event: Parameters<Workload['count']>[0]): string {
    return `echo >> ${singleQuote(join(this.#directory, event))}`;
  }

  async #compile(name: string, modules: object): Promise<RunSpec> {
    const file = join(this.#directory, `${name}.json`);
    writeFileSync(file, JSON.stringify({ name, modules }));
    return compileRun(await loadPipeline(file));
  }
}

/** @throws Error with the figures and the nodes' logs, unless the job has run exactly once. */
export async function measureBusy(size: BusySize): Promise<BusyFigures> {
  const cluster = new BenchCluster();
  try {
    await cluster.start(
      size.busyPerNode + FREE_SLOTS,
      NODES.map((node) => ({ node })),
    );
    const workload = new Workload(cluster.root, size);
    const termBefore = await highestTerm(cluster);
    const sweepsMs: number[] = [];
    let problem = await runAll(await cluster.follower(), workload, size, sweepsMs).then(
      () => '',
      (error: Error) => error.message,
    );
    const figures = {
      ...size,
      jobStarts: workload.count('started'),
      jobEnds: workload.count('ended'),
      elections: (await highestTerm(cluster)) - termBefore,
      sweepsMs,
    };
    if (figures.jobStarts !== 1 || figures.jobEnds !== 1)
      problem = `the job did not run exactly once${problem && `; ${problem}`}`;
    if (problem === '') return figures;
    throw new Error([problem, describeBusy(figures), ...(await logOf(cluster))].join('\n'));
  } finally {
    await cluster.stop();
  }
}

/** Starts the load and the job, and repeats the sweep until the job is over. */
async function runAll(
  client: BenchNode,
  workload: Workload,
  { busyPerNode, jobSeconds }: BusySize,
  sweepsMs: number[],
): Promise<void> {
  const [load, job, sweep] = [await workload.load(), await workload.job(), await workload.sweep()];
  const run = (spec: RunSpec): Promise<number[]> => client.request({ op: 'run', spec, rounds: 1 });
  await client.request({ op: 'submit', spec: load });
  await until('the busy modules', () => workload.count('busy') >= busyPerNode * NODES.length);
  const jobRun = run(job);
  // A failure is reported below, after the sweep in progress.
  jobRun.catch(() => undefined);
  await until('the job', () => workload.count('started') > 0);
  const dueAt = performance.now() + jobSeconds * 1000;
  do sweepsMs.push(...(await within(PATIENCE_MS, 'a sweep', run(sweep))).map(Math.round));
  while (performance.now() < dueAt);
  // A job that has started again has already failed the check, and may never end.
  if (workload.count('started') === 1) await within(PATIENCE_MS, "the job's result", jobRun);
}

async function until(what: string, hasStarted: () => boolean): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS;
  while (!hasStarted()) {
    if (performance.now() > deadline) throw new Error(`${what} did not start`);
    await sleep(POLL_MS);
  }
}

async function highestTerm({ nodes }: BenchCluster): Promise<number> {
  const statuses = nodes.map((node) => node.request<ClusterStatus>({ op: 'status' }));
  return Math.max(...(await Promise.all(statuses)).map(({ term }) => term));
}

async function logOf({ nodes }: BenchCluster): Promise<string[]> {
  const logs = await Promise.all(nodes.map((node) => node.request<LogLine[]>({ op: 'log' })));
  const lines = logs
    .flat()
    .filter(({ text }) => !/^\w+ (?:pre-)?vote-/.test(text))
    .toSorted((a, b) => a.at - b.at);
  return lines.map(({ at, text }) => `  ${new Date(at).toISOString()} ${text}`);
}

export function describeBusy(figures: BusyFigures): string {
  const { jobSeconds, busyPerNode, items, rows, jobStarts, jobEnds, elections, sweepsMs } = figures;
  return [
    `busy: an effectful job of ${jobSeconds} s beside sweeps of ${items} tables of ${rows} rows; 3 nodes, busy modules on each: ${busyPerNode}`,
    `  job starts ${jobStarts}, job ends ${jobEnds}, elections ${elections}`,
    `  sweeps ${sweepsMs.length}, the longest ${Math.max(0, ...sweepsMs)} ms`,
  ].join('\n');
}
