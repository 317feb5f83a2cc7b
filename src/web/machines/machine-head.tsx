/** Who a machine is, and how it is. */
import type { NodeListJson } from '../../io/http/views/cluster.ts';
import { duration } from '../ui/format.ts';

export type Machine = NodeListJson['nodes'][number];

const roles = {
  leader: '★ leads',
  voter: '● votes',
  standby: '○ standby',
  worker: '· works',
} as const;
const absences = {
  alive: '',
  suspect: '? does not answer',
  draining: '⏸ takes no new work',
  dead: '✗ gone',
} as const;

export function isHere({ state }: Machine): boolean {
  return state === 'alive' || state === 'draining';
}

export function MachineHead({ node }: { node: Machine }) {
  const { name, role, state, self, lastSeenMs } = node;
  return (
    <>
      <strong>{name}</strong>
      {self ? <span class="soft"> (this one)</span> : null}
      <span class={`role ${role}`}>{isHere(node) ? roles[role] : ''}</span>
      <span class={state === 'alive' ? '' : 'warning'}>{absences[state]}</span>
      {isHere(node) ? null : (
        <span class="soft line">last heard of {duration(lastSeenMs)} ago</span>
      )}
    </>
  );
}
