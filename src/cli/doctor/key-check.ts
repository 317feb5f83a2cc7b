/** Checks the cluster key of this host without creating or recording one. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isSkeinError } from '../../errors.ts';
import { isKeyAccepted } from '../../io/key/accepted-key.ts';
import { defaultKeyFile, fingerprintOf, loadClusterKey } from '../../io/key/cluster-key.ts';
import { Keyring } from '../../io/key/keyring.ts';
import type { NodeOptions } from '../../options.ts';
import type { CliIo } from '../io.ts';
import { fail, pass, warn, type Check } from './check.ts';

/** The check, and the key with which to dial peers. The key is '' if there is none. */
type KeyCheck = readonly [Check, string];

/** @param running The key of the running node, or ''. */
export function checkKey(
  io: CliIo,
  options: NodeOptions,
  dataDir: string,
  running: string,
): KeyCheck {
  try {
    return compareKeys(io, options, dataDir, running);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    const { hint = 'Join again: run `skein invite` on another node.' } = error.data;
    return [fail('key', error.message, hint as string), running];
  }
}

function compareKeys(io: CliIo, options: NodeOptions, dataDir: string, running: string): KeyCheck {
  const keyring = Keyring.read(dataDir);
  const recorded = running || (keyring?.key ?? '');
  if (keyring?.isConfirmed === false && !isKeyAccepted(dataDir, recorded)) {
    const detail = `the key was changed, and the node has not met a member with the same key: ${described(recorded, dataDir)}`;
    const advice = `Start the other nodes with this key, or restart this node with theirs, which last had the fingerprint ${fingerprintOf(keyring.confirmedKey)}. To continue without them, run \`skein key accept\`.`;
    return [(running === '' ? warn : fail)('key', detail, advice), recorded];
  }
  const keyFile = resolve(io.cwd, options.keyFile || defaultKeyFile(io.env));
  if (options.key === '' && !existsSync(keyFile)) {
    if (recorded !== '') return [pass('key', described(recorded, dataDir)), recorded];
    const advice =
      'To join a cluster, run `skein invite` on one of its hosts. Otherwise `skein` starts a new cluster.';
    return [warn('key', `there is no cluster key at ${keyFile} yet`, advice), ''];
  }
  const { text, path, warnings } = loadClusterKey({ key: options.key, keyFile, env: io.env });
  const given = described(text, path || 'SKEIN_KEY');
  const isAccepted = isKeyAccepted(dataDir, text);
  if (recorded === '' || recorded === text || (isAccepted && running === ''))
    return [
      warnings.length === 0 ? pass('key', given) : warn('key', given, warnings.join('\n')),
      text,
    ];
  const detail = `the keys differ: ${described(recorded, dataDir)}, and ${given}`;
  if (isAccepted) return [warn('key', detail, 'Restart the node to use the new key.'), recorded];
  if (keyring?.wasRotatedOut(text) === true) {
    const update = `The second key was rotated out, and the node ignores it. Put the key that \`skein key show\` prints into ${path || 'SKEIN_KEY'}.`;
    return [warn('key', detail, update), recorded];
  }
  const isIgnored = path !== '' && options.keyFile === '' && keyring?.keyFile !== path;
  const accept = 'To switch the node to the second key, run `skein key accept`.';
  if (isIgnored) return [warn('key', detail, `The node uses the first key. ${accept}`), recorded];
  // A directory that has never been part of a larger cluster takes the key that it is given.
  if (keyring?.hasMetPeers !== true)
    return [
      warn('key', detail, 'The node switches to the second key at its next start.'),
      running || text,
    ];
  const advice =
    'With these settings, the node starts with the second key, and waits for a member that has it too, unless it is the only one. `skein key show` prints the first key, and `skein key accept` skips the wait.';
  return [(running === '' ? fail : warn)('key', detail, advice), running || text];
}

function described(key: string, place: string): string {
  return `fingerprint ${fingerprintOf(key)} in ${place}`;
}
