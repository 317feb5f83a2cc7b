/** Selects the roots whose copies the leader audits and repairs. */
import { rootsOf, type BlobRoot } from '../../core/cell/state/blob-refs.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import { isKept } from '../../core/cell/retention/kept.ts';
import { retainsLogs } from '../../core/cell/retention/series.ts';
import { retainsCachedFiles } from '../../core/cell/retention/cached-results.ts';

/**
 * Returns the roots of one part of a run, without the checkpoint of an unfinished module. That is
 * copied whenever it is written (`leader/untracked-copies.ts`).
 * @param index A module index or SUBMITTED.
 */
export function retainedBy(run: RunRecord, index: number): BlobRoot[] {
  return rootsOf(run, index).filter(({ isTransient }) => isTransient !== true);
}

/** Whether a blob lasts as long as its run or cached result, whatever the retention of files. */
export function lastsWithRun(state: CellState, run: RunRecord, blob: BlobRoot): boolean {
  if (blob.isCached === true && retainsCachedFiles(state, run)) return true;
  return (
    blob.isPack === true || isKept(state, run) || (blob.isLog === true && retainsLogs(state, run))
  );
}
