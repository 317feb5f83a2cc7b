/**
 * The mutable state shared by all files of the Raft core, and the role transitions that they have
 * in common.
 */
import { assert } from '../lib/assert.ts';
import type { LogIndex, MemberId, Term } from '../lib/ids.ts';
import { mutant, type Mutants } from '../lib/mutants.ts';
import { isRemoved, isVoter, votersOf } from './config.ts';
import { BROKEN_LINKS_MAX, RETRY_MAX_MS, RETRY_MIN_MS, TURN_MS, TURN_SPREAD_MS } from './limits.ts';
import { RaftLog } from './log.ts';
import type { RaftMutant } from './mutants.ts';
import { Outbox } from './outbox.ts';
import type { Progress } from './progress.ts';
import type { Config, LinkState, RaftInit, RaftMessage, RaftTiming, Role } from './types.ts';

export interface PendingRead {
  readonly id: number;
  /** The commit index at the time of the read request. */
  readonly index: LogIndex;
  /**
   * The leader's Append counter when the read was requested. Only replies to later Appends confirm
   * the read.
   */
  readonly round: number;
}

export interface Transfer {
  readonly target: MemberId;
  readonly deadline: number;
  /** Whether TimeoutNow has been sent to the target. */
  timeoutNowSent: boolean;
}

export interface LeaderState {
  readonly role: 'leader';
  readonly since: number;
  readonly noopIndex: LogIndex;
  /** The sequence number of the `persist` effect that stores a renewed term, or 0. */
  termSequence: number;
  readonly progress: Map<MemberId, Progress>;
  /** A counter that increases with every Append of this term. */
  round: number;
  heartbeatAt: number;
  reads: PendingRead[];
  /** The value of `round` when Appends were last sent to confirm reads. */
  readRound: number;
  /** Whether to send an Append to every voter in this step, even if it is empty. */
  askVoters: boolean;
  transfer: Transfer | undefined;
  /**
   * When a leadership transfer last timed out. The transfer's target may have been elected anyway,
   * so Appends sent before this time do not count towards `mayPlan`.
   */
  transferEndedAt: number;
  uncommittedBytes: number;
}

export interface Campaign {
  readonly role: 'preCandidate' | 'candidate';
  readonly ballots: Map<MemberId, boolean>;
  /**
   * The sequence number of the `persist` effect that stores this node's own vote. The vote counts
   * only once that write is synced. 0 means that the vote already counts.
   */
  readonly voteSequence: number;
  /**
   * A preCandidate's previous election, if it is still undecided. Late votes for that election
   * continue to count. Otherwise no election could succeed when replies take longer than the retry
   * delay.
   */
  readonly candidacy: Campaign | undefined;
}

export type RoleState = { readonly role: 'follower' } | Campaign | LeaderState;

export type PreVote = Extract<RaftMessage, { readonly type: 'preVote' }>;

const FOLLOWER: RoleState = { role: 'follower' };

export class Core {
  readonly self: MemberId;
  readonly timing: RaftTiming;
  readonly random: () => number;
  readonly log: RaftLog;
  readonly outbox: Outbox;
  readonly mutants: Mutants<RaftMutant>;
  now: number;
  term: Term;
  votedFor: MemberId | '';
  state: RoleState = FOLLOWER;
  leader: MemberId | '' = '';
  commitIndex: LogIndex;
  /** The commit index of an earlier process. Entries are applied only up to `commitIndex`. */
  committedEarlier: LogIndex = 0;
  /** The last leader whose log has contradicted a committed entry. */
  refusedLeader: { readonly member: MemberId; readonly term: Term } | undefined;
  readonly skippedTermsMax: number;
  /** When this node last led or followed a leader. Unlike `leaderContactAt`, it is never reset. */
  hadLeaderAt: number;
  /** When the last valid message from `leader` arrived. */
  leaderContactAt = -Infinity;
  /**
   * When the next election starts unless the timer is reset. Infinity for members that never
   * campaign.
   */
  electionAt: number;
  /**
   * When the leader's process was found to be gone (rule 8 in src/core/raft/README.md). Reset to
   * -Infinity on contact with any leader.
   */
  lostLeaderAt = -Infinity;
  /** The election timeout that rules 3, 4 and 11 use. It is at least `timing.electionMs`. */
  patienceMs: number;
  /** After `stepDown`, this node does not campaign before this time. */
  heldUntil = -Infinity;
  /** The state of each peer whose connection is not up. */
  readonly links = new Map<MemberId, LinkState>();
  /**
   * PreVote requests whose senders report that the leader is gone. This node answers them after
   * redialling the leader.
   */
  readonly heldPreVotes = new Map<MemberId, PreVote>();

  constructor(init: RaftInit) {
    this.self = init.self;
    this.timing = init.timing;
    this.patienceMs = init.timing.electionMs;
    this.random = init.random;
    this.mutants = init.mutants ?? new Set();
    this.now = init.now;
    this.log = new RaftLog(init.snapshot, init.entries, init.tailEntriesMax);
    this.outbox = new Outbox(this.log.lastIndex, this.mutants);
    this.term = init.hard.term;
    this.votedFor = init.hard.votedFor;
    this.commitIndex = init.snapshot.index;
    this.skippedTermsMax = init.skippedTermsMax ?? 0;
    this.hadLeaderAt = init.isNewLog === true ? init.now : -Infinity;
    // No leader can be elected without the only voter, so none may lack an entry of its log.
    if (this.soleVoter) this.committedEarlier = this.log.lastIndex;
    // The log can be ahead of the stored term if a snapshot was synced before the term was. This
    // node cannot have voted in the newer term, so adopt it without a vote.
    if (this.log.lastTerm > this.term) this.setHard(this.log.lastTerm, '');
    this.electionAt = this.soleVoter ? this.now : this.now + this.electionTimeout();
  }

