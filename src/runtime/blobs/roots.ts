/**
 * The roots of a cluster: the blobs that its runs, triggers and history refer to. These blobs, and the files
 * in the lists among them, are what is retained (`needs.ts`), repaired (`leader/repair`) and backed
 * up. The first two follow the runs and the triggers separately, to avoid a scan of the whole state.
 */
import { withoutUnsent } from '../../core/cell/state/requests/uploads.ts';
import { isRunFinal, type CellState } from '../../core/cell/state/state.ts';
import type { Version } from '../../core/cell/tables/table.ts';
import { triggerValueOf } from '../../core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../core/cell/occasions/stored-run.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { Cid, RunNumber } from '../../core/lib/ids.ts';
import {
  blobRefs,
  rootsOf,
  SUBMITTED,
  submittedWith,
  type BlobRoot,
} from '../../core/cell/state/files/blob-refs.ts';
import { segmentsOf } from '../../features/history/core/segments.ts';
import { lastsWithRun } from './retained.ts';
import { taskRunOf } from '../../core/cell/backlog/job-run.ts';
import type { Lane, Template } from '../../core/cell/state/backlog/lane.ts';

/** The pseudo run number that owns the blobs of all triggers. */
export const TRIGGERS: RunNumber = -1;

interface Index {
  readonly revision: number;
  readonly laneChanges: number;
  readonly versions: readonly Version[];
  readonly blobs: ReadonlyMap<Cid, BlobRoot>;
}

const NO_BLOBS: Index['blobs'] = new Map();
const indexes = new WeakMap<CellState, Index>();
const ofTemplate = new WeakMap<Template, readonly BlobRoot[]>();
const ofVersion = new WeakMap<Version, readonly BlobRoot[]>();

/** Returns every root. The value is true for a file list. */
export function allRoots(state: CellState): Map<Cid, boolean> {
  // A backup reads the segments first, because a compaction may soon replace them.
  const roots = new Map(segmentsOf(state).map(({ cid }) => [cid, false]));
  const ofRuns = Array.from(state.runs.values(), (run) =>
    run.streams ? withoutUnsent(state, run, [...blobRefs(run)]) : blobRefs(run),
  );
  for (const refs of [triggerBlobs(state).values(), storedInputs(state), ...ofRuns])
    for (const { cid, tree } of refs) roots.set(cid, tree || roots.get(cid) === true);
  return roots;
}

/**
 * Returns the roots that are past the retention of files, although their runs are retained.
 * @param ageOf Returns a run's age in ms. As for files, time in which the cluster was off must not count.
 */
export function expiredRoots(
  state: CellState,
  retentionMs: number,
  ageOf: (finishedAt: number) => number,
): Set<Cid> {
  const expired = new Set<Cid>();
  const needed = new Set([...triggerBlobs(state).keys(), ...state.backlog.inputFiles.keys()]);
  for (const run of state.runs.values()) {
    const isOld = isRunFinal(run.phase) && ageOf(run.finishedAt) > retentionMs;
    for (let index = SUBMITTED; index < run.modules.length; index++)
      for (const blob of rootsOf(run, index))
        (isOld && !lastsWithRun(state, run, blob) ? expired : needed).add(blob.cid);
  }
  for (const cid of needed) expired.delete(cid);
  return expired;
}

/** Returns the segments of the history of runs. */
export function historyBlobs(state: CellState): BlobRoot[] {
  return segmentsOf(state).map(({ cid, size }) => ({
    cid,
    tree: false,
    size,
    files: 1,
    holders: [],
  }));
}

/** Returns the large inputs of stored jobs. Once a job is a run, its input is a file of that run. */
export function storedInputs({ backlog }: CellState): BlobRoot[] {
  return Array.from(backlog.inputFiles, ([cid, { size }]) => ({
    cid,
    tree: false,
    size,
    files: 1,
    holders: [],
  }));
}

/** Returns the source files, file parameters and bundles of one version of a trigger. */
export function rootsOfTrigger(version: Version): readonly BlobRoot[] {
  return getOrCreate(ofVersion, version, () => {
    const value = triggerValueOf(version);
    return [value, value.waiting?.replaced].flatMap((stored) => {
      const spec = stored && decodeStoredRun(stored.spec);
      return spec === undefined ? [] : submittedWith(spec);
    });
  });
}

/**
 * Returns the blobs of all triggers, and of the versions that stored jobs were accepted with. The
 * result is the same object until one of them changes.
 */
export function triggerBlobs(state: CellState): ReadonlyMap<Cid, BlobRoot> {
  const { rows } = state.tables.triggers;
  const { lanes, laneChanges } = state.backlog;
  if (rows.size + lanes.size === 0) return NO_BLOBS;
  const known = indexes.get(state);
  const revision = state.sharedRevision;
  if (known?.revision === revision && known.laneChanges === laneChanges) return known.blobs;
  const versions = [...rows.values()].flat().map((row) => row.versions[0]);
  const isSame =
    known?.laneChanges === laneChanges &&
    known.versions.length === versions.length &&
    versions.every((version, at) => version === known.versions[at]);
  const blobs = isSame ? known.blobs : blobsOfAll(versions, lanes.values(), known?.blobs);
  indexes.set(state, { revision, laneChanges, versions, blobs });
  return blobs;
}

/** @param before Is returned if it has the same blobs, as it has after most changes to the lanes. */
function blobsOfAll(
  versions: readonly Version[],
  lanes: Iterable<Lane>,
  before: Index['blobs'] = NO_BLOBS,
): Index['blobs'] {
  const ofLanes = Array.from(lanes, ({ template }) =>
    getOrCreate(ofTemplate, template, () => submittedWith(taskRunOf(template))),
  );
  const blobs = new Map<Cid, BlobRoot>();
  // A blob that is also a file list stays one, so that its files are kept too.
  for (const blob of [...versions.map(rootsOfTrigger), ...ofLanes].flat())
    if (blobs.get(blob.cid)?.tree !== true) blobs.set(blob.cid, blob);
  const isSame =
    blobs.size === before.size && [...blobs.values()].every((one) => before.get(one.cid) === one);
  return isSame ? before : blobs;
}
