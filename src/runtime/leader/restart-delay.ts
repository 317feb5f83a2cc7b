/**
 * Delays scheduling after a cell's only voter restarts, until the voter can tell whether another
 * node took over. Modules that look pending in the voter's old log may already be running or
 * finished there.
 */
import { offlineNodes } from '../../core/cell/rules/joined-nodes.ts';
import { isRunFinal, type CellState } from '../../core/cell/state/state.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import { baseStalledMs } from '../init.ts';
import type { Replica } from '../member/replica.ts';

export class RestartDelay {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #patienceMs: number;
  /** Whether former members may have recovered the cluster, and run the effects that are due here. */
  readonly #mayRepeatEffects: boolean;
  /** The leader removes a silent standby before the wait is over, although it may have taken over. */
  readonly #hadStandby: boolean;
  #isOver: boolean;

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
    const { seekMs, seekStepMs, stalledMs } = context.timing;
    const awayMs = context.ports.clock.wall() - replica.state.now;
    // Other nodes may have a shorter quorum timeout than this one.
    const mayBeReplaced = awayMs > baseStalledMs(context.timing);
    // If this node was down long enough for the standby to take over, wait longer. After a reboot,
    // the network may come up later than this process.
    this.#patienceMs = mayBeReplaced ? stalledMs : seekMs + seekStepMs;
    this.#hadStandby = replica.config.standbys.length > 0;
    this.#mayRepeatEffects =
      mayBeReplaced &&
      formerMembers(replica.state).some((node) => node !== context.self) &&
      mayStartEffects(replica.state) &&
      !mutant(context.init, 'former-members-ignored');
    // A voter that has just handed over its vote may leave the configuration before the first plan.
    this.#isOver = replica.hasFollowed || this.#hasSeen();
  }

  /** Whether the wait is over and work may be assigned. */
  get isOver(): boolean {
    this.#isOver ||= this.#hasSeen();
    return this.#isOver && !this.#isMeetingPeer();
  }

  /** A disk image from before anyone joined names no other node, but a peer may have newer state. */
  #isMeetingPeer(): boolean {
    const context = this.#context;
    const { config, hasFollowed, state } = this.#replica;
    const { seekMs, seekStepMs } = context.timing;
    if (context.now() - context.startedAt >= seekMs + seekStepMs) return false;
    if (hasFollowed || config.voters.length > 1 || config.standbys.length > 0) return false;
    return context.ports.transport.peers().length > 0 && mayStartEffects(state);
  }

  #hasSeen(): boolean {
    if (mutant(this.#context.init, 'no-look-around')) return true;
    const { raft, config } = this.#replica;
    if (config.voters.length > 1) return true;
    if (!this.#hadStandby && !this.#mayRepeatEffects) return true;
    const since = this.#context.keyWait.endedAt ?? this.#context.startedAt;
    if (this.#context.now() - since >= this.#patienceMs) return true;
    // A standby that stores an entry of this term has not taken over, and has no newer history.
    return raft.progress().some(({ matchIndex }) => raft.termAt(matchIndex) === raft.term);
  }
}

/** A silent standby may be removed from the configuration before its session is closed. */
function formerMembers(state: CellState): NodeId[] {
  const withSession = [...state.sessions.values()].filter(({ member }) => member !== '');
  return [...offlineNodes(state), ...withSession].map(({ nodeId }) => nodeId);
}

/** Whether an effectful module could start without a request from a client. */
function mayStartEffects({ tables, runs, backlog }: CellState): boolean {
  if (tables.triggers.rows.size > 0 || backlog.size > 0) return true;
  for (const { phase, spec } of runs.values())
    if (!isRunFinal(phase) && spec.modules.some(({ effectful }) => effectful)) return true;
  return false;
}