  get role(): Role {
    return this.state.role;
  }

  /** The last entry that is known to be committed. This member never gives it up. */
  get keptIndex(): LogIndex {
    return Math.max(this.commitIndex, this.committedEarlier);
  }

  /**
   * The latest configuration in the log. It takes effect when it is appended, even if it is not
   * committed.
   */
  get config(): Config {
    return this.log.config;
  }

  /**
   * Returns a random delay of one to two election timeouts. It is used when there is no leader to
   * determine the order of campaigns (see `turnAfter`).
   */
  electionTimeout(): number {
    return this.timing.electionMs * (1 + this.random());
  }

  /**
   * Returns how long a follower waits for a message from its leader before it campaigns (rule 11 in
   * src/core/raft/README.md). Waiting longer would be pointless: by then, a leader without a quorum
   * has stepped down on its own (rule 4).
   */
  silenceTimeout(): number {
    if (!isVoter(this.config, this.self) || mutant(this, 'no-turns')) return this.electionTimeout();
    return this.patienceMs + this.timing.heartbeatMs + this.turnAfter(this.leader);
  }

  /**
   * Returns this member's campaign delay in ms. Voters campaign one after another in configuration
   * order, starting with the voter after `leader` (rule 11 in src/core/raft/README.md).
   */
  turnAfter(leader: MemberId | ''): number {
    const voters: readonly string[] = votersOf(this.config);
    const between = voters.indexOf(this.self) - voters.indexOf(leader) - 1;
    return (
      (between < 0 ? between + voters.length : between) * TURN_MS + this.random() * TURN_SPREAD_MS
    );
  }

  /**
   * Returns the random delay before retrying a failed election (rule 7 in src/core/raft/README.md).
   */
  retryDelay(): number {
    if (mutant(this, 'full-timeout-retry')) return this.electionTimeout();
    return RETRY_MIN_MS + this.random() * (RETRY_MAX_MS - RETRY_MIN_MS);
  }

  /**
   * Whether the leader's process was found to be gone within the last election timeout. If so, this
   * node may campaign without the usual wait (rule 8 in src/core/raft/README.md).
   */
  get lostLeaderFresh(): boolean {
    return this.now - this.lostLeaderAt < this.timing.electionMs;
  }

  /**
   * Whether this node is the leader or has received a message from the leader within one election
   * timeout.
   */
  hasLiveLeader(now: number): boolean {
    if (this.state.role === 'leader') return true;
    if (this.leader === '') return false;
    if (this.leader === this.self) return mutant(this, 'remember-leadership') === true;
    return now - this.leaderContactAt < this.patienceMs;
  }

  /**
   * Whether this node is the only voter. It then campaigns immediately, because no other node can
   * lead.
   */
  get soleVoter(): boolean {
    const { voters, outgoing } = this.config;
    return voters.length === 1 && outgoing.length === 0 && voters[0] === this.self;
  }

  /**
   * Whether to ignore a member's messages because this node has committed the configuration that
   * evicts it.
   */
  refuses(member: MemberId): boolean {
    return (
      isRemoved(this.log.configAt(this.commitIndex), member) && !mutant(this, 'removed-accepted')
    );
  }

  /**
   * Whether this node may campaign, which requires being a voter in its own latest configuration
   * (rule 9 in src/core/raft/README.md).
   */
  get mayCampaign(): boolean {
    return (
      isVoter(this.config, this.self) ||
      (this.config.voters.length > 0 && mutant(this, 'nonvoter-campaigns') === true)
    );
  }

  setHard(term: Term, votedFor: MemberId | ''): void {
    assert(term >= this.term, `term decreased from ${this.term} to ${term}`);
    this.term = term;
    this.votedFor = votedFor;
    this.outbox.hard({ term, votedFor });
  }

  /**
   * Makes this node a follower of `leader`, or of no leader if `leader` is ''. A former leader
   * stops counting itself as the leader (rule 5 in src/core/raft/README.md).
   */
  becomeFollower(term: Term, leader: MemberId | ''): void {
    const wasLeader = this.state.role === 'leader';
    if (wasLeader || leader !== '') this.hadLeaderAt = this.now;
    if (this.state.role === 'leader') {
      for (const read of this.state.reads) this.outbox.note({ type: 'readFailed', id: read.id });
    }
    if (term > this.term) this.setHard(term, '');
    this.state = FOLLOWER;
    this.leader =
      leader === '' && wasLeader && mutant(this, 'remember-leadership') ? this.self : leader;
    if (leader === '') this.leaderContactAt = -Infinity;
  }

  setCommit(index: LogIndex): void {
    assert(
      index > this.commitIndex && index <= this.log.lastIndex,
      `commit ${index} outside (${this.commitIndex}, ${this.log.lastIndex}]`,
    );
    this.commitIndex = index;
    this.outbox.note({ type: 'commit', index });
  }

  setLink(peer: MemberId, state: LinkState): void {
    this.links.delete(peer);
    if (state === 'up') return;
    if (this.links.size >= BROKEN_LINKS_MAX) this.links.delete(this.links.keys().next().value!);
    this.links.set(peer, state);
  }
}
