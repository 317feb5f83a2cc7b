/** Selects the roots whose copies the leader audits and repairs. */
import { STRIPES } from '../../core/cell/spec/limits.ts';
import { withoutUnsent } from '../../core/cell/state/requests/uploads.ts';
import { rootsOf, SUBMITTED, type BlobRoot } from '../../core/cell/state/files/blob-refs.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import { isKept } from '../../core/cell/retention/kept.ts';
import { retainsFiles, retainsLogs } from '../../core/cell/retention/series.ts';
import { retainsCachedFiles } from '../../core/cell/retention/cached-results.ts';
import { partOfStripe, stripedLists } from '../../core/plan/spread/stripes.ts';
import type { CountedRef } from './inventory-requests.ts';

export type CountedRoot = BlobRoot & CountedRef;

/**
 * Returns the roots of one part of a run, without the checkpoint of an unfinished module.
 * @param index A module index or SUBMITTED.
 */
export function retainedBy(run: RunRecord, index: number): BlobRoot[] {
  return rootsOf(run, index).filter(({ isTransient }) => isTransient !== true);
}

/**
 * Returns the roots of one part of a run in the units in which their copies are counted. The size of
 * a stripe is an estimate, because the log has only the total of its list.
 */
export function countedRoots(state: CellState, run: RunRecord, index: number): CountedRoot[] {
  const roots = rootsOf(run, index);
  if (index !== SUBMITTED) return roots;
  const striped = stripedLists(run);
  return withoutUnsent(state, run, roots).flatMap((root): CountedRoot[] => {
    if (!root.tree || !striped.has(root.cid)) return [root];
    return Array.from({ length: STRIPES }, (_, stripe) => ({
      ...root,
      stripe,
      size: partOfStripe(root.size, stripe),
      files: partOfStripe(root.files, stripe),
    }));
  });
}

/** Whether a blob lasts as long as its run or cached result, whatever the retention of files. */
export function lastsWithRun(state: CellState, run: RunRecord, blob: BlobRoot): boolean {
  if (blob.isCached === true && retainsCachedFiles(state, run)) return true;
  if (retainsFiles(state, run, state.now - run.finishedAt)) return true;
  return (
    blob.isPack === true || isKept(state, run) || (blob.isLog === true && retainsLogs(state, run))
  );
}
