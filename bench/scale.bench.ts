/**
 * Measures one very large run and many concurrent runs: the leader's CPU and memory, the growth of
 * the log, and event loop stalls on all three nodes. A follower submits the runs, and each case
 * uses a new cluster.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster, type BenchNode } from './cluster.ts';
import type { Usage } from './node-program.ts';

const SLOTS = 1000;
/** The maximum number of concurrent runs. */
const AT_ONCE = 100;
/** The time that the leader is given to plan a run after accepting it. */
const PLANNED_MS = 1500;

export interface ScaleFigures {
  readonly runs: number;
  readonly modulesOfEach: number;
  readonly modulesPerSecond: number;
  /** The CPU time of all the leader's threads, in microseconds per module. */
  readonly leaderCpuUs: number;
  readonly leaderRssMiB: number;
  readonly logBytesPerModule: number;
  /**
   * The longest event loop stalls. `runHold` covers the runs themselves. `submitHold` covers only a
   * submission, using an equally large run that no node can execute.
   */
  readonly runHold: Hold;
  readonly submitHold: Hold;
}

/**
 * The longest stall on each node, in milliseconds of CPU time. `client` is the follower that
 * submits.
 */
interface Hold {
  readonly leader: number;
  readonly follower: number;
  readonly client: number;
}

async function measure(runs: number, modules: number): Promise<ScaleFigures> {
  const cluster = new BenchCluster();
  try {
    await cluster.start(SLOTS);
    const leader = await cluster.leader();
    const [client, follower] = cluster.nodes.filter((node) => node !== leader) as [
      BenchNode,
      BenchNode,
    ];
    await client.request({ op: 'many', runs: 3, modules: 1000, atOnce: 1 });
    const logBefore = cluster.logBytes(leader);
    const usage = (): Promise<Usage[]> =>
      Promise.all([leader, follower, client].map((node) => node.request<Usage>({ op: 'usage' })));
    await usage();
    const ms = await client.request<number>({ op: 'many', runs, modules, atOnce: AT_ONCE });
    const used = await usage();
    const [ofLeader] = used as [Usage];
    const logBytes = cluster.logBytes(leader) - logBefore;
    await client.request({ op: 'submitIdle', modules });
    await sleep(PLANNED_MS);
    const count = runs * modules;
    return {
      runs,
      modulesOfEach: modules,
      modulesPerSecond: Math.round((count * 1000) / ms),
      leaderCpuUs: Math.round((ofLeader.cpuMs * 1000) / count),
      leaderRssMiB: Math.round(ofLeader.rssBytes / 2 ** 20),
      logBytesPerModule: Math.round(logBytes / count),
      runHold: holdOf(used),
      submitHold: holdOf(await usage()),
    };
  } finally {
    await cluster.stop();
  }
}

function holdOf([leader, follower, client]: readonly Usage[]): Hold {
  return { leader: leader!.loopMs, follower: follower!.loopMs, client: client!.loopMs };
}

export async function measureScale(full: boolean): Promise<ScaleFigures[]> {
  const sizes = full
    ? ([
        [1, 100_000],
        [1000, 100],
      ] as const)
    : ([
        [1, 10_000],
        [100, 100],
      ] as const);
  const figures: ScaleFigures[] = [];
  for (const [runs, modules] of sizes) figures.push(await measure(runs, modules));
  return figures;
}

function holdText({ leader, follower, client }: Hold): string {
  return `leader ${leader.toFixed(1)}, follower ${follower.toFixed(1)}, client ${client.toFixed(1)}`;
}

export function describeScale(figures: readonly ScaleFigures[]): string {
  return figures
    .map(
      ({
        runs,
        modulesOfEach,
        modulesPerSecond,
        leaderCpuUs,
        leaderRssMiB,
        logBytesPerModule,
        runHold,
        submitHold,
      }) =>
        [
          `scale: ${runs} ${runs === 1 ? 'run' : 'runs'} of ${modulesOfEach} no-op modules, 3 nodes, ${SLOTS} slots each, fsync on`,
          `  ${modulesPerSecond} modules/s; leader: ${leaderCpuUs} µs of CPU per module, ${leaderRssMiB} MiB resident; ${logBytesPerModule} log bytes per module`,
          `  longest event loop stall in CPU ms: ${holdText(runHold)}`,
          `  longest stall while only submitting ${modulesOfEach} modules: ${holdText(submitHold)}`,
        ].join('\n'),
    )
    .join('\n');
}
