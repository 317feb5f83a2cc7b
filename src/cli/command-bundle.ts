/**
 * The build writes `status` and `run` once more, each as one file without the other commands. Loading
 * the many small files that they share with the rest of the program takes a third of their time.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { exportsOf } from './bundle-exports.ts';
import { runCachedScript } from './cached-script.ts';
import type * as Cli from './process.ts';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

/** Returns the file in `dist/` that can run these arguments alone, if there is one. */
export function commandBundle([name, next = '']: readonly string[]): string | undefined {
  if (typeof SKEIN_BUILT === 'undefined') return undefined;
  if (name === 'status') return './command-status.js';
  // If the file is missing, as in `skein run list`, the error may suggest another command.
  const isSelfContained = next.startsWith('-')
    ? next !== '-h' && next !== '--help'
    : existsSync(next);
  return name === 'run' && isSelfContained ? './command-run.js' : undefined;
}

/** @param name The result of `commandBundle`. */
export function loadBundle(name: string): typeof Cli {
  const url = new URL(name, import.meta.url);
  return exportsOf(runCachedScript(fileURLToPath(url)), url) as typeof Cli;
}
