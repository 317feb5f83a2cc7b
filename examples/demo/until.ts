import { setTimeout as sleep } from 'node:timers/promises';

/** Repeats `check` until it returns a value. Errors are retried, and a timeout reports the last one. */
export async function until<T>(
  what: string,
  check: () => Promise<T | undefined> | T | undefined,
  timeoutMs = 60_000,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let lastError = '';
  do {
    try {
      const found = await check();
      if (found !== undefined) return found;
    } catch (error) {
      lastError = `; the last error was: ${describe(error)}`;
    }
    await sleep(25);
  } while (performance.now() < deadline);
  throw new Error(`timed out after ${timeoutMs / 1000} s waiting for ${what}${lastError}`);
}

/** Includes the causes, because `fetch` itself says only "fetch failed". */
function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${describe(error.cause)}`;
}
