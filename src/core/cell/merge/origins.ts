/** Matches an imported run to the local one by its origins. */
import type { RunNumber } from '../../lib/ids.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';
import { isSameOrigin, numberOf, originOf, originsOf } from '../state/lineage/lineage.ts';
import type { CellState } from '../state/state.ts';

/**
 * Returns the local number of an imported run if this cell has or once had that run. The request
 * keys must match too, because after a split two cells may give the same id to different runs.
 */
export function knownAs(
  state: CellState,
  homes: readonly Origin[],
  requestKey: string,
): RunNumber | undefined {
  for (const [at, home] of homes.entries()) {
    const number = numberOf(state, home);
    if (number === undefined) continue;
    const own = state.runs.get(number);
    const isKnown =
      own === undefined
        ? state.requests.get(requestKey)?.run === number ||
          (at === 0 && isSameOrigin(originOf(state, number), home))
        : own.requestKey === requestKey;
    if (isKnown) return number;
  }
  return undefined;
}

/**
 * Returns the origins that an imported run may keep: its first, and those that no other run uses.
 * @param known The number that the run has or had here.
 */
export function freeOrigins(
  state: CellState,
  homes: readonly Origin[],
  known?: RunNumber,
): Origin[] {
  return homes.filter((home, at) => {
    const other = numberOf(state, home);
    if (at === 0 || other === undefined || other === known) return true;
    // This cell may have had a different command at that log index. The number is free if no run or
    // request key uses it.
    return !state.runs.has(other) && [...state.requests.values()].every(({ run }) => run !== other);
  });
}

/** Returns the origins of a local run, followed by those in `homes` that it lacks. */
export function withOrigins(state: CellState, run: RunNumber, homes: readonly Origin[]): Origin[] {
  const all = [...originsOf(state, run), ...homes];
  return all.filter((one, at) => all.findIndex((other) => isSameOrigin(one, other)) === at);
}
