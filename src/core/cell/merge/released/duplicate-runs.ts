/**
 * Tracks duplicate runs. Both sides of a partition may create a run for the same request, but after
 * the merge the request key points to only one of them. A merge uses request keys to detect that a
 * removed run has ended (`import.ts`). A removed duplicate therefore leaves a marker among the
 * request keys.
 */
import { cancelledFor, findRun } from '../../state/accessors.ts';
import { originsOf, isSameOrigin } from '../../state/lineage.ts';
import type { Origin } from '../../state/lineage-state.ts';
import { forgetKeys, requestEntry, type ForeignRequest } from '../../state/requests.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { TABLES_LEVEL } from '../../spec/level.ts';
import { beginsAs, valuesIn } from '../../spec/sentences.ts';

const DUPLICATES_LEVEL = 4;

type Duplicate = Omit<ForeignRequest, 'isKept'>;

export function duplicateKey(requestKey: string, { cell, number }: Origin): string {
  return `\0${cell} ${number} ${requestKey}`;
}

export function isDuplicateKey({ level }: CellState, key: string): boolean {
  return level >= DUPLICATES_LEVEL && key.startsWith('\0');
}

/**
 * If a run is a duplicate, adds markers for it to the request keys, so that later merges detect
 * that it has ended. Call this before the run is removed, while its origins are still known.
 */
export function rememberIfDuplicate(state: CellState, { number, requestKey }: RunRecord): void {
  const request = state.requests.get(requestKey);
  if (state.level < DUPLICATES_LEVEL || request === undefined || request.run === number) return;
  const named = (home: Origin): Duplicate => ({
    ...home,
    key: duplicateKey(requestKey, home),
    at: state.now,
  });
  rememberDuplicates(state, originsOf(state, number).map(named));
}

export function rememberDuplicates(state: CellState, twins: readonly Duplicate[]): void {
  for (const { key, cell, number, at } of twins)
    if (!state.requests.has(key))
      state.requests.set(key, requestEntry(state, { key, run: 0, at, home: { cell, number } }));
  forgetKeys(state);
}

export function isForgottenDuplicate(
  state: CellState,
  homes: readonly Origin[],
  requestKey: string,
): boolean {
  if (state.level < DUPLICATES_LEVEL) return false;
  return homes.some((home) => state.requests.has(duplicateKey(requestKey, home)));
}

/**
 * Whether a run was cancelled in favour of its duplicate. The cancelled run must never cause the
 * surviving run to be cancelled too.
 */
export function isCancelledAsDuplicate({ level }: CellState, run: RunRecord): boolean {
  if (level < DUPLICATES_LEVEL) return false;
  return beginsAs(cancelledFor(run) ?? '', 'duplicate');
}

/**
 * Whether `loser` was cancelled in favour of `winner`, directly or through a chain of duplicates in
 * this cell.
 */
export function lostTo(state: CellState, loser: RunRecord, winner: RunRecord): boolean {
  if (state.level < TABLES_LEVEL) return false;
  const seen = new Set<RunRecord>();
  let run: RunRecord | undefined = loser;
  while (run?.requestKey === winner.requestKey && !seen.has(run)) {
    if (!isCancelledAsDuplicate(state, run)) return false;
    seen.add(run);
    run = findRun(state, valuesIn(cancelledFor(run)!, 'duplicate')?.['run'] ?? '');
    if (run === winner) return true;
  }
  return false;
}

/**
 * Whether this cell cancelled a duplicate in favour of this run. The run then continues, even if
 * another cell made the opposite choice.
 */
export function isPreferred(state: CellState, { number, requestKey }: RunRecord): boolean {
  if (state.level < DUPLICATES_LEVEL || state.requests.get(requestKey)?.run !== number)
    return false;
  for (const run of state.runs.values())
    if (run.requestKey === requestKey && isCancelledAsDuplicate(state, run)) return true;
  const homes = originsOf(state, number);
  for (const [key, { home }] of state.requests)
    if (home !== undefined && key === duplicateKey(requestKey, home))
      if (!homes.some((own) => isSameOrigin(own, home))) return true;
  return false;
}
