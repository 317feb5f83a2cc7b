/**
 * Two checks of whether the leader is still in contact with a quorum: CheckQuorum (rule 4 in
 * src/core/raft/README.md) makes it step down, and the planner lease lets it plan claims. Both use
 * the *send* time of acknowledged Appends. Both are advisory: no commit, vote or read depends on
 * them. See src/runtime/DESIGN.md.
 */
import type { MemberId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { quorumReached, quorumVote } from './quorum.ts';
import type { Core, LeaderState } from './state.ts';

/**
 * The heartbeat interval of an idle leader, as a share of the election timeout. One heartbeat can
 * still be lost without an election.
 */
const IDLE_HEARTBEAT_SHARE = 0.4;

/**
 * Returns the heartbeat interval of an idle leader. It is the normal one as soon as a connected
 * member has missed a heartbeat, so `checkQuorum` is never later than in a busy cell.
 */
export function idleHeartbeatMs(core: Core, leading: LeaderState): number {
  const { electionMs, heartbeatMs, plannerLeaseMs } = core.timing;
  const missedAt = core.now - electionMs / 2;
  if (quorumContactAt(core, leading) < missedAt) return heartbeatMs;
  for (const { member, lastAckedSentAt } of leading.progress.values())
    if (lastAckedSentAt < missedAt && !core.links.has(member)) return heartbeatMs;
  // Followers may have a shorter election timeout than the leader, but none below its lease.
  return Math.max(heartbeatMs, Math.min(IDLE_HEARTBEAT_SHARE * electionMs, plannerLeaseMs / 2));
}

/**
 * Returns when the leader last had contact with a quorum, counting itself. A follower's contact
 * time is the send time of the newest Append that it acknowledged.
 */
function quorumContactAt(core: Core, leading: LeaderState): number {
  return quorumReached(core.config, (member) =>
    member === core.self ? core.now : (leading.progress.get(member)?.lastAckedSentAt ?? -Infinity),
  );
}

/**
 * Steps down after one election timeout without contact with a quorum (rule 4 in
 * src/core/raft/README.md).
 */
export function checkQuorum(core: Core): void {
  if (core.state.role !== 'leader' || mutant(core, 'no-check-quorum')) return;
  const contactAt = Math.max(quorumContactAt(core, core.state), core.state.since);
  if (core.now - contactAt < core.patienceMs) return;
  core.becomeFollower(core.term, '');
  core.electionAt = core.now + core.electionTimeout();
}

/**
 * Whether the leader may plan claims (holds the "planner lease"): a quorum is connected and
 * responding, and no leadership transfer is in progress.
 */
export function mayPlan(core: Core, now: number): boolean {
  const leading = core.state;
  if (
    leading.role !== 'leader' ||
    core.commitIndex < leading.noopIndex ||
    leading.transfer !== undefined
  )
    return false;
  const contact = quorumReached(core.config, (member) =>
    member === core.self ? now : (leading.progress.get(member)?.lastAckedSentAt ?? -Infinity),
  );
  if (mutant(core, 'lease-forever')) return true;
  if (now - contact >= core.timing.plannerLeaseMs || contact <= leading.transferEndedAt)
    return false;
  if (core.links.size === 0) return true;
  return (
    quorumVote(
      core.config,
      (member: MemberId) => member === core.self || !core.links.has(member),
    ) === 'won'
  );
}
