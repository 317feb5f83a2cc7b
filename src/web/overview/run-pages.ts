/** Loads a filtered run list page by page as the user scrolls, and keeps it up to date. */
import { effect, signal, type ReadonlySignal } from '@preact/signals';
import type { RunListJson } from '../../io/http/views/run-lists.ts';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { apiFetch, nodeNow } from '../api/api.ts';
import { runs as newest } from '../api/cluster.ts';

const PAGE_SIZE = 100;
/** A refresh reloads at most this many rows from the top of the list. */
const AGAIN_MAX = 1000;
/**
 * Refreshes are at least `AGAIN_MS` apart, or `AGAIN_SHARE` times the last request's duration if
 * that is longer.
 */
const AGAIN_MS = 500;
const AGAIN_SHARE = 3;

/** The run filters from the URL. An empty string matches all runs. */
export interface RunFilter {
  /** A substring of the run's name, or a prefix of its ID. */
  readonly find: string;
  /** The exact name of the pipeline. */
  readonly name: string;
  readonly phase: string;
  /** The time range to show, as a key of `periods`, such as `1h`. */
  readonly since: string;
}

export const periods: Readonly<Record<string, readonly [text: string, ms: number]>> = {
  '10min': ['Last 10 minutes', 600_000],
  '1h': ['Last hour', 3_600_000],
  '1d': ['Last 24 hours', 86_400_000],
  '7d': ['Last 7 days', 7 * 86_400_000],
};

export interface FoundRuns {
  readonly count: number;
  readonly phases: RunListJson['phases'];
  readonly rows: readonly RunSummaryJson[];
}

export interface RunPages {
  /** The runs loaded so far, or undefined until the first response. */
  readonly found: ReadonlySignal<FoundRuns | undefined>;
  /** Loads the next page. */
  more(): void;
  end(): void;
}

export function watchRuns(filter: RunFilter): RunPages {
  const found = signal<FoundRuns | undefined>(undefined);
  const ended = new AbortController();
  let isAsking = false;
  let isOutdated = false;
  let isMoreWanted = false;
  const load = async (): Promise<void> => {
    if (isAsking) return;
    isAsking = true;
    while (!ended.signal.aborted && (isOutdated || isMoreWanted)) {
      const rows = found.peek()?.rows ?? [];
      const after = isOutdated ? '' : (rows.at(-1)?.runId ?? '');
      const limit =
        after === '' ? Math.min(AGAIN_MAX, Math.max(PAGE_SIZE, rows.length)) : PAGE_SIZE;
      if (isOutdated) isOutdated = false;
      else isMoreWanted = false;
      const began = performance.now();
      try {
        const response = await apiFetch(`runs?${queryOf(filter, limit, after)}`);
        const { count, phases, runs } = (await response.json()) as RunListJson;
        if (ended.signal.aborted) return;
        found.value = {
          count,
          phases,
          rows: after === '' ? withRest(runs, rows) : [...rows, ...runs],
        };
      } catch {
        // Reload the list from the top, because the run used as the paging cursor may have been
        // deleted. No error is shown here; the page header reports an unresponsive node.
        isOutdated = true;
      }
      if (!isOutdated && isMoreWanted) continue;
      const rest = Math.max(AGAIN_MS, AGAIN_SHARE * (performance.now() - began));
      await new Promise((resolve) => setTimeout(resolve, rest));
    }
    isAsking = false;
  };
  const endWatch = effect(() => {
    void newest.value;
    isOutdated = true;
    void load();
  });
  return {
    found,
    more: () => {
      const { count = 0, rows = [] } = found.peek() ?? {};
      if (rows.length >= count) return;
      isMoreWanted = true;
      void load();
    },
    end: () => {
      ended.abort();
      endWatch();
    },
  };
}

function queryOf({ find, name, phase, since }: RunFilter, limit: number, cursor = ''): string {
  const query = new URLSearchParams({ limit: String(limit) });
  const period = periods[since];
  for (const [key, value] of Object.entries({ find, name, phase, cursor }))
    if (value !== '') query.set(key, value);
  if (period !== undefined) query.set('since', new Date(nodeNow() - period[1]).toISOString());
  return query.toString();
}

/** Returns the refreshed rows, followed by the previously loaded rows that come after them. */
export function withRest<Row extends { readonly runId: string }>(
  again: readonly Row[],
  before: readonly Row[],
): readonly Row[] {
  const last = again.at(-1)?.runId;
  const at = before.findLastIndex(({ runId }) => runId === last);
  return at === -1 ? again : [...again, ...before.slice(at + 1)];
}
