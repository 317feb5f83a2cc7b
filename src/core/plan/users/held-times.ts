/**
 * Remembers when one user last held capacity on each node. Against other users, a queue has waited
 * only since then. Otherwise a user with many runs would always have one that has aged, and would
 * win every slot with it.
 */
import type { Requirement } from '../../cell/spec/matching.ts';
import { isOwnKey } from '../../cell/spec/policy.ts';
import type { Limit } from '../../cell/spec/types.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import type { SessionRecord } from '../../cell/state/state.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import type { SessionId } from '../../lib/ids.ts';
import { HELD_KINDS_MAX } from '../limits.ts';

/**
 * Names what modules compete for besides slots, or returns ''. Holding slots does not make up for
 * the wait for a GPU, a limit, an empty node or an HTTP worker.
 */
export function kindOf(
  requirement: Requirement,
  limits: readonly Limit[],
  isSuspect: boolean,
): string {
  const { workerType, key, requires } = requirement;
  let kind = workerType === '' ? '' : key;
  if (requires.gpu !== undefined) kind += `\n${requires.gpu.count}x${requires.gpu.memory}`;
  for (const limit of limits) if (!isOwnKey(limit.key)) kind += `\n${limit.key}`;
  return isSuspect ? `${kind}\nsuspect` : kind;
}

export class HeldTimes {
  /** Wall-clock ms by kind and session. The kind '' covers the claims of all kinds. */
  private readonly times = new Map<string, Map<SessionRecord, number>>();

  add(kind: string, session: SessionRecord, now: number): void {
    if (kind !== '') this.add('', session, now);
    const times = this.times.get(kind);
    if (times?.get(session) === now) return;
    this.times.delete(kind);
    this.times.set(kind, (times ?? new Map<SessionRecord, number>()).set(session, now));
    trimOldest(this.times, HELD_KINDS_MAX);
  }

  /** Returns when the user last held this kind on a node that meets the requirement, or 0. */
  lastAt(kind: string, requirement: Requirement): number {
    let last = 0;
    for (const [session, at] of this.times.get(kind) ?? [])
      if (at > last && (requirement.workerType !== '' || sessionFits(session, requirement)))
        last = at;
    return last;
  }

  drop(id: SessionId): void {
    for (const times of this.times.values())
      for (const session of times.keys()) if (session.id === id) times.delete(session);
  }
}
