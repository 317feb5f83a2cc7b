/** Chooses the executor's directory, which holds the working directories of modules. */
import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { errorMessage, optionError } from '../../errors.ts';
import { checkIsolation, isolatedWorkDirectory } from '../node/check-isolation.ts';
import type { Confinement } from '../shared/confinement.ts';

const HASH_LENGTH = 10;

interface NodePlaces {
  readonly scratchDir: string | undefined;
  readonly dataDir: string;
  readonly nodeId: string;
  /** The files of the keys and the token. One that is not in a file has ''. */
  readonly secretFiles: readonly string[];
}

/** @throws SkeinError OPTION_INVALID if the module user cannot work there, or could become the node */
export async function prepareWorkDir(
  { user }: Confinement,
  { scratchDir = '', dataDir, nodeId, secretFiles }: NodePlaces,
): Promise<string> {
  const own = scratchDir === '' ? undefined : ownScratchDir(scratchDir, dataDir, nodeId);
  if (user === undefined) return own ?? join(dataDir, 'work');
  const workDir = own ?? isolatedWorkDirectory(dataDir);
  const privatePaths = [dataDir, ...secretFiles.filter((file) => file !== '')];
  await checkIsolation({ user, workDir, privatePaths });
  return workDir;
}

/**
 * Creates the scratch directory if it is missing, and returns a path in it that only this node
 * uses. The executor deletes whatever it finds there.
 * @throws SkeinError OPTION_INVALID
 */
function ownScratchDir(scratchDir: string, dataDir: string, nodeId: string): string {
  const root = resolve(scratchDir);
  try {
    // The module user and bubblewrap must be able to open it, whatever the umask is.
    if (mkdirSync(root, { recursive: true }) !== undefined) chmodSync(root, 0o755);
  } catch (error) {
    throw optionError('scratch-dir', `--scratch-dir cannot be used: ${errorMessage(error)}`);
  }
  // A restored copy of a node has the same ID, and hosts that share a disk have the same paths.
  const hash = createHash('sha256').update(`${nodeId} ${dataDir}`).digest('hex');
  return join(root, `skein-${hash.slice(0, HASH_LENGTH)}`);
}
