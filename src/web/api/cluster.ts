/** What is always true of the cluster: who leads, what may be lost, whether this node still answers. */
import { computed, signal } from '@preact/signals';
import type { NodeChangesJson, NodeListJson, StatusJson } from '../../io/http/views/cluster.ts';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { get, nodeNow } from './api.ts';
import type { StreamEvent } from './event-parser.ts';
import { followEvents } from './event-stream.ts';

const TICK_MS = 500;
/** The node says every second that it lives. When it does not for so long, better say that than show old news as new. */
const SILENT_MS = 1500;
/** However many events come, the list of runs is asked for no more often. */
const REFRESH_MS = 250;

export const status = signal<StatusJson | undefined>(undefined);
export const nodes = signal<NodeListJson['nodes']>([]);
export const runs = signal<readonly RunSummaryJson[] | undefined>(undefined);
/** The node asks for its token. */
export const isLockedOut = signal(false);
/** Since when the node has not answered, ms; 0 = it does. */
export const silentSince = signal(0);
/** Moves once a second: for everything that says how long ago something was. */
export const now = signal(nodeNow());

export const isSilent = computed(() => silentSince.value !== 0);

/** Follows the cluster for as long as the page is seen. */
export function watchCluster(): void {
  let endEvents: (() => void) | undefined;
  let heardAt = performance.now();
  let isRefreshing = false;
  let isMissed = false;
  const heard = (): void => {
    heardAt = performance.now();
    silentSince.value = 0;
  };
  const lost = (): void => {
    if (silentSince.value === 0) silentSince.value = nodeNow() - (performance.now() - heardAt);
  };
  const follow = (): (() => void) =>
    followEvents('events?cluster=true', {
      after: '',
      events: (events) => tell(events),
      begun: () => void refresh(),
      asked: () => {
        if (silentSince.value === 0) heardAt = performance.now();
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
    if (ofRuns.length > 0) void refresh();
  };
  const refresh = async (): Promise<void> => {
    isMissed = true;
    if (isRefreshing) return;
    isRefreshing = true;
    while (isMissed) {
      isMissed = false;
      // Without an answer the next event tries again.
      runs.value = await get('runs').then(
        (list) => list.runs,
        () => runs.value,
      );
      await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
    }
    isRefreshing = false;
  };
  const tick = (): void => {
    // Whoever has the token loads the page again.
    if (isLockedOut.value) return;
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

/** The machines with what is new of them, in the order of their names. */
function changed({ nodes: news, gone }: NodeChangesJson): NodeListJson['nodes'] {
  const known = new Map(nodes.value.map((node) => [node.nodeId, node]));
  for (const node of news) known.set(node.nodeId, node);
  for (const id of gone) known.delete(id);
  return [...known.values()].toSorted((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
}
