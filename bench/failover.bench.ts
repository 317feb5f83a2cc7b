/**
 * Measures the gap between the last claim before the leader is lost and the first claim after it,
 * as a surviving node sees them. Most of a round is spent restarting the killed node, so the
 * process for the next restart is loaded meanwhile. Nothing loads during a measurement.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunSpec } from '../src/core/cell/spec/types.ts';
import { SHORT_MODULE_MS_MAX } from '../src/core/plan/limits.ts';
import type { ClusterStatus, SubmitAnswer } from '../src/runtime/api.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import { spread, spreadText, type Spread } from './figures.ts';
import type { LogLine } from './node-program.ts';
import { pause, spec } from './specs.ts';
import { within } from './within.ts';

/**
 * The slots per node. With 20 ms modules on a few slots, claims are normally only milliseconds
 * apart, so a long gap between claims is almost entirely failover time.
 */
export const SLOTS = 4;
const MODULES = 1000;
/** The number of claims after which the run is considered to be in a steady state. */
const STEADY_CLAIMS = 60;
const POLL_MS = 10;
/** A slower round prints the log. A stopped leader is only noticed after 1.1 s of silence. */
const SLOW_MS = { SIGKILL: 1000, SIGSTOP: 2000 };
const LOG_BEFORE_MS = 2000;
const NEXT_CLAIM_MS = 30_000;
const ROUND_MS = 120_000;
/** Every restart replays all earlier rounds, so a new cluster is started after this many. */
const ROUNDS_PER_CLUSTER = 20;

type Signal = 'SIGKILL' | 'SIGSTOP';

export interface FailoverFigures {
  /** The failover times in milliseconds, after SIGKILL and after SIGSTOP of the leader. */
  readonly killed: Spread;
  readonly stopped: Spread;
}

export async function measureFailover(kills: number, stops: number): Promise<FailoverFigures> {
  return {
    killed: spread(await measureRounds('SIGKILL', kills)),
    stopped: spread(await measureRounds('SIGSTOP', stops)),
  };
}

async function measureRounds(signal: Signal, rounds: number): Promise<number[]> {
  const gaps: number[] = [];
  while (gaps.length < rounds) {
    const cluster = new BenchCluster();
    try {
      await cluster.start(SLOTS);
      const until = Math.min(rounds, gaps.length + ROUNDS_PER_CLUSTER);
      while (gaps.length < until)
        gaps.push(await within(ROUND_MS, `a round of ${signal}`, loseLeader(cluster, signal)));
    } finally {
      await cluster.stop();
    }
  }
  return gaps;
}

export async function loseLeader(cluster: BenchCluster, signal: Signal): Promise<number> {
  const leader = await cluster.leader();
  const survivors = cluster.nodes.filter((node) => node !== leader);
  const observer = survivors[0]!;
  await caughtUp(survivors, leader);
  const { runId } = await leader.request<SubmitAnswer>({ op: 'submit', spec: steadyRun() });
  await observer.request({ op: 'watch', runId });
  const steady = await claimsSince(observer, 0, STEADY_CLAIMS);
  const lostAt = Date.now();
  const lost = leader.kill(signal);
  // Claims that the old leader committed may still arrive, but at most one for each slot.
  const after = await claimsSince(observer, lostAt, SLOTS * cluster.nodes.length + 1);
  const claims = [...steady, ...after];
  const gap = largestGap(claims.slice(claims.findLastIndex((at) => at <= lostAt)));
  if (gap > SLOW_MS[signal]) {
    const title = `slow failover: ${gap} ms after ${signal} of ${leader.init.name}`;
    console.error([title, ...(await logSince(survivors, lostAt))].join('\n'));
  }
  await lost;
  await observer.request({ op: 'cancelAll' });
  if (signal === 'SIGKILL') await Promise.all([cluster.restart(leader), cluster.preload()]);
  else await leader.kill('SIGCONT');
  await cluster.ready();
  return gap;
}

/**
 * Returns a run whose modules declare a long duration, so that none is claimed ahead. The starts of
 * claims ahead are recorded in groups, and the gap between two groups would pass for failover time.
 */
function steadyRun(): RunSpec {
  const run = spec(MODULES, pause);
  const durationMs = 2 * SHORT_MODULE_MS_MAX;
  return { ...run, modules: run.modules.map((module) => ({ ...module, durationMs })) };
}

/** Waits for the followers' logs, because a restarted node is ready before it has replayed its log. */
async function caughtUp(followers: readonly BenchNode[], leader: BenchNode): Promise<void> {
  const index = await appliedIndex(leader);
  for (const node of followers) while ((await appliedIndex(node)) < index) await sleep(POLL_MS);
}

async function appliedIndex(node: BenchNode): Promise<number> {
  return (await node.request<ClusterStatus>({ op: 'status' })).appliedIndex;
}

/** Collects the times of the node's claims until `count` of them are later than `since`. */
async function claimsSince(node: BenchNode, since: number, count: number): Promise<number[]> {
  const deadline = Date.now() + NEXT_CLAIM_MS;
  const claims: number[] = [];
  while (claims.filter((at) => at > since).length < count) {
    if (Date.now() > deadline)
      throw new Error(`${node.init.name} saw fewer than ${count} claims in ${NEXT_CLAIM_MS} ms`);
    await sleep(POLL_MS);
    claims.push(...(await node.request<number[]>({ op: 'claims' })));
  }
  return claims;
}

/** Returns the nodes' merged log from shortly before `lostAt`, with times relative to it. */
async function logSince(nodes: readonly BenchNode[], lostAt: number): Promise<string[]> {
  const logs = await Promise.all(nodes.map((node) => node.request<LogLine[]>({ op: 'log' })));
  return logs
    .flat()
    .filter(({ at }) => at >= lostAt - LOG_BEFORE_MS)
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, text }) => `${String(at - lostAt).padStart(7)} ms  ${text}`);
}

/** Returns the longest gap between consecutive claims. That gap is the failover time. */
function largestGap(claims: readonly number[]): number {
  let gap = 0;
  for (let position = 1; position < claims.length; position += 1)
    gap = Math.max(gap, claims[position]! - claims[position - 1]!);
  return gap;
}

export function describeFailover({ killed, stopped }: FailoverFigures): string {
  return [
    'failover: last claim before the leader is lost to the next claim committed after, 3 nodes, default timings',
    `  SIGKILL   ${spreadText(killed, 'ms')}`,
    `  SIGSTOP   ${spreadText(stopped, 'ms')}`,
  ].join('\n');
}
