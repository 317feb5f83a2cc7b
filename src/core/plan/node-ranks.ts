/**
 * Applies the placement policy by ranking nodes. A lower rank goes before a lower load, so
 * `least-loaded` leaves all ranks at 0.
 */
import type { PlacementPolicy } from '../../records/placement.ts';
import type { SessionRecord } from '../cell/state/state.ts';
import type { NodeCapacity } from './placement.ts';

/** Exceeds every session ID, so that idle nodes rank after all busy ones. */
const IDLE_RANK = 2 ** 52;

export class NodeRanks {
  /** The turn at which each node last got a module. Turns are not replicated. */
  private readonly turns = new WeakMap<SessionRecord, number>();
  private turn = 0;

  /**
   * Returns a node's rank at the start of a planner call. `packed` fills the oldest sessions first,
   * so the same nodes stay idle, and a node that was woken is the first to run out of work.
   */
  of(policy: PlacementPolicy, { record, milliCpu, totalMilliCpu }: NodeCapacity): number {
    if (policy === 'packed') return record.id + (milliCpu < totalMilliCpu ? 0 : IDLE_RANK);
    return policy === 'round-robin' ? (this.turns.get(record) ?? 0) : 0;
  }

  /** Records that the node got a module. */
  placed(policy: PlacementPolicy, capacity: NodeCapacity): void {
    if (policy !== 'round-robin') return;
    capacity.rank = ++this.turn;
    this.turns.set(capacity.record, capacity.rank);
  }
}
