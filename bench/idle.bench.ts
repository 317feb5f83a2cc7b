/**
 * Measures the cost of an idle node in a cluster of three. It runs `dist/node.js` with the default
 * timing and observes it through `/proc` and `ss`, without sending any requests.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { specOf } from '../test/e2e/support/pipelines.ts';
import { markedProcesses, skip } from '../test/e2e/support/processes.ts';
import type { TestNode } from '../test/e2e/support/test-node.ts';

/** The size of the Ethernet, IPv4 and TCP headers, including TCP timestamps. */
const HEADER_BYTES = 66;

export interface Memory {
  /** The resident memory, as `ps` shows it. */
  readonly rssMb: number;
  /**
   * The private (anonymous) part of `rssMb`. The rest is the `node` binary, which is shared between
   * processes.
   */
  readonly ownMb: number;
}

export interface IdleNode {
  readonly role: 'leader' | 'follower';
  /** The CPU usage as a percentage of one core, including the node's child processes. */
  readonly cpuPercent: number;
  /** How many times per second the threads of the node and its child processes were scheduled. */
  readonly wakesPerSecond: number;
  readonly node: Memory;
  /** The total memory of the node's long-lived child processes. */
  readonly kept: Memory;
  /** The traffic in both directions on all connections, or null if `ss` is not installed. */
  readonly traffic: Traffic | null;
}

interface Traffic {
  readonly payloadKbPerSecond: number;
  readonly packetsPerSecond: number;
  readonly withHeadersKbPerSecond: number;
}

export interface IdleFigures {
  /** The number of registered schedules, none of which is due during the measurement. */
  readonly schedules: number;
  readonly restedSeconds: number;
  readonly seconds: number;
  /** The figures for each node, leader first. The list is empty on systems without `/proc`. */
  readonly nodes: readonly IdleNode[];
}

/** The cumulative counters of one node. */
interface Reading {
  readonly atMs: number;
  readonly cpuMs: number;
  readonly wakes: number;
  readonly sockets: { readonly bytes: number; readonly packets: number } | undefined;
}

/**
 * @param restMs The delay before measuring. V8 releases its startup memory only after some idle
 * seconds.
 * @param program The `node.js` file of another build to measure.
 */
export async function measureIdle(
  restMs: number,
  ms: number,
  program?: string,
  schedules = 0,
): Promise<IdleFigures> {
  const times = { schedules, restedSeconds: restMs / 1000, seconds: ms / 1000 };
  if (skip !== false) return { ...times, nodes: [] };
  const cluster = new Cluster({
    profile: 'default',
    ...(program === undefined ? {} : { program }),
  });
  try {
    await cluster.start(3);
    await addSchedules(await cluster.leader(), schedules);
    return { ...times, nodes: await measureIdleNodes(cluster, restMs, ms) };
  } catch (error) {
    throw new Error(`idle: the benchmark failed. Node logs:\n${cluster.story()}`, { cause: error });
  } finally {
    await cluster.end();
  }
}

/** Returns the figures of a running cluster's nodes, leader first. */
export async function measureIdleNodes(
  cluster: Cluster,
  restMs: number,
  ms: number,
): Promise<IdleNode[]> {
  const leader = await cluster.leader();
  const nodes = [leader, ...cluster.others(leader)];
  await sleep(restMs);
  const before = nodes.map(read);
  await sleep(ms);
  return nodes.map((node, i) => since(before[i]!, node, node === leader));
}

/** Registers daily schedules at different times, all at least an hour from now. */
async function addSchedules(node: TestNode, count: number): Promise<void> {
  const spec = await specOf({ ledger: '', modules: { work: { run: 'true' } } });
  for (let index = 0; index < count; index++) {
    const at = new Date(Date.now() + (60 + (index % 1300)) * 60_000);
    const schedule = [{ cron: `${at.getUTCMinutes()} ${at.getUTCHours()} * * *`, timezone: 'UTC' }];
    const on = { schedule, overlap: 'skip', catchUpMs: 3_600_000 };
    const { status, body } = await node.ask('POST', '/api/v1/triggers', {
      name: `daily-${index}`,
      spec,
      on,
    });
    if (status >= 300) throw new Error(`a schedule was refused: ${JSON.stringify(body)}`);
  }
}

