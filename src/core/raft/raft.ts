/**
 * The Raft state machine of one member of one cell. It has no clock, disk or network: all input
 * goes through `step`, which returns the effects to perform. See src/core/raft/README.md and
 * src/core/raft/DESIGN.md.
 */
import { assert, unreachable } from '../lib/assert.ts';
import type { LogIndex, MemberId, Term } from '../lib/ids.ts';
import { isJoint } from './config.ts';
import {
  adoptTerm,
  electionDue,
  settleElection,
  onLink,
  onPatience,
  onPreVote,
  onPreVoteReply,
  onResume,
  onStepDown,
  onTimeoutNow,
  onVote,
  onVoteReply,
} from './election.ts';
import { contradicts, onAppend, onSnapshotArrived } from './follower.ts';
import {
  appendEntries,
  becomeLeader,
  dropRemovedMembers,
  maybeCommit,
  maybeFinishJoint,
  onRenewTerm,
} from './leader.ts';
import { checkQuorum, idleHeartbeatMs, mayPlan } from './leader-lease.ts';
import { ENTRY_BYTES_MAX, UNCOMMITTED_BYTES_MAX } from './limits.ts';
import { onProposeConfig } from './membership.ts';
import { onReadIndex, settleReads } from './read-index.ts';
import { neededBy, onAppendReply, replicate } from './replication.ts';
import { Core } from './state.ts';
import { expireTransfer, maybeSendTimeoutNow, onTransfer } from './transfer.ts';
import type {
  Config,
  Entry,
  FollowerProgress,
  RaftEffect,
  RaftInit,
  RaftInput,
  RaftLoad,
  RaftMessage,
  Role,
  SnapshotMeta,
} from './types.ts';

export class Raft {
  readonly #core: Core;

  /** Starts as a follower with the state read from disk. */
  constructor(init: RaftInit) {
    this.#core = new Core(init);
  }

  /**
   * Processes one input and returns its effects: `role` first, then at most one `persist`, then
   * `send` effects, then the rest in order. Input from peers never throws. A contract violation by
   * the caller, such as a gap in sequence numbers or in the log, fails an assertion.
   */
  step(input: RaftInput): RaftEffect[] {
    const core = this.#core;
    const { role, term, leader } = core;
    core.now = Math.max(core.now, input.now);
    const heartbeat = this.#handle(input);
    this.#settle(heartbeat);
    const changed = core.role !== role || core.term !== term || core.leader !== leader;
    return core.outbox.flush(
      changed ? { type: 'role', role: core.role, term: core.term, leader: core.leader } : undefined,
    );
  }

  get self(): MemberId {
    return this.#core.self;
  }

  get role(): Role {
    return this.#core.role;
  }

  get term(): Term {
    return this.#core.term;
  }

  get votedFor(): MemberId | '' {
    return this.#core.votedFor;
  }

  /**
   * The last known leader of this term, possibly this node, or '' if none is known. It may be dead;
   * see `hasLiveLeader`.
   */
  get leader(): MemberId | '' {
    return this.#core.leader;
  }

  get commitIndex(): LogIndex {
    return this.#core.commitIndex;
  }

  /** The last entry that this process or an earlier one knows to be committed. */
  get keptIndex(): LogIndex {
    return this.#core.keptIndex;
  }

