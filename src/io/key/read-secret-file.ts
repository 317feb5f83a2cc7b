import { readFileSync } from 'node:fs';
import { lenientText } from '../../pipeline/text/decode-text.ts';

/** Reads a key or a token. PowerShell's `>` saves such a file as UTF-16. */
export function readSecretFile(path: string): string {
  return lenientText(readFileSync(path)).trim();
}
