import { readFileSync } from 'node:fs';
import { SkeinError } from '../../errors.ts';
import { decodeText } from '../../pipeline/text/decode-text.ts';

/**
 * Reads a key or a token. PowerShell's `>` saves such a file as UTF-16.
 * @throws SkeinError OPTION_INVALID if it is not text.
 */
export function readSecretFile(path: string): string {
  const decoded = decodeText(readFileSync(path));
  if ('fault' in decoded) throw new SkeinError('OPTION_INVALID', `${path} ${decoded.fault}`);
  return decoded.text.trim();
}
