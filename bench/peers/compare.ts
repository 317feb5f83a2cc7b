/**
 * Alternates rounds of Skein and BullMQ. On a shared host, only the ratio between them is
 * meaningful.
 */
import { BenchCluster } from '../cluster.ts';
import { spread, spreadText, type Spread } from '../figures.ts';
import { BullMqCluster } from './bullmq.ts';
import { DURABILITIES, type Durability } from './redis.ts';
import { noop, spec } from '../specs.ts';

const SLOTS = 1000;
const CHAIN = 100;
/**
 * The unmeasured work that both sides do before each measurement, until V8 has optimized their
 * code. BullMQ's processes are new for each configuration, and Skein's for the first.
 */
const WARM_UP = { modules: 30_000, runs: 500, chains: 10 };

export interface Comparison {
  readonly what: 'throughput' | 'latency';
  readonly durability: Durability;
  /** Modules per second for `throughput`, or milliseconds per one-module run for `latency`. */
  readonly ours: Spread;
  readonly theirs: Spread;
  /** How many times faster Skein was, per round. */
  readonly ratio: Spread;
  /** The milliseconds per module in a chain. Only `latency` sets it. */
  readonly chain?: { readonly ours: Spread; readonly theirs: Spread; readonly ratio: Spread };
}

interface Pair {
  readonly ours: number;
  readonly theirs: number;
}

export async function compareThroughput(modules: number, rounds: number): Promise<Comparison[]> {
  return withOurs(async (ask) => {
    const run = spec(modules, noop);
    const comparisons: Comparison[] = [];
    for (const durability of DURABILITIES) {
      const pairs = await withTheirs(durability, (peer) =>
        inTurn(
          Math.ceil(WARM_UP.modules / modules),
          rounds,
          () => ask(run),
          () => peer.flat(modules),
        ),
      );
      const rates = pairs.map(({ ours, theirs }): Pair => ({
        ours: (modules * 1000) / ours,
        theirs: (modules * 1000) / theirs,
      }));
      comparisons.push({
        what: 'throughput',
        durability,
        ...spreads(rates, ({ ours, theirs }) => ours / theirs),
      });
    }
    return comparisons;
  });
}

export async function compareLatency(rounds: number): Promise<Comparison[]> {
  return withOurs(async (ask) => {
    const [one, chain] = [spec(1, noop), spec(CHAIN, noop, 1)];
    const faster = ({ ours, theirs }: Pair): number => theirs / ours;
    const comparisons: Comparison[] = [];
    for (const durability of DURABILITIES) {
      const [single, chains] = await withTheirs(durability, async (peer) => {
        const pairs = await inTurn(
          WARM_UP.runs,
          rounds,
          () => ask(one),
          () => peer.flat(1),
        );
        return [
          pairs,
          await inTurn(
            WARM_UP.chains,
            Math.ceil(rounds / 20),
            () => ask(chain),
            () => peer.chain(CHAIN),
          ),
        ] as const;
      });
      const steps = chains.map(({ ours, theirs }): Pair => ({
        ours: ours / CHAIN,
        theirs: theirs / CHAIN,
      }));
      comparisons.push({
        what: 'latency',
        durability,
        ...spreads(single, faster),
        chain: spreads(steps, faster),
      });
    }
    return comparisons;
  });
}

/** Alternates the two measurements, and discards the first `warmUpRounds` of each. */
export async function inTurn(
  warmUpRounds: number,
  rounds: number,
  ours: () => Promise<number>,
  theirs: () => Promise<number>,
): Promise<Pair[]> {
  const pairs: Pair[] = [];
  for (let round = 0; round < warmUpRounds + rounds; round += 1)
    pairs.push({ ours: await ours(), theirs: await theirs() });
  return pairs.slice(warmUpRounds);
}

export function spreads(
  pairs: readonly Pair[],
  ratio: (pair: Pair) => number,
): { readonly ours: Spread; readonly theirs: Spread; readonly ratio: Spread } {
  return {
    ours: spread(pairs.map((pair) => pair.ours)),
    theirs: spread(pairs.map((pair) => pair.theirs)),
    ratio: spread(pairs.map(ratio)),
  };
}

async function withOurs<T>(
  use: (ask: (what: ReturnType<typeof spec>) => Promise<number>) => Promise<T>,
): Promise<T> {
  // Start BullMQ first, so that a missing program is reported before the cluster starts.
  await withTheirs('off', () => Promise.resolve());
  const cluster = new BenchCluster();
  try {
    await cluster.start(SLOTS);
    const leader = await cluster.leader();
    return await use(
      async (what) => (await leader.request<number[]>({ op: 'run', spec: what, rounds: 1 }))[0]!,
    );
  } finally {
    await cluster.stop();
  }
}

async function withTheirs<T>(
  durability: Durability,
  use: (peer: BullMqCluster) => Promise<T>,
): Promise<T> {
  const peer = await BullMqCluster.start(durability);
  try {
    return await use(peer);
  } finally {
    await peer.stop();
  }
}

export function describeComparison(comparisons: readonly Comparison[]): string {
  const lines = [
    'skein: 3 nodes, each module fsynced on all three; bullmq: 3 worker processes with concurrency 100, one Redis, append-only file',
  ];
  for (const { what, durability, ours, theirs, ratio, chain } of comparisons) {
    const unit = what === 'throughput' ? 'modules/s' : 'ms';
    lines.push(
      `${what} compared with bullmq, append-only file ${durability}`,
      `  skein    ${spreadText(ours, unit)}`,
      `  bullmq   ${spreadText(theirs, unit)}`,
      `  speed-up ${spreadText(ratio, 'times')}`,
    );
    if (chain !== undefined)
      lines.push(
        `  per step, chain of ${CHAIN}:   skein ${spreadText(chain.ours, 'ms')}`,
        `                            bullmq ${spreadText(chain.theirs, 'ms')}`,
        `                            speed-up ${spreadText(chain.ratio, 'times')}`,
      );
  }
  return lines.join('\n');
}
