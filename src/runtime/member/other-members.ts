/** Finds the members that can confirm a node's new cluster key (`cluster/key-wait.ts`). */
import { nodeOfMember, type NodeId } from '../../core/lib/ids.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import type { CellHost } from '../cell-host.ts';
import type { OtherMembers } from '../cluster/key-wait.ts';
import { readKnownCell } from '../cluster/known-cell.ts';
import type { NodeContext } from '../context.ts';
import type { Recovered } from '../storage/recover.ts';
import { knownNodes, type KnownNodes } from './known-nodes.ts';
import { replayLog } from './replay-log.ts';

const NAMES_SHOWN_MAX = 3;

/** Returns undefined if the node knows no cell, or is its only member. */
export function otherMembers(
  context: NodeContext,
  { replica, previous, isMember, cell: logCell }: CellHost,
  recovered: Recovered | undefined,
): OtherMembers | undefined {
  const { voters = [], outgoing = [], standbys = [] } = replica?.config ?? {};
  const members = [...voters, ...outgoing, ...standbys].map(nodeOfMember);
  const nodes = new Set([...members, ...(previous?.targetNodes ?? [])]);
  nodes.delete(context.self);
  const known = replica && knownNodes(replica);
  if (nodes.size === 0 && known !== undefined && recovered !== undefined)
    for (const node of listedNodes(context, recovered, known)) nodes.add(node);
  const cell = previous?.target ?? (logCell || readKnownCell(context.ports.disk));
  if (cell === '' || (isMember && nodes.size === 0)) return undefined;
  return { nodes, cell, names: listNames(nodes, known) };
}

/**
 * Returns the nodes that have joined and were not removed, except those known to store no log. The
 * configuration is not enough, because it drops a member that shuts down or stays unreachable.
 */
function listedNodes(context: NodeContext, recovered: Recovered, known: KnownNodes): NodeId[] {
  // The replica refuses the log of a newer version when it starts.
  if (known.level > context.level) return [];
  const options = { disk: context.ports.disk, mutants: context.init.mutants };
  const { state } = runToCompletion((slice) => replayLog(recovered, options, slice));
  const listed = [...state.tables.nodes.rows.keys()] as NodeId[];
  for (const [node, name] of state.nodeNames) known.names.set(node, name);
  return listed.filter((node) => node !== context.self && known.members.get(node) !== '');
}

function listNames(nodes: ReadonlySet<NodeId>, known: KnownNodes | undefined): string {
  if (known === undefined || nodes.size === 0) return '';
  const all = Array.from(nodes, (node) => `"${known.names.get(node) ?? node.slice(-8)}"`).sort();
  return ` (such as node ${all.slice(0, NAMES_SHOWN_MAX).join(' or ')})`;
}
