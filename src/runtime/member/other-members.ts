/** Finds the members that can confirm a node's new cluster key (`cluster/key-wait.ts`). */
import { nodeOfMember, type MemberId, type NodeId } from '../../core/lib/ids.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import { commandType } from '../../protocol/command-codec.ts';
import type { CellHost } from '../cell-host.ts';
import type { OtherMembers } from '../cluster/key-wait.ts';
import { readKnownCell } from '../cluster/known-cell.ts';
import type { NodeContext } from '../context.ts';
import type { Recovered } from '../storage/recover.ts';
import type { Replica } from './replica.ts';
import { replayWholeLog } from '../takeover/write-successor.ts';
import { commandOfEntry } from '../../protocol/logged-command.ts';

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
  const state = runToCompletion((slice) => replayWholeLog(context, recovered, slice));
  const listed = [...state.tables.nodes.rows.keys()] as NodeId[];
  for (const [node, name] of state.nodeNames) known.names.set(node, name);
  return listed.filter((node) => node !== context.self && known.members.get(node) !== '');
}

interface KnownNodes {
  readonly names: Map<NodeId, string>;
  /** The member ID in each node's last known session, which is '' if the node stores no log. */
  readonly members: ReadonlyMap<NodeId, MemberId | ''>;
  readonly level: number;
}

/** Searches the snapshot and the log, which is not applied without a leader. */
function knownNodes({ state, appliedIndex, raft }: Replica): KnownNodes {
  const names = new Map(state.nodeNames);
  const members = new Map(Array.from(state.sessions.values(), (one) => [one.nodeId, one.member]));
  let { level } = state;
  for (let index = appliedIndex + 1; index <= raft.lastIndex; index += 1) {
    const { kind, data } = raft.entry(index)!;
    const type = kind === 'command' ? commandType(data) : undefined;
    if (type !== 'sessionOpen' && type !== 'level') continue;
    const command = commandOfEntry({ index, data });
    if (command.type === 'level') level = Math.max(level, command.level);
    if (command.type !== 'sessionOpen') continue;
    names.set(command.node, command.name);
    members.set(command.node, command.member);
  }
  return { names, members, level };
}

function listNames(nodes: ReadonlySet<NodeId>, known: KnownNodes | undefined): string {
  if (known === undefined || nodes.size === 0) return '';
  const all = Array.from(nodes, (node) => `"${known.names.get(node) ?? node.slice(-8)}"`).sort();
  return ` (such as node ${all.slice(0, NAMES_SHOWN_MAX).join(' or ')})`;
}
