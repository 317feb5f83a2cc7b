/**
 * Keeps the `sleepers` table in step with the nodes' keepalives, and answers their requests to
 * sleep by the rules in `src/features/elastic/core/sleep.ts`.
 */
import { isUnlisted } from '../../../core/cell/rules/joined-nodes.ts';
import { absentNodes } from '../../../core/cell/rules/partitions/diverged-cells.ts';
import { sessionFits } from '../../../core/cell/state/scheduling/node-capacity.ts';
import { allSleepers, isResting, sleeperOf } from '../../../core/cell/tables/sleepers.ts';
import { encodeValue } from '../../../core/cell/tables/values.ts';
import type { Demand } from '../core/demands.ts';
import { sleepSteps, type SleepFacts, type SleepNode } from '../core/sleep.ts';
import { nodeOfMember, type NodeId } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { SleepAnswer, Sleeper } from '../../../records/automation/elastic.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { baseStalledMs } from '../../../runtime/init.ts';
import type {
  LeaderSessions,
  SoftSession,
} from '../../../runtime/leader/sessions/leader-sessions.ts';
import type { Replica } from '../../../runtime/member/replica.ts';
import type { RowWriter } from './row-writer.ts';

/**
 * How long a node may take to hand over its files and its vote, in multiples of `baseStalledMs`. It is
 * then refused for as long again, so that other nodes get their turn.
 */
const PREPARE = 20;

export interface SleepKeeperInit {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly sessions: LeaderSessions;
  /**
   * Copies the files that only this node has. Returns true once there is certainly none left.
   * @param since When the node stopped taking work, in monotonic ms.
   */
  readonly handOver: (node: NodeId, since: number) => boolean;
}

export class SleepKeeper {
  readonly #init: SleepKeeperInit;
  readonly #rows: RowWriter;
  readonly #answers = new Map<NodeId, SleepAnswer>();
  /** For each resting node, when this leader first saw it, and the last log index at that time. */
  readonly #resting = new Map<NodeId, { readonly since: number; readonly index: number }>();
  readonly #stuckUntil = new Map<NodeId, number>();

  constructor(init: SleepKeeperInit, rows: RowWriter) {
    this.#init = init;
    this.#rows = rows;
  }

  /** Returns the answer for a keepalive reply. Each decision is sent once. */
  takeAnswer(node: NodeId): SleepAnswer | undefined {
    const answer = this.#answers.get(node);
    this.#answers.delete(node);
    return answer;
  }

  /** Records what the nodes report, and removes the rows that are no longer needed. */
  updateRows(): void {
    const { replica, sessions } = this.#init;
    const { state } = replica;
    for (const session of sessions.all()) {
      if (session.sequence === 0) continue;
      const before = sleeperOf(state, session.node);
      if (before === undefined && session.elastic?.wake === undefined) continue;
      const isCurrent = before !== undefined && before.idle === session.elastic?.idle;
      const row = this.#rowOf(session, isCurrent ? before.phase : 'awake');
      if (row.phase === 'awake' && row.wakeable === undefined)
        this.#rows.delete('sleepers', session.node);
      else if (before === undefined || differ(before, row))
        this.#rows.put('sleepers', session.node, row);
    }
    for (const [node, row] of allSleepers(state)) {
      if (state.sessionOfNode.has(node)) continue;
      // A node that vanishes before it is asked to sleep is offline like any other.
      if (isUnlisted(state, node) || (row.phase !== 'asleep' && row.wakeable === undefined))
        this.#rows.delete('sleepers', node);
      else if (row.phase === 'preparing')
        this.#rows.put('sleepers', node, { ...row, phase: 'awake', idle: '' });
    }
  }

