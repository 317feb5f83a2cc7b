/** Repeats the requests of an upload while nodes restart or elect a leader. */
import { setTimeout as sleep } from 'node:timers/promises';
import { UPLOAD_SILENCE_MS } from '../../../runtime/blobs/upload-limits.ts';

const RETRY_MS = 250;
/** A request is repeated for `UPLOAD_SILENCE_MS`, and at least this often. */
const ATTEMPTS_MIN = 3;

export async function patiently<T>(
  request: () => Promise<T>,
  isTransient: (error: unknown) => boolean,
  signal: AbortSignal,
): Promise<T> {
  let deadline: number | undefined;
  for (let attempts = 1; ; attempts++) {
    signal.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      deadline ??= performance.now() + UPLOAD_SILENCE_MS;
      const isOver = attempts >= ATTEMPTS_MIN && performance.now() > deadline;
      if (isOver || !isTransient(error)) throw error;
    }
    await sleep(RETRY_MS);
  }
}
