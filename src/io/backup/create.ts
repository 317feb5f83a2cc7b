/** Streams a backup from a running node: its copy of the state, then the files that it refers to. */
import { setTimeout as delay } from 'node:timers/promises';
import { segmentsOf, type HistorySegment } from '../../features/history/core/segments.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { wholeBytes } from '../../core/lib/patched-bytes.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { NodeApi } from '../../runtime/api.ts';
import { allRoots, expiredRoots } from '../../runtime/blobs/roots.ts';
import { retentionMsOf } from '../../runtime/blobs/quota.ts';
import type { NodeRuntime } from '../../runtime/node-runtime.ts';
import { VERSION } from '../../version.ts';
import { decodeTreeInSlices } from '../../protocol/blobs/tree-codec.ts';
import { inSlices } from '../in-slices.ts';
import { encodeBackup, recordOf, type BackupPart, type BackupSummary } from './format.ts';
import { verifiedBlobs, type BlobSource, type ReadBlob } from './verified-blobs.ts';
import { restoreImage, SnapshotImage } from '../../runtime/member/snapshot-image.ts';
import { inTurns } from '../../runtime/turns.ts';

/** A padding record is sent after this much silence, so that the client does not time out. */
const PADDING_EVERY_MS = 5000;
const CATCH_UP_MS = 30_000;
const POLL_MS = 20;
const CAPTURE_TIMEOUT_MS = 60_000;

export interface BackupSource extends BlobSource {
  readonly api: NodeApi;
}

export interface CapturedState {
  readonly sections: readonly Uint8Array[];
  readonly runs: number;
  /** The blobs that runs, triggers and the history refer to. The value is true for a file list. */
  readonly refs: Map<Cid, boolean>;
  /** Those of `refs` that are past their retention, so that their absence is expected. */
  readonly expired: Set<Cid>;
  readonly segments: readonly HistorySegment[];
}

type Contents = Omit<CapturedState, 'sections'>;

/** Removes parts of a copy of the state, and returns the blobs to save, as in `refs`. */
type Reduce = (state: CellState) => Map<Cid, boolean>;

/**
 * @param reduce Makes a partial backup.
 * @throws SkeinError REQUEST_INVALID if this node does not store the state, NO_QUORUM
 */
export function createBackup(
  source: BackupSource,
  signal: AbortSignal,
  reduce?: Reduce,
): AsyncIterable<Uint8Array> {
  // A waiting node has not applied its log, so its backup would lack the latest runs.
  const { keyWait } = source.runtime.context;
  if (keyWait.isWaiting) throw keyWait.refusal();
  const { cause } = source.runtime.host.upgradeGate;
  if (cause !== '')
    throw new SkeinError('NO_QUORUM', `the upgrade waits, because ${cause}`, {
      hint: 'Back up through a node that still runs the old version.',
      unrecorded: true,
    });
  if (source.runtime.shown === undefined) throw noState();
  return encodeBackup(padded(recordsOf(source, signal, reduce)));
}

function noState(): SkeinError {
  return new SkeinError('REQUEST_INVALID', 'This node does not store the state of the cluster', {
    hint: 'Back up through a voter or a standby; `skein status` lists them.',
  });
}

async function* recordsOf(
  source: BackupSource,
  signal: AbortSignal,
  reduce: Reduce | undefined,
): AsyncGenerator<BackupPart> {
  const { api, blobs, runtime } = source;
  const stale = !(await catchUp(source, signal));
  const whole = await captureState(runtime);
  const { sections, runs, refs, expired, segments } = reduce ? reduced(whole, reduce) : whole;
  const createdAt = new Date().toISOString();
  for (const section of sections) yield recordOf('section', section);

  const damaged = new Set<Cid>();
  const unsaved = new Map(segments.map(({ cid, runs: count }) => [cid, count]));
  let files = 0;
  let bytes = 0;
  const noteSaved = (cid: Cid, size: number): void => {
    unsaved.delete(cid);
    damaged.delete(cid);
    expired.delete(cid);
    files += 1;
    bytes += size;
  };
  const saved = (group: readonly ReadBlob[]): BackupPart => {
    for (const blob of group) noteSaved(blob.cid, blob.bytes.byteLength);
    return group.flatMap((blob) => [recordOf('cid', blob.cid), recordOf('blob', blob.bytes)]);
  };

  const lists = [...refs.keys()].filter((cid) => refs.get(cid));
  for await (const found of verifiedBlobs(source, lists, damaged, signal)) {
    const group = Array.isArray(found)
      ? found
      : [{ cid: found, bytes: await blobs.bytes(found, signal) }];
    for (const list of group) await addListedFiles({ refs, expired }, list);
    yield saved(group);
  }
  const others = [...refs.keys()].filter((cid) => !refs.get(cid));
  for await (const found of verifiedBlobs(source, others, damaged, signal)) {
    if (Array.isArray(found)) {
      yield saved(found);
      continue;
    }
    yield recordOf('cid', found);
    const { size, content } = await blobs.open(found, signal);
    yield { type: 'blob', size, content };
    noteSaved(found, size);
  }
  for (const cid of expired) damaged.delete(cid);
  const summary: BackupSummary = {
    clusterName: api.status().clusterName,
    createdAt,
    version: VERSION,
    runs,
    files,
    bytes,
    missingFiles: refs.size - files,
    ...(expired.size > 0 && { expiredFiles: expired.size }),
    ...(damaged.size > 0 && { damagedFiles: damaged.size }),
    ...(unsaved.size > 0 && { missingSummaries: [...unsaved.values()].reduce((a, b) => a + b) }),
    unreachableNodes: api
      .nodes()
      .filter(({ nodeId }) => !runtime.context.isConnected(nodeId))
      .filter(({ nodeId, state }) => state !== 'alive' || !runtime.context.mesh.isDormant(nodeId))
      .map(({ name }) => name),
    stale,
  };
  yield recordOf('summary', JSON.stringify(summary));
}

