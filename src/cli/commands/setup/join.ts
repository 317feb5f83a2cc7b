/** `skein join`: saves an invitation, and moves the running nodes of this host to its cluster. */
import { hasBattery } from '../../../features/elastic/io/power-source.ts';
import { knownDataDirs } from '../../../io/data-dir/known-dirs.ts';
import { programName } from '../../../io/program-name.ts';
import { resolveOptions } from '../../../options.ts';
import { configPath, parseConfig, readConfigText } from '../../../options/config-file.ts';
import { splitAddresses } from '../../../options/values.ts';
import { decodeBytes } from '../../../pipeline/text/decode-text.ts';
import { joinRunningNode, runningNodeIds } from '../../join/running-nodes.ts';
import { saveInvitation } from '../../join/save-invitation.ts';
import { startAdvice } from '../../join/start-advice.ts';
import { line, type CliIo } from '../../io.ts';
import { decodeInvitation, INVITATION_LENGTH_MAX } from './invitation.ts';
import { defineCommand } from '../../command.ts';
import { repeatable } from '../../options.ts';
import { textOf } from '../../read-text.ts';

const CODE_FENCE = /^\s*```\w*\r?\n/;

const overridingVariables = ['SKEIN_KEY', 'SKEIN_BOOTSTRAP', 'SKEIN_CLUSTER_NAME', 'SKEIN_PROFILE'];

export const joinCommand = defineCommand({
  usage: 'join [invitation...]',
  summary: 'Join a cluster with the line that `skein invite` printed',
  details: [
    'The command performs a handshake with the cluster, saves the key in the key file, and saves the addresses, cluster name and timing profile in the configuration file. From then on, `skein` starts a node of that cluster. If none of the addresses works, it searches the LAN for a member. If no member responds, nothing is changed.',
    "An invitation contains the cluster key. As an argument, it is visible in the process list while the command runs, and stays in the shell's history. To avoid both, pass it on standard input.",
    'A node of yours that is already running on this host, in a terminal or as a service, drains and restarts in the new cluster. The command waits until it has joined. A node that shares a cluster with other nodes moves only at its next start, because they may need its vote and its files.',
    'A node that has always been alone brings its runs, triggers and secrets, and so does one that its own cluster invites back. Any other sets them aside, and joins as a new node.',
  ],
  arguments: {
    invitation: 'The invitation. If it is omitted or `-`, it is read from standard input',
  },
  reference: 'src/cli/commands/setup/join.md',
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
    const path = configPath(io.env);
    const file = parseConfig(readConfigText(path) ?? '', path, io.env);
    const { keyFile, dataDir, roaming, mdns } = resolveOptions({}, io.env, file);
    const dataDirs = (): string[] => (dataDir === '' ? knownDataDirs(io.env) : [dataDir]);
    const request = await saveInvitation(
      io,
      {
        ...invitation,
        addresses: flags.bootstrap?.flatMap(splitAddresses) ?? invitation.addresses,
      },
      {
        path,
        keyFile,
        dataDir,
        ownIds: await runningNodeIds(io, dataDirs()),
        mdns: mdns && flags.bootstrap === undefined,
        marksRoaming: flags.roaming === true,
      },
    );
    const running = await Promise.all(dataDirs().map((each) => joinRunningNode(io, each, request)));
    if (!running.includes(true)) line(io.stdout, startAdvice());
    if (flags.roaming !== true && roaming !== true && (await hasBattery()))
      line(
        io.stdout,
        `This host has a battery. If it leaves the network at times, mark it as roaming before the node's next start, so that it never takes over schedules or causes alerts: ${programName()} config set roaming true`,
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
  let bytes = Buffer.alloc(0);
  for await (const chunk of io.stdin) {
    bytes = Buffer.concat([bytes, Buffer.from(chunk)]);
    // A chunk may end within a character.
    const decoded = decodeBytes(bytes);
    const isWhole = 'text' in decoded && /\S\s*\n/.test(decoded.text.replace(CODE_FENCE, ''));
    if (isWhole || bytes.length > 2 * INVITATION_LENGTH_MAX) break;
  }
  return textOf(bytes, 'standard input', 'OPTION_INVALID').replace(CODE_FENCE, '');
}
