/** The runs that are looked for: as many pages as were scrolled to, kept up to date. */
import { effect, signal, type ReadonlySignal } from '@preact/signals';
import type { RunListJson } from '../../io/http/views/run-lists.ts';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { ask, nodeNow } from '../api/api.ts';
import { runs as newest } from '../api/cluster.ts';

const PAGE_SIZE = 100;
/** Of a longer list only so many are asked for again when something happens. */
const AGAIN_MAX = 1000;
/** However much happens, the list is asked for no more often than this, and after so many times as long as the answer took. */
const AGAIN_MS = 500;
const AGAIN_SHARE = 3;

/** As it stands in the address: '' = all. */
export interface RunFilter {
  /** A part of the name, or the beginning of an id. */
  readonly find: string;
  /** The pipeline. */
  readonly name: string;
  readonly phase: string;
  /** A word of `periods`. */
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
  /** Undefined until the first answer. */
  readonly found: ReadonlySignal<FoundRuns | undefined>;
  /** Asks for another page. */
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
        const response = await ask(`runs?${queryOf(filter, limit, after)}`);
        const { count, phases, runs } = (await response.json()) as RunListJson;
        if (ended.signal.aborted) return;
        found.value = {
          count,
          phases,
          rows: after === '' ? withRest(runs, rows) : [...rows, ...runs],
        };
      } catch {
        // The last row may have been removed. Where the node does not answer, the line on top says so.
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

/** What was asked for again, and behind it what was scrolled to before. */
export function withRest<Row extends { readonly runId: string }>(
  again: readonly Row[],
  before: readonly Row[],
): readonly Row[] {
  const last = again.at(-1)?.runId;
  const at = before.findLastIndex(({ runId }) => runId === last);
  return at === -1 ? again : [...again, ...before.slice(at + 1)];
}
