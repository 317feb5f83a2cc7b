/** Entry point of `npm run sim:batches -- FIRST LAST`. A single or missed case gets timelines. */
import { stderr, stdout } from '../../src/terminal/standard-streams.ts';
import type { BatchResult } from './batch-run.ts';
import { drawCase, drawUnevenCase, type BatchCase } from './cases.ts';
import { compare, type Comparison } from './comparison.ts';
import { ModelCluster } from './model-cluster.ts';
import { RATING_COST_MEAN_MAX, ratingCost } from './rating-cost.ts';

/** Another node may make a batch this much slower, except in `MISSED_SHARE_MAX` of the cases. */
const ADDED_NODE_RATIO_MAX = 1.1;
const MISSED_SHARE_MAX = 0.05;
/** Whole nodes copy and hash every byte, so their files and links are scaled down. */
const FULL_SCALE = 0.1;

const print = (text: string): void => stdout.write(`${text}\n`);
const seconds = (ms: number): string => (ms / 1000).toFixed(1);
const addedNodeRatio = ({ warm, smaller }: Comparison): number => warm.ms / smaller.ms;

function printTimeline(name: string, { timeline }: BatchResult): void {
  print(`${name}, as item@second:`);
  for (const [host, starts] of Map.groupBy(timeline, (start) => start.host))
    print(
      `  host ${host}: ${starts.map(({ item, startMs }) => `${item}@${seconds(startMs)}`).join(' ')}`,
    );
}

function printCase({ hosts, items }: BatchCase, result: Comparison): void {
  for (const [at, host] of hosts.entries()) print(`host ${at}: ${JSON.stringify(host)}`);
  print(`item 0: ${JSON.stringify(items[0])}`);
  print(`sizes in kB: ${items.map(({ bytes }) => Math.round(bytes / 1000)).join(' ')}`);
  for (const name of ['cold', 'warm', 'smaller'] as const) printTimeline(name, result[name]);
}

function printRatios(name: string, ratios: readonly number[]): void {
  const sorted = ratios.toSorted((a, b) => a - b);
  print(
    `${name}: median ${sorted[sorted.length >> 1]!.toFixed(2)}, worst ${sorted.at(-1)!.toFixed(2)}`,
  );
}

/** Prints what ratings cost batches of uneven items, and returns the exit code. */
function compareUneven(first: number, last: number): number {
  const seeds = Array.from({ length: last - first + 1 }, (_, at) => String(first + at));
  const means = [false, true].map((hasFiles) => {
    const costs = seeds.map((seed) => ratingCost(drawUnevenCase(seed, hasFiles)));
    const mean = costs.reduce((sum, cost) => sum + cost) / costs.length;
    const worst = Math.max(...costs);
    print(
      `${hasFiles ? 'with' : 'without'} files, with ratings / without: mean ${mean.toFixed(3)}, worst ${worst.toFixed(2)} (seed ${seeds[costs.indexOf(worst)]})`,
    );
    return mean;
  });
  return Math.max(...means) > RATING_COST_MEAN_MAX ? 1 : 0;
}

async function main(): Promise<number> {
  const isFull = process.argv[2] === '--full';
  const isUneven = process.argv[2] === '--uneven';
  const given = process.argv.slice(isFull || isUneven ? 3 : 2).map(Number);
  const [first = 1, last = given[0] ?? 100] = given;
  if (given.length > 2 || !given.every(Number.isSafeInteger) || last < first) {
    stderr.write('Usage: npm run sim:batches -- [--full | --uneven] [FIRST_SEED [LAST_SEED]]\n');
    return 2;
  }
  if (isUneven) return compareUneven(first, last);
  // Loading the whole runtime takes longer than dozens of modelled cases.
  const full = isFull ? await import('./batch-cluster.ts') : undefined;
  const results: Comparison[] = [];
  for (let seed = first; seed <= last; seed++) {
    const batch = drawCase(String(seed), isFull ? FULL_SCALE : 1);
    const result = compare(batch, (hosts) =>
      full ? new full.BatchCluster(String(seed), hosts) : new ModelCluster(hosts),
    );
    const { cold, warm, smaller, pullMs } = result;
    results.push(result);
    print(
      `seed ${seed}: cold ${seconds(cold.ms)} s, warm ${seconds(warm.ms)} s, smaller ${seconds(smaller.ms)} s, pull ${seconds(pullMs)} s`,
    );
    if (first === last || addedNodeRatio(result) > ADDED_NODE_RATIO_MAX) printCase(batch, result);
  }
  printRatios(
    'cold / pull scheduler',
    results.map(({ cold, pullMs }) => cold.ms / pullMs),
  );
  printRatios(
    'warm / pull scheduler',
    results.map(({ warm, pullMs }) => warm.ms / pullMs),
  );
  printRatios('warm / without the worst node', results.map(addedNodeRatio));
  const missed = results.filter((result) => addedNodeRatio(result) > ADDED_NODE_RATIO_MAX).length;
  print(`The worst node costs more than 10 % in ${missed} of ${results.length} cases.`);
  return missed > MISSED_SHARE_MAX * results.length ? 1 : 0;
}

process.exitCode = await main();
