/**
 * Restores a backup into an empty data directory. The node gets a new identity and becomes the only
 * voter of a successor of the original cell, as after a takeover. The runs therefore keep their
 * IDs, and the two cells merge if they ever meet. See src/core/cell/merge/DESIGN.md.
 */
import { hasOneWatcher } from '../../core/cell/spec/watched-directory.ts';
import { randomBytes } from 'node:crypto';
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { join } from 'node:path';
import { apply } from '../../core/cell/cell.ts';
import { addHolderOfCachedResults } from '../../core/cell/rules/holders.ts';
import { isSilent } from '../../core/cell/rules/partitions/diverged-cells.ts';
import { holdEffects, stopForRehearsal, type HeldEffects } from '../../core/cell/lost-history.ts';
import { succeed } from '../../core/cell/successor.ts';
import { fileTriggers } from '../../features/triggers/core/watchers.ts';
import { memberId, type CellId } from '../../core/lib/ids.ts';
import { usageError } from '../../errors.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import { restoreSnapshot } from '../../runtime/member/snapshot-image.ts';
import { keyIdsInUse } from '../../runtime/secrets/sealed-rows.ts';
import { DirectoryBlobStore } from '../blobs/directory-store.ts';
import { syncDirectory } from '../blobs/file-operations.ts';
import { importFile } from '../blobs/import-file.ts';
import { PACKED_BYTES_MAX, SmallFiles } from '../blobs/pack.ts';
import { acquireDataDir, type Environment } from '../data-dir/data-dir.ts';
import { loadNodeKey, NODE_KEY_FILE } from '../key/node-key.ts';
import { logDirectory } from '../log-directory/directories.ts';
import { writeLog } from '../log-directory/recover-log.ts';
import { inspectBackup, type Inspected } from './inspect.ts';
import { markRehearsal, REHEARSAL_FILE } from './rehearsal.ts';
import { HOST_FILE } from '../data-dir/host-dirs.ts';

/** Everything is written here first. A directory left by an interrupted restore is deleted. */
const STAGING = 'restoring';

export interface Restored extends Inspected {
  readonly held: HeldEffects;
  /** The number of stored jobs that a rehearsal has dropped. */
  readonly droppedJobs: number;
  /** Whether the version that made the backup may be unable to read the restored log. */
  readonly isLevelRaised: boolean;
  /** The names of the file triggers that only a node of the original cluster watches. */
  readonly unwatched: readonly string[];
  /** The fingerprints of the cluster keys that its secrets are encrypted with. */
  readonly keyIds: readonly string[];
}

/**
 * @param now Wall-clock time in ms.
 * @throws SkeinError BACKUP_INVALID, DATA_DIR_LOCKED, LOG_NEWER, OPTION_INVALID
 */
export async function restoreBackup(
  source: AsyncIterable<Uint8Array>,
  dataDir: string,
  env: Environment,
  now: number,
  isRehearsal = false,
): Promise<Restored> {
  const existed = existsSync(dataDir);
  const lock = await acquireDataDir({ dataDir, env });
  const staging = join(dataDir, STAGING);
  try {
    refuseContents(dataDir);
    rmSync(staging, { recursive: true, force: true });
    const restored = await unpack(source, staging, now, isRehearsal);
    if (isRehearsal) markRehearsal(staging);
    giveToOwner(dataDir, staging);
    // The log comes last, so that the directory never has runs without their files.
    for (const name of [...(isRehearsal ? [REHEARSAL_FILE] : []), 'blobs', NODE_KEY_FILE])
      renameSync(join(staging, name), join(dataDir, name));
    renameSync(logDirectory(staging), logDirectory(dataDir));
    await syncDirectory(dataDir);
    return restored;
  } finally {
    rmSync(staging, { recursive: true, force: true });
    lock.release();
    if (!existed && readdirSync(dataDir).every((name) => name === HOST_FILE)) {
      rmSync(join(dataDir, HOST_FILE), { force: true });
      rmdirSync(dataDir);
    }
  }
}

