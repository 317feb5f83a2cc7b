/**
 * Measures how the cost of one `foreach` grows with its list. Each case uses a new cluster of three
 * nodes, and a follower submits the run.
 */
import type { ClusterStatus } from '../src/runtime/api.ts';
import { BenchCluster } from './cluster.ts';
import type { ListSource } from './foreach-run.ts';
import type { Usage } from './node-program.ts';

const SLOTS = 1000;
/** The size of a first run, which loads and compiles the code. */
const WARM_UP_ITEMS = 2000;

export interface ItemsFigures {
  readonly items: number;
  readonly source: ListSource;
  readonly itemsPerSecond: number;
  /** The CPU time of all three nodes, in microseconds per item. */
  readonly cpuUs: number;
  /** The growth of the leader's resident memory, in bytes per item. */
  readonly leaderBytes: number;
  /** The longest event loop stalls, in milliseconds of CPU time. */
  readonly leaderStallMs: number;
  readonly followerStallMs: number;
  readonly elections: number;
}

async function measure(items: number, source: ListSource): Promise<ItemsFigures> {
  const cluster = new BenchCluster();
  try {
    await cluster.start(SLOTS);
    const leader = await cluster.leader();
    const followers = cluster.nodes.filter((node) => node !== leader);
    const usage = (): Promise<Usage[]> =>
      Promise.all([leader, ...followers].map((node) => node.request<Usage>({ op: 'usage' })));
    const term = async (): Promise<number> =>
      (await leader.request<ClusterStatus>({ op: 'status' })).term;
    const run = (count: number): Promise<number> =>
      followers[0]!.request({ op: 'foreach', items: count, source });
    await run(Math.min(items, WARM_UP_ITEMS));
    const [[before], termBefore] = [await usage(), await term()];
    const ms = await run(items);
    const used = await usage();
    const [ofLeader, ...ofFollowers] = used as [Usage, ...Usage[]];
    return {
      items,
      source,
      itemsPerSecond: Math.round((items * 1000) / ms),
      cpuUs: Math.round((used.reduce((sum, { cpuMs }) => sum + cpuMs, 0) * 1000) / items),
      leaderBytes: Math.round((ofLeader.rssBytes - before!.rssBytes) / items),
      leaderStallMs: Math.round(ofLeader.loopMs),
      followerStallMs: Math.round(Math.max(...ofFollowers.map(({ loopMs }) => loopMs))),
      elections: (await term()) - termBefore,
    };
  } finally {
    await cluster.stop();
  }
}

export async function measureItems(
  sizes: readonly number[],
  sources: readonly ListSource[] = ['literal', 'output'],
): Promise<ItemsFigures[]> {
  const figures: ItemsFigures[] = [];
  for (const source of sources)
    for (const items of sizes) figures.push(await measure(items, source));
  return figures;
}

const sourceTexts = { literal: 'a literal list', output: 'an output value' };

export function describeItems(figures: readonly ItemsFigures[]): string {
  return figures
    .flatMap((each) => [
      `items: a foreach over ${sourceTexts[each.source]} of ${each.items} items, whose values one module gathers; 3 nodes, fsync on`,
      `  ${each.itemsPerSecond} items/s; per item: ${each.cpuUs} µs of CPU on all nodes, ${each.leaderBytes} resident bytes on the leader`,
      `  longest event loop stall in CPU ms: leader ${each.leaderStallMs}, follower ${each.followerStallMs}; ${each.elections} elections`,
    ])
    .join('\n');
}
