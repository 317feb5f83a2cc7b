/** Lists the blobs that triggers need: their source files, file parameters and bundles. */
import type { CellState } from '../../core/cell/state/state.ts';
import type { Version } from '../../core/cell/tables/table.ts';
import { triggerValueOf } from '../../core/cell/triggers/rows.ts';
import { decodeStoredRun } from '../../core/cell/triggers/stored-run.ts';
import type { Cid, RunNumber } from '../../core/lib/ids.ts';
import { submittedWith, type RetainedBlob } from './retained.ts';

/** The pseudo run number that owns the blobs of all triggers. */
export const TRIGGERS: RunNumber = -1;

interface Index {
  readonly revision: number;
  readonly versions: readonly Version[];
  readonly blobs: ReadonlyMap<Cid, RetainedBlob>;
}

const NO_BLOBS: Index['blobs'] = new Map();
const indexes = new WeakMap<CellState, Index>();
const ofVersion = new WeakMap<Version, readonly RetainedBlob[]>();

/** Returns the blobs of all triggers. The result is the same object until a trigger changes. */
export function triggerBlobs(state: CellState): ReadonlyMap<Cid, RetainedBlob> {
  const { rows } = state.tables.triggers;
  if (rows.size === 0) return NO_BLOBS;
  const known = indexes.get(state);
  const revision = state.sharedRevision;
  if (known?.revision === revision) return known.blobs;
  const versions = [...rows.values()].flat().map((row) => row.versions[0]);
  const isSame =
    known?.versions.length === versions.length &&
    versions.every((version, at) => version === known.versions[at]);
  const blobs = isSame ? known.blobs : blobsOfAll(versions);
  indexes.set(state, { revision, versions, blobs });
  return blobs;
}

function blobsOfAll(versions: readonly Version[]): Index['blobs'] {
  const blobs = new Map<Cid, RetainedBlob>();
  for (const version of versions) {
    let own = ofVersion.get(version);
    if (own === undefined) {
      const spec = decodeStoredRun(triggerValueOf(version).spec);
      ofVersion.set(version, (own = spec === undefined ? [] : submittedWith(spec)));
    }
    // A blob that is also a file list stays one, so that its files are kept too.
    for (const blob of own) if (blobs.get(blob.cid)?.tree !== true) blobs.set(blob.cid, blob);
  }
  return blobs.size === 0 ? NO_BLOBS : blobs;
}
