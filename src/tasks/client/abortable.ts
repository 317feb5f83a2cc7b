import { addAbortListener } from 'node:events';
import { checkNodejs } from './check-nodejs.ts';

/**
 * Calls `work`, and throws the signal's reason as soon as it aborts. `work` gets a signal of its
 * own, because Node.js warns if many calls listen to one.
 */
export async function abortable<T>(
  given: AbortSignal | undefined,
  work: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  checkNodejs();
  if (given === undefined) return work(undefined);
  given.throwIfAborted();
  const signal = AbortSignal.any([given]);
  const aborted = Promise.withResolvers<never>();
  const listener = addAbortListener(signal, () => aborted.reject(given.reason));
  try {
    return await Promise.race([aborted.promise, work(signal)]);
  } finally {
    listener[Symbol.dispose]();
  }
}
