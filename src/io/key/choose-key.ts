/**
 * Decides which cluster key a node starts with, from the key that it is given and the key that its
 * data directory has recorded. If a node that has shared its log is given another key, that key is
 * unconfirmed, and the runtime waits for a member that has it (`runtime/cluster/key-wait.ts`).
 */
import { existsSync } from 'node:fs';
import { shellQuoteFile } from '../../core/text/shell-quote.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { logDirectory } from '../log-directory/directories.ts';
import { programName } from '../program-name.ts';
import { clearAcceptedKey, isKeyAccepted } from './accepted-key.ts';
import { loadClusterKey, pskOf, type ClusterKey, type ClusterKeyInit } from './cluster-key.ts';
import { Keyring } from './keyring.ts';
import { keepRetiredKey, readRetiredKeys } from './retired-keys.ts';
import { followInvitation } from './saved-invitation.ts';

export interface ChosenKey {
  /** The key to use. Its `source` and `path` describe the key that the node was given. */
  readonly key: ClusterKey;
  readonly keyring: Keyring;
  /** Whether this start has given up a key that other nodes had too. */
  readonly hasLeftSharedKey?: boolean;
}

/**
 * The caller holds the data directory's lock.
 * @throws SkeinError OPTION_INVALID
 */
export function chooseKey(dataDir: string, init: ClusterKeyInit): ChosenKey {
  const recorded = Keyring.read(dataDir);
  const given = loadClusterKey({ ...init, ...(recorded && { initial: lastingKey(recorded) }) });
  try {
    const aside = followInvitation(dataDir, given.text);
    const keyring = Keyring.read(dataDir) ?? Keyring.create(dataDir, given.text, given.path);
    const isDefaultFile = given.path !== '' && (init.keyFile ?? '') === '';
    // Giving the old key again corrects a mistake. Falling back to the default file does not.
    const isCorrected =
      given.text === keyring.confirmedKey &&
      (!isDefaultFile || (keyring.keyFile === given.path && keyring.key !== given.text));
    // An unconfirmed key lasts only while it is given, unless the user has accepted it since.
    if (!keyring.isConfirmed && given.text !== keyring.key) {
      if (!isCorrected) useAcceptance(keyring);
      keyring.revert();
    }
    if (isCorrected) keyring.confirm();
    const notes = reconcile(keyring, given, isDefaultFile);
    if (aside !== '')
      notes.push(
        `this node has left its cluster, and starts empty; that cluster's runs, triggers and secrets are in ${aside}`,
      );
    if (keyring.key === given.text) {
      keyring.setKeyFile(given.path);
      useAcceptance(keyring);
      if (existsSync(logDirectory(dataDir))) keyring.addEarlier(readRetiredKeys(given.path));
    }
    const warnings = [...given.warnings, ...notes];
    const key = { ...given, text: keyring.key, psk: pskOf(keyring.key), warnings };
    const isNewKey =
      recorded?.hasMetPeers === true &&
      ![recorded.key, recorded.confirmedKey].includes(keyring.key);
    return { key, keyring, hasLeftSharedKey: isNewKey || aside !== '' };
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

/** Returns the key that the node keeps if it is given none. */
function lastingKey({ dataDir, key, confirmedKey }: Keyring): string {
  return isKeyAccepted(dataDir, key) ? key : confirmedKey;
}

/** Confirms the current key if the user has accepted it. An acceptance counts once. */
function useAcceptance(keyring: Keyring): void {
  if (!isKeyAccepted(keyring.dataDir, keyring.key)) return;
  keyring.confirm();
  clearAcceptedKey(keyring.dataDir);
}

/** Updates the keyring if the given key is to be used. Returns warnings for the user. */
function reconcile(keyring: Keyring, given: ClusterKey, isDefaultFile: boolean): string[] {
  if (given.text === keyring.key) return [];
  const { dataDir, pending } = keyring;
  // A new key is shown or written to a key file only after its rotation has taken effect.
  if (pending?.key === given.text) {
    const warnings = tryToKeepKey(keyring, given.path);
    keyring.commit(pending);
    keyring.confirm();
    return warnings;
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
      keyring.replaceUnconfirmed(given.text, given.path);
      return [
        `the key in ${origin} differs from the one that this node's cluster had; the node uses it, and keeps the old key for its secrets. Unless it is the only member, it waits for a member with the new key, or for \`${command('accept')}\``,
      ];
    }
  }
  keyring.replace(given.text, given.path);
  return [
    `the data directory ${dataDir} now uses the key in ${origin}; its runs are kept, and are merged into the cluster that has this key`,
  ];
}

/** Returns a warning on failure, because a read-only key directory must not stop the node. */
function tryToKeepKey(keyring: Keyring, keyFile: string): string[] {
  try {
    keepRetiredKey(keyFile, keyring.key);
    return [];
  } catch (error) {
    return [
      `cannot keep the old key beside ${keyFile}: ${(error as Error).message}; earlier backups need it, and it remains in ${keyring.path}`,
    ];
  }
}
