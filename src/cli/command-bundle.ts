/**
 * The build writes `status` and `run` once more, each as one file without the other commands. Loading
 * the many small files that they share with the rest of the program takes a third of their time.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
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

/** The value of a single-file bundle. `.build/main.mjs` writes its parameter list. */
type Bundle = (
  module: object,
  require: NodeJS.Require,
  url: string,
  importModule: (url: string) => Promise<unknown>,
  shared: object,
) => void;

/** @param name The result of `commandBundle`. */
export function loadBundle(name: string): typeof Cli {
  const url = new URL(name, import.meta.url);
  return exportsOf(runCachedScript(fileURLToPath(url)), url) as typeof Cli;
}

/**
 * Evaluates a single-file bundle.
 * @param shared The modules that the build has left out of it, by name.
 */
export function exportsOf(bundle: unknown, url: URL, shared: object = {}): unknown {
  const module = { exports: {} };
  (bundle as Bundle)(module, createRequire(url), url.href, (other) => import(other), shared);
  return module.exports;
}
