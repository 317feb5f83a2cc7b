/**
 * Leader election: rules 1, 3, 5, 7, 8, 9, 11 and 12, and the target's side of a leadership transfer
 * (rule 2). The rules are numbered in src/core/raft/README.md.
 */
import type { LogIndex, MemberId, Term } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { votersOf } from './config.ts';
import {
  FAILOVER_TIMEOUTS_MAX,
  HELD_PRE_VOTES_MAX,
  LOST_LEADER_RETRY_MS,
  LOST_LEADER_WAIT_MS,
} from './limits.ts';
import { quorumVote, type VoteResult } from './quorum.ts';
import type { Campaign, Core, PreVote } from './state.ts';
import type { LinkState, RaftMessage } from './types.ts';

type Message<T extends RaftMessage['type']> = Extract<RaftMessage, { readonly type: T }>;

/** Starts an election if the timeout has expired. A non-voting member only forgets its leader. */
export function electionDue(core: Core): void {
  if (core.state.role === 'leader' || core.now < core.electionAt) return;
  if (!core.mayCampaign) {
    core.becomeFollower(core.term, '');
    core.electionAt = Infinity;
  } else if (core.now < core.heldUntil) {
    core.electionAt = core.heldUntil + core.retryDelay();
  } else if (core.state.role === 'candidate' && !core.outbox.isSynced(core.state.voteSequence)) {
    // The candidate's own vote is not synced yet, so keep waiting. Starting a new term would only
    // add writes to a slow disk.
    core.electionAt = core.now + core.retryDelay();
  } else if (mutant(core, 'no-prevote')) {
    campaign(core, false);
  } else {
    preCampaign(core);
  }
}

/**
 * Starts the PreVote phase, turning a follower or candidate into a preCandidate. PreVote checks
 * whether this node could win an election, without increasing any node's term.
 */
function preCampaign(core: Core): void {
  const lostLeader = core.lostLeaderFresh;
  const { state } = core;
  const candidacy =
    state.role === 'candidate'
      ? state
      : state.role === 'preCandidate'
        ? state.candidacy
        : undefined;
  core.becomeFollower(core.term, '');
  core.state = {
    role: 'preCandidate',
    ballots: new Map([[core.self, true]]),
    voteSequence: 0,
    candidacy,
  };
  core.electionAt = core.now + (lostLeader ? LOST_LEADER_RETRY_MS : core.retryDelay());
  releaseHeldPreVotes(core);
  const message: RaftMessage = {
    type: 'preVote',
    term: core.term + 1,
    lastIndex: core.log.lastIndex,
    lastTerm: core.log.lastTerm,
    lostLeader,
  };
  for (const voter of votersOf(core.config))
    if (voter !== core.self) core.outbox.send(voter, message);
}

/** Transitions to candidate, either after winning PreVote or directly on a leadership transfer. */
export function campaign(core: Core, transfer: boolean): void {
  core.becomeFollower(core.term, '');
  core.setHard(core.term + 1 + termsToSkip(core), core.self);
  const voteSequence = mutant(core, 'reply-before-sync-vote') ? 0 : core.outbox.nextSequence;
  core.state = {
    role: 'candidate',
    ballots: new Map([[core.self, true]]),
    voteSequence,
    candidacy: undefined,
  };
  // Always use the randomised delay, never the fixed fast retry, so that two candidates that split
  // a vote do not collide again.
  core.electionAt = core.now + core.retryDelay();
  const message: RaftMessage = {
    type: 'vote',
    term: core.term,
    lastIndex: core.log.lastIndex,
    lastTerm: core.log.lastTerm,
    transfer,
  };
  for (const voter of votersOf(core.config))
    if (voter !== core.self) core.outbox.sendSynced('vote', voter, message);
}

/**
 * A disk that was restored from an older copy has forgotten terms, and two logs that use one term
 * for different entries look alike. After a start or a long time without a leader, an election
 * therefore skips a random number of terms (rule 12 in src/core/raft/README.md).
 */
function termsToSkip(core: Core): number {
  const isFailover = core.now - core.hadLeaderAt < FAILOVER_TIMEOUTS_MAX * core.timing.electionMs;
  if (isFailover || core.skippedTermsMax === 0 || mutant(core, 'terms-not-skipped')) return 0;
  return Math.floor(core.random() * core.skippedTermsMax);
}

