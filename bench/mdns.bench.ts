/** Measures the mDNS traffic of real nodes, from a separate host on a LAN of network namespaces. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { lanProblem, makeLan, type LanHost } from '../sim/hosts/lan.ts';
import { Cluster } from '../test/e2e/support/cluster.ts';
import type { Packet } from './mdns-probe.ts';

const PROBE = fileURLToPath(new URL('mdns-probe.ts', import.meta.url));
/** The rate of a hundred nodes that each query every five seconds. */
const FLOOD_PER_SECOND = 20;

export interface MdnsFigures {
  readonly nodes: number;
  /** The intervals between the first node's queries while it is alone, in seconds. */
  readonly queryIntervals: readonly number[];
  /** The packets per minute from all nodes together, after they have backed off. */
  readonly atRest: { readonly queries: number; readonly responses: number };
  /** The responses per second from the busiest node, while the probe floods the LAN with queries. */
  readonly floodResponses: number;
}

/**
 * @param ms The length of each measurement, and of the pause in which the nodes back off.
 * @returns The figures, or the reason why this machine cannot build the LAN.
 */
export async function measureMdns(nodes: number, ms: number): Promise<MdnsFigures | string> {
  const problem = lanProblem();
  if (problem !== false) return problem;
  const lan = makeLan(nodes + 1);
  const cluster = new Cluster({
    profile: 'default',
    place: (name) => ({ prefix: lan.host(Number(name.slice(1))).prefix, args: [] }),
  });
  try {
    const probe = lan.host(nodes);
    const alone = await record(probe, ms, 0, () => cluster.launch('n0'));
    for (let at = 1; at < nodes; at += 1) {
      await cluster.launch(`n${at}`);
      await cluster.leader();
    }
    await cluster.ready();
    await sleep(ms);
    const atRest = await record(probe, ms, 0);
    const flooded = await record(probe, ms, FLOOD_PER_SECOND);
    const perMinute = (packets: readonly Packet[]): number => (packets.length * 60_000) / ms;
    const byNode = Map.groupBy(responses(flooded), ({ from }) => from);
    return {
      nodes,
      queryIntervals: intervals(queries(alone)),
      atRest: { queries: perMinute(queries(atRest)), responses: perMinute(responses(atRest)) },
      floodResponses: Math.max(0, ...[...byNode.values()].map(perMinute)) / 60,
    };
  } finally {
    await cluster.end().finally(() => lan.end());
  }
}

/** @param begin Called as soon as the probe is listening. */
async function record(
  { prefix: [command = '', ...prefix], address }: LanHost,
  ms: number,
  queriesPerSecond: number,
  begin?: () => Promise<unknown>,
): Promise<Packet[]> {
  const args = [...prefix, process.execPath, PROBE, address, String(ms), String(queriesPerSecond)];
  const probe = promisify(execFile)(command, args);
  const [{ stdout }] = await Promise.all([probe, once(probe.child.stdout!, 'data').then(begin)]);
  return JSON.parse(stdout) as Packet[];
}

function queries(packets: readonly Packet[]): Packet[] {
  return packets.filter(({ isQuery }) => isQuery);
}

function responses(packets: readonly Packet[]): Packet[] {
  return packets.filter(({ isQuery }) => !isQuery);
}

function intervals(packets: readonly Packet[]): number[] {
  return packets.slice(1).map(({ atMs }, at) => Math.round((atMs - packets[at]!.atMs) / 100) / 10);
}

export function describeMdns(figures: MdnsFigures | string): string {
  if (typeof figures === 'string') return `mdns: skipped, because ${figures}`;
  const { nodes, queryIntervals, atRest, floodResponses } = figures;
  return [
    'mdns: IPv4 packets on a private LAN',
    `  one new node: intervals of ${queryIntervals.join(', ')} s between queries, including those during start-up`,
    `  ${nodes} nodes after a pause: ${atRest.queries.toFixed(1)} queries and ${atRest.responses.toFixed(1)} responses a minute in all`,
    `  with ${FLOOD_PER_SECOND} queries a second: ${floodResponses.toFixed(2)} responses a second from the busiest node`,
  ].join('\n');
}
