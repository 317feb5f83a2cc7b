/**
 * Decides whether the cell is idle, in which case heartbeats, keepalives, beacons and timers are
 * less frequent. No timeout changes, so nothing has to wake before the cell can work again. See
 * src/runtime/cluster/DESIGN.md.
 */
import { areAllRunsParked } from '../../core/cell/waits/status.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { Leader } from '../leader/leader.ts';
import type { Replica } from '../member/replica.ts';
import type { Beacons } from './beacons.ts';

/** A cell is idle after this long without work, a log entry or a doubt about any node. */
const QUIET_MS_MIN = 10_000;
/** A keepalive or its reply is overdue after this many intervals. */
const OVERDUE_INTERVALS = 1.25;

/** The parts of `NodeRuntime` that are needed here. */
interface Node {
  readonly context: NodeContext;
  readonly beacons: Beacons;
  readonly host: { readonly leader: Leader | undefined };
  readonly replica: Replica | undefined;
  readonly worker: { readonly idle: boolean };
}

/** The period for which a leader has had nothing to do. */
interface QuietPeriod {
  readonly leader: Leader;
  readonly index: LogIndex;
  readonly since: number;
  hasWork?: boolean;
}

export class IdleWatch {
  readonly #node: Node;
  #quiet: QuietPeriod | undefined;
  /** When the leader last reported that the cell is idle. */
  #confirmedAt = -Infinity;

  constructor(node: Node) {
    this.#node = node;
  }

  /** Whether this node runs nothing, and its leader has just reported that the cell is idle. */
  get isIdle(): boolean {
    const { context, worker } = this.#node;
    return context.now() - this.#confirmedAt <= this.#overdueMs && worker.idle;
  }

  /** Whether this node is the leader, and its cell is idle. */
  get leadsIdleCell(): boolean {
    const { context, beacons, host, replica } = this.#node;
    const quiet = this.#quiet;
    if (quiet === undefined || quiet.leader !== host.leader || replica === undefined) return false;
    if (quiet.index !== replica.raft.lastIndex || !replica.mayPlan()) return false;
    // The last beacon of a lost node must be stale everywhere before `Beacons.confirm` resumes.
    const neededMs = Math.max(QUIET_MS_MIN, beacons.silentMs + 2 * this.#overdueMs);
    if (context.now() - quiet.since < neededMs) return false;
    const { state } = replica;
    // Any wait counts, because the leader ticks at full speed shortly before one ends.
    quiet.hasWork ??= state.runs.size > state.finished.size && !areAllRunsParked(state, () => true);
    return !quiet.hasWork;
  }

  /** Handles the `idle` flag of a keepalive reply. */
  answered(isIdle: boolean): void {
    const { context, beacons } = this.#node;
    this.#confirmedAt = isIdle ? context.now() : -Infinity;
    if (isIdle) beacons.confirm();
  }

  /** Returns to the normal intervals without waiting for the leader's next reply. */
  wake(): void {
    this.#confirmedAt = -Infinity;
  }

  tick(): void {
    const { context, host, replica } = this.#node;
    const { leader } = host;
    if (leader === undefined || replica === undefined || !this.#isComplete(leader, replica))
      this.#quiet = undefined;
    else if (this.#quiet?.leader !== leader || this.#quiet.index !== replica.appliedIndex)
      this.#quiet = { leader, index: replica.appliedIndex, since: context.now() };
  }

  /** Whether every visible node is in this cell and is responding. */
  #isComplete(leader: Leader, replica: Replica): boolean {
    const { context, beacons } = this.#node;
    if (!replica.mayPlan()) return false;
    // Replies stand in for beacons, so they must be at least as frequent.
    if (context.idleKeepaliveMs > context.timing.beaconMs) return false;
    const overdueAt = context.now() - this.#overdueMs;
    for (const { downSince, lastHeardAt, running } of leader.sessions.all())
      if (downSince !== undefined || lastHeardAt < overdueAt || running.length > 0) return false;
    for (const known of beacons.nodes()) {
      const { cell, node } = known.beacon;
      const isInCell = cell?.id === replica.cell && leader.sessions.ofNode(node) !== undefined;
      if (!isInCell && beacons.isFresh(known)) return false;
    }
    return true;
  }

  get #overdueMs(): number {
    return OVERDUE_INTERVALS * this.#node.context.idleKeepaliveMs;
  }
}
