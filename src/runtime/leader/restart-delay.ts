/**
 * Delays scheduling after the only voter of a cell restarts, until it can see whether the standby
 * took over. Work that its old log shows as pending may be finished or running on the other node.
 */
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';

export class RestartDelay {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #patienceMs: number;
  #isOver = false;

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
    const { seekMs, seekStepMs, stalledMs } = context.timing;
    const awayMs = context.ports.clock.wall() - replica.state.now;
    // If the node was down for long enough to be replaced, wait longer, because the network may
    // come up after this process.
    this.#patienceMs = awayMs > stalledMs ? stalledMs : seekMs + seekStepMs;
  }

  /** Whether the wait is over and work may be assigned. */
  get isOver(): boolean {
    this.#isOver ||= this.#hasSeen();
    return this.#isOver;
  }

  #hasSeen(): boolean {
    if (mutant(this.#context.init, 'no-look-around')) return true;
    const { raft, config } = this.#replica;
    const others = config.standbys.length;
    if (config.voters.length > 1 || others === 0) return true;
    if (this.#context.now() - this.#context.startedAt >= this.#patienceMs) return true;
    // A standby that acknowledges this log cannot have taken over with another one.
    return raft.progress().some(({ lastAckedSentAt }) => lastAckedSentAt > -Infinity);
  }
}
