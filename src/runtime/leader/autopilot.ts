/**
 * Manages the Raft configuration on the leader. It collects the state of the members and lets the
 * pure rules in src/core/raft/autopilot.ts decide the next change.
 */
import { isUnlisted } from '../../core/cell/rules/joined-nodes.ts';
import type { MemberId, NodeId } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import {
  isCaughtUp,
  nextMembershipStep,
  type AutopilotInput,
  type AutopilotMember,
} from '../../core/raft/autopilot.ts';
import { sizeText } from '../../core/text/size.ts';
import type { ReportedCondition } from '../../protocol/messages.ts';
import { OLDER_STATE_SHOWN_MS } from '../limits.ts';
import { CellLevel } from './cell-level.ts';
import type { NodeContext } from '../context.ts';
import type { KnownNode } from '../cluster/beacons.ts';
import { isRoaming } from '../cluster/roaming.ts';
import type { SoftSession } from './sessions/leader-sessions.ts';
import type { Leader } from './leader.ts';
import type { HealthyVoter, MemoryHandover } from '../member/memory-handover.ts';
import type { Replica } from '../member/replica.ts';
import type { ConditionCode } from '../node-conditions.ts';
import { isResting } from '../../core/cell/tables/sleepers.ts';
import { mutant } from '../../core/lib/mutants.ts';

const INTERVAL_MS = 250;
/**
 * The minimum time that a node leads before it transfers leadership for being slow. Otherwise
 * leadership would keep moving when all nodes are slow.
 */
const OFFICE_MS_MIN = 30_000;
/** A node that reports one of these conditions would be a poor leader. */
const UNFIT_TO_LEAD: ReadonlySet<string> = new Set<ConditionCode>([
  'disk-stalled',
  'disk-full',
  'exhausted',
  'clock-differs',
  'key-unconfirmed',
]);

export interface AutopilotHooks {
  knownNode(node: NodeId): KnownNode | undefined;
  /** Checks immediately whether the process was suspended, and makes this node step down if so. */
  checkSuspended(): void;
}

export class Autopilot {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #leader: Leader;
  readonly #hooks: AutopilotHooks;
  readonly #handover: MemoryHandover;
  readonly #level: CellLevel;
  readonly #leaving = new Set<NodeId>();
  /** The members that Raft has raised an alarm about, and when it first did. */
  readonly #evicted = new Map<MemberId, number>();
  readonly #startedAt: number;
  readonly #timer: { cancel(): void };
  /** When each member last responded, as of this tick. */
  #ackedAt: ReadonlyMap<MemberId, number> = new Map();

