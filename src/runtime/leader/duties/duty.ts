/**
 * A duty is background work that a node does only while it leads. It declares when it must not act,
 * and `DutyRunner` applies that. `src/runtime/duties.ts` lists the duties.
 */
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { RunRecord } from '../../../core/cell/state/state.ts';
import type { Fence, NodeId } from '../../../core/lib/ids.ts';
import type { Planner } from '../../../core/plan/planner.ts';
import type { ClientRequest, WorkMessage } from '../../../protocol/messages.ts';
import type { Flow } from '../../flow.ts';

/**
 * A situation in which a duty may have to pause.
 * - `rehearsal`: the node rehearses a restore, and must not act for the real cluster.
 * - `restart`: the only voter has restarted, and does not know yet whether it has been replaced.
 *   It gives up waiting after the quorum timeout.
 * - `yielding`: the cell is a minority, and leaves the triggers to the cell that it split from.
 * - `merge`: the cell is merging into another one, or has closed.
 * - `closed`: the cell has closed, so it can record nothing.
 */
export type Hold = 'rehearsal' | 'restart' | 'yielding' | 'merge' | 'closed';

/** The holds of a duty, each with a sentence that says what would go wrong without it. */
export type Holds = Readonly<Partial<Record<Hold, string>>>;

/**
 * The time in ms until a duty's next tick, or a flow that returns that time when it ends. Without a
 * value, the duty follows the leader's tick.
 */
export type Pause = number | Flow<number> | void;

export interface KeepaliveReceiver {
  readonly node: NodeId;
  /** Whether the leader recognises the node's session. */
  readonly isKnown: boolean;
  /** Whether the node has its own copy of the state. */
  readonly storesLog: boolean;
}

export type KeepaliveFields = Partial<Extract<WorkMessage, { type: 'keepaliveReply' }>>;

/**
 * A hold keeps `tick` from being called. It does not interrupt a flow that has begun, so a flow with
 * several steps asks `Leadership.holdOf` between them. The other methods are called at all times.
 */
export interface Duty {
  readonly holds: Holds;
  /**
   * Does the work that is due. The leader ticks only while its lease is valid.
   * @param now The monotonic time in ms.
   */
  tick?(now: number): Pause;
  /** Called instead of `tick` during a hold, to drop what will be out of date after it. */
  held?(hold: Hold): void;
  /** Called with the events of each applied entry that has any. */
  applied?(events: readonly CellEvent[]): void;
  /** Called when the node steps down. The runner abandons the duty's flow by itself. */
  stop?(): void;
  /** Whether an idle leader must tick at full speed, because something is due this soon. */
  isDueWithin?(ms: number): boolean;
  /** Proposes what must precede a client's request in the log. */
  beforeRequest?(request: ClientRequest): void;
  /** Called after each plan for the nodes, to claim the modules that nodes do not run. */
  afterPlan?(planner: Planner, stamp: number): void;
  /** Whether an execution is delivering its result, so that its timeout must not end it. */
  isFinishing?(fence: Fence): boolean;
  /** Whether a finished run may leave the state. */
  mayRetire?(run: RunRecord): boolean;
  /** Returns what the duty adds to the reply to a node's keepalive. */
  keepaliveFields?(receiver: KeepaliveReceiver): KeepaliveFields;
}
