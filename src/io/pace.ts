/**
 * A budget of work per event loop turn, shared by all requests. Fifty clients that read a large run
 * therefore block the event loop no longer than a single client would.
 */
import { setImmediate } from 'node:timers/promises';
import { STEPS_PER_SLICE, TURN_MS_MAX } from '../core/lib/slice.ts';

interface Turn {
  steps: number;
  readonly endsAt: number;
  readonly ended: Promise<void>;
}

let current: Turn | undefined;

/** Waits until the budget allows more work, then charges `steps` (see `Slice`) to it. */
export async function paced(steps: number): Promise<void> {
  for (;;) {
    const turn = (current ??= newTurn());
    if (turn.steps > 0 && performance.now() <= turn.endsAt) {
      turn.steps -= steps;
      return;
    }
    await turn.ended;
  }
}

function newTurn(): Turn {
  const ended = setImmediate().then(() => (current = undefined));
  return { steps: STEPS_PER_SLICE, endsAt: performance.now() + TURN_MS_MAX, ended };
}
