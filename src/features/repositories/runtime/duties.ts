/** What the leader does for followed repositories. */
import type { Duty } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import { Followers } from './followers.ts';
import { withSecondCopy } from './second-copy.ts';

export function repositoryDuties(leadership: Leadership): Record<string, Duty> {
  const { context, state, propose } = leadership;
  if (context.ports.repositories === undefined) return {};
  const port = withSecondCopy(context.ports.repositories, leadership);
  return { followers: new Followers({ context, port, state, propose }) };
}
