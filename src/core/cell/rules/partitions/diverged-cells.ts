/**
 * Tracks diverged cells: other cells that have copies of this cell's runs and may still run them.
 * These are the cell's predecessor from before a loss of quorum, and cells that are being imported.
 * Ordinary modules may run on both sides, and the first result counts. Exclusive modules wait until
 * the diverged cell can no longer grant claims.
 */
import type { CellId, NodeId } from '../../../lib/ids.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { NAME_LENGTH_MAX, REASON_LENGTH_MAX } from '../../spec/limits.ts';
import type { DivergedCell } from '../../state/lineage/lineage-state.ts';
import { clip } from '../../state/mutate.ts';
import { ok, refuse, type Applied, rejected } from '../../spec/reply.ts';
import type { CellState } from '../../state/state.ts';
import type { CellEvent } from '../../spec/types.ts';

export const divergedCellRules = {
  rival: endDivergedCell,
  vouch: confirmNodeOff,
  insist: recoverRuns,
};

/** Returns the nodes that could still lead a diverged cell. */
export function absentNodes({ lineage }: CellState): NodeId[] {
  return [...new Set([...lineage.divergedCells.values()].flatMap(({ absent }) => absent))];
}

/** Whether a diverged cell lists the node, either as absent or as confirmed to be off. */
export function isAwaited({ lineage }: CellState, node: NodeId): boolean {
  return [...lineage.divergedCells.values()].some((rival) => lists(rival, node));
}

function lists({ absent, vouched }: DivergedCell, node: NodeId): boolean {
  return absent.includes(node) || vouched.has(node);
}

/**
 * Adds or replaces a diverged cell.
 * @returns An event that makes the planner reconsider waiting modules.
 */
export function setDivergedCell(state: CellState, rival: DivergedCell): CellEvent[] {
  state.lineage.divergedCells.set(rival.cell, rival);
  return [changed(state)];
}

/**
 * Records nodes that could lead the diverged cell `cell`. If `cell` is not tracked yet, its new
 * record blocks no modules.
 */
export function addAbsent(state: CellState, cell: CellId, nodes: readonly NodeId[]): DivergedCell {
  const known: DivergedCell = state.lineage.divergedCells.get(cell) ?? {
    cell,
    after: 0,
    since: state.now,
    absent: [],
    vouched: new Map(),
    exclusive: false,
    yields: false,
    over: false,
  };
  const added = nodes.filter((node) => !known.vouched.has(node));
  const rival = { ...known, absent: [...new Set([...known.absent, ...added])] };
  state.lineage.divergedCells.set(cell, rival);
  return rival;
}

function changed(state: CellState): CellEvent {
  return { type: 'rivals', at: state.now };
}

/** Records that a node has joined this cell, so it can no longer lead a diverged cell. */
export function nodeJoined(state: CellState, node: NodeId): CellEvent[] {
  const events: CellEvent[] = [];
  for (const rival of state.lineage.divergedCells.values()) {
    if (!lists(rival, node)) continue;
    const vouched = new Map(rival.vouched);
    vouched.delete(node);
    const absent = rival.absent.filter((one) => one !== node);
    events.push(...setDivergedCell(state, { ...rival, absent, vouched }));
  }
  return events;
}

/**
 * Records a confirmation that a node is off (manual fencing), so that modules stop waiting for it.
 */
function confirmNodeOff(state: CellState, command: CommandOf<'vouch'>): Applied {
  const { node, by } = command;
  if (node === '' || node.length > NAME_LENGTH_MAX || !node.isWellFormed())
    return rejected('NODE_NOT_FOUND', 'the node id is not valid');
  const events: CellEvent[] = [];
  for (const rival of state.lineage.divergedCells.values()) {
    if (!rival.absent.includes(node)) continue;
    const vouched = new Map(rival.vouched).set(node, clip(by, REASON_LENGTH_MAX));
    const absent = rival.absent.filter((one) => one !== node);
    events.push(...setDivergedCell(state, { ...rival, absent, vouched }));
  }
  if (events.length === 0)
    return {
      reply: refuse(
        'NODE_NOT_FOUND',
        'no run is waiting for this node, so there is nothing to confirm',
      ),
      events,
    };
  return { reply: ok, events };
}

/**
 * Resumes the runs that were left to diverged cells, after an operator has declared those cells
 * permanently lost.
 */
function recoverRuns(state: CellState): Applied {
  const yielding = [...state.lineage.divergedCells.values()].filter(({ yields }) => yields);
  if (yielding.length === 0)
    return rejected(
      'REQUEST_INVALID',
      'no runs are waiting for lost nodes, so there is nothing to recover',
    );
  state.lineage.generation += 1;
  return {
    reply: ok,
    // Set `exclusive`, because even a cell whose import was interrupted may still be alive and
    // running exclusive modules.
    events: yielding.flatMap((rival) =>
      setDivergedCell(state, { ...rival, yields: false, exclusive: true }),
    ),
  };
}

/**
 * Ends the wait for a diverged cell, in two steps. `over` means that the cell has closed. `gone`
 * means that its executions have ended too. Before the leader proposes `gone`, it waits for the
 * longest time that an execution can outlive its lease.
 */
function endDivergedCell(state: CellState, { cell, to }: CommandOf<'rival'>): Applied {
  const rival = state.lineage.divergedCells.get(cell);
  if (rival === undefined) return { reply: ok, events: [] };
  if (to === 'over') return { reply: ok, events: setDivergedCell(state, { ...rival, over: true }) };
  if (!isSilent(rival))
    return rejected('REQUEST_INVALID', 'the diverged cell still has nodes that could lead it');
  state.lineage.divergedCells.delete(cell);
  return { reply: ok, events: [changed(state)] };
}

/**
 * Whether a diverged cell can no longer grant claims, because it has closed or has no node left
 * that could lead it.
 */
export function isSilent({ absent, over }: DivergedCell): boolean {
  return over || absent.length === 0;
}
