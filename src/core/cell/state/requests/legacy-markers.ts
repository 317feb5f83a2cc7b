/**
 * Below level 6, a merge uses request keys to detect that a removed run has ended. A key points to
 * only one of its duplicate runs, so a removed duplicate leaves a marker among the request keys.
 * Old logs replay through this file, so it is frozen like `merge/released`.
 */
import { supports } from '../../spec/level.ts';
import type { Origin } from '../lineage/lineage-state.ts';
import { originsOf } from '../lineage/lineage.ts';
import { forgetKeys, requestEntry, type ForeignRequest } from './requests.ts';
import type { CellState, RunRecord } from '../state.ts';

type Duplicate = Omit<ForeignRequest, 'isKept'>;

export function duplicateKey(requestKey: string, { cell, number }: Origin): string {
  return `\0${cell} ${number} ${requestKey}`;
}

export function isDuplicateKey({ level }: CellState, key: string): boolean {
  return supports(level, 'duplicateMarkers') && key.startsWith('\0');
}

/**
 * If a run is a duplicate, adds markers for it to the request keys, so that later merges detect
 * that it has ended. Call this before the run is removed, while its origins are still known.
 */
export function rememberIfDuplicate(state: CellState, { number, requestKey }: RunRecord): void {
  const request = state.requests.get(requestKey);
  if (!supports(state.level, 'duplicateMarkers') || request === undefined || request.run === number)
    return;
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
  if (!supports(state.level, 'duplicateMarkers')) return false;
  return homes.some((home) => state.requests.has(duplicateKey(requestKey, home)));
}
