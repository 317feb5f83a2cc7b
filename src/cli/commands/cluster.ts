/** `skein cluster recover`: recovers from a permanent loss of quorum. */
import { VOUCH_WARNING } from '../output/vouch-warning.ts';
import { defineCommand } from '../command.ts';
import { writeOptions } from '../options.ts';

const VOUCHED = `The unreachable nodes are confirmed to be off. All runs and schedules continue in a few seconds. Nodes that return will rejoin automatically.\n${VOUCH_WARNING}`;
const RECOVERED = [
  'The cluster has taken over all runs. Unreachable nodes that return will rejoin automatically, and their work will be merged.',
  'Effectful modules and modules with limits wait until those nodes return. If a node is off, confirm it: skein node vouch NAME',
].join('\n');

const recover = defineCommand({
  usage: 'recover',
  summary: 'Take over all runs from unreachable voters',
  details: [
    'When a majority of the voters is unreachable, the remaining nodes do not continue the existing runs, because those voters may still be running them. If the voters are permanently lost, run this command on one of the remaining nodes to continue all runs without them.',
    'Exclusive modules keep waiting until each lost node returns or is confirmed to be off with `skein node vouch`. A node that returns rejoins automatically, and its work is merged.',
    'With `--vouch`, exclusive modules continue too. Check first that every unreachable node is off. Work that only those nodes know of may be repeated, including a scheduled time that is still within its catch-up period.',
  ],
  examples: [
    ['Continue without the lost voters', 'skein cluster recover'],
    [
      'Continue after a shutdown, without the node that stopped last',
      'skein cluster recover --vouch',
    ],
  ],
  options: { '--vouch': 'Confirm that the unreachable nodes are off', ...writeOptions },
  async run({ io, write, flags, print }) {
    const by = io.env['USER'] ?? io.env['USERNAME'];
    const status = flags.vouch
      ? await write('POST /api/v1/cluster:vouch', { body: { by } })
      : await write('POST /api/v1/cluster:recover');
    print(status, status.cellId ?? '', flags.vouch ? VOUCHED : RECOVERED);
  },
});

export const clusterCommand = defineCommand({
  usage: 'cluster',
  summary: 'Recover from a permanent loss of quorum',
  subcommands: [recover],
});
