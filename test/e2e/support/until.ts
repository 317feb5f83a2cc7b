/** Polling helpers. End-to-end tests sleep only here, between two polls. */
import { setTimeout as pause } from 'node:timers/promises';

const LOOK_MS = 40;
/**
 * The default timeout. It is long enough that only a real fault reaches it, even on a busy machine.
 */
export const PATIENCE_MS = 60_000;

/**
 * Polls until `check` returns something other than undefined or false. Errors are retried, and the
 * last one is reported on timeout.
 */
export async function until<T>(
  what: string,
  check: () => Promise<T | undefined | false> | T | undefined | false,
  patienceMs = PATIENCE_MS,
): Promise<T> {
  const end = performance.now() + patienceMs;
  let last = '';
  for (;;) {
    try {
      const found = await check();
      if (found !== undefined && found !== false) return found;
      last = '';
    } catch (error) {
      last = ` (${error instanceof Error ? error.message : String(error)})`;
    }
    if (performance.now() > end) throw new Error(`${what}: not within ${patienceMs} ms${last}`);
    await pause(LOOK_MS);
  }
}

/** Polls for `forMs` and fails if `check` ever returns true. */
export async function never(
  what: string,
  check: () => boolean | Promise<boolean>,
  forMs: number,
): Promise<void> {
  const end = performance.now() + forMs;
  while (performance.now() < end) {
    if (await check()) throw new Error(`${what}, which must not happen`);
    await pause(LOOK_MS);
  }
}