/**
 * Counts the ballots and acts on the result. A node that wins PreVote starts the real election, and
 * a node that loses either vote becomes a follower again.
 * @returns whether this node has won the real election. The caller then makes it the leader.
 */
export function settleElection(core: Core): boolean {
  const state = core.state;
  if (state.role !== 'preCandidate' && state.role !== 'candidate') return false;
  const result = countBallots(core, state);
  if (result === 'won' && state.role === 'candidate') return true;
  if (state.candidacy !== undefined && countBallots(core, state.candidacy) === 'won') return true;
  if (result === 'won') campaign(core, false);
  // No retry needs to be scheduled here, because the timer was set when the campaign started.
  else if (result === 'lost') core.becomeFollower(core.term, '');
  return false;
}

function countBallots(core: Core, state: Campaign): VoteResult {
  const config = mutant(core, 'single-majority-in-joint')
    ? { voters: core.config.voters, outgoing: [] }
    : core.config;
  return quorumVote(config, (member) =>
    member === core.self && !core.outbox.isSynced(state.voteSequence)
      ? undefined
      : state.ballots.get(member),
  );
}

function isUpToDate(core: Core, lastIndex: LogIndex, lastTerm: Term): boolean {
  if (mutant(core, 'vote-without-log-check')) return true;
  return (
    lastTerm > core.log.lastTerm ||
    (lastTerm === core.log.lastTerm && lastIndex >= core.log.lastIndex)
  );
}

/**
 * Forgets the current leader if that leader is now requesting votes. It must have stepped down, so
 * there is no need to wait for a timeout.
 */
function forgetCampaigningLeader(core: Core, from: MemberId, term: Term): void {
  if (
    from === core.leader &&
    from !== core.self &&
    term > core.term &&
    core.state.role === 'follower'
  )
    core.becomeFollower(core.term, '');
}

export function onPreVote(core: Core, from: MemberId, message: PreVote): void {
  forgetCampaigningLeader(core, from, message.term);
  const hears = core.hasLiveLeader(core.now) && !mutant(core, 'prevote-while-hearing-leader');
  if (hears && message.lostLeader && mutant(core, 'fast-path-unchecked')) {
    answerPreVote(core, from, message, false);
  } else if (
    hears &&
    message.lostLeader &&
    core.leader !== '' &&
    core.links.get(core.leader) === 'down'
  ) {
    // The sender reports that the leader is gone, and this node's connection to the leader is down
    // too. Redial the leader before replying (rule 8 in src/core/raft/README.md).
    if (core.heldPreVotes.size >= HELD_PRE_VOTES_MAX) return;
    if (core.heldPreVotes.size === 0) core.outbox.note({ type: 'redial', peer: core.leader });
    core.heldPreVotes.set(from, message);
  } else {
    answerPreVote(core, from, message, hears);
  }
}

function answerPreVote(core: Core, from: MemberId, message: PreVote, hears: boolean): void {
  if (hears && mutant(core, 'prevote-silent')) return;
  const granted =
    !hears && message.term > core.term && isUpToDate(core, message.lastIndex, message.lastTerm);
  core.outbox.sendSynced('term', from, {
    type: 'preVoteReply',
    term: core.term,
    requestTerm: message.term,
    granted,
  });
}

/**
 * Answers the PreVote requests that were postponed while the leader was being redialled. Called
 * when the redial completes or a message from the leader arrives.
 */
export function releaseHeldPreVotes(core: Core): void {
  if (core.heldPreVotes.size === 0) return;
  const held = [...core.heldPreVotes];
  core.heldPreVotes.clear();
  for (const [from, message] of held)
    answerPreVote(core, from, message, core.hasLiveLeader(core.now));
}

export function onPreVoteReply(core: Core, from: MemberId, message: Message<'preVoteReply'>): void {
  if (!message.granted && message.term > core.term && !mutant(core, 'no-term-adoption')) {
    adoptTerm(core, message.term);
  } else if (core.state.role === 'preCandidate' && message.requestTerm === core.term + 1) {
    core.state.ballots.set(from, message.granted);
  }
}

