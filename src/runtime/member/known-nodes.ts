/** Finds what a member's snapshot and log say about nodes, even if no leader lets it apply the log. */
import { offlineNodes } from '../../core/cell/rules/joined-nodes.ts';
import type { MemberId, NodeId } from '../../core/lib/ids.ts';
import { commandType } from '../../protocol/command-codec.ts';
import { commandIfReadable } from '../../protocol/logged-command.ts';
import type { Replica } from './replica.ts';

export interface KnownNodes {
  readonly names: Map<NodeId, string>;
  /** The member ID in each node's last known session, which is '' if the node stores no log. */
  readonly members: ReadonlyMap<NodeId, MemberId | ''>;
  readonly roaming: ReadonlySet<NodeId>;
  /** The highest level in the log. */
  readonly level: number;
}

export function knownNodes({ state, raft }: Replica): KnownNodes {
  const names = new Map(state.nodeNames);
  const members = new Map<NodeId, MemberId | ''>();
  const roaming = new Set<NodeId>();
  const note = (node: NodeId, isRoaming: boolean | undefined): void => {
    if (isRoaming === true) roaming.add(node);
    else roaming.delete(node);
  };
  for (const node of offlineNodes(state)) note(node.nodeId, node.roaming);
  for (const { nodeId, member, capabilities } of state.sessions.values()) {
    members.set(nodeId, member);
    note(nodeId, capabilities.roaming);
  }
  let { level } = state;
  const first = Math.max(state.appliedIndex + 1, raft.firstIndex);
  for (const entry of raft.entries(first, raft.lastIndex)) {
    const type = entry.kind === 'command' ? commandType(entry.data) : undefined;
    if (type !== 'sessionOpen' && type !== 'level') continue;
    const command = commandIfReadable(entry);
    if (command?.type === 'level') level = Math.max(level, command.level);
    if (command?.type !== 'sessionOpen') continue;
    names.set(command.node, command.name);
    members.set(command.node, command.member);
    note(command.node, command.capabilities.roaming);
  }
  return { names, members, roaming, level };
}
