/** Queries on a Raft membership configuration. */
import { nodeOfMember, type MemberId, type NodeId } from '../lib/ids.ts';
import type { Config } from './types.ts';

export const EMPTY_CONFIG: Config = { voters: [], outgoing: [], standbys: [], removed: [] };

/**
 * Whether the configuration is in joint consensus, where votes and commits need a majority of both
 * the old and the new voters.
 */
export function isJoint(config: Config): boolean {
  return config.outgoing.length > 0;
}

/** Whether the member is in the incoming or outgoing voter set. */
export function isVoter(config: Config, member: MemberId): boolean {
  return config.voters.includes(member) || config.outgoing.includes(member);
}

/** Whether the member receives the log, as a voter or a standby. */
export function isMember(config: Config, member: MemberId): boolean {
  return isVoter(config, member) || config.standbys.includes(member);
}

/** Returns all members that receive the log, without duplicates. */
export function membersOf(config: Config): MemberId[] {
  return [...new Set([...config.voters, ...config.outgoing, ...config.standbys])];
}

/** Returns the incoming and outgoing voters, without duplicates. */
export function votersOf(config: Config): MemberId[] {
  return config.outgoing.length === 0
    ? [...config.voters]
    : [...new Set([...config.voters, ...config.outgoing])];
}

/**
 * Whether the member is permanently evicted. During joint consensus, a member can be in `removed`
 * while it is still an outgoing voter. Its messages are accepted until the final configuration
 * commits.
 */
export function isRemoved(config: Config, member: MemberId): boolean {
  return config.removed.includes(member) && !isMember(config, member);
}

export function sameMembers(a: readonly MemberId[], b: readonly MemberId[]): boolean {
  return a.length === b.length && a.every((member) => b.includes(member));
}

/** Returns the node that has the only vote, or '' if there are several voters. */
export function soleVoterOf({ voters, outgoing }: Config): NodeId | '' {
  return voters.length === 1 && outgoing.length === 0 ? nodeOfMember(voters[0]!) : '';
}
