/**
 * Ranks the users of a bucket. The planner first chooses a user by its rank, and then that
 * user's best queue, so the number of a user's runs does not affect its share.
 */
import { PRIORITY_MAX } from '../../cell/spec/policy.ts';
import { exceedsSlots } from '../../cell/state/users/slots.ts';
import { levelOf, OVERDUE, risesAt } from '../aging.ts';
import { bestOf, type UserQueues, type UserRank } from '../queues.ts';

const NO_QUEUES: readonly number[] = Array.from({ length: PRIORITY_MAX + 1 }, () => 0);

/** The rank of a user's queues until the first one has been added. */
export const UNRANKED: UserRank = {
  isCapped: false,
  level: 0,
  since: Infinity,
  share: 0,
  turn: 0,
  agesAt: Infinity,
  isAged: false,
};

export function newCounts(): number[] {
  return NO_QUEUES.slice();
}

/** Ranks a user's queues, of which there must be at least one. */
export function rankOf(group: UserQueues, now: number): UserRank {
  const { user, bucket, counts } = group;
  const { requirement, kind } = bucket;
  const best = bestOf(group);
  const share = user.share();
  let priority = PRIORITY_MAX;
  while (counts[priority] === 0) priority--;
  let level = priority;
  let since = Infinity;
  let agesAt = Infinity;
  let isAged = false;
  if (best.level > priority) {
    const waitsSince = Math.max(best.waitsSince, user.held?.lastAt(kind, requirement) ?? 0);
    const aged = levelOf(best.priority, waitsSince, now);
    agesAt = risesAt(best.priority, waitsSince, aged);
    isAged = aged > priority;
    // An aged queue may also take a turn that the user would have had at a higher priority.
    level = Math.max(priority, aged, Math.min(best.level, user.priority));
    if (aged === OVERDUE || (isAged && requirement.usesGpus)) since = waitsSince;
  }
  return {
    // The reducer applies each run's own limit, and a merge can leave a token's runs with several.
    isCapped: user.hasSlotLimit && exceedsSlots(best.run.record, share, requirement),
    level,
    since,
    share,
    turn: user.turn,
    agesAt,
    isAged,
  };
}

/** Whether the user has had a claim, or its share has changed, since its queues were ranked. */
export function isStale({ user, rank }: UserQueues): boolean {
  return rank.turn !== user.turn || rank.share !== user.share();
}

/**
 * Orders users by level, then longest wait, least CPU held and least recent claim. The result is
 * negative if `a` goes first, and 0 only for two ranks of one user.
 */
export function compareRanks(a: UserRank, b: UserRank): number {
  if (a.isCapped !== b.isCapped) return a.isCapped ? 1 : -1;
  if (a.level !== b.level) return b.level - a.level;
  if (a.since !== b.since) return a.since < b.since ? -1 : 1;
  return a.share - b.share || a.turn - b.turn;
}

export function groupBefore(a: UserQueues, b: UserQueues): boolean {
  return compareRanks(a.rank, b.rank) < 0;
}
