/**
 * The leader's duty to compare the members' states at one log index. It writes nothing to the log,
 * and only reports what it finds. See DESIGN.md in this directory.
 */
import { lastNumber } from '../../core/cell/state/lineage/run-numbers.ts';
import {
  isMemberOf,
  nodeOfMember,
  type LogIndex,
  type MemberId,
  type NodeId,
  type RunNumber,
  type SessionId,
} from '../../core/lib/ids.ts';
import { membersOf } from '../../core/raft/config.ts';
import { formatList } from '../../core/text/list.ts';
import type { ReportedCondition, WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import { baseStalledMs } from '../init.ts';
import type { Duty, Holds, Pause } from '../leader/duties/duty.ts';
import type { Leadership } from '../leader/duties/leadership.ts';
import type { SoftSession } from '../leader/sessions/leader-sessions.ts';
import { CONDITION_TEXT_LENGTH_MAX } from '../limits.ts';
import type { Replica } from '../member/replica.ts';
import { verdictOn, type MemberDigest, type Verdict } from './verdict.ts';

/** The leader checks this rarely whether a comparison is due: every 30 s in the default profile. */
const QUORUM_TIMEOUTS_PER_CHECK = 2;
/** A changing log is compared once in this many checks: every 10 minutes in the default profile. */
const CHECKS_PER_COMPARISON = 20;
/** A comparison waits while live runs have this many modules, because it pauses their progress. */
const BUSY_MODULES_MIN = 1000;
/** It also waits after this many entries and jobs since the last check, which are a burst. */
const BUSY_NUMBERS_MIN = 1000;

/** One request for digests, and its answers. */
interface Round {
  readonly index: LogIndex;
  /** The sessions of the members that were asked. A member that restarts gets a new session. */
  readonly sessions: ReadonlySet<SessionId>;
  readonly answers: Map<MemberId, MemberDigest>;
}

interface Difference {
  readonly text: string;
  /** The members that have another state. */
  readonly others: readonly MemberId[];
  /** When the difference was first found, in monotonic ms. */
  readonly since: number;
}

export class StateComparison implements Duty {
  readonly holds: Holds = {
    merge: 'The members are about to exchange their states for that of the merge target.',
  };
  readonly #leadership: Leadership;
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #checkMs: number;
  readonly #differences = new Map<MemberId, Difference>();
  #round: Round | undefined;
  /** The number of checks since the last round began, or since this node was elected. */
  #checks = 0;
  /** The number of rounds that were begun since all members last answered. */
  #attempts = 0;
  /** The number of checks for which the due comparison has waited. */
  #postponements = 0;
  /** The last run number at the previous check. */
  #checkedNumber: RunNumber | undefined;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#context = leadership.context;
    this.#replica = leadership.replica;
    const { storage, timing } = leadership.context.init;
    this.#checkMs = storage?.comparisonCheckMs ?? QUORUM_TIMEOUTS_PER_CHECK * baseStalledMs(timing);
  }

  tick(): Pause {
    this.#checks += 1;
    // A member that does not answer must not hide a difference between the others.
    if (this.#round !== undefined && !isComplete(this.#round)) this.#judge(this.#round);
    for (const [member, difference] of this.#differences)
      if (!this.#isCurrent(member, difference)) this.#differences.delete(member);
    const { state } = this.#replica;
    const number = lastNumber(state);
    const isBurst = number - (this.#checkedNumber ?? number) >= BUSY_NUMBERS_MIN;
    this.#checkedNumber = number;
    if (!this.#isDue()) return this.#checkMs;
    const isBusy = isBurst || state.liveModules >= BUSY_MODULES_MIN;
    if (!isBusy || this.#postponements >= CHECKS_PER_COMPARISON) return this.#requestDigests();
    this.#postponements += 1;
    return this.#checkMs;
  }

  receive(from: NodeId, answer: Extract<WorkMessage, { type: 'stateDigest' }>): void {
    const round = this.#round;
    if (answer.cell !== this.#replica.cell || answer.index !== round?.index) return;
    if (!isMemberOf(answer.member, from)) return;
    round.answers.set(answer.member, answer);
    if (!isComplete(round)) return;
    this.#attempts = 0;
    this.#judge(round);
  }

  /** Returns the condition `state-differs` of each member that has it. */
  conditions(): ReportedCondition[] {
    return [...this.#differences]
      .filter(([member, difference]) => this.#isCurrent(member, difference))
      .map(([member, { text, since }]) => ({
        node: nodeOfMember(member),
        code: 'state-differs',
        text,
        forMs: Math.round(this.#context.now() - since),
      }));
  }

  /** Whether both sides of a difference are still members. A node with a new log is a new member. */
  #isCurrent(member: MemberId, { others }: Difference): boolean {
    const members = new Set(membersOf(this.#replica.config));
    return members.has(member) && others.some((other) => members.has(other));
  }

  #isDue(): boolean {
    const members = this.#reachableMembers();
    if (members.length < 2) return false;
    const last = this.#round;
    // The first check follows the election at once, when the cell has more urgent work.
    if (last === undefined) return this.#checks > 1;
    if (members.some(({ id }) => !last.sessions.has(id))) return true;
    if (!isComplete(last))
      return this.#checks >= Math.min(2 ** (this.#attempts - 1), CHECKS_PER_COMPARISON);
    return this.#checks >= CHECKS_PER_COMPARISON && this.#replica.raft.lastIndex > last.index;
  }

  #reachableMembers(): SoftSession[] {
    return membersOf(this.#replica.config).flatMap((member) => {
      const session = this.#leadership.sessions.ofNode(nodeOfMember(member));
      return session?.member === member && this.#context.isConnected(session.node) ? [session] : [];
    });
  }

  /**
   * Requests the digests at an index that lies far enough ahead for the request to arrive first. If
   * the log slows down before it gets there, a nearer index replaces it. The distance at least
   * halves each time, and no member captures its state for an index that it does not reach.
   */
  *#requestDigests(): Flow<number> {
    const { raft, cell } = this.#replica;
    this.#checks = 0;
    this.#postponements = 0;
    this.#attempts += 1;
    yield* this.#letMembersCatchUp();
    let index = Infinity;
    while (raft.lastIndex < index) {
      const before = raft.lastIndex;
      yield* wait((done) => this.#context.after(this.#context.timing.electionMs, done));
      if (raft.lastIndex >= index) break;
      index = raft.lastIndex + Math.floor((raft.lastIndex - before) / 2);
      const members = this.#reachableMembers();
      this.#round = { index, sessions: new Set(members.map(({ id }) => id)), answers: new Map() };
      for (const { node } of members)
        this.#context.sendWork(node, { type: 'askDigest', cell, index });
    }
    return this.#checkMs;
  }

  /** A request makes a member encode its changed runs, even if it never reaches the index. */
  *#letMembersCatchUp(): Flow {
    const { cell, preparer } = this.#replica;
    for (const { node } of this.#reachableMembers())
      this.#context.sendWork(node, { type: 'askDigest', cell, index: Number.MAX_SAFE_INTEGER });
    yield* wait((done) => preparer.catchUp(done));
  }

  /** Records the verdicts. A member that could not be compared keeps its earlier one. */
  #judge(round: Round): void {
    const { index } = round;
    const answers = [...round.answers.values()];
    for (const answer of answers) {
      const verdict = verdictOn(answer, answers);
      if (verdict.type === 'agrees') this.#differences.delete(answer.member);
      else if (verdict.type !== 'unknown') this.#report(answer.member, verdict, index);
    }
    if (!isComplete(round)) return;
    const message = `compared the states of ${answers.length} members at log entry ${index}`;
    this.#context.note('debug', 'states-compared', message, { index, members: answers.length });
  }

  #report(member: MemberId, verdict: Extract<Verdict, { others: unknown }>, index: LogIndex): void {
    const { type, others } = verdict;
    const nameOf = (one: MemberId): string => this.#context.nameOf(nodeOfMember(one));
    const names = formatList(others.map(nameOf).sort());
    const blame = type === 'outvoted' ? 'which agree' : 'and no majority shows which is right';
    const text = `its copy of the cluster's state at log entry ${index} differs from that of ${names}, ${blame}; see \`skein log set-aside --help\``;
    const known = this.#differences.get(member);
    const difference = {
      text: text.slice(0, CONDITION_TEXT_LENGTH_MAX).toWellFormed(),
      others,
      since: known?.since ?? this.#context.now(),
    };
    if (!this.#isCurrent(member, difference)) return;
    this.#differences.set(member, difference);
    if (known !== undefined) return;
    const node = nodeOfMember(member);
    this.#context.note('error', 'state-differs', `${nameOf(member)}: ${text}`, { node, index });
  }
}

function isComplete({ sessions, answers }: Round): boolean {
  return answers.size >= sessions.size;
}
