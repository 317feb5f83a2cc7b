/**
 * Keeps the progress of triggers. Progress is not a write: copies are combined instead of one
 * winning, and `combine` is commutative, associative and idempotent. See `tables/combined.ts`.
 */
import { TRIGGER_HISTORY_MAX } from '../../../records/automation/trigger-limits.ts';
import type { Occasion, TriggerProgress } from '../../../records/automation/trigger.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState } from '../state/state.ts';
import { copiesAt, storeCombined } from '../tables/combined.ts';
import { settleSeenFiles } from './seen-files.ts';
import { settleWatchers } from './watchers.ts';
import { triggerIds } from './rows.ts';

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

/** Records that no time up to `time` is due, which replaces a value that cannot be trusted. */
export function advance(state: CellState, id: string, time: number, wall: number): void {
  const progress = progressOf(state, id);
  if (time > progress.firedUpTo || !isTrusted(progress.firedUpTo, wall))
    store(state, id, { ...progress, firedUpTo: time });
}

export function record(state: CellState, id: string, occasion: Occasion): void {
  store(state, id, combine(progressOf(state, id), { ...none, history: [occasion] }));
}

function store(state: CellState, id: string, progress: TriggerProgress): void {
  storeCombined(state, 'triggerProgress', id, progress);
}

/** Combines the copies that a merge has left, and drops what belongs to removed triggers. */
export function settleProgress(state: CellState): void {
  const { triggerHolds, triggerPauses, triggerProgress } = state.tables;
  const ids = triggerIds(state);
  for (const { rows } of [triggerHolds, triggerPauses, triggerProgress])
    for (const id of rows.keys()) if (!ids.has(id)) rows.delete(id);
  settleSeenFiles(state, ids);
  settleWatchers(state, ids);
  for (const id of triggerProgress.rows.keys()) {
    const values = copiesAt(state, 'triggerProgress', id);
    if (values.length === 1) continue;
    const isDropped = mutant(state.hooks, 'trigger-progress-not-merged');
    store(state, id, isDropped ? values[0]! : values.reduce(combine));
  }
}

function combine(a: TriggerProgress, b: TriggerProgress): TriggerProgress {
  const best = new Map<string, Occasion>();
  for (const occasion of [...a.history, ...b.history]) {
    const other = best.get(keyOf(occasion));
    if (other === undefined || outranks(occasion, other)) best.set(keyOf(occasion), occasion);
  }
  // Runs and skips have separate budgets, so that a long pause does not hide the last run.
  const counts = { fired: 0, skipped: 0 };
  const history = [...best.values()]
    .sort((one, other) => other.time - one.time || (keyOf(one) < keyOf(other) ? -1 : 1))
    .filter(
      ({ outcome }) => ++counts[outcome === 'fired' ? outcome : 'skipped'] <= TRIGGER_HISTORY_MAX,
    );
  return { firedUpTo: Math.max(a.firedUpTo, b.firedUpTo), history };
}

/** An entry for several times has its own key, so that it outlives a run at the last of them. */
function keyOf({ kind, id, since, time }: Occasion): string {
  return `${kind} ${time - since} ${id}`;
}

/** Decides between two accounts of one occasion. A run outranks a skip, and an open outcome is last. */
function outranks(a: Occasion, b: Occasion): boolean {
  const rank = ({ outcome, time, run, detail }: Occasion): string =>
    `${outcome === 'fired' ? 2 : Number(outcome !== 'elsewhere' && outcome !== 'fetching')} ${String(time).padStart(16, '0')} ${outcome} ${run} ${detail}`;
  return rank(a) > rank(b);
}
