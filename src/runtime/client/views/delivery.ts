/** What the client that receives a run's results needs to know. See core/cell/streams/DESIGN.md. */
import { ITEMS_PER_ENTRY_MAX } from '../../../core/cell/spec/limits.ts';
import { moduleName } from '../../../core/cell/state/accessors.ts';
import { countOf, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import { awaitingClient, clusterSlots } from '../../../core/cell/streams/window.ts';

export interface DeliveryView {
  readonly streams: boolean;
  /** The number of slots in the cluster. */
  readonly slots: number;
  /** The number of the run's modules that have a slot. */
  readonly running: number;
  /** The items that have ended, and that the client has not confirmed. Empty unless the run streams. */
  readonly awaiting: readonly AwaitingItem[];
}

interface AwaitingItem {
  readonly name: string;
  /** The position among the run's modules. */
  readonly module: number;
  readonly hasSucceeded: boolean;
}

export function deliveryView(state: CellState, run: RunRecord): DeliveryView {
  const awaiting = run.streams ? awaitingClient(run).slice(0, ITEMS_PER_ENTRY_MAX) : [];
  return {
    streams: run.streams,
    slots: clusterSlots(state),
    running: countOf(run, 'claimed'),
    awaiting: awaiting.map((item) => ({
      name: moduleName(item),
      module: item.index,
      hasSucceeded: item.phase === 'succeeded',
    })),
  };
}
