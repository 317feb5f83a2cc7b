/**
 * Runs with `concurrency`: of those that name the same group at most one is under way. The one that came first has its turn,
 * and the others wait in the order in which they came; a merge may change that order (`turn`). Groups are derived from the
 * live runs. As with a limit (`permits.ts`) an execution that was only told to stop counts until it has: the next run does not
 * begin beside it.
 */
import type { RunNumber } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { ownKey } from '../spec/policy.ts';
import type { CellState, RunRecord, Seat, Group } from './state.ts';
import type { CellEvent, Concurrency } from '../spec/types.ts';

/** What a run of a group waits for. */
export interface Ahead {
  readonly run: RunNumber;
  /** That run has ended, and this execution of it has not stopped yet. */
  readonly seat?: Seat;
}

/** Capital letters make no other group, as at GitHub. Only those of ASCII: which others there are depends on the Node.js. */
export function groupKeyOf(name: string): string {
  return ownKey(`group ${name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())}`);
}

/** A run begins to live. */
export function joinGroup({ groups }: CellState, run: RunRecord): void {
  const { concurrency } = run.spec;
  if (concurrency === undefined) return;
  const key = groupKeyOf(concurrency.group);
  const group = groups.get(key) ?? { key, runs: new Set() };
  groups.set(key, group);
  group.runs.add(run);
  (run as { group: Group | null }).group = group;
}

/** Puts the runs of a group in the order of their turns. */
export function sortGroup({ runs }: Group): void {
  const sorted = [...runs].sort((a, b) => a.turn - b.turn || a.number - b.number);
  runs.clear();
  for (const run of sorted) runs.add(run);
}

/** The turn that puts a new run at the end of its group. */
export function lastTurn({ groups }: CellState, { spec: { concurrency } }: RunRecord): number {
  const group = concurrency === undefined ? undefined : groups.get(groupKeyOf(concurrency.group));
  return [...(group?.runs ?? [])].at(-1)?.turn ?? 0;
}

/** It has ended. */
export function leaveGroup(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { group } = run;
  if (group === null) return;
  const hadItsTurn = firstOf(group) === run;
  group.runs.delete(run);
  (run as { group: Group | null }).group = null;
  if (group.runs.size === 0) state.groups.delete(group.key);
  else if (hadItsTurn) tellTurn(state, group.key, events);
}

/** Runs that wait in a group. */
export function waitingIn({ groups }: CellState, { group }: Concurrency): number {
  return Math.max(0, (groups.get(groupKeyOf(group))?.runs.size ?? 0) - 1);
}

function firstOf({ runs }: Group): RunRecord | undefined {
  return runs.values().next().value;
}

/** @returns undefined when it is its turn, or it has no group. */
export function aheadOf(state: CellState, { group, number }: RunRecord): Ahead | undefined {
  if (group === null || mutant(state.hooks, 'group-ignored')) return undefined;
  const first = firstOf(group);
  if (first !== undefined && first.number !== number) return { run: first.number };
  for (const seat of state.seats.get(group.key)?.values() ?? [])
    if (seat.run !== number) return { run: seat.run, seat };
  return undefined;
}

/**
 * Nothing of it has been done yet, and its turn has not come. Where two cells became one, a run that is under way may have
 * another one ahead: it waits too, and still has to clean up.
 */
export function waitsForTurn(state: CellState, run: RunRecord): boolean {
  return run.startedAt === 0 && aheadOf(state, run) !== undefined;
}

/** Who ended, or stopped, may have been the last that the next run of its group has waited for. */
export function tellTurn(state: CellState, key: string, events: CellEvent[]): void {
  const group = state.groups.get(key);
  const next = group === undefined ? undefined : firstOf(group);
  // One that began in another cell may have had to wait here.
  if (next === undefined || (next.startedAt !== 0 && !next.shared)) return;
  if (aheadOf(state, next) !== undefined) return;
  events.push({ type: 'runTurn', run: next.number, runId: next.runId, at: state.now });
}
