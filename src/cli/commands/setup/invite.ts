/** `skein invite`: prints the command that adds another host to the running node's cluster. */
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '../../../errors.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import type { KeyJson } from '../../../http/views/key.ts';
import { knownDataDirs } from '../../../io/data-dir/known-dirs.ts';
import { programName } from '../../../io/program-name.ts';
import { runningNodeKey } from '../../client/node-key.ts';
import { line, type CliIo } from '../../io.ts';
import {
  isAnyRunning,
  socketClient,
  unlessUnreachable,
  waitUntilStarted,
} from '../../join/starting-nodes.ts';
import { isLoopbackAddress } from '../../output/banner.ts';
import { encodeInvitation } from './invitation.ts';
import { defineCommand } from '../../command.ts';

/** A node that has just been launched cannot be found until it has loaded its code. */
const LAUNCH_MS = 3000;
const POLL_MS = 100;

export const inviteCommand = defineCommand({
  usage: 'invite',
  summary: 'Print the command that adds another host to the cluster',
  details: [
    'Run this on a host with a running node. It prints one line, `skein join …`, with the key and name of the cluster, and the best addresses of this node and of up to three others. The line can be used on any number of hosts, until the key is rotated.',
    'Anyone who has the line can join the cluster and run commands on its nodes, so keep it secret.',
  ],
  examples: [
    ['Print the line to run on a new host', 'skein invite'],
    ['Add a host without showing the line', 'skein invite | ssh branta skein join'],
  ],
  options: { '--data-dir <dir>': 'Use the local node that has this data directory' },
  async run({ io, flags }) {
    const { node, members } = await startedNode(
      io,
      flags.dataDir ?? io.env['SKEIN_DATA_DIR'] ?? '',
    );
    const { invitationAddresses } = await import('../../join/invitation-addresses.ts');
    const addresses = invitationAddresses(node.addresses, members);
    const { key, clusterName, profile = 'default' } = node;
    line(io.stdout, `skein join ${encodeInvitation({ key, clusterName, profile, addresses })}`);
    if (node.addresses.every(isLoopbackAddress))
      line(
        io.stderr,
        'warning: the node has only a loopback address, which other hosts cannot reach',
      );
    if ((io.env['SKEIN_API'] ?? '') !== '')
      line(io.stderr, 'warning: this invitation is from the node on this host, not from SKEIN_API');
    if (!io.stdout.isTTY) return;
    line(
      io.stderr,
      '\nRun this line on the new host. It contains the cluster key, so keep it secret.',
    );
    line(
      io.stderr,
      'Other users of that host can see it in the process list while it runs. To avoid\nthat, run `skein join` alone there and paste the line.',
    );
    if (programName() !== 'skein')
      line(io.stderr, `In a checkout, write \`${programName()}\` instead of \`skein\`.`);
  },
});

/** @param dataDir The node's data directory, or '' for any node of this user. */
async function startedNode(
  io: CliIo,
  dataDir: string,
): Promise<{ readonly node: KeyJson; readonly members: readonly NodeJson[] }> {
  const dataDirs = (): string[] =>
    dataDir === '' ? knownDataDirs(io.env) : [resolve(io.cwd, dataDir)];
  const deadline = performance.now() + LAUNCH_MS;
  while (!(await isAnyRunning(io, dataDirs())) && performance.now() < deadline)
    await delay(POLL_MS);
  const hasStarted = (await waitUntilStarted(io, dataDirs())) !== undefined;
  if (!hasStarted && (await isAnyRunning(io, dataDirs())))
    throw new SkeinError('API_UNREACHABLE', 'A node is running, but does not respond yet', {
      hint: 'Run `skein invite` again when its log says that it has started.',
    });
  // Both answers must come from one node, because the nodes of a host may be in different clusters.
  for (const directory of dataDirs()) {
    if (!(await isAnyRunning(io, [directory]))) continue;
    const node = await runningNodeKey(io, { dataDir: directory });
    if (node === undefined) continue;
    const list = await unlessUnreachable(socketClient(io, [directory]).call('GET /api/v1/nodes'));
    return { node, members: list?.nodes ?? [] };
  }
  throw new SkeinError('API_UNREACHABLE', 'No running node on this host provided its key', {
    hint: `Start a node with \`${programName()}\`, or wait for one that you have just started. Then run this command on the same host, as the same user.`,
  });
}
