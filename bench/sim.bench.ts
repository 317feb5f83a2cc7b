/**
 * Measures the simulator's speed on one core, with the default faults and all checkers. It also
 * reports a CPU profile, and the traffic of idle clusters of several sizes.
 * `measureNodes` measures a run on large simulated clusters.
 */
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { simulate } from '../sim/runner/run.ts';
import { largeRunTraffic, type LargeRunTraffic } from '../sim/scenarios/large-run-traffic.ts';
import { quietTraffic, type Traffic } from '../sim/scenarios/traffic.ts';
import { spread, spreadText, type Spread } from './figures.ts';

const NODES = 5;
const TOP = 10;
/** The virtual seconds of faults per seed. */
const FAULT_SECONDS = 60;
const LARGE_RUN_MODULES = 400;

export interface SimFigures {
  readonly seeds: number;
  /**
   * The simulated seconds per CPU second for each seed, including cluster formation and the
   * recovery after the faults.
   */
  readonly virtualPerCpuSecond: Spread;
  readonly eventsPerCpuSecond: number;
  /** The number of seeds that one core completes in an hour. */
  readonly seedsPerHour: number;
  /** The share of samples by directory or package, largest first. */
  readonly profile: readonly { readonly where: string; readonly percent: number }[];
  readonly traffic: readonly Traffic[];
}

export async function measureSim(seeds: number, sizes: readonly number[]): Promise<SimFigures> {
  const speeds: number[] = [];
  let [cpuSeconds, events] = [0, 0];
  simulate({ seed: 'warm-up', nodes: NODES, minutes: 0.5 });
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.start');
  for (let seed = 1; seed <= seeds; seed += 1) {
    const before = process.cpuUsage();
    const { figures, violation } = simulate({
      seed: String(seed),
      nodes: NODES,
      minutes: FAULT_SECONDS / 60,
    });
    if (violation !== undefined)
      throw new Error(`seed ${seed}: ${violation.invariant}: ${violation.message}`);
    const { user, system } = process.cpuUsage(before);
    const seconds = (user + system) / 1e6;
    speeds.push(figures.virtualMs / 1000 / seconds);
    cpuSeconds += seconds;
    events += figures.events;
  }
  const { profile } = await session.post('Profiler.stop');
  session.disconnect();
  return {
    seeds,
    virtualPerCpuSecond: spread(speeds),
    eventsPerCpuSecond: Math.round(events / cpuSeconds),
    seedsPerHour: Math.round((seeds / cpuSeconds) * 3600),
    profile: shares(profile),
    traffic: sizes.map((nodes) => quietTraffic({ seed: 'traffic', nodes })),
  };
}

function shares({ nodes }: Profiler.Profile): SimFigures['profile'] {
  const hits = new Map<string, number>();
  let all = 0;
  for (const { hitCount = 0, callFrame } of nodes) {
    const where = whereIs(callFrame.url, callFrame.functionName);
    hits.set(where, (hits.get(where) ?? 0) + hitCount);
    all += hitCount;
  }
  const sorted = [...hits].sort(([, a], [, b]) => b - a).slice(0, TOP);
  return sorted.map(([where, count]) => ({
    where,
    percent: Math.round((1000 * count) / all) / 10,
  }));
}

function whereIs(url: string, functionName: string): string {
  const library = /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1];
  if (library !== undefined) return library;
  const own = /\/((?:src|sim)\/(?:[a-z-]+\/)?(?:[a-z-]+\/)?)[a-z-]+\.ts$/.exec(url)?.[1];
  return own ?? (url === '' ? functionName : url);
}

export function describeSim({
  seeds,
  virtualPerCpuSecond,
  eventsPerCpuSecond,
  seedsPerHour,
  profile,
  traffic,
}: SimFigures): string {
  return [
    `simulator, ${NODES} nodes, ${FAULT_SECONDS} s of faults, ${seeds} seeds on one core`,
    `  virtual s per CPU s   ${spreadText(virtualPerCpuSecond, 's')}`,
    `  events per CPU s      ${eventsPerCpuSecond}`,
    `  seeds per hour        ${seedsPerHour}`,
    `  where the time goes   ${profile.map(({ where, percent }) => `${where} ${percent} %`).join(', ')}`,
    'traffic of an idle cluster, per second:',
    ...traffic.map(
      ({ nodes, messages, bytes, leaderMessages, leaderBytes, channels }) =>
        `  ${String(nodes).padStart(3)} nodes: ${messages} messages and ${bytes} bytes per node; leader ${leaderMessages} messages and ${leaderBytes} bytes; totals: raft ${channels.raft}, work ${channels.work}, gossip ${channels.gossip}`,
    ),
  ].join('\n');
}

export interface NodesFigures extends LargeRunTraffic {
  /** The CPU time of the whole simulation, including the formation of the cluster. */
  readonly cpuSeconds: number;
}

export function measureNodes(sizes: readonly number[]): NodesFigures[] {
  return sizes.map((nodes) => {
    const before = process.cpuUsage();
    const traffic = largeRunTraffic({ seed: 'nodes', nodes, modules: LARGE_RUN_MODULES });
    const { user, system } = process.cpuUsage(before);
    return { ...traffic, cpuSeconds: Math.round((user + system) / 1e6) };
  });
}

export function describeNodes(figures: readonly NodesFigures[]): string {
  return [
    `a simulated run of ${LARGE_RUN_MODULES} modules whose leader is killed; per worker, median / most:`,
    ...figures.map(
      ({ nodes, connections, messages, leaderMessages, seconds, cpuSeconds }) =>
        `  ${String(nodes).padStart(4)} nodes: ${connections.median} / ${connections.max} connections, ${messages.median} / ${messages.max} messages per second (leader ${leaderMessages}); the run took ${seconds} virtual s, the simulation ${cpuSeconds} CPU s`,
    ),
  ].join('\n');
}
