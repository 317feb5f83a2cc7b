/** The parts of a bar of progress. */
import type { State } from '../run/run-model.ts';

/** What is over, what is under way, what is to come: the bar fills from the left. */
const order: readonly State[] = [
  'done',
  'failed',
  'skipped',
  'cancelled',
  'running',
  'ready',
  'waiting',
];
/** Of a hundred: one failure among two thousand modules is seen, too. */
const WIDTH_MIN = 1;

export interface Share {
  readonly state: State;
  readonly x: number;
  readonly width: number;
}

/** Together they are a hundred wide. */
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
