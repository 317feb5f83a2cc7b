/**
 * Validates a proposed membership change and appends the configuration entry that starts it. See
 * src/core/raft/README.md.
 */
import type { MemberId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { isJoint, sameMembers } from './config.ts';
import { appendConfig } from './leader.ts';
import { REMOVED_MAX, STANDBYS_MAX, VOTER_COUNTS } from './limits.ts';
import type { Core, LeaderState } from './state.ts';
import type { Config } from './types.ts';

export interface ConfigProposal {
  readonly voters: readonly MemberId[];
  readonly standbys: readonly MemberId[];
  readonly removed: readonly MemberId[];
}

/** Appends the proposed configuration on the leader, or refuses it with a reason. */
export function onProposeConfig(core: Core, proposal: ConfigProposal): void {
  if (core.state.role !== 'leader') {
    core.outbox.note({ type: 'refused', reason: 'not leader' });
    return;
  }
  const current = core.config;
  // The `removed` set only grows, even if the proposal omits earlier members.
  const removed = [...new Set([...current.removed, ...proposal.removed])];
  const reason =
    notNow(core, core.state) ??
    malformed(current, proposal, removed) ??
    notCaughtUp(core, core.state, proposal.voters);
  if (reason !== undefined) {
    core.outbox.note({ type: 'refused', reason });
    return;
  }
  const simple = sameMembers(current.voters, proposal.voters);
  if (
    simple &&
    sameMembers(current.standbys, proposal.standbys) &&
    sameMembers(current.removed, removed)
  ) {
    core.outbox.note({ type: 'refused', reason: 'nothing would change' });
    return;
  }
  const config: Config = {
    voters: [...proposal.voters],
    outgoing: simple ? [] : current.voters,
    standbys: [...proposal.standbys],
    removed,
  };
  appendConfig(core, core.state, config);
  core.outbox.note({ type: 'appended', first: core.log.lastIndex, count: 1, term: core.term });
}

function notNow(core: Core, leading: LeaderState): string | undefined {
  if (leading.transfer !== undefined) return 'leadership is being transferred';
  // The only voter commits the first entry of a renewed term as soon as it is synced.
  const awaitsNoop =
    core.commitIndex < leading.noopIndex || !core.outbox.isSynced(leading.termSequence);
  if (awaitsNoop && !mutant(core, 'config-before-noop'))
    return 'the noop of this term is not committed';
  if (isJoint(core.config) || core.log.configIndex > core.commitIndex)
    return 'another change is pending';
  return undefined;
}

function malformed(
  current: Config,
  proposal: ConfigProposal,
  removed: readonly MemberId[],
): string | undefined {
  const { voters, standbys } = proposal;
  if (new Set([...voters, ...standbys]).size !== voters.length + standbys.length)
    return 'a member is listed twice';
  // An unchanged voter set may have any size, because tests and old logs contain other sizes.
  if (!VOTER_COUNTS.includes(voters.length) && !sameMembers(current.voters, voters))
    return `${voters.length} voters, expected 1, 3 or 5`;
  if (standbys.length > STANDBYS_MAX) return `${standbys.length} standbys, at most ${STANDBYS_MAX}`;
  if (removed.length > REMOVED_MAX)
    return `${removed.length} removed members, at most ${REMOVED_MAX}`;
  const back = [...voters, ...standbys].find((member) => removed.includes(member));
  return back === undefined ? undefined : `${back} was removed and cannot rejoin`;
}

/**
 * Returns an error text unless every new voter is a standby that has caught up. A standby has
 * caught up if it has synced an entry that was the leader's newest within the last election
 * timeout.
 */
function notCaughtUp(
  core: Core,
  leading: LeaderState,
  voters: readonly MemberId[],
): string | undefined {
  if (mutant(core, 'promote-unsynced')) return undefined;
  const late = voters.find(
    (member) => !core.config.voters.includes(member) && !isCaughtUp(core, leading, member),
  );
  return late === undefined ? undefined : `${late} has not caught up`;
}

function isCaughtUp(core: Core, leading: LeaderState, member: MemberId): boolean {
  const progress = leading.progress.get(member);
  if (progress === undefined) return false;
  const since = core.now - core.timing.electionMs;
  if (progress.lastAckedSentAt < since || progress.state !== 'replicate') return false;
  // Under steady load the newest entries are always in flight, so it is enough that the member has
  // an entry that was the newest a moment ago.
  return progress.matchIndex === core.log.lastIndex || progress.caughtUpAt >= since;
}
