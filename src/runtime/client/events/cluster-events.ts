/** Builds the cluster-level events (nodes, leader, voters and queue) that subscribers receive. */
import type { CellState } from '../../../core/cell/state/state.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import { nodeOfMember, type LogIndex, type NodeId, type Term } from '../../../core/lib/ids.ts';
import { soleVoterOf } from '../../../core/raft/config.ts';
import type { Entry } from '../../../core/raft/types.ts';
import type { ClusterEvent } from '../../api.ts';
import type { Replica } from '../../member/replica.ts';
import { nodeName } from '../views/views.ts';

/**
 * Events for Raft's own log entries, which contain no Skein command: a new leader, or a new set of
 * voters.
 */
export type MemberEvent =
  | { readonly type: 'led'; readonly node: NodeId }
  | { readonly type: 'voters'; readonly voters: readonly NodeId[] };

export type ClusterChange =
  | MemberEvent
  | Extract<CellEvent, { type: 'sessionOpened' | 'sessionClosed' | 'nodeDrain' | 'queuePaused' }>;

export function isClusterChange(event: CellEvent | MemberEvent): event is ClusterChange {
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

/**
 * Returns the events for an entry without a command: a leader's first entry, or a configuration
 * change.
 */
export function memberEvents({ raft }: Replica, index: LogIndex): readonly MemberEvent[] {
  const entry = raft.entry(index);
  // Only the current leader is known, so no event is produced for earlier elections.
  if (entry?.kind === 'noop' && raft.leader !== '' && isLastElection(raft, entry))
    return [{ type: 'led', node: nodeOfMember(raft.leader) }];
  if (entry?.kind === 'config' && entry.config?.outgoing.length === 0)
    return [{ type: 'voters', voters: entry.config.voters.map(nodeOfMember) }];
  return [];
}

/** Whether the current leader was elected with this no-op, and has at most renewed its term since. */
function isLastElection(raft: Replica['raft'], { index, term }: Entry): boolean {
  if (term === raft.term) return true;
  if (raft.leader === '' || soleVoterOf(raft.configAt(index)) !== nodeOfMember(raft.leader))
    return false;
  const nextStart = (after: Term): LogIndex => raft.lastWithTermAtMost(raft.lastIndex, after) + 1;
  for (let at = nextStart(term); at <= raft.lastIndex; at = nextStart(raft.termAt(at)!))
    if (raft.entry(at)!.kind === 'noop') return false;
  return true;
}

/**
 * Converts a cluster change into the event that subscribers receive.
 * @param at The event's time in Unix milliseconds.
 */
export function clusterEvent(
  sequence: number,
  at: number,
  event: ClusterChange,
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

/**
 * Yields events that describe the current cluster state, for subscribers that missed the history.
 */
export function* currentClusterChanges({
  sessions,
  drained,
  queuePaused,
}: CellState): Generator<ClusterChange> {
  for (const { id, nodeId } of sessions.values())
    yield { type: 'sessionOpened', session: id, node: nodeId };
  for (const node of drained) yield { type: 'nodeDrain', node, on: true };
  if (queuePaused !== null) yield { type: 'queuePaused', on: true, at: queuePaused.at };
}