function since(before: Reading, node: TestNode, leads: boolean): IdleNode {
  const after = read(node);
  const seconds = (after.atMs - before.atMs) / 1000;
  let traffic: Traffic | null = null;
  if (before.sockets !== undefined && after.sockets !== undefined) {
    const bytes = after.sockets.bytes - before.sockets.bytes;
    const packets = after.sockets.packets - before.sockets.packets;
    traffic = {
      payloadKbPerSecond: rounded(bytes / 1000 / seconds),
      packetsPerSecond: Math.round(packets / seconds),
      withHeadersKbPerSecond: rounded((bytes + packets * HEADER_BYTES) / 1000 / seconds),
    };
  }
  return {
    role: leads ? 'leader' : 'follower',
    cpuPercent: rounded((after.cpuMs - before.cpuMs) / 10 / seconds),
    wakesPerSecond: Math.round((after.wakes - before.wakes) / seconds),
    node: memoryOf([node.pid]),
    kept: memoryOf(pidsOf(node).filter((pid) => pid !== node.pid)),
    traffic,
  };
}

function pidsOf({ mark }: TestNode): number[] {
  return markedProcesses(mark).map(({ pid }) => pid);
}

function read(node: TestNode): Reading {
  const sockets = socketsOf(node.pid);
  // Read CPU time from `schedstat`, which counts nanoseconds. `stat` is too coarse: it counts 10 ms
  // ticks, and an idle node uses only about one tick per second.
  const threads = pidsOf(node).flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((thread) =>
      readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1').split(' ').map(Number),
    ),
  );
  return {
    atMs: performance.now(),
    cpuMs: sum(threads.map(([ns = 0]) => ns)) / 1e6,
    wakes: sum(threads.map(([, , turns = 0]) => turns)),
    sockets,
  };
}

function socketsOf(pid: number): Reading['sockets'] {
  const { status, stdout } = spawnSync('ss', ['-tinpH'], { encoding: 'utf8' });
  if (status !== 0) return undefined;
  // `ss` prints each socket's counters on an indented line below it.
  const own = stdout
    .split(/\n(?=\S)/)
    .filter((socket) => socket.includes(`pid=${pid},`))
    .join('\n');
  return {
    bytes: total(own, /\bbytes_(?:sent|received):(\d+)/g),
    packets: total(own, /\bsegs_(?:in|out):(\d+)/g),
  };
}

function memoryOf(pids: readonly number[]): Memory {
  const text = pids.map((pid) => readFileSync(`/proc/${pid}/status`, 'latin1')).join('\n');
  const mb = (field: RegExp): number => Math.round((total(text, field) * 1024) / 1e6);
  return { rssMb: mb(/^VmRSS:\s*(\d+)/gm), ownMb: mb(/^RssAnon:\s*(\d+)/gm) };
}

function total(text: string, field: RegExp): number {
  return sum([...text.matchAll(field)].map(([, digits]) => Number(digits)));
}

function sum(values: readonly number[]): number {
  return values.reduce((all, value) => all + value, 0);
}

function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}

export function describeIdle({ schedules, restedSeconds, seconds, nodes }: IdleFigures): string {
  if (nodes.length === 0) return 'idle: skipped, because it needs /proc';
  const memory = ({ rssMb, ownMb }: Memory): string => `${rssMb} MB (${ownMb} private)`;
  const bytes = (traffic: Traffic | null): string =>
    traffic === null
      ? 'traffic needs ss (apt-get install iproute2)'
      : `${traffic.payloadKbPerSecond} KB/s in ${traffic.packetsPerSecond} packets, ${traffic.withHeadersKbPerSecond} with headers`;
  return [
    `idle: 3 nodes, ${schedules} schedules, default timings, for ${seconds} s after a pause of ${restedSeconds} s; traffic counts both directions`,
    ...nodes.map(
      ({ role, cpuPercent, wakesPerSecond, node, kept, traffic }) =>
        `  ${role.padEnd(8)}  CPU ${cpuPercent} %, ${wakesPerSecond} wakes/s; node ${memory(node)}, child processes ${memory(kept)}; ${bytes(traffic)}`,
    ),
  ].join('\n');
}
