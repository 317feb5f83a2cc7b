/**
 * The real clock. Monotonic time comes from `performance.now`, which on Linux stops while the
 * system is suspended.
 */
import { uptime } from 'node:os';
import type { Clock, Timer } from '../ports/clock.ts';

/** The longest delay of one Node.js timer. Longer delays are chained. */
const NODE_TIMER_MS_MAX = 2 ** 31 - 1;
/**
 * `settle` callbacks may schedule further `settle` callbacks. After this many rounds, the rest wait
 * for the next event loop turn.
 */
const SETTLE_ROUNDS_MAX = 8;

export function realClock(): Clock {
  return {
    now: () => performance.now(),
    wall: () => Date.now(),
    slept: sleptMs,
    setTimer,
    // A microtask runs before the event loop takes the next event, which is what `defer` promises.
    defer: (callback) => queueMicrotask(callback),
    settle: settler(),
  };
}

/**
 * Returns a value that grows by the time the system spends suspended. On Linux, `/proc/uptime`
 * includes that time and takes about 20 µs to read; containers see the host's value. On macOS and
 * Windows the monotonic clock keeps running during suspend, so no correction is needed.
 */
function sleptMs(): number {
  return process.platform === 'linux' ? uptime() * 1000 - performance.now() : 0;
}

/**
 * Creates the `settle` function, which runs callbacks in a batch at the end of an event loop turn.
 * A callback that is scheduled during the batch joins it. A callback that is scheduled just after
 * the batch also runs in the same turn, but only once per turn. Module functions run just after the
 * batch, so this saves their results a turn of waiting.
 */
function settler(): Clock['settle'] {
  let waiting: Array<() => void> = [];
  let planned = false;
  let settledIn = NaN;
  const run = (): void => {
    for (let round = 0; round < SETTLE_ROUNDS_MAX && waiting.length > 0; round += 1) {
      const callbacks = waiting;
      waiting = [];
      for (const callback of callbacks) callback();
    }
    planned = waiting.length > 0;
    if (planned) setImmediate(runTurn);
  };
  const runTurn = (): void => {
    settledIn = turnOfLoop();
    run();
  };
  return (callback) => {
    waiting.push(callback);
    if (planned) return;
    planned = true;
    if (settledIn === turnOfLoop()) {
      settledIn = NaN;
      process.nextTick(run);
    } else setImmediate(runTurn);
  };
}

/** Returns the event loop's iteration count. */
function turnOfLoop(): number {
  return performance.nodeTiming.uvMetricsInfo.loopCount;
}

function setTimer(delayMs: number, callback: () => void): Timer {
  // A zero delay means the next event loop turn, because the shortest Node.js timer takes a
  // millisecond.
  if (delayMs <= 0) {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  }
  const due = performance.now() + delayMs;
  let handle: NodeJS.Timeout;
  const arm = (): void => {
    const left = Math.ceil(due - performance.now());
    handle = setTimeout(fire, Math.min(Math.max(left, 0), NODE_TIMER_MS_MAX));
  };
  // Node.js rounds to whole milliseconds and may fire up to 1 ms early, but the `Clock` port
  // promises never to be early.
  const fire = (): void => (performance.now() < due ? arm() : callback());
  arm();
  return { cancel: () => clearTimeout(handle) };
}
