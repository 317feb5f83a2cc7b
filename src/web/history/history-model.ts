/** Derives the grid, the figures and the duration chart of a pipeline from its runs' summaries. */
import type { HistoryRunJson } from '../../features/history/http/views.ts';
import { elapsedMs, type RunTimes } from '../overview/run-facts.ts';

export type ModuleResult = HistoryRunJson['moduleList'][number];

/** All runs of `skein exec` have this name, although their commands are unrelated. */
export const EXEC_NAME = 'exec';

/** The grid has at most this many rows. Modules that have failed are kept first. */
export const GRID_ROWS_MAX = 100;

export interface Grid {
  /** Each row has one cell per run, which is undefined if the run does not list the module. */
  readonly rows: readonly {
    readonly name: string;
    readonly cells: readonly (ModuleResult | undefined)[];
  }[];
  /** Whether the runs have modules that the grid does not show. */
  readonly isPartial: boolean;
}

/** @param runs Oldest first, like the columns. */
export function gridOf(
  runs: readonly Pick<HistoryRunJson, 'moduleList' | 'modulesOmitted'>[],
): Grid {
  const columns = runs.map(({ moduleList }) => new Map(moduleList.map((one) => [one.name, one])));
  const all = mergedOrder(columns.toReversed().map((column) => [...column.keys()])).map((name) => ({
    name,
    cells: columns.map((column) => column.get(name)),
  }));
  const failing = all.filter(({ cells }) => cells.some((cell) => cell?.phase === 'failed'));
  const kept = new Set([...new Set([...failing, ...all])].slice(0, GRID_ROWS_MAX));
  return {
    rows: all.filter((row) => kept.has(row)),
    isPartial: kept.size < all.length || runs.some(({ modulesOmitted }) => modulesOmitted > 0),
  };
}

/** Keeps the order of the first list. A name that it lacks follows its predecessor in its own list. */
function mergedOrder(lists: readonly (readonly string[])[]): string[] {
  const next = new Map<string | undefined, string | undefined>();
  for (const list of lists)
    for (const [at, name] of list.entries()) {
      if (next.has(name)) continue;
      next.set(name, next.get(list[at - 1]));
      next.set(list[at - 1], name);
    }
  const names = [];
  for (let name = next.get(undefined); name !== undefined; name = next.get(name)) names.push(name);
  return names;
}

type Result = Pick<HistoryRunJson, 'runId' | 'phase' | keyof RunTimes>;

export interface Figures<R> {
  readonly succeeded: number;
  /** The runs that succeeded or failed. Cancelled and unfinished runs say nothing about the rate. */
  readonly decided: number;
  /** The median duration of the successful runs, or undefined if there is none. */
  readonly medianMs: number | undefined;
  readonly lastSuccess: R | undefined;
  readonly lastFailure: R | undefined;
}

/** @param runs Newest first. */
export function figuresOf<R extends Result>(runs: readonly R[]): Figures<R> {
  const successes = runs.filter(({ phase }) => phase === 'succeeded');
  const failures = runs.filter(({ phase }) => phase === 'failed');
  const durations = successes.map((run) => elapsedMs(run, 0)).toSorted((a, b) => a - b);
  const middle = (durations.length - 1) / 2;
  return {
    succeeded: successes.length,
    decided: successes.length + failures.length,
    medianMs:
      middle < 0 ? undefined : (durations[Math.floor(middle)]! + durations[Math.ceil(middle)]!) / 2,
    lastSuccess: successes[0],
    lastFailure: failures[0],
  };
}

export interface Trend<R> {
  /** Oldest first. `x` is the share of the period, and `y` the share of `topMs`. */
  readonly points: readonly { readonly run: R; readonly x: number; readonly y: number }[];
  readonly from: number;
  readonly to: number;
  /** The end of the duration axis. It and its half are round durations. */
  readonly topMs: number;
}

const [SECOND, MINUTE, HOUR] = [1000, 60_000, 3_600_000];
const AXIS_ENDS_MS = [
  ...[0.2, 1, 2, 4, 6, 10, 20, 30, 40].map((seconds) => seconds * SECOND),
  ...[1, 2, 4, 6, 10, 20, 30, 40].map((minutes) => minutes * MINUTE),
  ...[1, 2, 4, 6, 8, 12, 24].map((hours) => hours * HOUR),
];

/** Places the runs that succeeded or failed on a time axis. */
export function trendOf<R extends Result>(runs: readonly R[]): Trend<R> {
  const timeOf = ({ submittedAt }: R): number => Date.parse(submittedAt ?? '');
  const decided = runs
    .filter(({ phase }) => phase === 'succeeded' || phase === 'failed')
    .toSorted((a, b) => timeOf(a) - timeOf(b));
  const [from = 0, to = from] = [decided[0], decided.at(-1)].map((run) => run && timeOf(run));
  const longestMs = Math.max(0, ...decided.map((run) => elapsedMs(run, 0)));
  const topMs =
    AXIS_ENDS_MS.find((ms) => ms >= longestMs) ?? Math.ceil(longestMs / (48 * HOUR)) * 48 * HOUR;
  const points = decided.map((run) => ({
    run,
    x: to === from ? 0.5 : (timeOf(run) - from) / (to - from),
    y: elapsedMs(run, 0) / topMs,
  }));
  return { points, from, to, topMs };
}
