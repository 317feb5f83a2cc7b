/**
 * Holds the run that is currently open. The run is fetched once and then updated from its event
 * stream.
 */
import { computed, effect, signal } from '@preact/signals';
import type { RunEventJson } from '../../http/views/events.ts';
import type { RunSummaryJson, RunTableJson } from '../../http/views/runs.ts';
import { get, ApiError, apiUrl } from '../api/api.ts';
import { isUnresponsive, now } from '../api/cluster.ts';
import { followEvents } from '../api/event-stream.ts';
import { RedrawScheduler } from '../ui/redraw.ts';
import { LiveRun } from './live-run.ts';
import type { RunModel } from './run-model.ts';
import { runTitle } from '../../core/text/run-title.ts';

/** Minimum delay between fetches of the run table. */
const AGAIN_MS = 1000;
/** The delay between fetches is also at least this many times the duration of the last fetch. */
const AGAIN_SHARE = 3;

export interface OpenRun {
  readonly table: RunTableJson;
  readonly model: RunModel;
}

export const openRun = signal<OpenRun | undefined>(undefined);
/** A counter that triggers redraws. It increases after the model changes, at a throttled rate. */
export const changes = signal(0);
/** The error that prevented the run from loading, if any. */
export const problem = signal<ApiError | undefined>(undefined);

/** Whether the open run waits for a leader. Its header finds that out. */
export const lacksLeader = signal(false);
/** Whether the modules that are shown as running are known to run, so that their timers may count. */
export const hasLiveTimes = computed(() => !lacksLeader.value && !isUnresponsive.value);

/** Loads a run and keeps it up to date. Returns a function that stops the updates. */
export function watchRun(run: string): () => void {
  const ended = new AbortController();
  let endEvents: (() => void) | undefined;
  const live = new LiveRun();
  let isAsking = false;
  let isOutdated = false;
  const pace = new RedrawScheduler(() => {
    changes.value += 1;
  });
  const load = async (): Promise<void> => {
    isOutdated = true;
    if (isAsking) return;
    isAsking = true;
    while (isOutdated && !ended.signal.aborted) {
      isOutdated = false;
      const began = performance.now();
      try {
        live.beginFetch();
        const table = await get('runs/{run}/table', { run });
        if (ended.signal.aborted) return;
        const { model, isStale } = live.endFetch(table);
        isOutdated ||= isStale;
        openRun.value = { table, model };
        problem.value = undefined;
        if (table.run.finishedAt === null) follow(table);
      } catch (error) {
        if (error instanceof ApiError && error.status < 500) {
          if (ended.signal.aborted) return;
          problem.value = error;
          // A node that is rejoining its cluster may not know a run that it had before.
          if (openRun.value === undefined) return;
        }
        isOutdated = true;
      }
      const rest = Math.max(AGAIN_MS, AGAIN_SHARE * (performance.now() - began));
      await new Promise((resolve) => setTimeout(resolve, rest));
    }
    isAsking = false;
  };
  const follow = ({ run: { runId }, sequence }: RunTableJson): void => {
    if (endEvents !== undefined) return;
    live.beginStream(sequence);
    const restart = (): void => {
      endEvents = undefined;
      void load();
    };
    endEvents = followEvents(apiUrl('runs/{run}/events', { run: runId, final: 'summary' }), {
      after: String(sequence),
      last: 'final',
      failed: restart,
      events: (events) => {
        for (const { type, data } of events)
          if (type === 'final') restart();
          else if (live.receive(JSON.parse(data) as RunEventJson)) void load();
        pace.schedule();
      },
    });
  };
  openRun.value = undefined;
  problem.value = undefined;
  void load();
  const endClock = effect(() => {
    void now.value;
    // Redraw every second, because the durations of running modules grow without any events.
    if ((openRun.peek()?.model.counts.running ?? 0) > 0) pace.schedule();
  });
  return () => {
    ended.abort();
    endEvents?.();
    endClock();
    pace.end();
    openRun.value = undefined;
  };
}

/** Shows whether a run is kept. A finished run has no events, so its table is not fetched again. */
export function setKept({ runId, kept }: Pick<RunSummaryJson, 'runId' | 'kept'>): void {
  const open = openRun.peek();
  if (open?.table.run.runId !== runId) return;
  const { kept: _before, ...run } = open.table.run;
  openRun.value = { ...open, table: { ...open.table, run: { ...run, ...(kept && { kept }) } } };
}

/** Returns the current model and subscribes the calling component to its changes. */
export function currentModel(): RunModel | undefined {
  void changes.value;
  return openRun.value?.model;
}

/** Whether `skein exec` submitted the open run. */
export function isExecRun(): boolean {
  return openRun.value?.table.run.command !== undefined;
}

/** Shows the run's progress in the tab title, so that it is visible from other tabs. */
effect(() => {
  const run = openRun.value?.table.run;
  const model = currentModel();
  document.title =
    run === undefined || model === undefined
      ? 'Skein'
      : `${model.counts.failed > 0 ? '✗ ' : ''}${model.counts.done}/${model.size} ${runTitle(run)}`;
});
