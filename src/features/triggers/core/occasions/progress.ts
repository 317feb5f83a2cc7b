/**
 * Keeps the progress of triggers. Progress is not a write: copies are combined instead of one
 * winning, and `combine` is commutative, associative and idempotent. See `tables/combined.ts`.
 */
import {
  FETCHING_PER_TRIGGER_MAX,
  TRIGGER_HISTORY_MAX,
} from '../../../../records/automation/trigger-limits.ts';
import {
  runResults,
  type Occasion,
  type RunResult,
  type TriggerProgress,
} from '../../../../records/automation/trigger.ts';
import { mutant } from '../../../../core/lib/mutants.ts';
import type { CellState } from '../../../../core/cell/state/state.ts';
import { copiesAt, storeCombined } from '../../../../core/cell/tables/combined.ts';
import { subjectText } from '../../../../core/cell/occasions/subject.ts';

/** Progress that is further ahead of the wall clock than this was made by a wrong clock. */
const TRUSTED_AHEAD_MS = 86_400_000;

const none: TriggerProgress = { firedUpTo: 0, history: [] };

/** Returns a trigger's progress. The object stays the same until the progress changes. */
export function progressOf(state: CellState, id: string): TriggerProgress {
  return copiesAt(state, 'triggerProgress', id)[0] ?? none;
}

/** Whether a recorded time can be believed when the wall clock shows `wall`. */
export function isTrusted(time: number, wall: number): boolean {
  return time <= wall + TRUSTED_AHEAD_MS;
}

/** Adds an entry to the history, or combines it with the one for the same occasion. */
export function addOccasion(state: CellState, id: string, occasion: Occasion): void {
  const progress = progressOf(state, id);
  if (isFurtherRun(progress.history, occasion))
    return storeProgress(state, id, { ...progress, history: withRun(progress.history, occasion) });
  // A fetch replaces the skip of an earlier attempt, and its outcome replaces it, whatever the clocks say.
  const isSuperseded = (entry: Occasion): boolean =>
    (entry.outcome === 'fetching' ||
      (occasion.outcome === 'fetching' && entry.outcome !== 'fired')) &&
    keyOf(entry) === keyOf(occasion);
  const history = progress.history.filter((entry) => !isSuperseded(entry));
  storeProgress(state, id, combine({ ...progress, history }, { ...none, history: [occasion] }));
}

function isFurtherRun(history: readonly Occasion[], { outcome, id }: Occasion): boolean {
  return outcome === 'fired' && history.every((entry) => entry.id !== id);
}

/** Does what `combine` would, without sorting the whole history again for each job of a burst. */
function withRun(history: readonly Occasion[], occasion: Occasion): Occasion[] {
  const next = history.findIndex((entry) => newestFirst(occasion, entry) < 0);
  let room = TRIGGER_HISTORY_MAX;
  return history
    .toSpliced(next === -1 ? history.length : next, 0, occasion)
    .filter(({ outcome }) => outcome !== 'fired' || room-- > 0);
}

/** Drops the open entry of a delivery that has a run. A merge can bring such an entry back. */
export function closeFetch(
  state: CellState,
  trigger: string,
  { kind, id }: Pick<Occasion, 'kind' | 'id'>,
): void {
  const progress = progressOf(state, trigger);
  const history = progress.history.filter(
    (entry) => entry.outcome !== 'fetching' || entry.kind !== kind || entry.id !== id,
  );
  if (history.length < progress.history.length)
    storeProgress(state, trigger, { ...progress, history });
}

/** Records the time of a success, which replaces one that cannot be trusted. */
export function recordSuccess(state: CellState, id: string, time: number): void {
  const progress = progressOf(state, id);
  const { succeededAt = 0 } = progress;
  if (time > succeededAt || !isTrusted(succeededAt, Math.max(time, state.now)))
    storeProgress(state, id, { ...progress, succeededAt: time });
}

