/**
 * Loads and saves the cached results of the private node. Their file is a signature line, followed
 * by a backup that has nothing else. The signature keeps the backup of a real cluster from being
 * loaded, whose triggers would fire.
 */
import { createReadStream, createWriteStream, existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { keepOnlyCache } from '../../core/cell/cache-only.ts';
import { errorMessage } from '../../errors.ts';
import { createBackup, type BackupSource } from '../../io/backup/create.ts';
import { restoreBackup } from '../../io/backup/restore.ts';
import { partialName, RESULTS_FILE, SIGNATURE } from './cache-directory.ts';

/**
 * Restores the results into an empty data directory.
 * @returns A warning if the file is unusable, which leaves the directory empty.
 */
export async function loadResults(cacheDir: string, dataDir: string): Promise<string | undefined> {
  const file = join(cacheDir, RESULTS_FILE);
  if (!existsSync(file)) return undefined;
  try {
    if ((await text(createReadStream(file, { end: SIGNATURE.length - 1 }))) !== SIGNATURE)
      throw new Error('it is damaged, or has another format');
    const backup = createReadStream(file, { start: SIGNATURE.length });
    await restoreBackup(backup, dataDir, process.env, Date.now());
    return undefined;
  } catch (error) {
    return `starting with an empty cache, because ${file} cannot be read: ${errorMessage(error)}`;
  }
}

/**
 * Replaces the file once the new one is complete.
 * @returns A warning if that fails.
 */
export async function saveResults(
  cacheDir: string,
  node: BackupSource,
  usingSecrets: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const file = join(cacheDir, RESULTS_FILE);
  const partial = join(cacheDir, partialName(node.runtime.context.self));
  async function* content(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(SIGNATURE);
    yield* createBackup(node, signal, (state) => keepOnlyCache(state, usingSecrets));
  }
  try {
    await pipeline(content, createWriteStream(partial, { mode: 0o600 }), { signal });
    await rename(partial, file);
    return undefined;
  } catch (error) {
    await rm(partial, { force: true }).catch(() => undefined);
    return `the cached results were not saved in ${cacheDir}: ${errorMessage(error)}`;
  }
}
