/**
 * Compares two builds of Skein. A cluster of each runs at the same time, with the same node program,
 * and single rounds alternate between them. Processes of one build differ by several percent for
 * their whole life, so the rounds are spread over several pairs of clusters.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { RunSpec } from '../src/core/cell/spec/types.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import { loseLeader, SLOTS as FAILOVER_SLOTS } from './failover.bench.ts';
import { spread, type Spread } from './figures.ts';
import { PeerMissing } from './peers/bullmq-api.ts';
import { noop, spec } from './specs.ts';

/** The built library of this checkout, and that of the other one. */
type Libraries = readonly [ours: URL, theirs: URL];

interface Workload {
  readonly name: string;
  /** Runs one round, and returns its time in milliseconds. */
  readonly round: (cluster: BenchCluster) => Promise<number>;
  /** The unmeasured and the measured rounds on each cluster. */
  readonly rounds: readonly [warmUp: number, measured: number];
  /** The pause after a round, so that its background work does not slow the other cluster. */
  readonly settleMs: number;
}

export interface VersionFigures {
  readonly name: string;
  readonly oursMs: Spread;
  readonly theirsMs: Spread;
  /** Our time divided by theirs, per pair of rounds. */
  readonly ratio: Spread;
  /** The median of that ratio for each pair of clusters. */
  readonly ratioByCluster: readonly number[];
}

type Measure = (libraries: Libraries, full: boolean) => Promise<VersionFigures[]>;

/** @throws PeerMissing if either checkout is not built. */
export function versionLibraries(other: string): Libraries {
  return [builtLibrary(fileURLToPath(new URL('..', import.meta.url))), builtLibrary(other)];
}

function builtLibrary(checkout: string): URL {
  const file = join(checkout, 'dist', 'index.js');
  if (!existsSync(file))
    throw new PeerMissing(`${file} does not exist; run "npm run build" in ${checkout}`);
  return pathToFileURL(file);
}

/** Returns a round that gives the median time of `runs` consecutive runs on the leader. */
function running(run: RunSpec, runs: number): Workload['round'] {
  return async (cluster) => {
    const leader = await cluster.leader();
    return spread(await leader.request<number[]>({ op: 'run', spec: run, rounds: runs })).p50;
  };
}

function transferring(files: number, bytes: number): Workload['round'] {
  const stored = new WeakMap<BenchNode, string[]>();
  return async ({ nodes }) => {
    const [sender, receiver] = nodes as [BenchNode, BenchNode];
    const cids =
      stored.get(sender) ?? (await sender.request<string[]>({ op: 'blobPut', files, bytes }));
    const ms = await receiver.request<number>({ op: 'blobFetch', cids });
    // Storing a large file takes as long as transferring it, so the same one is fetched again.
    if (files === 1) {
      stored.set(sender, cids);
      await receiver.request({ op: 'blobRemove', cids });
    }
    return ms;
  };
}

function comparing(slots: number | readonly number[], workloads: readonly Workload[]): Measure {
  return async (libraries, full) => {
    const samples = workloads.map((): Pair[][] => []);
    for (let turn = 0; turn < (full ? 6 : 2); turn += 1) {
      const clusters = [new BenchCluster(libraries[0]), new BenchCluster(libraries[1])] as const;
      try {
        for (const side of sides(turn)) await clusters[side].start(slots);
        for (const [index, workload] of workloads.entries())
          samples[index]!.push(await alternate(clusters, workload, turn));
      } finally {
        await Promise.all(clusters.map((cluster) => cluster.stop()));
      }
    }
    return workloads.map(({ name }, index) => summarise(name, samples[index]!));
  };
}

type Pair = [ours: number, theirs: number];

/** Returns the order of the two sides, which changes with every turn. */
function sides(turn: number): readonly (0 | 1)[] {
  return turn % 2 === 0 ? [0, 1] : [1, 0];
}

async function alternate(
  clusters: readonly [BenchCluster, BenchCluster],
  { round, rounds: [warmUp, measured], settleMs }: Workload,
  firstTurn: number,
): Promise<Pair[]> {
  const pairs: Pair[] = [];
  for (let turn = 0; turn < warmUp + measured; turn += 1) {
    const pair: Pair = [0, 0];
    for (const side of sides(firstTurn + turn)) {
      pair[side] = await round(clusters[side]);
      await sleep(settleMs);
    }
    pairs.push(pair);
  }
  return pairs.slice(warmUp);
}

function summarise(name: string, byCluster: readonly (readonly Pair[])[]): VersionFigures {
  const ratio = (pairs: readonly Pair[]): Spread =>
    spread(pairs.map(([ours, theirs]) => ours / theirs));
  const pairs = byCluster.flat();
  return {
    name,
    oursMs: spread(pairs.map(([ours]) => ours)),
    theirsMs: spread(pairs.map(([, theirs]) => theirs)),
    ratio: ratio(pairs),
    ratioByCluster: byCluster.map((each) => ratio(each).p50),
  };
}

export const VERSION_BENCHES: Readonly<Record<string, Measure>> = {
  throughput: comparing(1000, [
    {
      name: '10,000 modules',
      round: running(spec(10_000, noop), 1),
      rounds: [2, 7],
      settleMs: 300,
    },
    {
      name: '10,000 modules in layers of 100',
      round: running(spec(10_000, noop, 100), 1),
      rounds: [1, 3],
      settleMs: 300,
    },
  ]),
  latency: comparing(100, [
    { name: 'one module', round: running(spec(1, noop), 21), rounds: [5, 15], settleMs: 30 },
    {
      name: 'a chain of 100',
      round: running(spec(100, noop, 1), 1),
      rounds: [5, 25],
      settleMs: 30,
    },
  ]),
  pair: comparing(
    [1, 1],
    [
      {
        name: 'a file of 128 MiB',
        round: transferring(1, 128 * 2 ** 20),
        rounds: [1, 7],
        settleMs: 100,
      },
      {
        name: '2,000 files of 4 KiB',
        round: transferring(2000, 4096),
        rounds: [1, 5],
        settleMs: 100,
      },
    ],
  ),
  failover: comparing(FAILOVER_SLOTS, [
    {
      name: 'failover after SIGKILL',
      round: (cluster) => loseLeader(cluster, 'SIGKILL'),
      rounds: [0, 5],
      settleMs: 300,
    },
  ]),
};

export function describeVersions(figures: readonly VersionFigures[]): string {
  return figures
    .map(
      ({ name, oursMs, theirsMs, ratio, ratioByCluster }) =>
        `${name}: ${ratio.p50} times the other build's time (median of ${ratio.count} pairs)\n` +
        `  this build ${oursMs.p50} ms, the other ${theirsMs.p50} ms; by cluster ${ratioByCluster.join(', ')}`,
    )
    .join('\n');
}