export function onVote(core: Core, from: MemberId, message: Message<'vote'>): void {
  forgetCampaigningLeader(core, from, message.term);
  const exempt = message.transfer && !mutant(core, 'transfer-respects-lease');
  if (!exempt && core.hasLiveLeader(core.now) && !mutant(core, 'vote-while-hearing-leader')) return;
  if (message.term > core.term) adoptTerm(core, message.term);
  const free = core.votedFor === from || (core.votedFor === '' && core.leader === '');
  const granted =
    message.term === core.term && free && isUpToDate(core, message.lastIndex, message.lastTerm);
  if (granted) {
    if (core.votedFor === '') core.setHard(core.term, from);
    core.electionAt = core.now + core.electionTimeout();
  }
  core.outbox.sendSynced(granted ? 'vote' : 'term', from, {
    type: 'voteReply',
    term: core.term,
    granted,
  });
}

export function onVoteReply(core: Core, from: MemberId, message: Message<'voteReply'>): void {
  const { state } = core;
  if (message.term > core.term) adoptTerm(core, message.term);
  else if (message.term !== core.term) return;
  else if (state.role === 'candidate') state.ballots.set(from, message.granted);
  else if (state.role === 'preCandidate') state.candidacy?.ballots.set(from, message.granted);
}

/**
 * Becomes a follower in a higher term with no known leader. If this node was not a follower, it
 * campaigns again soon.
 */
export function adoptTerm(core: Core, term: Term): void {
  const wasFollower = core.state.role === 'follower';
  core.becomeFollower(term, '');
  if (!wasFollower) core.electionAt = core.now + core.retryDelay();
}

/**
 * Handles a leadership transfer to this node by campaigning immediately, without PreVote (rule 2 in
 * src/core/raft/README.md).
 */
export function onTimeoutNow(core: Core, from: MemberId, message: Message<'timeoutNow'>): void {
  if (message.term !== core.term || core.state.role !== 'follower' || from !== core.leader) return;
  if (!core.mayCampaign || core.now < core.heldUntil) return;
  if (
    core.log.termAt(message.lastIndex) !== message.lastTerm &&
    !mutant(core, 'transfer-to-laggard')
  )
    return;
  campaign(core, true);
}

/**
 * Records a change in the connection to a peer. A follower reacts only if the peer is its leader. A
 * leader uses the state of all connections to decide whether it may plan (see `mayPlan`).
 */
export function onLink(core: Core, peer: MemberId, state: LinkState): void {
  const before = core.links.get(peer) ?? 'up';
  core.setLink(peer, state);
  if (core.state.role === 'leader' || peer !== core.leader || peer === core.self) return;
  if (mutant(core, 'no-fast-path')) {
    core.links.delete(peer);
    return;
  }
  if (state === 'down' && before === 'up') core.outbox.note({ type: 'redial', peer });
  if (state === 'gone') {
    // Forget the leader entirely, because a new process may appear at the same address a moment
    // later.
    core.becomeFollower(core.term, '');
    core.lostLeaderAt = core.now;
    core.electionAt = Math.min(
      core.electionAt,
      core.now + LOST_LEADER_WAIT_MS + core.turnAfter(peer),
    );
  }
  if (before !== 'up' || state === 'gone') releaseHeldPreVotes(core);
}

/**
 * Steps down and suspends campaigning, because the runtime has found this node temporarily unfit to
 * lead.
 */
export function onStepDown(core: Core): void {
  core.heldUntil = core.now + 2 * core.timing.electionMs;
  if (core.state.role === 'follower') return;
  core.becomeFollower(core.term, '');
  core.electionAt = core.now + core.electionTimeout();
}

/** Changes the election timeout, also for a follower's present wait for its leader. */
export function onPatience(core: Core, ms: number): void {
  const patienceMs = Math.max(ms, core.timing.electionMs);
  if (core.state.role === 'follower' && core.leader !== '')
    core.electionAt += patienceMs - core.patienceMs;
  core.patienceMs = patienceMs;
}

/**
 * Allows campaigning again after a full election timeout, so that other nodes get to campaign
 * first. Otherwise a persistently slow node would be re-elected and found unfit over and over.
 */
export function onResume(core: Core): void {
  core.heldUntil = -Infinity;
  if (core.state.role !== 'follower' || core.leader !== '' || !core.mayCampaign) return;
  core.electionAt = core.soleVoter ? core.now : core.now + core.electionTimeout();
}
