/** Computes the segments of a progress bar. */
import type { State } from '../run/run-model.ts';

/** Finished states come first, then running, then pending, so that the bar fills from the left. */
const order: readonly State[] = [
  'done',
  'failed',
  'skipped',
  'cancelled',
  'running',
  'ready',
  'waiting',
];
/** Minimum segment width in percent, so that one failure among thousands of modules is visible. */
const WIDTH_MIN = 1;

export interface Share {
  readonly state: State;
  readonly x: number;
  readonly width: number;
}

/** Returns one segment for each state that has modules. The widths add up to 100. */
export function sharesOf(counts: Readonly<Record<State, number>>): Share[] {
  const shown = order.filter((state) => counts[state] > 0);
  const total = shown.reduce((sum, state) => sum + counts[state], 0);
  const room = 100 - WIDTH_MIN * shown.length;
  let end = 0;
  return shown.map((state) => {
    const [x, width] = [end, WIDTH_MIN + (room * counts[state]) / total];
    end += width;
    return { state, x, width };
  });
}
