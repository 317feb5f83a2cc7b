/**
 * Records that the user allows a data directory to switch to another cluster key. The record is a
 * file of its own, so that it can be written while a node is using the directory.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../errors.ts';
import { fingerprintOf } from './cluster-key.ts';
import { replaceSecretFile } from './secret-file.ts';

const ACCEPTED_KEY_FILE = 'accepted-key';

/** Allows the next start with `key` to replace the directory's key. Throws file system errors. */
export function acceptKey(dataDir: string, key: string): void {
  replaceSecretFile(join(dataDir, ACCEPTED_KEY_FILE), fingerprintOf(key));
}

export function hasAcceptedKey(dataDir: string): boolean {
  return existsSync(join(dataDir, ACCEPTED_KEY_FILE));
}

export function isKeyAccepted(dataDir: string, key: string): boolean {
  return tryOr(
    () => readFileSync(join(dataDir, ACCEPTED_KEY_FILE), 'utf8').trim() === fingerprintOf(key),
    false,
  );
}

export function clearAcceptedKey(dataDir: string): void {
  rmSync(join(dataDir, ACCEPTED_KEY_FILE), { force: true });
}
