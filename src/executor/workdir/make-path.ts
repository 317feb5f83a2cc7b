import fs from 'node:fs';
import { dirname } from 'node:path';
import { systemErrorName } from '../../core/lib/system-error.ts';

/**
 * Creates a directory with its parents, and throws the real error if that fails. A recursive `mkdir`
 * reports ENOENT instead of any error that Node.js does not expect, such as EDQUOT.
 */
export function makePath(path: string, mode: number): void {
  try {
    fs.mkdirSync(path, { recursive: true, mode });
  } catch (error) {
    if (systemErrorName(error) !== 'ENOENT' || dirname(path) === path) throw error;
    makePath(dirname(path), mode);
    fs.mkdirSync(path, { mode });
  }
}
