/** Reads the system files that a host may lack, such as those in /proc and /sys. */
import { readFileSync } from 'node:fs';
import { tryOr } from '../errors.ts';

export type ReadText = typeof readText;

/** Returns the content of a file, or '' if it cannot be read. */
export function readText(file: string): string {
  return tryOr(() => readFileSync(file, 'utf8'), '');
}
