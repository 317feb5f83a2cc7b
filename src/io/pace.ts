/**
 * A budget of work per event loop turn, shared by all requests. Fifty clients that read a large run
 * therefore block the event loop no longer than a single client would.
 */
import { setImmediate } from 'node:timers/promises';
import { STEPS_PER_SLICE } from '../core/lib/slice.ts';

let left = STEPS_PER_SLICE;
let nextTurn: Promise<void> | undefined;

/** Waits until the budget allows more work, then charges `steps` (see `Slice`) to it. */
export async function paced(steps: number): Promise<void> {
  while (left <= 0) await (nextTurn ??= turn());
  left -= steps;
}

async function turn(): Promise<void> {
  await setImmediate();
  left = STEPS_PER_SLICE;
  nextTurn = undefined;
}
