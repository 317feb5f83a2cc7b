/**
 * Delays scheduling after a cell's only voter restarts, until the voter can tell whether the
 * standby took over. Modules that look pending in the voter's old log may already be running or
 * finished on the standby.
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
    // If this node was down long enough for the standby to take over, wait longer. After a reboot,
    // the network may come up later than this process.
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
    const since = this.#context.keyWait.endedAt ?? this.#context.startedAt;
    if (this.#context.now() - since >= this.#patienceMs) return true;
    // If a standby acknowledges this leader's log, it has not taken over.
    return raft.progress().some(({ lastAckedSentAt }) => lastAckedSentAt > -Infinity);
  }
}
