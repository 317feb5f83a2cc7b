/** Chooses the executor's directory under `--scratch-dir`. */
import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { errorMessage, optionError } from '../../errors.ts';

const HASH_LENGTH = 10;

/**
 * Creates the scratch directory if it is missing, and returns a path in it that only this node
 * uses. The executor deletes whatever it finds there.
 * @throws SkeinError OPTION_INVALID
 */
export function ownScratchDir(scratchDir: string, dataDir: string, nodeId: string): string {
  const root = resolve(scratchDir);
  try {
    // The module user must be able to pass through it, whatever the umask is.
    if (mkdirSync(root, { recursive: true }) !== undefined) chmodSync(root, 0o711);
  } catch (error) {
    throw optionError('scratch-dir', `--scratch-dir cannot be used: ${errorMessage(error)}`);
  }
  // A restored copy of a node has the same ID, and hosts that share a disk have the same paths.
  const hash = createHash('sha256').update(`${nodeId} ${dataDir}`).digest('hex');
  return join(root, `skein-${hash.slice(0, HASH_LENGTH)}`);
}
