/**
 * Measures the longest turn of the event loop during operations on large runs, in CPU time of the
 * main thread. A turn delays the node's heartbeats, so it should stay below 100 ms on a 2 GHz core,
 * and must stay below 250 ms. The nodes run the build in `dist/`. Nodes that share a core through
 * hyper-threading slow each other down, so the cases with one node show what a whole core takes.
 * It also reports for how long a snapshot or a comparison of states holds up the log, and with it
 * every job. That should stay below 100 ms with small runs.
 *
 *     node bench/turns.bench.ts [SCALE [CASE…]]
 */
import { BenchCluster } from './cluster.ts';
import { largeValues } from './turns/large-values.ts';
import { manyItems } from './turns/many-items.ts';
import { manyRuns } from './turns/many-runs.ts';
import { TurnMeter, type Turn } from './turns/meter.ts';

const LIBRARY = new URL('../dist/index.js', import.meta.url);

interface TurnCase {
  readonly name: string;
  /** What `size` counts. */
  readonly unit: string;
  /** The size at a scale of 1. */
  readonly size: number;
  /** The slots of each node of the case's new cluster. */
  readonly slots: readonly number[];
  readonly perform: (meter: TurnMeter, size: number) => Promise<void>;
}

const cases: readonly TurnCase[] = [
  { name: 'items', unit: 'items', size: 100_000, slots: [1000, 1000, 0], perform: manyItems },
  {
    name: 'items-alone',
    unit: 'items, on one node',
    size: 100_000,
    slots: [1000],
    perform: manyItems,
  },
  { name: 'runs', unit: 'small runs', size: 11_000, slots: [100, 100, 0], perform: manyRuns },
  {
    name: 'runs-alone',
    unit: 'small runs, on one node',
    size: 25_000,
    slots: [100],
    perform: manyRuns,
  },
  { name: 'values', unit: 'rows in a value', size: 25_000, slots: [2, 2, 0], perform: largeValues },
  {
    name: 'values-alone',
    unit: 'rows in a value, on one node',
    size: 25_000,
    slots: [4],
    perform: largeValues,
  },
];

export interface TurnFigures {
  readonly unit: string;
  readonly size: number;
  readonly turns: readonly Turn[];
}

async function measure({ unit, slots, perform }: TurnCase, size: number): Promise<TurnFigures> {
  const cluster = new BenchCluster(LIBRARY);
  try {
    await cluster.start(slots);
    const meter = new TurnMeter(cluster);
    await perform(meter, size);
    return { unit, size, turns: meter.turns };
  } finally {
    await cluster.stop();
  }
}

/** @param names The cases to measure. The default is all of them. */
export async function measureTurns(
  scale: number,
  names: readonly string[] = [],
): Promise<TurnFigures[]> {
  const figures: TurnFigures[] = [];
  for (const each of cases)
    if (names.length === 0 || names.includes(each.name))
      figures.push(await measure(each, Math.ceil(each.size * scale)));
  return figures;
}

export function describeTurns(figures: readonly TurnFigures[]): string {
  const row = (name: string, ...cells: ReadonlyArray<string | number>): string =>
    `  ${name.padEnd(36)}${cells.map((cell) => String(cell).padStart(12)).join('')}`;
  return figures
    .flatMap(({ size, unit, turns }) => [
      `turns, ${size} ${unit}: the longest turn in CPU ms, the longest hold of the log by a snapshot or a comparison in ms, and the last node's peak memory so far`,
      row('operation', 'leader', 'follower', 'hold', 'MB'),
      ...turns.map((turn) =>
        row(turn.operation, turn.leaderMs, turn.followerMs, turn.heldMs, turn.peakRssMb),
      ),
    ])
    .join('\n');
}

if (import.meta.main) {
  const [scale = '0.1', ...names] = process.argv.slice(2);
  process.stdout.write(`${describeTurns(await measureTurns(Number(scale), names))}\n`);
}
