/** Saves a cluster key as this user's key, so that nodes started without options use it. */
import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { SkeinError } from '../../errors.ts';
import { dataDirsOfAllHosts } from '../data-dir/known-dirs.ts';
import { defaultKeyFile, fingerprintOf, formatKey, parseKey } from './cluster-key.ts';
import { leavesItsCluster, saveInvitationIn } from './saved-invitation.ts';
import { replaceSecretFile } from './secret-file.ts';
import { readSecretFile } from './read-secret-file.ts';

export interface SaveKeyInit {
  /** The key as text. Secret. */
  readonly key: string;
  /** The key file. Empty or absent means `defaultKeyFile(env)`. */
  readonly keyFile?: string;
  /**
   * The data directory that switches to the key at its next start. Empty or absent means
   * all data directories that this user's nodes have used.
   */
  readonly dataDir?: string;
  /** The IDs of the nodes that responded at the invitation's addresses. */
  readonly inviters: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
}

export interface SavedKey {
  /** The absolute path of the key file. */
  readonly path: string;
  /** The file that keeps the previous key, or '' if no other key was replaced. */
  readonly previousPath: string;
  /** The data directories whose state is another cluster's, and will be set aside. */
  readonly leaving: readonly string[];
}

/**
 * Writes the key file. A running node keeps its key until it restarts.
 * @throws SkeinError OPTION_INVALID if the key is malformed or a file cannot be written.
 */
export function saveClusterKey(init: SaveKeyInit): SavedKey {
  const { key, keyFile = '', dataDir = '', inviters, env } = init;
  const text = formatKey(parseKey(key, 'The key'));
  const path = resolve(keyFile === '' ? defaultKeyFile(env) : keyFile);
  const dataDirs = dataDir === '' ? dataDirsOfAllHosts(env) : [resolve(dataDir)];
  try {
    const before = existsSync(path) ? readSecretFile(path) : '';
    const previousPath = before === '' || before === text ? '' : `${path}.previous`;
    if (previousPath !== '') replaceSecretFile(previousPath, before);
    for (const dir of dataDirs) if (existsSync(dir)) saveInvitationIn(dir, text, inviters);
    if (before !== text) replaceSecretFile(existsSync(path) ? realpathSync(path) : path, text);
    const leaving = dataDirs.filter((dir) => leavesItsCluster(dir, fingerprintOf(text)));
    return { path, previousPath, leaving };
  } catch (cause) {
    throw new SkeinError(
      'OPTION_INVALID',
      `The cluster key cannot be saved in ${path}: ${(cause as Error).message}`,
      { option: 'key-file', path },
      { cause },
    );
  }
}
