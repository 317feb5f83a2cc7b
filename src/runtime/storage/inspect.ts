/**
 * Classifies a node's storage at startup. A log that contains runs is kept, however damaged, until
 * other nodes are known to have all its entries (`CellHost.heldByCell`).
 */
import { LEVEL } from '../../core/cell/spec/level.ts';
import type { Command } from '../../core/cell/spec/types.ts';
import type { CellId, MemberId, NodeId } from '../../core/lib/ids.ts';
import { isMemberOf } from '../../core/lib/ids.ts';
import type { Config, Entry } from '../../core/raft/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { commandType } from '../../protocol/command-codec.ts';
import { headOf, restoreImage } from '../member/snapshot-image.ts';
import { readIdentity, type StorageIdentity } from './identity.ts';
import { DROPPED_FILE, IDENTITY_FILE, LEAVING_FILE, type DiskReader } from './names.ts';
import type { Damage, Recovered } from './recover.ts';
import { commandIfReadable } from '../../protocol/logged-command.ts';
import { recoverReadableLog } from './readable-log.ts';
import { runToCompletion } from '../../core/lib/slice.ts';

export type Inspected =
  /**
   * There is no log, or only an unusable log that never contained a run. In the latter case,
   * `reason` says what is wrong with it.
   */
  | { readonly type: 'blank'; readonly reason: string }
  | {
      readonly type: 'whole';
      readonly identity: StorageIdentity;
      readonly recovered: Recovered;
      /**
       * Whether the identity file must be rewritten from the log, because it was missing, corrupt
       * or outdated.
       */
      readonly identityLost: boolean;
    }
  /**
   * The log is damaged, so this node must not vote. `cellId` is '' if the log's cell is unknown.
   * `empty` means that there is no data to lose.
   */
  | {
      readonly type: 'damaged';
      readonly damage: Damage;
      readonly cellId: CellId | '';
      readonly empty: boolean;
    };

/**
 * @param read The log, if the caller has it from `recoverReadableLog` already.
 * @throws SkeinError LOG_NEWER if a newer version wrote the log, or DISK_FAILED if a file cannot be
 * read at all.
 */
export function inspectStorage(node: NodeId, disk: DiskReader, read?: Recovered): Inspected {
  try {
    return inspect(node, disk, read);
  } catch (error) {
    if (error instanceof SkeinError || !(error instanceof Error) || !('code' in error)) throw error;
    throw new SkeinError(
      'DISK_FAILED',
      `The log cannot be read: ${error.message}`,
      {},
      { cause: error },
    );
  }
}

function inspect(node: NodeId, disk: DiskReader, read: Recovered | undefined): Inspected {
  const files = disk.list();
  const isDropped = !files.includes(IDENTITY_FILE) && files.includes(DROPPED_FILE);
  if (isDropped || files.includes(LEAVING_FILE)) return { type: 'blank', reason: '' };
  const identity = identityOn(disk);
  const recovered = read ?? runToCompletion((slice) => recoverReadableLog(disk, slice));
  refuseNewer(recovered);
  const named = 'reason' in identity ? '' : identity.cellId;
  if (recovered.damage !== undefined) {
    const cellId = named === '' ? cellOf(recovered) : named;
    return { type: 'damaged', damage: recovered.damage, cellId, empty: false };
  }
  const isOwn = !('reason' in identity) && identity.nodeId === node;
  if (isOwn && recovered.empty && named !== '') {
    const damage = { file: 'log', offset: 0, reason: 'its files are missing or empty' };
    return { type: 'damaged', damage, cellId: named, empty: true };
  }
  if (isOwn && (recovered.empty || named !== '')) {
    const cellId = successorOf(named, recovered);
    return cellId === undefined
      ? { type: 'whole', identity, recovered, identityLost: false }
      : { type: 'whole', identity: { ...identity, cellId }, recovered, identityLost: true };
  }
  return withoutIdentity(node, identity, recovered);
}

/**
 * Returns the new cell's ID if the process exited during a takeover, after writing the log but
 * before updating the identity.
 */
function successorOf(named: CellId | '', { snapshot }: Recovered): CellId | undefined {
  if (named === '' || snapshot === undefined) return undefined;
  const { cellId, former } = headOf(snapshot.sections[0]);
  return cellId !== '' && cellId !== named && former.includes(named) ? cellId : undefined;
}

