/** Orders in which the modules of a run can be listed. */
import { stateOf, states, type RunModel } from './run-model.ts';

/** By the word in the address; '' is that of the pipeline. */
export const orders = {
  '': 'Pipeline order',
  state: 'Failed first',
  time: 'Slowest first',
  start: 'Latest first',
} as const;

/** @param now end of what is still running. */
export function ordered(
  model: RunModel,
  positions: readonly number[],
  order: string,
  now: number,
): readonly number[] {
  const { phases, durations, startedAt } = model;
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
      return positions;
  }
}
