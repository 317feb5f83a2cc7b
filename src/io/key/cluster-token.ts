/**
 * Generates and recognises cluster tokens, which `skein token create` makes. A token has 256 random
 * bits, so a fast digest without a salt is enough to store it safely.
 */
import { createHash, randomBytes } from 'node:crypto';

export { TOKEN_COUNT_MAX, TOKEN_EXPIRY_MAX } from '../../records/access.ts';

export function newClusterToken(): string {
  return `skein_${randomBytes(32).toString('base64url')}`;
}

export function isClusterToken(text: string): boolean {
  return /^skein_[\w-]{43}$/.test(text);
}

/** Returns the SHA-256 digest of a text, in hexadecimal. */
export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
