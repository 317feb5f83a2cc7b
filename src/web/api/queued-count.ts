/** The number of queued modules, which the sidebar and the overview share so that they agree. */
import { effect, signal } from '@preact/signals';
import { get } from './api.ts';
import { now, runs, status } from './cluster.ts';

const POLL_MS = 3000;

export const queuedCount = signal<number | undefined>(undefined);

/** Counts from the recent runs. If an older run is still in progress, it polls the queue instead. */
export function watchQueuedCount(): void {
  let isPartial = false;
  let requestedAt = 0;
  effect(() => {
    const live = runs.value?.filter(({ finishedAt }) => finishedAt === null);
    if (live === undefined || status.value === undefined) return;
    isPartial = live.length < status.value.runs.live;
    if (!isPartial) queuedCount.value = live.reduce((sum, { modules }) => sum + modules.ready, 0);
    else if (now.value - requestedAt >= POLL_MS) {
      requestedAt = now.value;
      get('queue', {}).then(
        ({ modules }) => isPartial && (queuedCount.value = modules.ready),
        // The sidebar already reports an unresponsive node.
        () => undefined,
      );
    }
  });
}
