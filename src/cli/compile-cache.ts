/**
 * Keeps V8's compiled code in the user's cache directory, so that later commands start sooner. The
 * cache is enabled for this process only; no environment variable passes it on to modules.
 */
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import module from 'node:module';
import { dirname, isAbsolute, join } from 'node:path';
import { cacheRoot } from '../io/paths.ts';
import { privateDirectory } from './private-directory.ts';

/** The number of installations whose code is kept. The oldest directory is deleted first. */
const INSTALLATIONS_MAX = 3;
/** Nothing else is deleted, because the cache's path may be a link to a directory of other files. */
const INSTALLATION_NAME = /^v\d+\.\d+\.\d+(?:-\w+)?-\d+$/;

/**
 * Enables the cache if a safe directory is available, and otherwise does nothing.
 * @param script The program's entry point.
 */
export function useCompileCache(script: string): void {
  const directory = compileCacheDirectory(script, process.env);
  if (directory !== undefined) module.enableCompileCache(directory);
}

/** Returns the cache directory for this installation and Node.js version, if there is a safe one. */
export function compileCacheDirectory(script: string, env: NodeJS.ProcessEnv): string | undefined {
  // Node.js itself acts on these variables.
  if (env['NODE_COMPILE_CACHE'] || env['NODE_DISABLE_COMPILE_CACHE']) return undefined;
  try {
    const base = cacheRoot(env);
    // A cache is no reason to create a missing home directory, or files in the working directory.
    if (!isAbsolute(base) || !existsSync(dirname(dirname(base)))) return undefined;
    const root = privateDirectory(join(base, 'compiled'));
    // Every installation or upgrade writes the script, which changes its ctime.
    const directory = join(root, `${process.version}-${Math.trunc(statSync(script).ctimeMs)}`);
    if (!existsSync(directory)) deleteOldest(root);
    return directory;
  } catch {
    // The program works without a cache.
    return undefined;
  }
}

/** Makes space for one more directory. */
function deleteOldest(root: string): void {
  const newestFirst = readdirSync(root)
    .filter((name) => INSTALLATION_NAME.test(name))
    .map((name) => ({ path: join(root, name), at: statSync(join(root, name)).mtimeMs }))
    .toSorted((a, b) => b.at - a.at);
  for (const { path } of newestFirst.slice(INSTALLATIONS_MAX - 1))
    rmSync(path, { recursive: true, force: true });
}
