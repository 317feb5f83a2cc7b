/** Checks an invitation against its cluster, and saves it in the key file and the configuration file. */
import { tryOr } from '../../errors.ts';
import { defaultKeyFile, fingerprintOf } from '../../io/key/cluster-key.ts';
import type { JoinRequest } from '../../io/key/join-request.ts';
import { saveClusterKey, type SavedKey } from '../../io/key/save-key.ts';
import { resolveOptions } from '../../options.ts';
import { editedConfig, writeConfig } from '../../options/config-edit.ts';
import { parseConfig, readConfigText } from '../../options/config-file.ts';
import type { Invitation } from '../commands/setup/invitation.ts';
import { line, type CliIo } from '../io.ts';
import { fingerprintIn } from './node-switch.ts';

interface Destination {
  /** The configuration file. */
  readonly path: string;
  /** The key file, or '' for the default one. */
  readonly keyFile: string;
  /** The data directory that may switch to the key, or '' for all. */
  readonly dataDir: string;
  /** The IDs of the running nodes that are to join. */
  readonly ownIds: readonly string[];
  /** Whether to search the LAN if no address of the invitation works. */
  readonly mdns: boolean;
  readonly marksRoaming?: boolean;
}

/**
 * Prints what it has saved, and returns the request that makes a running node use it.
 * @throws SkeinError if no node of the cluster responds. Nothing is saved then.
 */
export async function saveInvitation(
  io: CliIo,
  invitation: Invitation,
  { path, keyFile, dataDir, ownIds, mdns, marksRoaming = false }: Destination,
): Promise<JoinRequest> {
  const { key, clusterName, profile } = invitation;
  const { findMembers } = await import('./find-members.ts');
  const members = await findMembers(invitation, { ownIds, mdns });
  const addresses = members.map(({ text }) => text);
  const inviters = members.map(({ peer }) => peer);
  const fingerprint = fingerprintOf(key);
  const before = readConfigText(path) ?? '';
  // A member that reached only itself must not forget the way to the others.
  const keepsBootstrap =
    inviters.every((peer) => ownIds.includes(peer)) &&
    tryOr(() => fingerprintIn(keyFile || defaultKeyFile(io.env)), '') === fingerprint &&
    resolveOptions({}, {}, parseConfig(before, path, io.env)).bootstrap.length > 0;
  const text = editedConfig(path, {
    ...(!keepsBootstrap && { bootstrap: addresses }),
    'cluster-name': clusterName,
    profile: profile === 'default' ? undefined : profile,
    ...(marksRoaming && { roaming: 'true' }),
  });
  resolveOptions({}, {}, parseConfig(text, path, io.env));
  writeConfig(path, text);
  let saved: SavedKey;
  try {
    saved = saveClusterKey({ key, keyFile, dataDir, inviters, env: io.env });
  } catch (error) {
    // With the new settings and the old key, the node would belong to neither cluster.
    writeConfig(path, before);
    throw error;
  }
  line(io.stdout, `Reached the cluster "${clusterName}" at ${addresses.join(', ')}.`);
  line(io.stdout, `Saved the key in ${saved.path} and the settings in ${path}.`);
  if (saved.previousPath !== '') line(io.stdout, `The previous key is in ${saved.previousPath}.`);
  for (const directory of saved.leaving)
    line(
      io.stdout,
      `The node in ${directory} belongs to another cluster. It sets that cluster's runs, triggers and secrets aside when it moves.`,
    );
  for (const member of members)
    if (member.isFirewalled === true)
      line(
        io.stderr,
        `warning: the node at ${member.text} can connect to this host, but its own port is blocked. To open it, follow the advice of \`skein doctor\` on that host`,
      );
  return { fingerprint, clusterName, profile, addresses, inviters };
}
