/** Checks an invitation against its cluster, and saves it in the key file and the configuration file. */
import { SkeinError } from '../../errors.ts';
import { fingerprintOf, loadClusterKey } from '../../io/key/cluster-key.ts';
import type { JoinRequest } from '../../io/key/join-request.ts';
import { saveClusterKey, type SavedKey } from '../../io/key/save-key.ts';
import { resolveOptions } from '../../options.ts';
import { editedConfig, writeConfig } from '../../options/config-edit.ts';
import { parseConfig, readConfigText } from '../../options/config-file.ts';
import { parseAddress } from '../../options/values.ts';
import type { Invitation } from '../commands/setup/invitation.ts';
import { line, type CliIo } from '../io.ts';

interface Destination {
  /** The configuration file. */
  readonly path: string;
  /** The key file, or '' for the default one. */
  readonly keyFile: string;
  /** The data directory that may switch to the key, or '' for all. */
  readonly dataDir: string;
  readonly marksRoaming?: boolean;
}

/**
 * Prints what it has saved, and returns the request that makes a running node use it.
 * @throws SkeinError if no node of the cluster responds. Nothing is saved then.
 */
export async function saveInvitation(
  io: CliIo,
  invitation: Invitation,
  { path, keyFile, dataDir, marksRoaming = false }: Destination,
): Promise<JoinRequest> {
  const { key, clusterName, profile } = invitation;
  const { addresses, inviters } = await reachable(invitation);
  const before = readConfigText(path) ?? '';
  const text = editedConfig(path, {
    bootstrap: addresses,
    'cluster-name': clusterName,
    profile: profile === 'default' ? undefined : profile,
    ...(marksRoaming && { roaming: 'true' }),
  });
  resolveOptions({}, {}, parseConfig(text, path, io.env));
  writeConfig(path, text);
  let saved: SavedKey;
  try {
    saved = saveClusterKey({ key, keyFile, dataDir, env: io.env });
  } catch (error) {
    // With the new settings and the old key, the node would belong to neither cluster.
    writeConfig(path, before);
    throw error;
  }
  line(io.stdout, `Reached the cluster "${clusterName}" at ${addresses.join(', ')}.`);
  line(io.stdout, `Saved the key in ${saved.path} and the settings in ${path}.`);
  if (saved.previousPath !== '')
    line(
      io.stdout,
      `The previous key is in ${saved.previousPath}. Runs stored on this host are kept, and are merged into the cluster.`,
    );
  return { fingerprint: fingerprintOf(key), clusterName, profile, addresses, inviters };
}

/**
 * Returns the nodes of the cluster that completed a handshake, and their addresses.
 * @throws SkeinError if there is none, with the reason for each address.
 */
async function reachable({
  key,
  clusterName,
  addresses,
}: Invitation): Promise<Pick<JoinRequest, 'addresses' | 'inviters'>> {
  const targets = addresses.map((text) => ({ text, address: parseAddress(text, '--bootstrap') }));
  const { probePeer } = await import('../../io/diagnosis/peer-probe.ts');
  const { explainFailure } = await import('../doctor/probe-failure.ts');
  const { psk } = loadClusterKey({ key });
  const probes = await Promise.all(
    targets.map(async (target) => ({ ...target, result: await probePeer(target.address, psk) })),
  );
  const reached = probes.flatMap(({ text, result }) =>
    'hello' in result && result.hello.clusterName === clusterName ? { text, ...result } : [],
  );
  if (reached.length > 0)
    return {
      addresses: reached.map(({ text }) => text),
      inviters: reached.map(({ peer }) => peer),
    };
  const failures = probes.map(({ text, address, result }) =>
    'failure' in result
      ? { text, cause: result.failure, ...explainFailure(result.failure, address, result.reason) }
      : {
          text,
          cause: 'name',
          detail: `the node belongs to the cluster "${result.hello.clusterName}"`,
          advice: 'Run `skein invite` again.',
        },
  );
  // A node that responded says more about the problem than an address that did not.
  const main =
    failures.find(({ cause }) => ['key', 'version', 'name'].includes(cause)) ?? failures[0];
  throw new SkeinError(
    main?.cause === 'key' ? 'KEY_MISMATCH' : 'API_UNREACHABLE',
    `Cannot join the cluster "${clusterName}", so nothing was saved${failures.map(({ text, detail }) => `\n  ${text}: ${detail}`).join('')}`,
    { hint: main?.advice ?? '' },
  );
}
