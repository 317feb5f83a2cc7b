/** The priorities of transfers. */

/**
 * `waited`: a slot or a user is blocked on the blob. `ahead`: it is an input of a queued claim.
 * `background`: it is a copy that nobody waits for.
 */
export type Urgency = 'waited' | 'ahead' | 'background';

const RANKS: Readonly<Record<Urgency, number>> = { waited: 0, ahead: 1, background: 2 };

export function isMoreUrgent(one: Urgency, other: Urgency): boolean {
  return RANKS[one] < RANKS[other];
}

export function mostUrgent(urgencies: Iterable<Urgency>): Urgency {
  let most: Urgency = 'background';
  for (const urgency of urgencies) {
    if (urgency === 'waited') return urgency;
    if (isMoreUrgent(urgency, most)) most = urgency;
  }
  return most;
}
