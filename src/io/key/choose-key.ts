/**
 * Decides which cluster key a node starts with, from the key that it is given and the key that its
 * data directory has recorded. A log that other nodes share changes its key only by a rotation or
 * with the user's consent. Otherwise the node would continue the cluster's runs on its own.
 */
import { existsSync } from 'node:fs';
import { shellQuoteFile } from '../../core/lib/shell-quote.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { logDirectory } from '../log-directory/directories.ts';
import { programName } from '../program-name.ts';
import { clearAcceptedKey, isKeyAccepted } from './accepted-key.ts';
import { loadClusterKey, pskOf, type ClusterKey, type ClusterKeyInit } from './cluster-key.ts';
import { Keyring } from './keyring.ts';

export interface ChosenKey {
  /** The key to use. Its `source` and `path` describe the key that the node was given. */
  readonly key: ClusterKey;
  readonly keyring: Keyring;
}

/**
 * The caller holds the data directory's lock.
 * @throws SkeinError KEY_MISMATCH, OPTION_INVALID
 */
export function chooseKey(dataDir: string, init: ClusterKeyInit): ChosenKey {
  const recorded = Keyring.read(dataDir);
  const given = loadClusterKey({ ...init, ...(recorded && { initial: recorded.key }) });
  try {
    const keyring = recorded ?? Keyring.create(dataDir, given.text, given.path);
    const isDefaultFile = given.path !== '' && (init.keyFile ?? '') === '';
    const notes = reconcile(keyring, given, isDefaultFile);
    if (keyring.key === given.text) {
      keyring.setKeyFile(given.path);
      if (isKeyAccepted(dataDir, given.text)) clearAcceptedKey(dataDir);
    }
    const warnings = [...given.warnings, ...notes];
    return { key: { ...given, text: keyring.key, psk: pskOf(keyring.key), warnings }, keyring };
  } catch (cause) {
    if (isSkeinError(cause)) throw cause;
    throw new SkeinError(
      'OPTION_INVALID',
      `The cluster key cannot be recorded in ${dataDir}: ${(cause as Error).message}`,
      { path: dataDir },
      { cause },
    );
  }
}

/** Updates the keyring if the given key is to be used. Returns warnings for the user. */
function reconcile(keyring: Keyring, given: ClusterKey, isDefaultFile: boolean): string[] {
  if (given.text === keyring.key) return [];
  const { dataDir, pending } = keyring;
  // A new key is shown or written to a key file only after its rotation has taken effect.
  if (pending?.key === given.text) {
    keyring.commit(pending);
    return [];
  }
  const origin = given.path === '' ? 'SKEIN_KEY' : given.path;
  const command = (verb: string): string =>
    `${programName()} key ${verb} --data-dir ${shellQuoteFile(dataDir)}`;
  if (!isKeyAccepted(dataDir, given.text)) {
    if (keyring.wasRotatedOut(given.text))
      return [
        `ignoring the key in ${origin}, which was rotated out; this node uses the current key, which \`${command('show')}\` prints`,
      ];
    // The default file is not a choice of the user, unless this directory took its key from there.
    if (isDefaultFile && keyring.keyFile !== given.path)
      return [
        `ignoring the key in ${origin}, because the data directory has another cluster key; to switch to the key in that file, run \`${command('accept')}\` and restart the node`,
      ];
    if (keyring.hasMetPeers && existsSync(logDirectory(dataDir))) {
      const file =
        isDefaultFile || given.path === '' ? '' : ` --key-file ${shellQuoteFile(origin)}`;
      const accept = `${given.path === '' ? 'SKEIN_KEY=… ' : ''}${command('accept')}${file}`;
      throw new SkeinError(
        'KEY_MISMATCH',
        `The data directory ${dataDir} belongs to a cluster with another key than the one in ${origin}`,
        {
          path: dataDir,
          hint: `If the cluster's key has changed, run \`${accept}\` and start the node again. Otherwise use the key that \`${command('show')}\` prints, or another --data-dir for another cluster.`,
        },
      );
    }
  }
  keyring.replace(given.text, given.path);
  return [
    `the data directory ${dataDir} now uses the key in ${origin}; its runs are kept, and are merged into the cluster that has this key`,
  ];
}
