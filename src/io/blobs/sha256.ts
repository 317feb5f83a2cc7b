import { hash, webcrypto } from 'node:crypto';

/**
 * Up to this size, hashing on the main thread is faster than handing the data to another thread.
 */
export const HASHED_HERE_BYTES_MAX = 32 * 1024;

/** Computes SHA-256, on the thread pool unless the input is small. */
export async function sha256(bytes: Uint8Array): Promise<Uint8Array> {
  if (bytes.byteLength <= HASHED_HERE_BYTES_MAX)
    return new Uint8Array(hash('sha256', bytes, 'buffer'));
  return new Uint8Array(await webcrypto.subtle.digest('SHA-256', bytes));
}
