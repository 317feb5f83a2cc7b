/**
 * Measures how long operations on large runs stall the leader's event loop, and with it the
 * heartbeats. It uses one node and a client in another process, and reports the main thread's CPU
 * time.
 *
 *     node bench/loop.bench.ts [modules…]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster, type BenchNode } from './cluster.ts';
import type { Usage } from './node-program.ts';
import { post, read } from './requests.ts';

/** The number of clients that watch the run while it is cancelled. */
const READERS = 50;
/** A command of realistic length. It never runs, because the node has no slots. */
const COMMAND = 'python3 convert.py --in part.csv --out part.parquet';

export interface LoopFigures {
  readonly modules: number;
  /** The longest event loop stall for each operation, in milliseconds of CPU time. */
  readonly holdMs: Readonly<Record<string, number>>;
  readonly rssMiB: number;
}

async function measure(modules: number): Promise<LoopFigures> {
  const cluster = new BenchCluster();
  try {
    await cluster.start([0]);
    const [node] = cluster.nodes as [BenchNode];
    const { httpUrl } = await node.started;
    const holdMs: Record<string, number> = {};
    let rssBytes = 0;
    const held = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      await node.request<Usage>({ op: 'usage' });
      await work();
      await sleep(200);
      const usage = await node.request<Usage>({ op: 'usage' });
      holdMs[name] = Math.round(usage.loopMs);
      rssBytes = Math.max(rssBytes, usage.rssBytes);
    };
    const runs = `${httpUrl}/api/v1/runs`;
    const text = Array.from({ length: modules }, (_, i) => `  m${i}: { run: "${COMMAND}" }`);
    const pipeline = `modules:\n${text.join('\n')}`;
    let run = '';
    await held('submit', async () => {
      const { runId } = JSON.parse(await post(runs, { pipeline })) as { runId?: string };
      if (runId === undefined) throw new Error('the run was not accepted');
      run = `${runs}/${runId}`;
    });
    await held('invalid pipeline', () => post(runs, { pipeline: `${pipeline}\n  m0: {}` }));
    await held('view', () => read(run));
    await held('explain', () => read(`${run}/explain`));
    await held('list', () => read(runs));
    const readers: Promise<unknown>[] = [];
    await held('follow', async () => {
      for (let i = 0; i < READERS; i++) readers.push(read(`${run}/events?after=0`));
      await sleep(1000);
    });
    await held('cancel', async () => {
      await post(`${run}:cancel`);
      await Promise.all(readers);
    });
    return { modules, holdMs, rssMiB: Math.round(rssBytes / 2 ** 20) };
  } finally {
    await cluster.stop();
  }
}

export async function measureLoop(sizes: readonly number[]): Promise<LoopFigures[]> {
  const figures: LoopFigures[] = [];
  for (const modules of sizes) figures.push(await measure(modules));
  return figures;
}

export function describeLoop(figures: readonly LoopFigures[]): string {
  return figures
    .map(({ modules, holdMs, rssMiB }) => {
      const holds = Object.entries(holdMs).map(([name, ms]) => `${name} ${ms}`);
      return `loop, ${modules} modules: longest stall in CPU ms: ${holds.join(', ')}; ${rssMiB} MiB`;
    })
    .join('\n');
}

if (import.meta.main) {
  const sizes = process.argv.slice(2).map(Number);
  for (const size of sizes.length > 0 ? sizes : [1000])
    process.stdout.write(`${describeLoop(await measureLoop([size]))}\n`);
}
