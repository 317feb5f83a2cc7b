/**
 * Syncs a whole file system by running `sync -f`, because Node.js has no syncfs(2). This flushes
 * thousands of new files in the time of a few individual syncs.
 */
import { release } from 'node:os';
import { runProgram } from '../../process/run-program.ts';

/**
 * The timeout for `sync -f`. If modules have written a lot of other data, it is faster to give up
 * and sync the files individually.
 */
const SYNC_MS_MAX = 10_000;
/** Linux reports syncfs(2) errors only since version 5.8. */
const TELLS_FROM = [5, 8] as const;

const [major = 0, minor = 0] = release().split('.').map(Number);
let isAble =
  process.platform === 'linux' &&
  (major > TELLS_FROM[0] || (major === TELLS_FROM[0] && minor >= TELLS_FROM[1]));

/** @returns Whether the file system is known to have been synced. */
export async function syncFileSystem(folder: string): Promise<boolean> {
  if (!isAble) return false;
  const { ok, end } = await runProgram({ argv: ['sync', '-f', folder], timeoutMs: SYNC_MS_MAX });
  // `sync` is missing or does not support `-f`.
  if (!ok && end !== 'timeout') isAble = false;
  return ok;
}
