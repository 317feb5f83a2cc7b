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
import { run } from '../../runtime/flow.ts';
import type { NodeRuntime } from '../../runtime/node-runtime.ts';
import { VERSION } from '../../version.ts';
import type { NodeBlobs } from '../blobs/node-blobs.ts';
import { encodeBackup, recordOf, type BackupRecord, type BackupSummary } from './format.ts';
import { restoreImage, SnapshotImage } from '../../runtime/member/snapshot-image.ts';
import { inTurns } from '../../runtime/turns.ts';

/** A padding record is sent after this much silence, so that the client does not time out. */
const PADDING_EVERY_MS = 5000;
const CATCH_UP_MS = 30_000;
const POLL_MS = 20;
const CAPTURE_TIMEOUT_MS = 60_000;
/** The number of blobs that the other nodes are asked about at once. */
const BLOBS_PER_QUERY = 500;
/** The number of blobs that are fetched from other nodes concurrently. */
const BLOBS_PER_FETCH = 16;

export interface BackupSource {
  readonly runtime: NodeRuntime;
  readonly api: NodeApi;
  readonly blobs: NodeBlobs;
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
): AsyncGenerator<BackupRecord> {
  const { api, blobs, runtime } = source;
  const stale = !(await catchUp(source, signal));
  const whole = await captureState(runtime);
  const { sections, runs, refs, expired, segments } = reduce ? reduced(whole, reduce) : whole;
  const createdAt = new Date().toISOString();
  for (const section of sections) yield recordOf('section', section);

  const damaged = new Set<Cid>();
  const lists = [...refs.keys()].filter((cid) => refs.get(cid));
  for await (const list of fetched(source, lists, damaged, signal))
    for (const { cid } of await blobs.files(list, signal)) {
      if (!expired.has(list)) expired.delete(cid);
      else if (!refs.has(cid)) expired.add(cid);
      if (!refs.has(cid)) refs.set(cid, false);
    }
  const unsaved = new Map(segments.map(({ cid, runs: count }) => [cid, count]));
  let files = 0;
  let bytes = 0;
  for await (const cid of fetched(source, [...refs.keys()], damaged, signal)) {
    yield recordOf('cid', cid);
    const { size, content } = await blobs.open(cid, signal);
    yield { type: 'blob', size, content };
    unsaved.delete(cid);
    damaged.delete(cid);
    expired.delete(cid);
    files += 1;
    bytes += size;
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
 * Yields each blob once it is verified, and skips those that no reachable node has intact.
 * @param damaged Receives the blobs of which a copy was damaged or could not be read.
 */
async function* fetched(
  { runtime, blobs }: BackupSource,
  cids: readonly Cid[],
  damaged: Set<Cid>,
  signal: AbortSignal,
): AsyncGenerator<Cid> {
  const fetch = (cid: Cid): Promise<Cid[]> =>
    blobs.fetch(cid, { signal }).then(
      () => [cid],
      (error: unknown) => {
        if (isSkeinError(error, 'BLOB_DISK_FULL')) return [cid];
        if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
        // A node has reported a copy, but could not deliver it.
        damaged.add(cid);
        return [];
      },
    );
  const scrub = (cid: Cid): Promise<void> =>
    new Promise((resolve) =>
      runtime.blobs.scrub(cid, (fits) => {
        if (!fits) damaged.add(cid);
        resolve();
      }),
    );
  for (const asked of batches(cids, BLOBS_PER_QUERY)) {
    // Even a recently hashed file is checked, because the backup may become its only copy.
    for (const batch of batches(asked, BLOBS_PER_FETCH)) {
      signal.throwIfAborted();
      await Promise.all(batch.filter((cid) => runtime.blobs.get(cid) !== undefined).map(scrub));
    }
    // Ask first, because a fetch searches for a long time before it gives up on an expired file.
    const unseen = await new Promise<readonly Cid[]>((done) =>
      run(runtime.blobs.inventories.unseen(blobs.missing(asked)), { done }),
    );
    const available = asked.filter((cid) => !unseen.includes(cid));
    for (const batch of batches(available, BLOBS_PER_FETCH))
      yield* (await Promise.all(batch.map(fetch))).flat();
  }
}

function* batches<T>(items: readonly T[], size: number): Generator<readonly T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}

/**
 * Inserts padding while the next record is not ready, and turns an error into a record, because the
 * response's status has already been sent.
 */
async function* padded(records: AsyncIterator<BackupRecord>): AsyncGenerator<BackupRecord> {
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
