/** Turns the runtime's callbacks into promises. */

/** Settles when `begin` calls back, or rejects when the signal is aborted. */
export function promised<T>(
  signal: AbortSignal | undefined,
  begin: (done: (error?: Error, value?: T) => void) => void,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    signal?.throwIfAborted();
    const aborted = (): void => reject(abortError(signal!));
    signal?.addEventListener('abort', aborted, { once: true });
    begin((error, value) => {
      signal?.removeEventListener('abort', aborted);
      if (error !== undefined) reject(error);
      else resolve(value as T);
    });
  });
}

function abortError(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error('aborted');
}
