/** The current health of the cluster, the nodes that have just returned, and dismissed banners. */
import { computed, effect, signal } from '@preact/signals';
import type { NodeJson } from '../../http/views/cluster.ts';
import { nodeNow } from '../api/api.ts';
import { isUnresponsive, nodes, status, unresponsiveSince } from '../api/cluster.ts';
import { connecting, describeHealth, disconnected } from './health.ts';

const RETURNED_MS = 60_000;

export const health = computed(() => {
  const known = status.value;
  if (isUnresponsive.value)
    return disconnected(known?.node.name, unresponsiveSince.value, nodes.value.length > 1);
  return known === undefined ? connecting : describeHealth(known, nodes.value);
});

/** The heading of the banner that the user has dismissed. It is reset once the cluster is healthy. */
export const dismissed = signal('');

/** The node that came back within the last minute. */
export const returned = signal<{ readonly name: string; readonly offlineMs: number } | undefined>(
  undefined,
);

const seenAt = new WeakMap<NodeJson, number>();

/** Returns when a node last responded. `lastSeenMs` is an age, so it is converted only once. */
export function lastSeen(node: NodeJson): number {
  if (!seenAt.has(node)) seenAt.set(node, nodeNow() - node.lastSeenMs);
  return seenAt.get(node)!;
}

/** When each offline node was last seen, in ms since the epoch, by node ID. */
const offlineSince = new Map<string, number>();

effect(() => {
  const { offline = [], code } = status.value?.health ?? {};
  if (code === 'healthy') dismissed.value = '';
  // The status and the node list arrive separately, so an entry stays until both say it is back.
  for (const node of nodes.value) {
    const { nodeId, state } = node;
    const since = offlineSince.get(nodeId);
    const isBack = state === 'alive' || state === 'draining';
    if (offline.some((one) => one.nodeId === nodeId)) {
      if (!isBack) offlineSince.set(nodeId, lastSeen(node));
    } else if (since !== undefined && isBack) {
      offlineSince.delete(nodeId);
      announce(node.name, nodeNow() - since);
    }
  }
});

function announce(name: string, offlineMs: number): void {
  const news = { name, offlineMs };
  returned.value = news;
  setTimeout(() => {
    if (returned.peek() === news) returned.value = undefined;
  }, RETURNED_MS);
}
