/**
 * Builds a usable Raft log from the readable parts of another one, which is kept.
 *
 * A cell ID identifies one history. If no other node can have a copy, the cell ID and the run IDs
 * are preserved. Otherwise the recovered log starts a new cell, so that it never mixes with those
 * copies. In both cases the log resumes far beyond its old end, so that no index, and therefore no
 * fence, is reused.
 */
import { randomBytes } from 'node:crypto';
import { chownSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { skip } from '../../core/cell/cell.ts';
import {
  holdEffects,
  keepJobOrigins,
  pauseRuns,
  type HeldEffects,
} from '../../core/cell/lost-history.ts';
import { encodeBody, toSections } from '../../core/cell/snapshot/snapshot.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { isMemberOf, memberId, type CellId, type NodeId } from '../../core/lib/ids.ts';
import { membersOf } from '../../core/raft/config.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { encodeSnapshotValue } from '../../protocol/snapshot-value-codec.ts';
import { MISSED_EFFECTS_REASON } from '../../upgrade/replay/missed-effects.ts';
import { DiskGuard } from '../../runtime/storage/disk-guard.ts';
import { writeIdentity } from '../../runtime/storage/identity.ts';
import { LogStore } from '../../runtime/storage/log-store.ts';
import { recoverLog } from '../../runtime/storage/recover.ts';
import { realClock } from '../clock.ts';
import { DirectoryDisk } from '../disk/disk.ts';
import type { CheckedLog } from './check-log.ts';

/**
 * The recovered log skips this many indexes, so that the index of a lost entry is never reused. It
 * also skips one index for each entry that could fit in the unreadable bytes.
 */
const INDEX_GAP = 100_000;
/** The size of the smallest possible log entry. */
const ENTRY_BYTES_MIN = 4;

export interface RebuiltLog {
  /** The directory with the complete new log, inside the data directory. */
  readonly folder: string;
  readonly held: HeldEffects;
}

/**
 * @param checked Modified by this call, so it must not be reused.
 * @param now Wall-clock time in ms.
 */
export async function rebuildLog(
  dataDir: string,
  checked: CheckedLog,
  node: NodeId,
  now: number,
): Promise<RebuiltLog> {
  const { salvaged, isAlone } = checked;
  const { state, config } = salvaged;
  const lostBytes = salvaged.losses.reduce((sum, { bytes }) => sum + bytes, 0);
  const isComplete = lostBytes + salvaged.missing === 0;
  const missed = salvaged.runsToPause;
  const held = isComplete
    ? { runs: pauseRuns(state, missed, MISSED_EFFECTS_REASON, now), triggers: [], webhooks: [] }
    : holdEffects(state, 'recovery', now);
  skip(
    state,
    Math.max(state.appliedIndex, salvaged.lastIndex) +
      INDEX_GAP +
      Math.ceil(lostBytes / ENTRY_BYTES_MIN),
  );
  if (!isAlone) keepJobOrigins(state);
  if (!isAlone) state.cellId = randomBytes(16).toString('hex') as CellId;
  const storageId = randomBytes(8).toString('hex');
  const removed = config === undefined ? [] : [...config.removed, ...membersOf(config)];
  const meta: SnapshotMeta = {
    index: state.appliedIndex,
    term: salvaged.term + 1,
    config: {
      voters: [memberId(node, storageId)],
      outgoing: [],
      standbys: [],
      removed: isAlone ? removed : [],
    },
  };
  const folder = mkdtempSync(join(dataDir, 'log-recovering-'));
  try {
    await writeLog(folder, meta, state, { nodeId: node, storageId, cellId: checked.cellId });
  } catch (error) {
    rmSync(folder, { recursive: true, force: true });
    throw error;
  }
  giveToOwner(dataDir, folder);
  return { folder, held };
}

/** Writes a new Raft log into `folder`, which consists of a snapshot of `state`. */
export async function writeLog(
  folder: string,
  meta: SnapshotMeta,
  state: CellState,
  identity: Parameters<typeof writeIdentity>[2],
): Promise<void> {
  const plain = toSections(state);
  const sections = [plain.header, ...encodeBody(plain)].map(encodeSnapshotValue);
  const disk = new DirectoryDisk(folder);
  const clock = realClock();
  await new Promise<void>((resolve, reject) => {
    const log = new LogStore({ disk, clock, recovered: recoverLog(disk), fatal: reject });
    const hard = { term: meta.term, votedFor: '' as const };
    log.installSnapshot(meta, sections, () =>
      log.persist({ hard, snapshot: meta, entries: [] }, () =>
        writeIdentity(
          disk,
          new DiskGuard(reject, clock),
          { ...identity, cellId: state.cellId },
          resolve,
        ),
      ),
    );
  }).finally(() => disk.close());
}

/**
 * Restores the missing identity file of an intact log.
 * @returns False if the log does not list this node as a member.
 */
export async function renewIdentity(checked: CheckedLog, node: NodeId): Promise<boolean> {
  const { config } = checked.salvaged;
  const member = config && membersOf(config).find((one) => isMemberOf(one, node));
  if (member === undefined || checked.cellId === '') return false;
  const disk = new DirectoryDisk(checked.folder);
  const storageId = member.slice(node.length + 1);
  const identity = { nodeId: node, storageId, cellId: checked.cellId };
  await new Promise<void>((resolve, reject) =>
    writeIdentity(disk, new DiskGuard(reject, realClock()), identity, resolve),
  ).finally(() => disk.close());
  giveToOwner(dirname(checked.folder), checked.folder);
  return true;
}

/**
 * If root ran the recovery, changes the owner of the new files to the owner of the data directory.
 */
export function giveToOwner(dataDir: string, folder: string): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = statSync(dataDir);
  for (const file of [folder, ...readdirSync(folder).map((name) => join(folder, name))])
    chownSync(file, uid, gid);
}