  /** Whether a log that ends like this snapshot must lack an entry that is committed here. */
  isContradictedBy({ index, term }: SnapshotMeta): boolean {
    return contradicts(this.#core, index, term);
  }

  /** The oldest entry that has not been compacted. */
  get firstIndex(): LogIndex {
    return this.#core.log.firstIndex;
  }

  get lastIndex(): LogIndex {
    return this.#core.log.lastIndex;
  }

  get lastTerm(): Term {
    return this.#core.log.lastTerm;
  }

  /** The newest installed snapshot. */
  get snapshot(): SnapshotMeta {
    return this.#core.log.snapshot;
  }

  /** The latest configuration in the log. It is in effect even if it is not committed yet. */
  get config(): Config {
    return this.#core.config;
  }

  get configIndex(): LogIndex {
    return this.#core.log.configIndex;
  }

  get committedConfig(): Config {
    return this.#core.log.configAt(this.#core.commitIndex);
  }

  /** Returns the configuration in effect at a committed index at or after the newest snapshot. */
  configAt(index: LogIndex): Config {
    return this.#core.log.configAt(index);
  }

  /**
   * Whether a membership change is in progress, meaning that the configuration is uncommitted or
   * joint.
   */
  get configChangePending(): boolean {
    return isJoint(this.#core.config) || this.#core.log.configIndex > this.#core.commitIndex;
  }

  /** The last index of the current log that is synced to disk. */
  get persistedIndex(): LogIndex {
    return this.#core.outbox.durableIndex;
  }

  /** The target of the leadership transfer in progress, or '' if there is none. */
  get transferTarget(): MemberId | '' {
    return this.#core.state.role === 'leader' ? (this.#core.state.transfer?.target ?? '') : '';
  }

  /** The election timeout in effect. See the input `patience`. */
  get patienceMs(): number {
    return this.#core.patienceMs;
  }

  /**
   * Monotonic ms at which the next `tick` is needed, or Infinity if only messages can change the
   * state.
   */
  get nextTickAt(): number {
    return this.#core.state.role === 'leader'
      ? this.#core.state.heartbeatAt
      : this.#core.electionAt;
  }

  /**
   * Returns the entry at `index`, or undefined if it does not exist yet or has been compacted. A
   * limited number of entries from before the snapshot remain available.
   */
  entry(index: LogIndex): Entry | undefined {
    return this.#core.log.entry(index);
  }

  /** Returns the entries from `from` to `to` inclusive that are still in the log. */
  entries(from: LogIndex, to: LogIndex): Entry[] {
    return this.#core.log.slice(from, to);
  }

  /** Returns the last entry up to `upTo` whose term is not later than `term`. */
  lastWithTermAtMost(upTo: LogIndex, term: Term): LogIndex {
    return this.#core.log.lastWithTermAtMost(upTo, term);
  }

  termAt(index: LogIndex): Term | undefined {
    return this.#core.log.termAt(index);
  }

  /**
   * Whether this node is a leader in recent contact with a quorum, so that claims planned now are
   * likely to commit. This is advisory only.
   */
  mayPlan(now: number): boolean {
    return mayPlan(this.#core, now);
  }

  /**
   * Whether this node is the leader or has received a message from the leader within one election
   * timeout.
   */
  hasLiveLeader(now: number): boolean {
    return this.#core.hasLiveLeader(now);
  }

  /**
   * The current sizes of the queues and maps that `limits.ts` bounds. Only invariant checks use
   * this.
   */
  get load(): RaftLoad {
    const { state, log, heldPreVotes, links } = this.#core;
    const leading = state.role === 'leader' ? state : undefined;
    let inflightAppends = 0;
    let inflightBytes = 0;
    for (const progress of leading?.progress.values() ?? []) {
      inflightAppends = Math.max(inflightAppends, progress.inflightAppends);
      inflightBytes = Math.max(inflightBytes, progress.inflightBytes);
    }
    return {
      uncommittedBytes: leading?.uncommittedBytes ?? 0,
      inflightAppends,
      inflightBytes,
      reads: leading?.reads.length ?? 0,
      heldPreVotes: heldPreVotes.size,
      brokenLinks: links.size,
      tailEntries: log.snapshot.index - log.firstIndex + 1,
    };
  }

  /**
   * Returns the progress of each follower and standby, or an empty list if this node is not the
   * leader.
   */
  progress(): FollowerProgress[] {
    const { state } = this.#core;
    return state.role === 'leader'
      ? [...state.progress.values()]
          .filter((progress) => progress.leaves === undefined)
          .map((progress) => progress.view())
      : [];
  }

  /**
   * Dispatches one input.
   * @returns whether a heartbeat is due.
   */
  #handle(input: RaftInput): boolean {
    const core = this.#core;
    switch (input.type) {
      case 'tick':
        return this.#tick(input.idle === true);
      case 'message':
        if (input.from !== core.self && !core.refuses(input.from))
          this.#receive(input.from, input.message);
        return false;
      case 'propose':
        this.#propose(input.commands);
        return false;
      case 'proposeConfig':
        onProposeConfig(core, input);
        return false;
      case 'persisted':
        this.#persisted(input.sequence);
        return false;
      case 'readIndex':
        onReadIndex(core, input.id);
        return false;
      case 'transfer':
        onTransfer(core, input.target);
        return false;
      case 'link':
        onLink(core, input.peer, input.state);
        return false;
      case 'compacted':
        if (input.meta.index > core.log.snapshot.index)
          core.log.compact(
            input.meta,
            core.state.role === 'leader' ? neededBy(core, core.state) : undefined,
          );
        return false;
      case 'snapshotArrived':
        if (!core.refuses(input.from)) onSnapshotArrived(core, input.from, input.term, input.meta);
        return false;
      case 'stepDown':
        onStepDown(core);
        return false;
      case 'patience':
        onPatience(core, input.ms);
        return false;
      case 'resume':
        onResume(core);
        return false;
      case 'renewTerm':
        onRenewTerm(core, input.command);
        return false;
      case 'committedEarlier':
        assert(input.index <= core.log.lastIndex, `entry ${input.index} is not in this log`);
        core.committedEarlier = Math.max(core.committedEarlier, input.index);
        return false;
      default:
        return unreachable(input);
    }
  }

  #tick(idle: boolean): boolean {
    const core = this.#core;
    electionDue(core);
    checkQuorum(core);
    const { state } = core;
    if (state.role !== 'leader') return false;
    expireTransfer(core, state);
    dropRemovedMembers(core, state);
    if (core.now < state.heartbeatAt) return false;
    state.heartbeatAt = core.now + (idle ? idleHeartbeatMs(core, state) : core.timing.heartbeatMs);
    return true;
  }

  #receive(from: MemberId, message: RaftMessage): void {
    const core = this.#core;
    switch (message.type) {
      case 'preVote':
        return onPreVote(core, from, message);
      case 'preVoteReply':
        return onPreVoteReply(core, from, message);
      case 'vote':
        return onVote(core, from, message);
      case 'voteReply':
        return onVoteReply(core, from, message);
      case 'append':
        return onAppend(core, from, message);
      case 'appendReply':
        if (message.term > core.term) adoptTerm(core, message.term);
        else if (message.term === core.term && core.state.role === 'leader')
          onAppendReply(core, core.state, from, message);
        return undefined;
      case 'timeoutNow':
        return onTimeoutNow(core, from, message);
      default:
        return unreachable(message);
    }
  }