function refuseContents(dataDir: string): void {
  // Sockets, symbolic links and host files belong to the lock that this process holds.
  const found = readdirSync(dataDir, { withFileTypes: true }).find(
    (entry) =>
      (entry.isFile() || entry.isDirectory()) &&
      ![STAGING, 'lost+found'].includes(entry.name) &&
      !/^(?:node|lock-\w+)\.host$/.test(entry.name),
  );
  if (found !== undefined)
    throw usageError(
      `The data directory ${dataDir} is not empty: it contains ${found.name}`,
      'Nothing was changed. Move the directory away, or choose another with --data-dir.',
    );
}

async function unpack(
  source: AsyncIterable<Uint8Array>,
  directory: string,
  now: number,
  isRehearsal: boolean,
): Promise<Restored> {
  const sections: Uint8Array[] = [];
  const store = new DirectoryBlobStore(join(directory, 'blobs'));
  const small = new SmallFiles(store);
  const inspected = await inspectBackup(source, {
    section: (bytes) => void sections.push(bytes),
    blob: async (content, size) =>
      size > PACKED_BYTES_MAX ? importFile(store, content) : small.add(await buffer(content)),
  }).finally(() => small.end().finally(() => store.close()));

  const { state, storedLevel } = runToCompletion((slice) =>
    restoreSnapshot(sections, undefined, slice),
  );
  const cellId = randomBytes(16).toString('hex') as CellId;
  // No node counts as absent, or exclusive modules would wait for nodes that no longer exist.
  succeed(state, {
    cellId,
    agreed: state.appliedIndex,
    absent: [],
    yields: false,
    level: state.level,
  });
  // A takeover allows a session TTL for the old cell's executions to end, and takes no signal or
  // approval until then. A restored cell has no lease to wait out.
  const { divergedCells } = state.lineage;
  for (const [cell, diverged] of divergedCells) if (isSilent(diverged)) divergedCells.delete(cell);
  const held = holdEffects(state, 'restore', now, isRehearsal);
  const droppedJobs = isRehearsal ? stopForRehearsal(state, now) : 0;
  // Requeue the modules that were running, without counting a node loss against them. The
  // sessions of drained nodes are left to expire, because leaving would end the drain.
  const sessions = [...state.sessions.values()].filter(({ nodeId }) => !state.drained.has(nodeId));
  for (const { id: session } of sessions)
    apply(state, state.appliedIndex + 1, { type: 'sessionExpire', now, session, reason: 'left' });

  const { nodeId } = await loadNodeKey(directory);
  // The leader would find the files too, but a run that is submitted first would miss the cache.
  if (inspected.summary.missingFiles === 0) addHolderOfCachedResults(state, nodeId);
  const storageId = randomBytes(8).toString('hex');
  const config = { voters: [memberId(nodeId, storageId)], outgoing: [], standbys: [], removed: [] };
  const meta = { index: state.appliedIndex, term: 1, config };
  mkdirSync(logDirectory(directory), { mode: 0o700 });
  await writeLog(logDirectory(directory), meta, state, { nodeId, storageId, cellId });
  const unwatched = fileTriggers(state).flatMap(({ name, files }) =>
    hasOneWatcher(files) ? [name] : [],
  );
  const isLevelRaised = state.level !== storedLevel;
  return { ...inspected, held, droppedJobs, isLevelRaised, unwatched, keyIds: keyIdsInUse(state) };
}

/** If root restores into another user's directory, that user must own the restored files. */
function giveToOwner(dataDir: string, staging: string): void {
  const { uid, gid } = statSync(dataDir);
  if (process.getuid?.() !== 0 || uid === 0) return;
  for (const name of readdirSync(staging, { recursive: true, encoding: 'utf8' }))
    chownSync(join(staging, name), uid, gid);
}
