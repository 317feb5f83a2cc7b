import { randomBytes } from 'node:crypto';
import type { Random } from '../ports/random.ts';

/**
 * Returns the real `Random` port. `bytes` is cryptographically secure; `float` is only for jitter
 * and is not.
 */
export function realRandom(): Random {
  return { float: () => Math.random(), bytes: (length) => new Uint8Array(randomBytes(length)) };
}