  #propose(commands: readonly Uint8Array[]): void {
    const core = this.#core;
    const { state } = core;
    const reason =
      state.role !== 'leader'
        ? 'not leader'
        : state.transfer !== undefined
          ? 'leadership is being transferred'
          : state.uncommittedBytes >= UNCOMMITTED_BYTES_MAX
            ? 'too many uncommitted entries'
            : commands.some((command) => command.length > ENTRY_BYTES_MAX)
              ? `a command exceeds ${ENTRY_BYTES_MAX} bytes`
              : commands.length === 0
                ? 'nothing to propose'
                : undefined;
    if (reason !== undefined || state.role !== 'leader') {
      core.outbox.note({ type: 'refused', reason: reason ?? 'not leader' });
      return;
    }
    const first = core.log.lastIndex + 1;
    appendEntries(core, state, 'command', commands);
    core.outbox.note({ type: 'appended', first, count: commands.length, term: core.term });
  }

  #persisted(sequence: number): void {
    const core = this.#core;
    core.outbox.persisted(sequence);
    const { state } = core;
    // Restart the election timer once the vote is synced, so that a slow disk does not use up the
    // time that other voters have to reply.
    if (state.role === 'candidate' && sequence >= state.voteSequence && state.ballots.size === 1)
      core.electionAt = Math.max(core.electionAt, core.now + core.retryDelay());
  }

  /** Runs the follow-up work common to all inputs, in a fixed order. */
  #settle(heartbeat: boolean): void {
    const core = this.#core;
    if (settleElection(core)) becomeLeader(core);
    const { state } = core;
    if (state.role !== 'leader') return;
    maybeCommit(core, state);
    maybeFinishJoint(core, state);
    settleReads(core, state);
    replicate(core, state, heartbeat);
    maybeSendTimeoutNow(core, state, heartbeat);
  }
}