/** Adds the files of a list. A file has expired only if all lists that have it have. */
async function addListedFiles(
  { refs, expired }: Pick<Contents, 'refs' | 'expired'>,
  list: ReadBlob,
): Promise<void> {
  for (const { cid } of await inSlices((slice) => decodeTreeInSlices(list.bytes, slice))) {
    if (!expired.has(list.cid)) expired.delete(cid);
    else if (!refs.has(cid)) expired.add(cid);
    if (!refs.has(cid)) refs.set(cid, false);
  }
}

/**
 * Waits until the local state includes every acknowledged write.
 * @returns False if there is no quorum. The backup continues, because it is most valuable then.
 */
async function catchUp({ api, runtime }: BackupSource, signal: AbortSignal): Promise<boolean> {
  if (api.asOf() !== undefined) return false;
  try {
    await api.runs({ consistency: 'strong', limit: 1, signal });
  } catch (error) {
    if (isSkeinError(error, 'NO_LEADER') || isSkeinError(error, 'NO_QUORUM')) return false;
    throw error;
  }
  // The leader answered that read, and this node may still be behind it.
  const wanted = runtime.readFloor.of(runtime.replica?.cell ?? '');
  for (let waitedMs = 0; waitedMs < CATCH_UP_MS; waitedMs += POLL_MS) {
    if ((runtime.replica?.appliedIndex ?? 0) >= wanted) return true;
    await delay(POLL_MS);
  }
  return false;
}

/** Captures the state, and the blobs that it refers to, between two log entries. */
export function captureState({
  current: replica,
  cutOff,
  context,
}: NodeRuntime): Promise<CapturedState> {
  const state = cutOff.known?.state;
  const ageOf = (finishedAt: number): number => replica?.ages.of(finishedAt) ?? 0;
  // A cut-off node has replayed the entries that its replica cannot apply without a quorum.
  if (state !== undefined && state !== replica?.state)
    return new Promise((resolve, reject) =>
      inTurns(
        context,
        (slice) => new SnapshotImage().encode(state, slice),
        (sections) => resolve({ ...contentsOf(state, context, ageOf), sections }),
        () => reject(new SkeinError('NODE_STOPPING', 'the node is shutting down')),
      ),
    );
  if (replica === undefined) throw noState();
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new SkeinError('CELL_CLOSED', 'its Raft log was closed; try again')),
      CAPTURE_TIMEOUT_MS,
    ).unref();
    // Later entries are applied while the backlog is encoded, and may drop some of the blobs.
    let contents: Contents;
    replica.capture(
      ({ sections }) => {
        clearTimeout(timer);
        resolve({ ...contents, sections: sections.map(wholeBytes) });
      },
      () => (contents = contentsOf(replica.state, context, ageOf)),
    );
  });
}

function contentsOf(
  state: CellState,
  context: NodeRuntime['context'],
  ageOf: (finishedAt: number) => number,
): Contents {
  return {
    runs: runCountOf(state),
    refs: allRoots(state),
    expired: expiredRoots(state, retentionMsOf(context), ageOf),
    segments: segmentsOf(state),
  };
}

/** A stored job counts too, because users see it as a run. */
function runCountOf({ runs, backlog }: CellState): number {
  return runs.size + backlog.size;
}

function reduced(whole: CapturedState, reduce: Reduce): CapturedState {
  const state = restoreImage(whole.sections);
  const refs = reduce(state);
  const sections = runToCompletion((slice) => new SnapshotImage().encode(state, slice));
  return {
    sections,
    runs: runCountOf(state),
    refs,
    expired: new Set(),
    segments: segmentsOf(state),
  };
}

/**
 * Inserts padding while the next record is not ready, and turns an error into a record, because the
 * response's status has already been sent.
 */
async function* padded(records: AsyncIterator<BackupPart>): AsyncGenerator<BackupPart> {
  try {
    for (let pending = records.next(); ;) {
      const silence = Promise.withResolvers<undefined>();
      const timer = setTimeout(() => silence.resolve(undefined), PADDING_EVERY_MS);
      const next = await Promise.race([pending, silence.promise]).finally(() =>
        clearTimeout(timer),
      );
      if (next?.done === true) return;
      yield next?.value ?? recordOf('padding', '');
      if (next !== undefined) pending = records.next();
    }
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    yield recordOf('error', JSON.stringify({ code: error.code, message: error.message }));
  }
}
