/**
 * Keeps each key that a rotation retires beside the key file, because the secrets in earlier
 * backups need it. The keyring has it too, but is lost with the data directory.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { tryOr } from '../../errors.ts';
import { fingerprintOf } from './cluster-key.ts';
import { keySchema, type Keyring } from './keyring.ts';
import { replaceSecretFile } from './secret-file.ts';

const INFIX = '.retired-';

export function retiredKeyFile(keyFile: string, key: string): string {
  return `${keyFile}${INFIX}${fingerprintOf(key)}`;
}

/**
 * Writes a key beside the key file, if there is one. Call this before the rotation is committed,
 * because nothing would repeat it after a crash. Throws disk errors.
 */
export function keepRetiredKey(keyFile: string, key: string): void {
  if (keyFile !== '') replaceSecretFile(retiredKeyFile(keyFile, key), key);
}

/** Returns the file that holds a retired key. `keyFile` is '' for a node that uses SKEIN_KEY. */
export function whereRetired(keyring: Keyring, keyFile: string, key: string): string {
  const path = retiredKeyFile(keyFile, key);
  return keyFile !== '' && existsSync(path) ? path : keyring.path;
}

/** Returns the retired keys beside a key file. Unreadable and damaged files are skipped. Secret. */
export function readRetiredKeys(keyFile: string): string[] {
  if (keyFile === '') return [];
  const directory = dirname(keyFile);
  // A node starts without unreadable keys, and `skein secret list` shows what it then cannot read.
  return tryOr(() => readdirSync(directory), [])
    .filter((name) => name.startsWith(basename(keyFile) + INFIX))
    .flatMap((name) =>
      tryOr(() => [readFileSync(join(directory, name), 'utf8').trim()], []).filter(
        (key) => keySchema.safeParse(key).success && name.endsWith(fingerprintOf(key)),
      ),
    );
}