/** Classifies an intact log whose identity file is missing or does not match. */
function withoutIdentity(
  node: NodeId,
  identity: StorageIdentity | Damage,
  recovered: Recovered,
): Inspected {
  const isLost = 'reason' in identity;
  const damage = isLost
    ? identity
    : { file: IDENTITY_FILE, offset: 0, reason: strange(node, identity) };
  if (recovered.empty) return { type: 'blank', reason: '' };
  if (!holdsRuns(recovered)) return { type: 'blank', reason: damage.reason };
  const cellId = cellOf(recovered);
  const voter = soleVoter(recovered);
  // Recreate the identity from the log. That is safe because this node is the only voter, so no
  // acknowledged entry or vote can be missing from the log.
  if (isLost && voter !== undefined && isMemberOf(voter, node) && cellId !== '') {
    const storageId = voter.slice(node.length + 1);
    const known = { nodeId: node, storageId, cellId };
    return { type: 'whole', identity: known, recovered, identityLost: true };
  }
  return { type: 'damaged', damage, cellId, empty: false };
}

function strange(node: NodeId, { nodeId }: StorageIdentity): string {
  return nodeId === node
    ? 'it does not match the log in the same directory'
    : `it is a copy of the disk of node ${nodeId}, but this is node ${node}`;
}

function identityOn(disk: DiskReader): StorageIdentity | Damage {
  try {
    return readIdentity(disk) ?? { file: IDENTITY_FILE, offset: 0, reason: 'it is missing' };
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return { file: IDENTITY_FILE, offset: 0, reason: error.message };
  }
}

/**
 * Rejects a log that a newer version wrote.
 * @throws SkeinError LOG_NEWER
 */
function refuseNewer({ damage, entries }: Recovered): void {
  if (damage?.foreign === true)
    throw newer(`${damage.file}, byte ${damage.offset}: ${damage.reason}`);
  for (const { kind, index, data } of entries) {
    const type = kind === 'command' ? commandType(data) : 'genesis';
    if (type === undefined) throw newer(`entry ${index} contains an unknown command`);
    const command = type === 'level' ? commandIfReadable({ index, data }) : undefined;
    if (command?.type === 'level' && command.level > LEVEL)
      throw newer(
        `entry ${index} raises the protocol level to ${command.level}, but this version supports only ${LEVEL}`,
      );
  }
}

function newer(what: string): SkeinError {
  return new SkeinError('LOG_NEWER', `The log was written by a newer version of Skein (${what})`);
}

/** Whether this log ever accepted a run or a table row. */
export function holdsRuns({ snapshot, entries }: Pick<Recovered, 'snapshot' | 'entries'>): boolean {
  if (entries.some(establishesCell)) return true;
  if (snapshot === undefined) return false;
  try {
    return restoreImage(snapshot.sections).established;
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return true;
  }
}

/** The commands that can bring a cell its first run or row. A part may belong to any of them. */
const ESTABLISHING: ReadonlySet<Command['type'] | undefined> = new Set([
  'submit',
  'submitPart',
  'submitJobs',
  'put',
  'trigger',
  'adopt',
  'commandPart',
] as const);

/** Whether an entry may create a cell's first run or table row. */
export function establishesCell({ kind, index, data }: Entry): boolean {
  if (kind !== 'command') return false;
  const type = commandType(data);
  if (type !== 'nodeDrain' && type !== 'queuePause') return ESTABLISHING.has(type);
  // Drains and queue pauses create a table row only if the entry has a write ID. Entries without
  // one predate replicated tables.
  const command = commandIfReadable({ index, data });
  return command === undefined || ('write' in command && 'on' in command && command.on);
}

/**
 * Returns the ID of the log's cell, or '' if neither a snapshot nor the first entry is readable.
 */
function cellOf({ snapshot, entries }: Recovered): CellId | '' {
  const first = entries[0];
  if (snapshot === undefined) {
    if (first?.kind !== 'genesis') return '';
    const command = commandIfReadable(first);
    return command?.type === 'genesis' ? command.cellId : '';
  }
  try {
    return restoreImage(snapshot.sections).cellId;
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return '';
  }
}

export function soleVoter(recovered: Recovered): MemberId | undefined {
  const { voters, outgoing } = newestConfig(recovered) ?? { voters: [], outgoing: [] };
  return voters.length === 1 && outgoing.length === 0 ? voters[0] : undefined;
}

export function newestConfig({
  snapshot,
  entries,
}: Pick<Recovered, 'snapshot' | 'entries'>): Config | undefined {
  return entries.findLast(({ config }) => config !== undefined)?.config ?? snapshot?.meta.config;
}
