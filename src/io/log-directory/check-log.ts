/** Inspects an intact or damaged Raft log offline, without modifying it. */
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellId, MemberId, NodeId } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import { membersOf } from '../../core/raft/config.ts';
import { salvageLog, type Salvaged } from '../../runtime/member/salvage.ts';
import { inspectStorage, type Inspected } from '../../runtime/storage/inspect.ts';
import { listStorage } from '../../runtime/storage/names.ts';
import { DirectoryDisk } from '../disk/disk.ts';
import { restoreImage } from '../../runtime/member/snapshot-image.ts';
import { isSkeinError } from '../../errors.ts';

export interface CheckedLog {
  readonly folder: string;
  readonly inspected: Inspected;
  readonly salvaged: Salvaged;
  readonly cellId: CellId | '';
  /**
   * The other nodes that may have a copy of this log. These are the members in the newest readable
   * configuration. If entries were lost, the list also includes nodes that may have become members
   * later.
   */
  readonly others: readonly { readonly nodeId: NodeId; readonly name: string }[];
  /**
   * True if no other node can have a copy of this log. It is false if that cannot be determined
   * because no Raft configuration is readable.
   */
  readonly isAlone: boolean;
}

/**
 * @param node The node that owns the data directory, and so should own the log.
 * @throws SkeinError LOG_NEWER, DISK_FAILED
 */
export function checkLog(folder: string, node: NodeId): CheckedLog {
  const disk = new DirectoryDisk(folder);
  const inspected = withSnapshotChecked(inspectStorage(node, disk));
  const named = inspected.type === 'whole' ? inspected.identity.cellId : '';
  const known = inspected.type === 'damaged' ? inspected.cellId : named;
  const salvaged = salvageLog(disk, known, node);
  const { state, config } = salvaged;
  const members = [...(config === undefined ? [] : membersOf(config)), ...laterMembers(salvaged)];
  const others = new Set(members.map(nodeOfMember));
  others.delete(node);
  const { segments, snapshots } = listStorage(disk);
  const isFromStart = (segments[0]?.sequence ?? 1 + snapshots.length) === 1;
  return {
    folder,
    inspected,
    salvaged,
    cellId: state.cellId,
    others: Array.from(others, (nodeId) => ({ nodeId, name: nameOf(state, nodeId) })),
    isAlone: (config !== undefined || isFromStart) && others.size === 0,
  };
}

/** A node finds an intact snapshot that cannot be restored only when it opens its log. */
function withSnapshotChecked(inspected: Inspected): Inspected {
  if (inspected.type !== 'whole') return inspected;
  try {
    restoreImage(inspected.recovered.snapshot?.sections);
    return inspected;
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    const damage = { file: 'snapshot', offset: 0, reason: error.message };
    return { type: 'damaged', damage, cellId: inspected.identity.cellId, empty: false };
  }
}

/**
 * Returns the nodes that may have become Raft members in the lost log entries. A node opens a
 * session before it receives the log, so these are the nodes whose session began after the last
 * readable configuration.
 */
function laterMembers({ state, configIndex, losses, missing }: Salvaged): MemberId[] {
  if (losses.length + missing === 0) return [];
  const later = [...state.sessions.values()].filter(({ id }) => id > configIndex);
  return later.flatMap(({ member }) => (member === '' ? [] : [member]));
}

function nameOf(state: CellState, node: NodeId): string {
  const session = state.sessions.get(state.sessionOfNode.get(node) ?? 0);
  return session?.name ?? state.nodeNames.get(node) ?? node.slice(-8);
}

export function hasLog(folder: string): boolean {
  const { segments, snapshots } = listStorage(new DirectoryDisk(folder));
  return segments.length + snapshots.length > 0;
}
