/**
 * Quorum arithmetic for simple and joint configurations. It is tested against etcd's tables and a
 * naive implementation.
 */
import type { MemberId } from '../lib/ids.ts';
import type { Config } from './types.ts';

export type VoteResult = 'won' | 'lost' | 'pending';

/** Returns the smallest number that is more than half of `size`. */
export function majorityOf(size: number): number {
  return Math.floor(size / 2) + 1;
}

/**
 * Returns the largest value that a majority of `members` has reached; for example, 5 for the values
 * 3, 5 and 7. An empty set returns Infinity, so it has no effect on a joint quorum.
 */
export function majorityReached(
  members: readonly MemberId[],
  valueOf: (member: MemberId) => number,
): number {
  const size = members.length;
  if (size === 0) return Infinity;
  const values: number[] = [];
  for (const member of members) {
    // Insertion sort in descending order. Sets have at most five members, and this runs for every
    // acknowledged Append.
    const value = valueOf(member);
    let place = values.length;
    while (place > 0 && values[place - 1]! < value) {
      values[place] = values[place - 1]!;
      place -= 1;
    }
    values[place] = value;
  }
  return values[majorityOf(size) - 1]!;
}

/**
 * Returns the largest value that a quorum has reached. During joint consensus, a majority of both
 * the old and the new voters must have reached it.
 */
export function quorumReached(
  config: Pick<Config, 'voters' | 'outgoing'>,
  valueOf: (member: MemberId) => number,
): number {
  const incoming = majorityReached(config.voters, valueOf);
  return config.outgoing.length === 0
    ? incoming
    : Math.min(incoming, majorityReached(config.outgoing, valueOf));
}

/**
 * Returns the result of a vote in one voter set. `voteOf` returns undefined for a member that has
 * not replied. An empty set counts as won.
 */
export function majorityVote(
  members: readonly MemberId[],
  voteOf: (member: MemberId) => boolean | undefined,
): VoteResult {
  let granted = 0;
  let open = 0;
  for (const member of members) {
    const vote = voteOf(member);
    if (vote === undefined) open += 1;
    else if (vote) granted += 1;
  }
  const needed = members.length === 0 ? 0 : majorityOf(members.length);
  if (granted >= needed) return 'won';
  return granted + open >= needed ? 'pending' : 'lost';
}

/**
 * Returns the result of a vote across the old and new voter sets. The vote is won if it is won in
 * both sets, and lost if it is lost in either.
 */
export function quorumVote(
  config: Pick<Config, 'voters' | 'outgoing'>,
  voteOf: (member: MemberId) => boolean | undefined,
): VoteResult {
  const incoming = majorityVote(config.voters, voteOf);
  const outgoing = majorityVote(config.outgoing, voteOf);
  if (incoming === outgoing) return incoming;
  return incoming === 'lost' || outgoing === 'lost' ? 'lost' : 'pending';
}
