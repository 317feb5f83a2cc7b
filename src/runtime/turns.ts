/** Spreads long-running work over several turns of the event loop. */
import { Slice, STEPS_PER_SLICE } from '../core/lib/slice.ts';
import type { NodeContext } from './context.ts';

/** Returns the work budget for one turn, in `Slice` steps. */
export function stepsPerTurn(context: NodeContext): number {
  return context.init.storage?.stepsPerSlice ?? STEPS_PER_SLICE;
}

/** Each node's queue of callbacks for later turns. */
const waiting = new WeakMap<NodeContext, Array<() => void>>();

/**
 * Queues a callback for a later event loop turn. Only one callback runs per turn, so many
 * concurrent tasks block the node no longer than a single task does.
 */
export function inNextTurn(context: NodeContext, callback: () => void): void {
  let queue = waiting.get(context);
  if (queue === undefined) waiting.set(context, (queue = []));
  const next = (): void => {
    // Dequeue the callback only after it has run, so that callbacks it adds do not schedule a
    // second timer.
    queue[0]!();
    queue.shift();
    if (queue.length > 0) context.after(0, next);
  };
  if (queue.push(callback) === 1) context.after(0, next);
}

/**
 * Runs `work` in slices, one per event loop turn. The first slice runs synchronously, so small
 * tasks finish before this function returns.
 * @param done Called once with the result. If the node stops first, `stopped` is called instead.
 */
export function inTurns<T>(
  context: NodeContext,
  work: (slice: Slice) => Generator<undefined, T>,
  done: (result: T) => void,
  stopped: () => void = () => undefined,
): void {
  const slice = new Slice(0);
  const generator = work(slice);
  let forget: (() => void) | undefined;
  const goOn = (): void => {
    slice.refill(stepsPerTurn(context));
    const next = generator.next();
    if (next.done === true) {
      forget?.();
      done(next.value);
      return;
    }
    forget ??= context.onStop(stopped);
    inNextTurn(context, goOn);
  };
  goOn();
}