  constructor(
    context: NodeContext,
    replica: Replica,
    leader: Leader,
    hooks: AutopilotHooks,
    handover: MemoryHandover,
  ) {
    this.#context = context;
    this.#replica = replica;
    this.#leader = leader;
    this.#hooks = hooks;
    this.#handover = handover;
    this.#level = new CellLevel(context, replica);
    this.#startedAt = context.now();
    this.#timer = context.every(
      () => context.checkIntervalMs(Math.min(INTERVAL_MS, context.timing.electionMs / 2)),
      () => this.#tick(),
    );
  }

  stop(): void {
    this.#timer.cancel();
  }

  /**
   * Evicts a member whose disk appears to be rolled back or cloned, because its copy of the log can
   * no longer be trusted.
   */
  alarm(member: MemberId, reason: string): void {
    if (!this.#evicted.has(member)) this.#evicted.set(member, this.#context.now());
    const name = this.#context.nameOf(nodeOfMember(member));
    this.#context.note(
      'error',
      'member-evicted',
      `removing ${name} from the Raft configuration: ${this.#withNames(reason)}`,
      {
        member,
        reason,
      },
    );
  }

  /** Names the nodes that were evicted recently, for `skein status`. */
  conditions(): ReportedCondition[] {
    const now = this.#context.now();
    return [...this.#evicted].flatMap(([member, at]) => {
      if (now - at > OLDER_STATE_SHOWN_MS) return [];
      const node = nodeOfMember(member);
      const text =
        'this node came back from an older state; the others have kept all runs, and give it a new copy';
      return { node, code: 'older-state', text, forMs: Math.round(now - at) };
    });
  }

  /** Transfers leadership to an up-to-date voter, because this node is too slow. */
  handOver(): void {
    const now = this.#context.now();
    const { raft } = this.#replica;
    if (now - this.#startedAt < OFFICE_MS_MIN || raft.configChangePending) return;
    const able = raft
      .progress()
      .filter(
        ({ member, lastAckedSentAt }) =>
          raft.config.voters.includes(member) &&
          !this.#evicted.has(member) &&
          now - lastAckedSentAt < this.#context.timing.electionMs,
      );
    const [best] = able.sort((a, b) => b.matchIndex - a.matchIndex);
    if (best === undefined) return;
    this.#context.note(
      'warn',
      'leader-lagging',
      `this node has been overloaded for several seconds; transferring leadership to ${this.#context.nameOf(nodeOfMember(best.member))}`,
      { target: best.member },
    );
    this.#replica.transfer(best.member);
  }

  /**
   * Advances a node's departure. Returns true once it is out of the configuration and its session
   * has ended.
   */
  release(node: NodeId): boolean {
    const { sessions } = this.#leader;
    const session = sessions.ofNode(node);
    if (session !== undefined) session.leaving = true;
    if (!this.#leaving.has(node)) {
      this.#leaving.add(node);
      this.#tick();
    }
    if (this.#replica.raft.configChangePending) return false;
    if (this.isClosing()) return this.#releaseAll(node);
    if ([...this.#configured()].some((member) => nodeOfMember(member) === node)) return false;
    // Ending the session requeues the node's remaining claims. Otherwise they would count as lost.
    this.#leader.endSession(node);
    return session === undefined;
  }

  /**
   * Whether the whole cluster is shutting down. The Raft configuration is not changed during such a
   * shutdown.
   */
  isClosing(): boolean {
    for (const session of this.#leader.sessions.all())
      if (this.#isPresent(session) && !session.leaving && !this.#leaves(session.node)) return false;
    return true;
  }

  /**
   * Whether a session counts during a shutdown. A roaming node that keeps running does not, because
   * it is not given the vote.
   */
  #isPresent({ node, downSince }: SoftSession): boolean {
    if (downSince !== undefined) return false;
    return !this.#roams(node) || this.#roams(this.#context.self) || this.#leaves(node);
  }

  #roams(node: NodeId): boolean {
    const { init, self } = this.#context;
    if (mutant(init, 'roaming-votes')) return false;
    if (node === self) return init.roaming === true;
    return isRoaming(this.#replica.state, node, this.#hooks.knownNode(node));
  }

  /**
   * Returns whether `node` may leave during a shutdown of the whole cluster. All nodes stay until
   * the last one has finished its work, because recording results needs a quorum. Then all sessions
   * end. The leader leaves last, because it must answer the other nodes' leave requests.
   */
  #releaseAll(node: NodeId): boolean {
    const { self, ports } = this.#context;
    const present = [...this.#leader.sessions.all()].filter((session) => this.#isPresent(session));
    if (present.some((session) => !session.leaving)) return false;
    for (const session of present) this.#leader.endSession(session.node);
    if (present.length > 0) return false;
    if (node !== self) return true;
    for (const other of this.#leaving)
      if (other !== self && ports.transport.isConnected(other)) return false;
    return true;
  }

  /**
   * Whether a node wants to leave, according to its leave request or its beacon. The beacon is
   * needed because a newly elected leader has not received the request yet.
   */
  #leaves(node: NodeId): boolean {
    return this.#leaving.has(node) || this.#hooks.knownNode(node)?.beacon.stopping === true;
  }

  #tick(): void {
    const { raft } = this.#replica;
    // Check for a system suspend first, because it makes old responses look recent.
    this.#hooks.checkSuspended();
    if (!this.#replica.mayPlan()) return;
    // During a cluster shutdown, start no configuration change. A change in progress is still
    // completed, or the remaining members might be unable to elect a leader.
    if (this.isClosing() && raft.config.outgoing.length === 0) return;
    if (raft.configChangePending && raft.config.outgoing.length === 0) return;
    if (this.#level.look(this.#configured())) return;
    const now = this.#context.now();
    this.#welcomeBack();
    const { electionMs, voterDeadMs, memberForgottenMs } = this.#context.timing;
    const progress = raft.progress();
    this.#ackedAt = new Map(
      progress.map(({ member, lastAckedSentAt }) => [member, lastAckedSentAt]),
    );
    const members = this.#members(now);
    const input: AutopilotInput = {
      self: this.#replica.self,
      config: raft.config,
      lastIndex: raft.lastIndex,
      progress,
      members,
      deadMs: this.#dead(now),
      leaving: this.#leavingMembers(members),
      alarmed: new Set(this.#evicted.keys()),
      preferred: mutant(this.#context.init, 'vote-not-returned')
        ? ''
        : this.#replica.state.lineage.earlierLeader,
      now,
      options: { electionMs, voterDeadMs, memberForgottenMs },
    };
    const decision = nextMembershipStep(input);
    if (decision === undefined) return this.#handOverForMemory(input);
    const why = this.#withNames(decision.why, members);
    this.#context.note('info', 'membership', why, { ...decision });
    if (decision.type === 'transfer') this.#replica.transfer(decision.target);
    else this.#replica.changeConfig(decision.voters, decision.standbys, decision.removed);
  }

  /** Transfers leadership to a voter with much more memory, if this node has no slots. */
  #handOverForMemory(input: AutopilotInput): void {
    const { capabilities } = this.#context;
    const { raft, state } = this.#replica;
    if (raft.configChangePending || state.lineage.mergingInto !== '' || state.closedFor !== '')
      return;
    const target = this.#handover.attempt(capabilities, this.#healthyVoters(input), input.now);
    if (target === undefined) return;
    this.#context.note(
      'info',
      'leader-small',
      `this node has no slots and ${sizeText(capabilities.memory)} of memory; transferring leadership to ${this.#context.nameOf(target.node)}, which has ${sizeText(target.memory)}`,
      { target: target.member },
    );
    this.#replica.transfer(target.member);
  }

  #healthyVoters(input: AutopilotInput): (HealthyVoter & { readonly member: MemberId })[] {
    const { self, config, leaving, members, progress, now, options } = input;
    return members.flatMap(({ member, node, alive, voteAllowed, roaming }) => {
      if (member === self || !config.voters.includes(member)) return [];
      if (!alive || !voteAllowed || roaming === true || leaving.has(member)) return [];
      const known = this.#hooks.knownNode(node);
      // A node that has just started may still be replaying its log.
      if (known === undefined || now - known.firstSeenAt < options.voterDeadMs) return [];
      const { beacon } = known;
      if (beacon.troubles.some((one) => one.node === node && UNFIT_TO_LEAD.has(one.code)))
        return [];
      const follower = progress.find((one) => one.member === member);
      return {
        member,
        node,
        memory: beacon.capabilities.memory,
        isCaughtUp: isCaughtUp(follower, input),
      };
    });
  }

  /** Cancels the departure of nodes that have since opened a new session. */
  #welcomeBack(): void {
    for (const node of this.#leaving)
      if (this.#leader.sessions.ofNode(node)?.leaving === false) this.#leaving.delete(node);
  }

  /**
   * Returns the candidates for membership: nodes that have a session and could store the log, plus
   * current members that have no session but respond to Raft messages.
   */
  #members(now: number): AutopilotMember[] {
    const members: AutopilotMember[] = [];
    for (const session of this.#leader.sessions.all()) {
      if (session.member === '' || this.#evicted.has(session.member)) continue;
      const beacon = this.#hooks.knownNode(session.node)?.beacon;
      const heardMs = now - Math.max(session.lastHeardAt, this.#ackedAtOf(session.member));
      const sessionMs = now - session.openedAt;
      members.push({
        member: session.member,
        node: session.node,
        alive: session.downSince === undefined && heardMs <= this.#context.timing.sessionTtlMs / 2,
        stableMs: sessionMs,
        voteAllowed: this.#level.isUnderstoodBy(session.node, beacon?.version),
        roaming: this.#roams(session.node),
        uptimeMs: sessionMs,
        flaps: this.#leader.sessions.flaps.get(session.node) ?? 0,
        host: hostOf(beacon?.addresses ?? session.addresses) || session.node,
      });
    }
    const withSession = new Set(members.map(({ node }) => node));
    for (const member of this.#configured()) {
      const node = nodeOfMember(member);
      if (
        withSession.has(node) ||
        now - this.#ackedAtOf(member) > 2 * this.#context.timing.electionMs
      )
        continue;
      members.push({
        member,
        node,
        alive: true,
        stableMs: 0,
        voteAllowed: this.#level.isUnderstoodBy(node),
        roaming: this.#roams(node),
        uptimeMs: 0,
        flaps: 0,
        host: node,
      });
    }
    return members;
  }

  /** Replaces the member IDs in a log line with node names. */
  #withNames(text: string, candidates: readonly AutopilotMember[] = []): string {
    const { removed } = this.#replica.config;
    const members = [...this.#configured(), ...removed, ...candidates.map(({ member }) => member)];
    return members.reduce(
      (named, member) => named.replaceAll(member, () => this.#context.nameOf(nodeOfMember(member))),
      text,
    );
  }

  #configured(): Set<MemberId> {
    const { voters, outgoing, standbys } = this.#replica.config;
    return new Set([...voters, ...outgoing, ...standbys]);
  }

  #ackedAtOf(member: MemberId): number {
    return this.#ackedAt.get(member) ?? -Infinity;
  }

  /** Returns how long each unresponsive member of the configuration has been silent. */
  #dead(now: number): Map<MemberId, number> {
    const dead = new Map<MemberId, number>();
    for (const member of this.#configured()) {
      if (member === this.#replica.self) continue;
      const session = this.#leader.sessions.ofNode(nodeOfMember(member));
      // The node has opened a session with a different disk (member ID), so the old member is
      // permanently gone.
      const replaced = session !== undefined && session.member !== '' && session.member !== member;
      const bySession =
        session?.member === member && session.downSince === undefined
          ? session.lastHeardAt
          : -Infinity;
      const heard = Math.max(this.#ackedAtOf(member), bySession, this.#startedAt);
      const isSilent = now - heard > 2 * this.#context.timing.electionMs;
      // Do not keep a place for a node that an operator has removed.
      const isRemoved = isSilent && isUnlisted(this.#replica.state, nodeOfMember(member));
      if (replaced || isRemoved) dead.set(member, Infinity);
      else if (isSilent) dead.set(member, now - heard);
    }
    return dead;
  }

  /**
   * Returns the members that are leaving or going to sleep, including those already removed from the configuration,
   * which must not be added again.
   */
  #leavingMembers(members: readonly AutopilotMember[]): Set<MemberId> {
    const all = [...this.#configured(), ...members.map(({ member }) => member)];
    const goes = (node: NodeId): boolean =>
      this.#leaves(node) ||
      (isResting(this.#replica.state, node) && !mutant(this.#context.init, 'voter-sleeps'));
    return new Set(all.filter((member) => goes(nodeOfMember(member))));
  }
}

/** Returns the host part of the first address; '' if unknown. */
function hostOf(addresses: readonly string[]): string {
  const first = addresses[0];
  return first === undefined ? '' : first.split('/').slice(0, 3).join('/');
}
