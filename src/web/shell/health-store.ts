/** The current health of the cluster, the nodes that have just returned, and dismissed banners. */
import { computed, effect, signal } from '@preact/signals';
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

/** When each offline node was last seen, in ms since the epoch, by node ID. */
export const lastSeen = signal<ReadonlyMap<string, number>>(new Map());

effect(() => {
  const { offline = [], code } = status.value?.health ?? {};
  if (code === 'healthy') dismissed.value = '';
  // The status and the node list arrive separately, so an entry stays until both say it is back.
  const seen = new Map(lastSeen.peek());
  for (const { nodeId, name, state, lastSeenMs } of nodes.value) {
    const since = seen.get(nodeId);
    if (offline.some((one) => one.nodeId === nodeId))
      seen.set(nodeId, since ?? nodeNow() - lastSeenMs);
    else if (since !== undefined && state === 'alive') {
      seen.delete(nodeId);
      announce(name, nodeNow() - since);
    }
  }
  lastSeen.value = seen;
});

function announce(name: string, offlineMs: number): void {
  const news = { name, offlineMs };
  returned.value = news;
  setTimeout(() => {
    if (returned.peek() === news) returned.value = undefined;
  }, RETURNED_MS);
}
