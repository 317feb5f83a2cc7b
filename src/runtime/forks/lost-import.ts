/**
 * Notices that a merge target has forgotten an import, because it was restored from an image before
 * the nodes of the merge source had received its log.
 */
import { supports } from '../../core/cell/spec/level.ts';
import { findRun } from '../../core/cell/state/accessors.ts';
import { findTombstone } from '../../core/cell/state/lineage/tombstones.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import type { RunId } from '../../core/lib/ids.ts';

export type NewestRun = readonly [runId: RunId, requestKey: string];

/** Returns the run that was submitted or imported last, if there is one. */
export function newestRunOf({ runs }: CellState): NewestRun | undefined {
  let newest: RunRecord | undefined;
  for (const run of runs.values()) if (run.number > (newest?.number ?? 0)) newest = run;
  return newest && [newest.runId, newest.requestKey];
}

/** Whether the state neither has the run nor has removed it. Below level 6, it cannot tell. */
export function hasLostImport(state: CellState, [runId, requestKey]: NewestRun): boolean {
  if (!supports(state.level, 'mergeFacts') || findTombstone(state, requestKey)) return false;
  return findRun(state, runId)?.requestKey !== requestKey;
}
