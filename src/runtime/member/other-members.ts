/** Finds the members that can confirm a node's new cluster key (`cluster/key-wait.ts`). */
import { nodeOfMember, type NodeId } from '../../core/lib/ids.ts';
import { commandType, decodeCommand } from '../../protocol/command-codec.ts';
import type { CellHost } from '../cell-host.ts';
import type { OtherMembers } from '../cluster/key-wait.ts';
import { readKnownCell } from '../cluster/known-cell.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from './replica.ts';

const NAMES_SHOWN_MAX = 3;

/** Returns undefined if the node knows no cell, or is its only member. */
export function otherMembers(
  { ports, self }: NodeContext,
  { replica, previous, isMember, cell: logCell }: CellHost,
): OtherMembers | undefined {
  const { voters = [], outgoing = [], standbys = [] } = replica?.config ?? {};
  const members = [...voters, ...outgoing, ...standbys].map(nodeOfMember);
  const nodes = new Set([...members, ...(previous?.targetNodes ?? [])]);
  nodes.delete(self);
  const cell = previous?.target ?? (logCell || readKnownCell(ports.disk));
  if (cell === '' || (isMember && nodes.size === 0)) return undefined;
  return { nodes, cell, names: listNames(nodes, replica) };
}

/** Lists some names in parentheses. It searches the log, which is not applied without a leader. */
function listNames(nodes: ReadonlySet<NodeId>, replica: Replica | undefined): string {
  if (replica === undefined || nodes.size === 0) return '';
  const names = new Map(replica.state.nodeNames);
  for (let index = replica.appliedIndex + 1; index <= replica.raft.lastIndex; index += 1) {
    const { kind, data } = replica.raft.entry(index)!;
    if (kind !== 'command' || commandType(data) !== 'sessionOpen') continue;
    const command = decodeCommand(data);
    if (command.type === 'sessionOpen') names.set(command.node, command.name);
  }
  const all = Array.from(nodes, (node) => names.get(node) ?? node.slice(-8)).sort();
  return ` (${all.slice(0, NAMES_SHOWN_MAX).join(', ')}${all.length > NAMES_SHOWN_MAX ? ', …' : ''})`;
}