  decide(demands: readonly Demand[]): void {
    const { context, sessions } = this.#init;
    this.#answers.clear();
    for (const step of sleepSteps(this.#facts(demands))) {
      const session = sessions.ofNode(step.node)!;
      const { idle } = session.elastic!;
      if (step.type === 'refuse') this.#answers.set(step.node, { idle, refusal: step.why });
      else if (step.type === 'grant') this.#answers.set(step.node, { idle, refusal: '' });
      else {
        const phase = step.type === 'prepare' ? 'preparing' : 'asleep';
        this.#rows.put('sleepers', step.node, this.#rowOf(session, phase));
        const message = `${context.nameOf(step.node)} is idle, and hands over its vote and files`;
        if (step.type === 'prepare') context.note('info', 'node-idle', message);
      }
    }
  }

  #facts(demands: readonly Demand[]): SleepFacts {
    const { context, replica, sessions, handOver } = this.#init;
    const { state, config, raft } = replica;
    this.#trackResting();
    const handedOver = new Set<NodeId>();
    for (const [node, { since }] of this.#resting) if (handOver(node, since)) handedOver.add(node);
    const ignoresVotes = mutant(context.init, 'voter-sleeps') === true;
    const nodesOf = (members: typeof config.voters): Set<NodeId> =>
      new Set(ignoresVotes ? [] : members.map(nodeOfMember));
    return {
      leader: context.self,
      nodes: Array.from(sessions.all(), (session) => this.#nodeOf(session, demands)),
      voters: nodesOf([...config.voters, ...config.outgoing]),
      standbys: nodesOf(config.standbys),
      isSettled:
        !raft.configChangePending &&
        [...this.#resting.values()].every(({ index }) => index <= replica.appliedIndex),
      isPartitioned: absentNodes(state).length > 0,
      mayHoldSoleCopies: (node) =>
        !handedOver.has(node) && !mutant(context.init, 'sole-copy-sleeps'),
    };
  }

  #trackResting(): void {
    const { context, replica, sessions } = this.#init;
    const now = context.now();
    const prepareMs = PREPARE * baseStalledMs(context.timing);
    for (const [node, until] of this.#stuckUntil) if (until <= now) this.#stuckUntil.delete(node);
    for (const [node, { since }] of this.#resting) {
      if (!isResting(replica.state, node) || sessions.ofNode(node) === undefined)
        this.#resting.delete(node);
      else if (now - since > prepareMs) this.#stuckUntil.set(node, now + prepareMs);
    }
    for (const { node } of sessions.all())
      if (!this.#resting.has(node) && isResting(replica.state, node))
        this.#resting.set(node, { since: now, index: replica.nextIndex - 1 });
  }

  #nodeOf(session: SoftSession, demands: readonly Demand[]): SleepNode {
    const { context, replica } = this.#init;
    const { state } = replica;
    const { node, elastic } = session;
    const record = state.sessions.get(session.id)!;
    const asksToSleep = (elastic?.idle ?? '') !== '';
    const takesWork = asksToSleep && elastic?.closed === '' && !state.drained.has(node);
    return {
      node,
      phase: sleeperOf(state, node)?.phase ?? 'awake',
      isPresent: isPresent(context, session),
      asksToSleep,
      mayVote: session.member !== '',
      hasWork: record.claims.size > 0 || session.running.length > 0,
      isWanted: takesWork && demands.some(({ requirement }) => sessionFits(record, requirement)),
      isStuck: this.#stuckUntil.has(node),
    };
  }

  #rowOf({ id, elastic }: SoftSession, phase: Sleeper['phase']): Omit<Sleeper, 'at'> {
    const { name, capabilities } = this.#init.replica.state.sessions.get(id)!;
    const { wake: address, hours, onBattery = false, idle = '' } = elastic ?? {};
    const wakeable = address && { address, capabilities, onBattery, ...(hours && { hours }) };
    const row = { name, phase, idle: phase === 'awake' ? '' : idle, wakes: 0 };
    return { ...row, ...(wakeable && { wakeable }) };
  }
}

/** Whether this leader has recently received a keepalive from a node that is not shutting down. */
export function isPresent(context: NodeContext, session: SoftSession): boolean {
  const isRecent = context.now() - session.lastHeardAt <= context.timing.sessionTtlMs / 2;
  return isRecent && session.sequence > 0 && session.downSince === undefined && !session.leaving;
}

function differ(before: Sleeper, row: Omit<Sleeper, 'at'>): boolean {
  return encodeValue('sleepers', before) !== encodeValue('sleepers', { ...row, at: before.at });
}
