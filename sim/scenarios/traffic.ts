/**
 * Measures the network traffic of an idle cluster (see src/runtime/member/DESIGN.md). The result is
 * exact for a seed, so tests can pin it.
 */
import type { Channel } from '../../src/ports/transport.ts';
import { steadyCluster, type SteadyInit } from './steady.ts';

/** The time that a small cluster needs to become idle, and what each node adds to it. */
const SETTLE_MS = 15_000;
const SETTLE_MS_PER_NODE = 160;
/** One round of beacons in an idle cluster takes this long, or longer with many nodes. */
const ROUND_MS_MIN = 30_000;
const ROUND_MS_PER_NODE = 600;

export interface Traffic {
  readonly nodes: number;
  /** Messages and bytes sent per second, averaged over all nodes. */
  readonly messages: number;
  readonly bytes: number;
  /** Messages and bytes sent per second by the busiest node, which is the leader. */
  readonly leaderMessages: number;
  readonly leaderBytes: number;
  /**
   * Messages per second on each channel in the whole cluster. `gossip` counts every hop and
   * duplicate of a beacon.
   */
  readonly channels: Readonly<Partial<Record<Channel | 'gossip', number>>>;
}

/** Measures the traffic of a healthy, idle cluster. */
export function quietTraffic(init: SteadyInit & { readonly nodes: number }): Traffic {
  const { nodes } = init;
  const countedMs = Math.max(ROUND_MS_MIN, ROUND_MS_PER_NODE * nodes);
  const cluster = steadyCluster(init);
  const { network } = cluster;
  cluster.run(SETTLE_MS + SETTLE_MS_PER_NODE * nodes);
  const channels: Partial<Record<Channel, number>> = {};
  const { onSend } = network;
  network.onSend = (from, to, channel, bytes) => {
    onSend?.(from, to, channel, bytes);
    channels[channel] = (channels[channel] ?? 0) + 1;
  };
  const before = network.hosts.map(({ messagesSent, bytesSent }) => ({ messagesSent, bytesSent }));
  if (!cluster.run(countedMs)) throw new Error(cluster.violation?.message);
  const rates = (kind: 'messagesSent' | 'bytesSent'): number[] =>
    network.hosts.map((host, i) => ((host[kind] - before[i]![kind]) * 1000) / countedMs);
  const [messages, bytes] = [rates('messagesSent'), rates('bytesSent')];
  const direct = Object.entries(channels).map(
    ([channel, count]) => [channel, round((count * 1000) / countedMs)] as const,
  );
  const gossip = sum(messages) - sum(direct.map(([, rate]) => rate));
  return {
    nodes,
    messages: round(sum(messages) / nodes),
    bytes: Math.round(sum(bytes) / nodes),
    leaderMessages: round(Math.max(...messages)),
    leaderBytes: Math.round(Math.max(...bytes)),
    channels: { ...Object.fromEntries(direct), gossip: round(gossip) },
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}
