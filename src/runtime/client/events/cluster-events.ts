/** What happens to the cluster and not to a run, as those who follow it are told. */
import type { CellState } from '../../../core/cell/state/state.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import { nodeOfMember, type LogIndex, type NodeId } from '../../../core/lib/ids.ts';
import type { ClusterEvent } from '../../api.ts';
import type { Replica } from '../../member/replica.ts';
import { nodeName } from '../views/views.ts';

/** What the log says besides commands: who leads from here on, and who votes. */
export type MemberEvent =
  | { readonly type: 'led'; readonly node: NodeId }
  | { readonly type: 'voters'; readonly voters: readonly NodeId[] };

export type ClusterNews =
  | MemberEvent
  | Extract<CellEvent, { type: 'sessionOpened' | 'sessionClosed' | 'nodeDrain' | 'queuePaused' }>;

export function isClusterNews(event: CellEvent | MemberEvent): event is ClusterNews {
  switch (event.type) {
    case 'led':
    case 'voters':
    case 'sessionOpened':
    case 'sessionClosed':
    case 'nodeDrain':
    case 'queuePaused':
      return true;
    default:
      return false;
  }
}

/** An entry without a command: the first one of a leader, or a new set of voters. */
export function memberEvents({ raft }: Replica, index: LogIndex): readonly MemberEvent[] {
  const entry = raft.entry(index);
  // Of leaders of earlier terms a member that catches up does not know who they were.
  if (entry?.kind === 'noop' && entry.term === raft.term && raft.leader !== '')
    return [{ type: 'led', node: nodeOfMember(raft.leader) }];
  if (entry?.kind === 'config' && entry.config?.outgoing.length === 0)
    return [{ type: 'voters', voters: entry.config.voters.map(nodeOfMember) }];
  return [];
}

/** @param at ms since 1970. */
export function clusterEvent(
  sequence: number,
  at: number,
  event: ClusterNews,
  state: CellState,
): ClusterEvent {
  const of = (
    type: ClusterEvent['type'],
    change: ClusterEvent['change'],
    nodes: readonly NodeId[],
    note = '',
  ): ClusterEvent => ({
    sequence,
    at,
    type,
    change,
    nodes: nodes.map((node) => nodeName(state, node)),
    nodeIds: nodes,
    note,
  });
  switch (event.type) {
    case 'led':
      return of('cell', 'leads', [event.node]);
    case 'voters':
      return of('cell', 'voters', event.voters);
    case 'sessionOpened':
      return of('node', 'came', [event.node]);
    case 'sessionClosed':
      return of('node', event.reason === 'left' ? 'left' : 'lost', [event.node]);
    case 'nodeDrain':
      return of('node', event.on ? 'drained' : 'undrained', [event.node]);
    case 'queuePaused':
      return of(
        'queue',
        event.on ? 'paused' : 'resumed',
        [],
        event.on ? (state.queuePaused?.reason ?? '') : '',
      );
  }
}

/** What there is now, for those who missed how it came to be. */
export function* presentNews({
  sessions,
  drained,
  queuePaused,
}: CellState): Generator<ClusterNews> {
  for (const { id, nodeId } of sessions.values())
    yield { type: 'sessionOpened', session: id, node: nodeId };
  for (const node of drained) yield { type: 'nodeDrain', node, on: true };
  if (queuePaused !== null) yield { type: 'queuePaused', on: true, at: queuePaused.at };
}
