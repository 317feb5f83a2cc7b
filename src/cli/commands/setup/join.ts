/** `skein join`: checks an invitation against the cluster and saves it for later starts. */
import { SkeinError, isSkeinError } from '../../../errors.ts';
import { hasBattery } from '../../../features/elastic/io/power-source.ts';
import { loadClusterKey } from '../../../io/key/cluster-key.ts';
import { saveClusterKey, type SavedKey } from '../../../io/key/save-key.ts';
import { programName } from '../../../io/program-name.ts';
import { resolveOptions } from '../../../options.ts';
import { editedConfig, writeConfig } from '../../../options/config-edit.ts';
import { configPath, parseConfig, readConfigText } from '../../../options/config-file.ts';
import { parseAddress } from '../../../options/values.ts';
import { lenientText } from '../../../pipeline/text/decode-text.ts';
import { Client } from '../../client/client.ts';
import { findEndpoints } from '../../client/endpoints.ts';
import { runningNodeKey } from '../../client/node-key.ts';
import { line, type CliIo } from '../../io.ts';
import { decodeInvitation, INVITATION_LENGTH_MAX, type Invitation } from './invitation.ts';
import { defineCommand } from '../../command.ts';
import { repeatable } from '../../options.ts';

const overridingVariables = ['SKEIN_KEY', 'SKEIN_BOOTSTRAP', 'SKEIN_CLUSTER_NAME', 'SKEIN_PROFILE'];
const REQUEST_MS = 3000;

export const joinCommand = defineCommand({
  usage: 'join [invitation...]',
  summary: 'Join a cluster with the line that `skein invite` printed',
  details: [
    'The command performs a handshake with the cluster, saves the key in the key file, saves the addresses, cluster name and timing profile in the configuration file, and exits. From then on, `skein` starts a node of that cluster. If no node responds, nothing is changed.',
    "An invitation contains the cluster key. As an argument, it is visible in the process list while the command runs, and stays in the shell's history. To avoid both, pass it on standard input.",
    'A node that is already running on this host joins when it is restarted, and keeps its runs.',
  ],
  arguments: {
    invitation: 'The invitation. If it is omitted or `-`, it is read from standard input',
  },
  reference: [
    'A key that the command replaces is kept in `cluster.key.previous`. On Linux and macOS, it suggests `--roaming` if the host has a battery. Further nodes of the same user on one host need no invitation, and each picks free ports and its own data directory.',
  ],
  examples: [
    ['Join with an invitation', 'skein join skein1_…'],
    ['Paste the invitation at a prompt', 'skein join'],
  ],
  options: {
    '--bootstrap <addr>': repeatable(
      'Use this address instead of those in the invitation, such as a forwarded port (repeatable)',
    ),
    '--roaming': 'Mark this host as one that often leaves the network, such as a laptop',
  },
  async run({ io, flags }, words) {
    const given = words.join(' ');
    const invitation = decodeInvitation(given === '' || given === '-' ? await readLine(io) : given);
    const { key, clusterName, profile } = invitation;
    const path = configPath(io.env);
    const before = readConfigText(path) ?? '';
    const file = parseConfig(before, path, io.env);
    const { keyFile, dataDir, roaming } = resolveOptions({}, io.env, file);
    const reached = await reachable(invitation, flags.bootstrap ?? invitation.addresses);
    const running = await runningNode(io, dataDir, invitation);
    const text = editedConfig(path, {
      bootstrap: reached,
      'cluster-name': clusterName,
      profile: profile === 'default' ? undefined : profile,
      ...(flags.roaming === true && { roaming: 'true' }),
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
    line(io.stdout, `Reached the cluster "${clusterName}" at ${reached.join(', ')}.`);
    line(io.stdout, `Saved the key in ${saved.path} and the settings in ${path}.`);
    if (saved.previousPath !== '')
      line(
        io.stdout,
        `The previous key is in ${saved.previousPath}. Runs stored on this host are kept, and are merged into the cluster.`,
      );
    line(
      io.stdout,
      running ||
        `Start a node with \`${programName()}\`, or at every boot with \`${programName()} service install\`.`,
    );
    if (flags.roaming !== true && roaming !== true && (await hasBattery()))
      line(
        io.stdout,
        `This host has a battery. If it leaves the network at times, mark it as roaming before you start the node, so that it never takes over schedules or causes alerts: ${programName()} config set roaming true`,
      );
    for (const name of overridingVariables)
      if ((io.env[name] ?? '') !== '')
        line(
          io.stderr,
          `warning: ${name} overrides what was saved; unset it before starting a node`,
        );
  },
});

/** Reads up to the end of the first line that is not empty, so that a pasted line needs no Ctrl-D. */
async function readLine(io: CliIo): Promise<string> {
  if (io.stderr.isTTY) line(io.stderr, 'Paste the line that `skein invite` printed:');
  const chunks: Buffer[] = [];
  let text = '';
  for await (const chunk of io.stdin) {
    chunks.push(Buffer.from(chunk));
    text = lenientText(Buffer.concat(chunks)).replace(/^\s*```\w*\r?\n/, '');
    if (/\S\s*\n/.test(text) || text.length > INVITATION_LENGTH_MAX) break;
  }
  return text;
}

/**
 * Returns the addresses at which a node of the cluster completed a handshake.
 * @throws SkeinError if there is none, with the reason for each address.
 */
async function reachable(
  { key, clusterName }: Invitation,
  addresses: readonly string[],
): Promise<string[]> {
  const targets = addresses.map((text) => ({ text, address: parseAddress(text, '--bootstrap') }));
  const { probePeer } = await import('../../../io/diagnosis/peer-probe.ts');
  const { explainFailure } = await import('../../doctor/probe-failure.ts');
  const { psk } = loadClusterKey({ key });
  const probes = await Promise.all(
    targets.map(async (target) => ({ ...target, result: await probePeer(target.address, psk) })),
  );
  const reached = probes.filter(
    ({ result }) => 'hello' in result && result.hello.clusterName === clusterName,
  );
  if (reached.length > 0) return reached.map(({ text }) => text);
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

/** Describes what happens to the node that is running on this host, or returns '' if there is none. */
async function runningNode(
  io: CliIo,
  dataDir: string,
  { key, clusterName }: Invitation,
): Promise<string> {
  const flags = dataDir === '' ? {} : { dataDir };
  const local = { cwd: io.cwd, env: { ...io.env, SKEIN_API: '' } };
  try {
    const client = new Client({
      endpoints: () => findEndpoints(flags, local),
      requestMs: REQUEST_MS,
    });
    const { node } = await client.call('GET /api/v1/status');
    const current = await runningNodeKey(io, flags);
    if (current?.key === key && current.clusterName === clusterName)
      return `The running node ${node.name} already has this key and cluster name. It uses the saved addresses after its next restart.`;
    return `The running node ${node.name} has not joined yet: it stays in its current cluster until you restart it.\nStop it with \`${programName()} stop\` and start it again, or restart its service with \`${programName()} service install\`. It then joins this cluster and brings its runs with it.`;
  } catch (error) {
    if (isSkeinError(error, 'API_UNREACHABLE')) return '';
    throw error;
  }
}
