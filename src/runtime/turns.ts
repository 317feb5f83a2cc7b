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
 * Queues a callback. Only one runs per turn, so many concurrent tasks block the node no longer than
 * one does.
 */
function inNextTurn(context: NodeContext, callback: () => void): void {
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
 * Runs the first slice synchronously, so small work finishes before this returns. Each further
 * slice gets its own turn.
 * @param done Called once, unless the node stops first, in which case `stopped` is called.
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