export function storeProgress(state: CellState, id: string, progress: TriggerProgress): void {
  storeCombined(state, 'triggerProgress', id, progress);
}

/** Combines the copies that a merge has left. */
export function combineCopies(state: CellState): void {
  for (const id of state.tables.triggerProgress.rows.keys()) {
    const values = copiesAt(state, 'triggerProgress', id);
    if (values.length === 1) continue;
    const isDropped = mutant(state.hooks, 'trigger-progress-not-merged');
    storeProgress(state, id, isDropped ? values[0]! : values.reduce((a, b) => combine(a, b)));
  }
}

function combine(a: TriggerProgress, b: TriggerProgress): TriggerProgress {
  const best = new Map<string, Occasion>();
  for (const occasion of [...a.history, ...b.history]) {
    const other = best.get(keyOf(occasion));
    best.set(keyOf(occasion), other === undefined ? occasion : combineAccounts(occasion, other));
  }
  // Runs and skips have separate budgets, so that a long pause does not hide the last run. So do
  // open deliveries, which must stay until they have an outcome.
  const room = {
    fired: TRIGGER_HISTORY_MAX,
    skipped: TRIGGER_HISTORY_MAX,
    fetching: FETCHING_PER_TRIGGER_MAX,
  };
  const budgetOf = ({ outcome }: Occasion): keyof typeof room =>
    outcome === 'fired' || outcome === 'fetching' ? outcome : 'skipped';
  const history = [...best.values()]
    .sort(newestFirst)
    .filter((entry) => room[budgetOf(entry)]-- > 0);
  const succeededAt = Math.max(a.succeededAt ?? 0, b.succeededAt ?? 0);
  const firedUpTo = Math.max(a.firedUpTo, b.firedUpTo);
  return { firedUpTo, history, ...(succeededAt > 0 && { succeededAt }) };
}

function newestFirst(one: Occasion, other: Occasion): number {
  const order = other.time - one.time || roundOf(other) - roundOf(one);
  if (order !== 0) return order;
  const areAlike = one.kind === other.kind && one.since === other.since;
  return (areAlike ? one.id < other.id : keyOf(one) < keyOf(other)) ? -1 : 1;
}

/** The runs that repeat a failed time have that time too, and their IDs end in their rounds. */
function roundOf({ backfill, id }: Occasion): number {
  return (backfill === true && Number(id.split('-')[1])) || 0;
}

/** Combines two accounts of one occasion. Either of them may have the result of its run. */
function combineAccounts(a: Occasion, b: Occasion): Occasion {
  const winner = outranks(a, b) ? a : b;
  const { ending } = endingRank(a) > endingRank(b) ? a : b;
  return ending === undefined ? winner : { ...winner, ending };
}

function endingRank({ ending }: Occasion): number {
  return ending ? ending.corrections * runResults.length + rankOfResult(ending.result) : -1;
}

/** A better result has a higher rank. */
export function rankOfResult(result: RunResult): number {
  return runResults.indexOf(result);
}

/** An entry for several times has its own key, so that it outlives a run at the last of them. */
function keyOf({ kind, id, since, time }: Occasion): string {
  return `${kind} ${time - since} ${id}`;
}

/**
 * Decides between two accounts of one occasion. A run outranks a skip, and an open outcome is last.
 * A fetch outranks an earlier skip, because it is a redelivery.
 */
function outranks(a: Occasion, b: Occasion): boolean {
  const rank = ({ outcome, time, run, detail, subject, backfill }: Occasion): string => {
    const isOpen = outcome === 'elsewhere';
    const isEnded = Number(outcome !== 'fetching');
    return `${outcome === 'fired' ? 2 : Number(!isOpen)} ${String(time).padStart(16, '0')} ${isEnded} ${outcome} ${run} ${detail}${subject ? ` ${subjectText(subject)}` : ''}${backfill ? ' backfill' : ''}`;
  };
  return rank(a) > rank(b);
}
