/**
 * Cluster state shared by all views: the status, the nodes, recent runs, and whether this node is
 * responding.
 */
import { computed, signal } from '@preact/signals';
import type { NodeChangesJson, NodeListJson, StatusJson } from '../../http/views/cluster.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { get, nodeNow, apiUrl } from './api.ts';
import type { StreamEvent } from './event-parser.ts';
import { followEvents } from './event-stream.ts';

const TICK_MS = 500;
/**
 * The node sends a heartbeat every second. After this long without one, the web UI marks its data
 * as stale.
 */
const SILENT_MS = 1500;
/** Minimum interval between requests for the run list, however many events arrive. */
const REFRESH_MS = 250;

export const status = signal<StatusJson | undefined>(undefined);
export const nodes = signal<NodeListJson['nodes']>([]);
export const runs = signal<readonly RunSummaryJson[] | undefined>(undefined);
/** Whether the node requires the user to log in with its token. */
export const isLockedOut = signal(false);
/**
 * When an unresponsive node last responded, in ms since the epoch. It is 0 while the node is
 * responding.
 */
export const unresponsiveSince = signal(0);
/** The current time, updated once a second. Relative times such as "5 s ago" depend on it. */
export const now = signal(nodeNow());

export const isUnresponsive = computed(() => unresponsiveSince.value !== 0);

/** Keeps the cluster signals up to date while the tab is visible. */
export function watchCluster(): void {
  let endEvents: (() => void) | undefined;
  let heardAt = performance.now();
  let isRefreshing = false;
  let isMissed = false;
  let hasEvents = false;
  const heard = (): void => {
    heardAt = performance.now();
    unresponsiveSince.value = 0;
    isLockedOut.value = false;
  };
  const lost = (): void => {
    if (unresponsiveSince.value === 0)
      unresponsiveSince.value = nodeNow() - (performance.now() - heardAt);
  };
  const follow = (): (() => void) =>
    followEvents(apiUrl('events', { cluster: 'true' }), {
      after: '',
      events: (events) => tell(events),
      begun: () => void refresh(),
      asked: () => {
        if (unresponsiveSince.value === 0) heardAt = performance.now();
      },
      heard,
      lost,
      failed: (refusal) => {
        if (refusal.status === 401) isLockedOut.value = true;
        else lost();
        endEvents = undefined;
      },
    });
  const tell = (events: readonly StreamEvent[]): void => {
    const ofRuns = events.filter(({ type, data }) => {
      if (type === 'status') status.value = JSON.parse(data) as StatusJson;
      if (type === 'nodes') nodes.value = changed(JSON.parse(data) as NodeChangesJson);
      return type === 'run' || type === 'module' || type === 'copy';
    });
    if (ofRuns.length === 0) return;
    hasEvents = true;
    void refresh();
  };
  const refresh = async (): Promise<void> => {
    isMissed = true;
    if (isRefreshing) return;
    isRefreshing = true;
    while (isMissed) {
      isMissed = false;
      const isNews = hasEvents;
      hasEvents = false;
      // If the request fails, keep the old list. The next event triggers a retry.
      const list = (await get('runs', { limit: 50 }).catch(() => undefined))?.runs ?? runs.value;
      // Other lists reload when this one is replaced, and a polling tab reconnects twice a second.
      if (isNews || JSON.stringify(list) !== JSON.stringify(runs.value)) runs.value = list;
      await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
    }
    isRefreshing = false;
  };
  const tick = (): void => {
    // Logging in reloads the page, which restarts the updates. A page that was logged in keeps
    // trying, because a node that has just restarted may not have loaded the cluster's tokens yet.
    if (isLockedOut.value && status.value === undefined) return;
    if (document.hidden) {
      endEvents?.();
      endEvents = undefined;
      heardAt = performance.now();
      return;
    }
    endEvents ??= follow();
    if (performance.now() - heardAt > SILENT_MS) lost();
    if (nodeNow() - now.value >= 1000 - TICK_MS / 2) now.value = nodeNow();
  };
  document.addEventListener('visibilitychange', tick);
  setInterval(tick, TICK_MS);
  tick();
}

/** Returns the node list with the changes applied, sorted by name. */
function changed({ nodes: news, gone, complete }: NodeChangesJson): NodeListJson['nodes'] {
  const known = new Map(complete ? [] : nodes.value.map((node) => [node.nodeId, node]));
  for (const node of news) known.set(node.nodeId, node);
  for (const id of gone) known.delete(id);
  return [...known.values()].toSorted((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
}
