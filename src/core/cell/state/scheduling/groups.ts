/**
 * Concurrency groups. Runs that name the same group run one at a time. They wait in order of
 * submission, although a merge may reorder them (`turn`). Groups are derived from the live runs. An
 * execution that is being stopped blocks its group until it has ended, so the next run never
 * overlaps it. Limits work the same way (`permits.ts`).
 */
import type { RunNumber } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import { ownKey } from '../../spec/policy.ts';
import type { CellState, RunRecord, Permit, Group } from '../state.ts';
import type { CellEvent, Concurrency } from '../../spec/types.ts';
import { isOnHold } from '../trigger-runs.ts';

/** The run that another run of the same group is waiting for. */
export interface Ahead {
  readonly run: RunNumber;
  /**
   * Set if the blocking run has ended but one of its executions is still stopping. This is that
   * execution's permit.
   */
  readonly seat?: Permit;
}

/**
 * Returns the permit key of a group. Names are case-insensitive, as in GitHub Actions. Only ASCII
 * is folded, because Unicode case tables depend on the Node.js version.
 */
export function groupKeyOf(name: string): string {
  return ownKey(`group ${name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())}`);
}

/** Adds a live run to the end of its concurrency group, if it has one. */
export function joinGroup({ groups }: CellState, run: RunRecord): void {
  const { concurrency } = run.spec;
  if (concurrency === undefined) return;
  const key = groupKeyOf(concurrency.group);
  const group = groups.get(key) ?? { key, runs: new Set() };
  groups.set(key, group);
  group.runs.add(run);
  (run as { group: Group | null }).group = group;
}

/** Sorts the runs of a concurrency group by `turn`, then by run number. */
export function sortGroup({ runs }: Group): void {
  const sorted = [...runs].sort((a, b) => a.turn - b.turn || a.number - b.number);
  runs.clear();
  for (const run of sorted) runs.add(run);
}

/** Returns the `turn` that places a new run at the end of its group. */
export function lastTurn({ groups }: CellState, { spec: { concurrency } }: RunRecord): number {
  const group = concurrency === undefined ? undefined : groups.get(groupKeyOf(concurrency.group));
  return [...(group?.runs ?? [])].at(-1)?.turn ?? 0;
}

/** Removes a finished run from its group, and notifies the next run if it may now start. */
export function leaveGroup(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { group } = run;
  if (group === null) return;
  const hadItsTurn = firstOf(state, group) === run;
  group.runs.delete(run);
  (run as { group: Group | null }).group = null;
  if (group.runs.size === 0) state.groups.delete(group.key);
  else if (hadItsTurn) announceTurn(state, group.key, events);
}

/** Counts the runs that are waiting in a group. */
export function waitingIn(state: CellState, { group }: Concurrency): number {
  const runs = [...(state.groups.get(groupKeyOf(group))?.runs ?? [])];
  return Math.max(0, runs.filter((run) => !isOnHold(state, run)).length - 1);
}

/** Returns the run whose turn it is. A run that is on hold lets the others pass. */
export function firstOf(state: CellState, { runs }: Group): RunRecord | undefined {
  for (const run of runs) if (!isOnHold(state, run)) return run;
  return undefined;
}

/**
 * Returns what a run is waiting for in its group, or undefined if it is the run's turn or it has no
 * group.
 */
export function aheadOf(state: CellState, { group, number }: RunRecord): Ahead | undefined {
  if (group === null || mutant(state.hooks, 'group-ignored')) return undefined;
  const first = firstOf(state, group);
  if (first !== undefined && first.number !== number) return { run: first.number };
  for (const seat of state.permits.get(group.key)?.values() ?? [])
    if (seat.run !== number) return { run: seat.run, seat };
  return undefined;
}

/**
 * Whether a run has not started and is waiting behind another run of its concurrency group. After a
 * merge, a started run can also be waiting. This function returns false for such a run, because it
 * still has to clean up if cancelled.
 */
export function waitsForTurn(state: CellState, run: RunRecord): boolean {
  return run.startedAt === 0 && aheadOf(state, run) !== undefined;
}

/**
 * Emits `runTurn` if the first run of a group is no longer blocked. Call it when a run or an
 * execution of the group ends.
 */
export function announceTurn(state: CellState, key: string, events: CellEvent[]): void {
  const group = state.groups.get(key);
  const next = group === undefined ? undefined : firstOf(state, group);
  // Skip a run that has already started, unless it is shared with another cell. A run that started
  // in the other cell may have been waiting in this one.
  if (next === undefined || (next.startedAt !== 0 && !next.shared)) return;
  if (aheadOf(state, next) !== undefined) return;
  events.push({ type: 'runTurn', run: next.number, runId: next.runId, at: state.now });
}
