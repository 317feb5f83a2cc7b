/**
 * Keeps the progress of triggers. Progress is not a write: copies are combined instead of one
 * winning, and `combine` is commutative, associative and idempotent. A trigger's progress is one row
 * whose ID is the trigger's. A merge leaves the two copies as conflicting versions of that row, and
 * `settleProgress` combines them within the same log entry.
 */
import { TRIGGER_HISTORY_MAX } from '../../../records/automation/trigger-limits.ts';
import type { Occasion, TriggerProgress } from '../../../records/automation/trigger.ts';
import { Hasher } from '../../lib/hash.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState } from '../state/state.ts';
import type { Version } from '../tables/table.ts';
import { decodeValue, encodeValue } from '../tables/values.ts';
import { settleSeenFiles } from './seen-files.ts';
import { settleWatchers } from './watchers.ts';

/** Progress that is further ahead of the wall clock than this was made by a wrong clock. */
const TRUSTED_AHEAD_MS = 86_400_000;

const none: TriggerProgress = { firedUpTo: 0, history: [] };
const decoded = new WeakMap<Version, TriggerProgress>();

function valueOf(version: Version): TriggerProgress {
  let value = decoded.get(version);
  if (value === undefined)
    decoded.set(version, (value = decodeValue('triggerProgress', version.value)!));
  return value;
}

/** Returns a trigger's progress. The object stays the same until the progress changes. */
export function progressOf({ tables }: CellState, id: string): TriggerProgress {
  const version = tables.triggerProgress.rows.get(id)?.[0]?.versions[0];
  return version === undefined ? none : valueOf(version);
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
  const value = encodeValue('triggerProgress', progress);
  const version = { id: new Hasher().text(value).hex(), count: 1, value, replaced: [] };
  decoded.set(version, progress);
  state.tables.triggerProgress.rows.set(id, [{ id, at: 0, versions: [version] }]);
  state.sharedRevision = state.appliedIndex;
}

/** Combines the copies that a merge has left, and drops what belongs to removed triggers. */
export function settleProgress(state: CellState): void {
  const { triggers, triggerPauses, triggerProgress } = state.tables;
  const ids = new Set([...triggers.rows.values()].flat().map(({ id }) => id));
  for (const { rows } of [triggerPauses, triggerProgress])
    for (const id of rows.keys()) if (!ids.has(id)) rows.delete(id);
  settleSeenFiles(state, ids);
  settleWatchers(state, ids);
  for (const [id, rows] of triggerProgress.rows) {
    const copies = rows.flatMap(({ versions }) => versions);
    if (copies.length === 1) continue;
    const values = copies.map(valueOf);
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
