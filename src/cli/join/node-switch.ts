/**
 * Decides with which options a running node restarts to join another cluster. The node takes the key
 * and the settings from its own files, so only someone who can write those can move it, and its next
 * start leads to the same cluster.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { formatList } from '../../core/text/list.ts';
import { shellQuoteFile } from '../../core/text/shell-quote.ts';
import { usageError } from '../../errors.ts';
import { defaultKeyFile, fingerprintOf, loadClusterKey } from '../../io/key/cluster-key.ts';
import type { JoinRequest } from '../../io/key/join-request.ts';
import { programName } from '../../io/program-name.ts';
import { resolveOptions, type FlagValues, type NodeOptions } from '../../options.ts';
import { configPath, loadConfig } from '../../options/config-file.ts';
import { hasServices, restartAdvice } from './start-advice.ts';
import { parseAddress } from '../../options/values.ts';
import type { RunningNode } from '../../start/running-node.ts';
import type { CliIo } from '../io.ts';

/** How a node was started. */
interface Invocation {
  readonly flags: FlagValues;
  readonly env: CliIo['env'];
}

export function configFlag({ config }: FlagValues): string | undefined {
  return typeof config === 'string' ? config : undefined;
}

/**
 * Returns `current` with the saved settings of the requested cluster. Other changes to the
 * configuration file wait for the next start, because they could make this one fail.
 * @throws SkeinError OPTION_INVALID if the node's settings do not lead to that cluster.
 */
export function optionsToJoin(
  request: JoinRequest,
  current: NodeOptions,
  invocation: Invocation,
): NodeOptions {
  const { flags, env } = invocation;
  refuseOverrides(request, invocation);
  const keyFile = resolve(current.keyFile || defaultKeyFile(env));
  const path = configPath(env, configFlag(flags));
  const file = loadConfig(env, configFlag(flags));
  const saved = resolveOptions(flags, env, file);
  const { clusterName, profile, timing, roaming } = saved;
  const hasKey = current.key !== '' || fingerprintIn(keyFile) === request.fingerprint;
  if (!hasKey || clusterName !== request.clusterName || profile !== request.profile)
    throw usageError(
      'The node has its own key file or configuration file',
      `To save the invitation there, run: SKEIN_KEY_FILE=${shellQuoteFile(keyFile)} SKEIN_CONFIG=${shellQuoteFile(path)} ${programName()} join`,
    );
  // `--bootstrap` hides the saved addresses, but only those are known to work.
  const reached = request.addresses.map((address) => parseAddress(address, 'The invitation'));
  const bootstrap = [...new Set([...reached, ...saved.bootstrap])];
  return { ...current, clusterName, profile, timing, bootstrap, ...(roaming && { roaming }) };
}

/**
 * The other nodes may need this one's vote and its files, also those that are offline now. So it does
 * not leave them until the user restarts it.
 * @throws SkeinError OPTION_INVALID if the node shares a cluster with others, but not with an inviter.
 */
export function refuseToLeaveOthers({ inviters }: JoinRequest, { api }: RunningNode): void {
  const nodes = api.nodes();
  // A node that missed a key rotation is invited back by its own cluster.
  const isOwnCluster = nodes.some(({ nodeId }) => inviters.includes(nodeId));
  const others = nodes.filter(({ self }) => !self).map(({ name }) => name);
  if (isOwnCluster || others.length === 0) return;
  const skein = programName();
  throw usageError(
    `The node is in a cluster with ${formatList(others)}, so it moves only at its next start`,
    [
      'The nodes that stay could lose their quorum, and files that only this node has.',
      `To stay, save the current key again before the node stops: ${skein} invite | ${skein} join`,
      `To move, stop it ${restartAdvice()}`,
    ].join('\n'),
  );
}

/** Returns the fingerprint of the key in a file, or '' if the file does not exist. */
export function fingerprintIn(keyFile: string): string {
  return existsSync(keyFile) ? fingerprintOf(loadClusterKey({ keyFile }).text) : '';
}

function refuseOverrides(request: JoinRequest, { flags, env }: Invocation): void {
  const key = env['SKEIN_KEY']?.trim();
  const settings = [
    { name: 'SKEIN_KEY', given: key && fingerprintOf(key), needed: request.fingerprint },
    {
      name: flags['cluster-name'] === undefined ? 'SKEIN_CLUSTER_NAME' : '--cluster-name',
      given: flags['cluster-name'] ?? env['SKEIN_CLUSTER_NAME'],
      needed: request.clusterName,
    },
    {
      name: flags.profile === undefined ? 'SKEIN_PROFILE' : '--profile',
      given: flags.profile ?? env['SKEIN_PROFILE'],
      needed: request.profile,
    },
  ];
  const conflicts = settings.filter(({ given = '', needed }) => given !== '' && given !== needed);
  if (conflicts.length === 0) return;
  const names = conflicts.map(({ name }) => name).join(' and ');
  const start = hasServices() ? 'start it or install its service' : 'start it';
  throw usageError(
    `The node was started with ${names}, which an invitation cannot override`,
    `Stop it with \`${programName()} stop\`, and ${start} again without ${names}.`,
  );
}
