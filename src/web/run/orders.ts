/** Sort orders for a run's module list. */
import { stateOf, states, type RunModel } from './run-model.ts';

/**
 * The label of each sort order, keyed by the value of the `order` query parameter. The empty value
 * keeps the pipeline's order.
 */
export const orders = {
  '': 'Pipeline order',
  state: 'Failed first',
  time: 'Slowest first',
  start: 'Latest first',
} as const;

/**
 * Returns the module indexes in `positions`, sorted by one of `orders`.
 * @param now The end time to use for modules that are still running.
 */
export function ordered(
  model: RunModel,
  positions: readonly number[],
  order: string,
  now: number,
): readonly number[] {
  const { phases, durations, startedAt, itemOf } = model;
  const by = (rank: (position: number) => number): number[] =>
    positions.toSorted((a, b) => rank(a) - rank(b));
  switch (order) {
    case 'state':
      return by((position) => states.indexOf(stateOf(phases[position]!)));
    case 'time':
      return by((position) =>
        stateOf(phases[position]!) === 'running'
          ? startedAt[position]! - now
          : -durations[position]!,
      );
    case 'start':
      return by((position) => -startedAt[position]!);
    default:
      // Items come last in the table, but belong at the position of their `foreach` module.
      return model.size === itemOf.length
        ? positions
        : by((position) => (itemOf[position] === -1 ? position : itemOf[position]!));
  }
}
