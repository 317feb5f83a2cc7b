/**
 * Thins out the events of an entry that ends many items at once, such as a cancel or a rerun, so
 * that each of the leader's components need not look at 100,000 of them.
 */
import type { CellEvent } from '../../core/cell/spec/types.ts';
import { isFinal, moduleAt, type CellState } from '../../core/cell/state/state.ts';

/** Fewer events than this are not worth filtering. */
const MANY_EVENTS = 1000;

/** Omits the ends of items that were never claimed and refer to no blob. The last event stays. */
export function notableEvents(
  state: CellState,
  events: readonly CellEvent[],
): readonly CellEvent[] {
  if (events.length < MANY_EVENTS) return events;
  return events.filter((event, at) => at === events.length - 1 || !endsIdleItem(state, event));
}

function endsIdleItem(state: CellState, event: CellEvent): boolean {
  if (event.type !== 'module' || event.fence !== 0 || !isFinal(event.phase)) return false;
  const module = moduleAt(state, event.run, event.module);
  if (module === undefined || module.item === -1) return false;
  const { outcome, checkpoint, executions } = module;
  const hasBlobs = outcome?.files !== undefined || outcome?.log !== undefined;
  return !hasBlobs && checkpoint === null && executions.length === 0;
}
