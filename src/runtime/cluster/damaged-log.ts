/**
 * Finds the cell that has everything in a damaged log whose own cell has been merged or succeeded.
 * Such a log cannot be merged, and no leader of its cell will ever replace it.
 */
import { nodeOfMember, type CellId, type MemberId } from '../../core/lib/ids.ts';
import type { CellSighting } from '../../protocol/messages.ts';
import type { Salvaged } from '../member/salvage.ts';
import type { Beacons } from './beacons.ts';

/** What is still readable of a damaged log's place in the cluster. */
export interface DamagedLog {
  /** The sets of voters whose majorities have committed its entries. */
  readonly voterSets: readonly (readonly MemberId[])[];
  /** Whether other voters, such as this node alone, may have committed its later entries. */
  readonly mayHideVoters: boolean;
  /** Its cell, that cell's predecessors, and its merge target. */
  readonly cells: readonly (CellId | '')[];
}

export function damagedLogOf(
  { state, config, mayHideVoters }: Salvaged,
  cell: CellId | '',
): DamagedLog {
  const { former, mergingInto } = state.lineage;
  return {
    voterSets: [config?.voters ?? [], config?.outgoing ?? []].filter(({ length }) => length > 0),
    mayHideVoters,
    cells: [cell, state.closedFor, mergingInto, ...former.map(({ id }) => id)],
  };
}

/** Whether `other` is a related cell that a member of every possible quorum has joined. */
export function supersedesLog(other: CellSighting, log: DamagedLog, beacons: Beacons): boolean {
  const isRelated = [other, ...(other.former ?? [])].some(({ id }) => log.cells.includes(id));
  const hasJoined = (voter: MemberId): boolean =>
    beacons.node(nodeOfMember(voter))?.beacon.cell?.id === other.id;
  return (
    isRelated &&
    log.voterSets.length > 0 &&
    log.voterSets.every((voters) => 2 * voters.filter(hasJoined).length >= voters.length)
  );
}
