/** Tells which of two duplicate runs was cancelled in favour of the other. */
import { supports } from '../../spec/level.ts';
import { cancelledFor, findRun } from '../../state/accessors.ts';
import { originsOf, isSameOrigin } from '../../state/lineage/lineage.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { beginsAs, valuesIn } from '../../spec/sentences.ts';
import { duplicateKey } from '../../state/requests/legacy-markers.ts';

/**
 * Whether a run was cancelled in favour of its duplicate. The cancelled run must never cause the
 * surviving run to be cancelled too.
 */
export function isCancelledAsDuplicate({ level }: CellState, run: RunRecord): boolean {
  if (!supports(level, 'duplicateMarkers')) return false;
  return beginsAs(cancelledFor(run) ?? '', 'duplicate');
}

/**
 * Whether `loser` was cancelled in favour of `winner`, directly or through a chain of duplicates in
 * this cell.
 */
export function lostTo(state: CellState, loser: RunRecord, winner: RunRecord): boolean {
  if (!supports(state.level, 'tables')) return false;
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
  if (!supports(state.level, 'duplicateMarkers') || state.requests.get(requestKey)?.run !== number)
    return false;
  for (const run of state.runs.values())
    if (run.requestKey === requestKey && isCancelledAsDuplicate(state, run)) return true;
  const homes = originsOf(state, number);
  for (const [key, { home }] of state.requests)
    if (home !== undefined && key === duplicateKey(requestKey, home))
      if (!homes.some((own) => isSameOrigin(own, home))) return true;
  return false;
}
