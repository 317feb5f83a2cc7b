/**
 * Selects the finished runs to remove: first those that their settings no longer retain, then as
 * many as the bounds of the state require. A bound takes the oldest run of the series that holds
 * most, so a frequent trigger cannot push out a rare one. Within a series, failures go last.
 * The failed jobs of deployed tasks are outside these bounds (`failed-jobs.ts`).
 */
import { stateLimits, type StateLimit } from '../../../records/retention.ts';
import { Heap } from '../../lib/collections/heap.ts';
import { RUN_AGE_MIN_MS } from '../spec/limits.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { finishedLoad, LOAD_MAX, loadOf, weightOf } from './load.ts';
import { rankingOf, type RankedRun } from './series.ts';
import { hasExplicitAge, hasLongRetention, retentionAgeOf } from './settings.ts';
import { isRetainedForCache } from './cached-results.ts';

/**
 * Kept runs count against a bound up to this share of it. Only merges of three or more sides can
 * bring more, and new runs must still fit then.
 */
const KEPT_SHARE_MAX = 0.8;
/** A run is large if it takes more than this share of a bound. */
const LARGE_SHARE = 0.01;

export interface DueRun {
  readonly run: RunRecord;
  /** The bound that removes the run although `keep-last`, `cache-age` or a long `age` would retain it. */
  readonly overriddenBy?: StateLimit;
}

/** Returns the age in ms of a run that finished at this log time, allowing for clock jumps since. */
type AgeOf = (finishedAt: number) => number;

/**
 * Returns the runs for which the leader proposes a `retire` command.
 * @param pendingBytes The bytes that do not count, because they are about to move to blobs.
 */
export function retirable(state: CellState, ageOf: AgeOf, pendingBytes = 0): DueRun[] {
  const { runs, kept } = rankingOf(state);
  const due = new Map<RunRecord, DueRun>();
  for (const run of expired(state, runs, ageOf)) due.set(run, { run });
  const [load, keptLoad] = [finishedLoad(state, pendingBytes), loadOf(kept)];
  const failures = runs.filter(({ run, isFailure }) => isFailure && !due.has(run));
  const failureLoad = loadOf(failures.map(({ run }) => run));
  for (const limit of stateLimits) {
    const uncounted = Math.max(0, keptLoad[limit] - KEPT_SHARE_MAX * LOAD_MAX[limit]);
    let excess = load[limit] - failureLoad[limit] - uncounted - LOAD_MAX[limit];
    for (const run of due.keys()) excess -= weightOf(run, limit);
    if (excess <= 0) continue;
    const left = runs.filter(({ run, isFailure }) => !isFailure && !due.has(run));
    for (const { run, rank } of evicted(left, limit, excess, ageOf)) {
      const isWanted = hasLongRetention(state, run) || isRetainedForCache(state, run);
      const isOverride = rank === 'last' || (rank === 'ordinary' && isWanted);
      due.set(run, isOverride ? { run, overriddenBy: limit } : { run });
    }
  }
  return [...due.values()];
}

function* expired(state: CellState, runs: readonly RankedRun[], ageOf: AgeOf): Iterable<RunRecord> {
  // The runs get younger, so none of the rest is older than this.
  let ageMs = Infinity;
  for (const { run, rank, isFailure } of runs) {
    if (rank === 'last') continue;
    if (rank === 'ordinary' && isFailure && !hasExplicitAge(state, run)) continue;
    if (rank === 'ordinary' && isRetainedForCache(state, run)) continue;
    // Even a surplus run stays for a while, because its client may still be reading its results.
    const retainedMs = rank === 'surplus' ? RUN_AGE_MIN_MS : retentionAgeOf(state, run);
    if (ageMs > retainedMs) ageMs = ageOf(run.finishedAt);
    if (ageMs > retainedMs) yield run;
  }
}

/** Yields the runs that remove an excess. The last runs of each series go after all others. */
function* evicted(
  runs: readonly RankedRun[],
  limit: StateLimit,
  excess: number,
  ageOf: AgeOf,
): Iterable<RankedRun> {
  const fresh = freshLargeRuns(runs, limit, ageOf);
  const others = runs.filter(({ run }) => !fresh.has(run));
  const ordinary = others.filter(({ rank }) => rank !== 'last');
  const left = yield* fromLargestSeries(ordinary, limit, excess);
  // A fresh run displaces no last runs. It competes with them when its client has had time.
  const last = others.filter(({ rank }) => rank === 'last');
  yield* fromLargestSeries(last, limit, left - loadOf([...fresh])[limit]);
}

/**
 * Returns the large runs that have just finished, as many as fit in the bound. Their series would
 * hold most, so they would be removed before their clients could read the results.
 */
function freshLargeRuns(
  runs: readonly RankedRun[],
  limit: StateLimit,
  ageOf: AgeOf,
): Set<RunRecord> {
  const fresh = new Set<RunRecord>();
  let room = LOAD_MAX[limit];
  for (const { run } of runs.toReversed()) {
    const weight = weightOf(run, limit);
    if (weight <= LARGE_SHARE * LOAD_MAX[limit]) continue;
    room -= weight;
    if (room < 0 || ageOf(run.finishedAt) > RUN_AGE_MIN_MS) break;
    fresh.add(run);
  }
  return fresh;
}

interface Holder {
  /** The runs of one series. The last one is evicted first. */
  readonly runs: RankedRun[];
  weight: number;
}

/**
 * Orders the runs of a series, which are given oldest first. Its failures are spared while they hold
 * less than half of it. Beyond that, they would evict each new result before its client could read it.
 */
function evictionOrder(runs: readonly RankedRun[], limit: StateLimit): RankedRun[] {
  const failed = holderOf(
    runs.filter(({ run }) => run.phase === 'failed'),
    limit,
  );
  const others = holderOf(
    runs.filter(({ run }) => run.phase !== 'failed'),
    limit,
  );
  return runs.map(() => {
    if (others.runs.length === 0) return takeNext(failed, limit);
    if (failed.runs.length === 0 || others.weight > failed.weight) return takeNext(others, limit);
    return takeNext(nextFinishedAt(failed) <= nextFinishedAt(others) ? failed : others, limit);
  });
}

function holderOf(runs: readonly RankedRun[], limit: StateLimit): Holder {
  return { runs: runs.toReversed(), weight: loadOf(runs.map(({ run }) => run))[limit] };
}

function nextFinishedAt({ runs }: Holder): number {
  return runs.at(-1)!.run.finishedAt;
}

function takeNext(holder: Holder, limit: StateLimit): RankedRun {
  const next = holder.runs.pop()!;
  holder.weight -= weightOf(next.run, limit);
  return next;
}

/** Takes the next run of the largest series until the excess is gone, and returns what is left. */
function* fromLargestSeries(
  runs: readonly RankedRun[],
  limit: StateLimit,
  excess: number,
): Generator<RankedRun, number> {
  if (excess <= 0) return excess;
  const holders = new Heap<Holder>(
    (a, b) => (b.weight - a.weight || nextFinishedAt(a) - nextFinishedAt(b)) < 0,
  );
  for (const own of Map.groupBy(runs, ({ series }) => series).values())
    holders.push(holderOf(evictionOrder(own, limit), limit));
  let left = excess;
  while (left > 0) {
    const holder = holders.pop();
    if (holder === undefined || holder.weight === 0) break;
    const next = takeNext(holder, limit);
    yield next;
    left -= weightOf(next.run, limit);
    if (holder.runs.length > 0) holders.push(holder);
  }
  return left;
}
