/**
 * Histories that have the same runs as this one and may go on with them: what a cell was before its majority was gone, and
 * cells that are being taken in. Ordinary modules may be executed on both sides, and the first result counts. What must never
 * be executed at two places at once waits until nobody there can give it away any more.
 */
import type { CellId, NodeId } from '../../lib/ids.ts';
import { NAME_LENGTH_MAX, REASON_LENGTH_MAX } from '../spec/limits.ts';
import type { Rival } from '../state/lineage-state.ts';
import { clip } from '../state/mutate.ts';
import { ok, refuse, type Applied } from '../spec/reply.ts';
import type { CellState } from '../state/state.ts';
import type { CellEvent, Command } from '../spec/types.ts';

/** The rivals that keep back what only one may execute, and the nodes that they wait for. */
export function absentNodes({ kin }: CellState): NodeId[] {
  return [...new Set([...kin.rivals.values()].flatMap(({ absent }) => absent))];
}

/** @returns events: what waited may be claimable. */
export function setRival(state: CellState, rival: Rival): CellEvent[] {
  state.kin.rivals.set(rival.cell, rival);
  return [changed(state)];
}

/** Adds nodes that could lead another cell. If that cell was no rival yet, it becomes one that holds nothing back. */
export function addAbsent(state: CellState, cell: CellId, nodes: readonly NodeId[]): Rival {
  const known: Rival = state.kin.rivals.get(cell) ?? {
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
  state.kin.rivals.set(cell, rival);
  return rival;
}

function changed(state: CellState): CellEvent {
  return { type: 'rivals', at: state.now };
}

/** The node works for this cell now, so it does not for another one. */
export function nodeCameOver(state: CellState, node: NodeId): CellEvent[] {
  const events: CellEvent[] = [];
  for (const rival of state.kin.rivals.values()) {
    if (!rival.absent.includes(node) && !rival.vouched.has(node)) continue;
    const vouched = new Map(rival.vouched);
    vouched.delete(node);
    const absent = rival.absent.filter((one) => one !== node);
    events.push(...setRival(state, { ...rival, absent, vouched }));
  }
  return events;
}

/** Somebody has seen that this node is off. */
export function vouch(state: CellState, command: Extract<Command, { type: 'vouch' }>): Applied {
  const { node, by } = command;
  if (node === '' || node.length > NAME_LENGTH_MAX || !node.isWellFormed())
    return { reply: refuse('NODE_NOT_FOUND', 'not a node id'), events: [] };
  const events: CellEvent[] = [];
  for (const rival of state.kin.rivals.values()) {
    if (!rival.absent.includes(node)) continue;
    const vouched = new Map(rival.vouched).set(node, clip(by, REASON_LENGTH_MAX));
    const absent = rival.absent.filter((one) => one !== node);
    events.push(...setRival(state, { ...rival, absent, vouched }));
  }
  if (events.length === 0)
    return { reply: refuse('NODE_NOT_FOUND', 'nothing waits for this node'), events };
  return { reply: ok, events };
}

/** This cell goes on with all that others may have, too: somebody says that they are gone for good. */
export function insist(state: CellState): Applied {
  const yielding = [...state.kin.rivals.values()].filter(({ yields }) => yields);
  if (yielding.length === 0)
    return {
      reply: refuse('REQUEST_INVALID', 'this cell goes on with all that it has'),
      events: [],
    };
  state.kin.generation += 1;
  return {
    reply: ok,
    // Also a cell that was being taken in may be alive, and at what only one may do.
    events: yielding.flatMap((rival) =>
      setRival(state, { ...rival, yields: false, exclusive: true }),
    ),
  };
}

/**
 * `over`: that cell has closed. `gone`: what it had given away has ended, too; the leader waits for as long as an execution
 * can outlive the word of its leader.
 */
export function endRival(
  state: CellState,
  { cell, to }: Extract<Command, { type: 'rival' }>,
): Applied {
  const rival = state.kin.rivals.get(cell);
  if (rival === undefined) return { reply: ok, events: [] };
  if (to === 'over') return { reply: ok, events: setRival(state, { ...rival, over: true }) };
  if (!isSilent(rival))
    return { reply: refuse('REQUEST_INVALID', 'its nodes may still lead it'), events: [] };
  state.kin.rivals.delete(cell);
  return { reply: ok, events: [changed(state)] };
}

/** Nobody there can give anything away. */
export function isSilent({ absent, over }: Rival): boolean {
  return over || absent.length === 0;
}
