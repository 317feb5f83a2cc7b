import { randomBytes } from 'node:crypto';
import { uuidV7 } from '../core/lib/uuid-v7.ts';

/**
 * Returns a new UUIDv7 (RFC 9562). The key starts with a timestamp, so a node can tell when a key
 * is too old to be checked for duplicates.
 */
export function newRequestKey(now: number): string {
  return uuidV7(now, randomBytes(10));
}
