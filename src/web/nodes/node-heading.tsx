/** The heading of a node: its name, role and state. */
import type { NodeListJson } from '../../io/http/views/cluster.ts';
import { duration } from '../ui/format.ts';

export type ClusterNode = NodeListJson['nodes'][number];

const roles = {
  leader: '★ leader',
  voter: '● voter',
  standby: '○ standby',
  worker: '· worker',
} as const;
const absences = {
  alive: '',
  suspect: '? not responding',
  draining: '⏸ draining',
  dead: '✗ offline',
} as const;

export function isOnline({ state }: ClusterNode): boolean {
  return state === 'alive' || state === 'draining';
}

export function NodeHeading({ node }: { node: ClusterNode }) {
  const { name, role, state, self, lastSeenMs } = node;
  return (
    <>
      <strong class={isOnline(node) ? '' : 'offline'}>{name}</strong>
      {self ? <span class="soft"> (this node)</span> : null}
      <span class={`role ${role}`}>{isOnline(node) ? roles[role] : ''}</span>
      <span class={state === 'alive' ? '' : isOnline(node) ? 'warning' : 'offline'}>
        {absences[state]}
        {node.stopped ? ' (shut down)' : ''}
      </span>
      {isOnline(node) ? null : <span class="soft line">last seen {duration(lastSeenMs)} ago</span>}
    </>
  );
}
