/**
 * Groups the finished runs into series, to which the counts of the retention settings apply. A series
 * is the runs of one trigger, or the other runs of one pipeline name. Each run is judged by its own
 * settings, so a pipeline cannot shorten the retention of another one that has the same name.
 */
import type { LogIndex } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { isBackfilled, triggerIdOf } from '../state/trigger-runs.ts';
import { copiesAt } from '../tables/combined.ts';
import { awaitsRepair, retainedFailures } from './failed-jobs.ts';
import { isKept } from './kept.ts';
import { clusterRetention, hasExplicitAge, hasLongRetention, retentionAgeOf } from './settings.ts';

export interface RankedRun {
  readonly run: RunRecord;
  readonly series: string;
  /** `last`: among the newest `keep-last` runs of its series. `surplus`: beyond `max-runs`. */
  readonly rank: 'last' | 'ordinary' | 'surplus';
  /** Whether the run is among the `retainedFailures`, which only explicit settings remove. */
  readonly isFailure: boolean;
}

interface Ranking {
  readonly index: LogIndex;
  /** The finished runs that no user keeps, oldest first. */
  readonly runs: readonly RankedRun[];
  readonly last: ReadonlySet<RunRecord>;
  readonly kept: readonly RunRecord[];
}

const rankings = new WeakMap<CellState, Ranking>();

/** Ranks the finished runs. The result is reused until the next log entry. */
export function rankingOf(state: CellState): Ranking {
  const known = rankings.get(state);
  if (known?.index === state.appliedIndex) return known;
  const cluster = clusterRetention(state);
  const [runCounts, failureCounts] = [new Map<string, number>(), new Map<string, number>()];
  const failures = retainedFailures(state);
  const [runs, last, kept] = [[] as RankedRun[], new Set<RunRecord>(), [] as RunRecord[]];
  // A merge appends the runs that it imports, however old they are.
  const oldestFirst = [...state.finished.values()].sort((a, b) => a.finishedAt - b.finishedAt);
  for (const run of oldestFirst.toReversed()) {
    if (isKept(state, run)) {
      kept.push(run);
      continue;
    }
    const series = seriesOf(state, run);
    const isFailure = failures.has(run);
    const newer = countOne(runCounts, series);
    // Successes must not push a failed job beyond `max-runs`.
    const rivals = isFailure ? countOne(failureCounts, series) : newer;
    const maxRuns = run.spec.retention?.maxRuns ?? cluster.maxRuns;
    const isSurplus = maxRuns > 0 && rivals >= maxRuns;
    const rank = isSurplus ? 'surplus' : newer < keepLastOf(state, run) ? 'last' : 'ordinary';
    if (rank === 'last') last.add(run);
    runs.push({ run, series, rank, isFailure });
  }
  const ranking = { index: state.appliedIndex, runs: runs.toReversed(), last, kept };
  rankings.set(state, ranking);
  return ranking;
}

/** Counts a run, and returns how many of its series were counted before. */
function countOne(counts: Map<string, number>, series: string): number {
  const before = counts.get(series) ?? 0;
  counts.set(series, before + 1);
  return before;
}

/**
 * A trigger that is removed and added again continues the series of its name. Its backfills have a
 * series of their own, so that they do not push out its scheduled runs.
 */
function seriesOf({ tables }: CellState, run: RunRecord): string {
  const { trigger, name } = run.spec;
  if (trigger === undefined) return `pipeline ${name}`;
  const series = `${isBackfilled(run) ? 'backfill' : 'trigger'} ${trigger.name}`;
  const rows = tables.triggers.rows.get(trigger.name) ?? [];
  if (rows.length <= 1) return series;
  const id = triggerIdOf(run);
  return `${series} ${rows.some((row) => row.id === id) ? id : rows[0]!.id}`;
}

/** Returns how many runs of its series must be newer before a run can expire. */
export function keepLastOf(state: CellState, run: RunRecord): number {
  const { trigger, retention } = run.spec;
  if (mutant(state.hooks, 'last-runs-expire')) return 0;
  if (trigger === undefined) return retention?.keepLast ?? 0;
  if (!state.tables.triggers.rows.has(trigger.name) && !isRecentlyRemoved(state, run)) return 0;
  return retention?.keepLast ?? clusterRetention(state).keepLast;
}

/** The runs of a removed trigger stay for one more retention period, in case it is added again. */
function isRecentlyRemoved(state: CellState, run: RunRecord): boolean {
  const since = state.now - retentionAgeOf(state, run);
  return copiesAt(state, 'triggerWithdrawals', triggerIdOf(run)).some(({ periods }) =>
    periods.some(({ cause, after }) => cause === 'removal' && after > since),
  );
}

/** Whether the logs of a finished run last as long as the run, whatever the retention of files. */
export function retainsLogs(state: CellState, run: RunRecord): boolean {
  if (mutant(state.hooks, 'retained-logs-expire')) return false;
  if (hasLongRetention(state, run)) return true;
  return keepLastOf(state, run) > 0 && rankingOf(state).last.has(run);
}

/**
 * Whether the files of a finished run stay, whatever the retention of files. They can still be
 * evicted for space.
 */
export function retainsFiles(state: CellState, run: RunRecord, ageMs: number): boolean {
  if (awaitsRepair(state, run)) return true;
  return hasExplicitAge(state, run) && ageMs <= retentionAgeOf(state, run);
}
