/** The location of the user's cache directory. */
import { homedir } from 'node:os';
import { join } from 'node:path';

/**
 * Returns `$XDG_CACHE_HOME/skein`, by default under `~/.cache` (`%LOCALAPPDATA%` on Windows). Its
 * contents are disposable.
 */
export function cacheRoot(env: NodeJS.ProcessEnv = process.env): string {
  const set = env['XDG_CACHE_HOME'];
  if (set !== undefined && set !== '') return join(set, 'skein');
  const local = env['LOCALAPPDATA'];
  if (process.platform === 'win32' && local !== undefined) return join(local, 'skein', 'cache');
  return join(env['HOME'] ?? homedir(), '.cache', 'skein');
}
