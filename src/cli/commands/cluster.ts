/** `skein cluster recover`: recovers from a permanent loss of quorum. */
import type { StatusJson } from '../../http/views/cluster.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { CliIo } from '../io.ts';
import { outputOption, printOne, type Format } from '../output/output.ts';
import { action, clientFor, type AddCommand } from '../command.ts';
import { sendWrite, withWrite, type WriteFlags } from '../client/write.ts';
import { VOUCH_WARNING } from '../output/vouch-warning.ts';

interface ClusterFlags extends WriteFlags {
  readonly output: Format;
  readonly vouch?: boolean;
}

export const addCluster: AddCommand = (program, context) => {
  const cluster = program.command('cluster').document({
    summary: 'Recover from a permanent loss of quorum',
  });
  withWrite(
    cluster
      .command('recover')
      .document({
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
      })
      .option('--vouch', 'Confirm that the unreachable nodes are off')
      .addOption(outputOption()),
  ).action(
    action(context, (flags: ClusterFlags) =>
      (flags.vouch === true ? recoverAndVouch : recover)(context.io, flags),
    ),
  );
};

async function recoverAndVouch(io: CliIo, flags: ClusterFlags): Promise<ExitCode> {
  const by = io.env['USER'] ?? io.env['USERNAME'];
  const status = await sendWrite<StatusJson>(io, clientFor(io, flags), '/api/v1/cluster:vouch', {
    body: by === undefined ? {} : { by },
    requestKey: flags.requestKey,
  });
  printOne(
    io,
    flags.output,
    status,
    status.cellId ?? '',
    () =>
      `The unreachable nodes are confirmed to be off. All runs and schedules continue in a few seconds. Nodes that return will rejoin automatically.\n${VOUCH_WARNING}`,
  );
  return exitCodes.ok;
}

async function recover(io: CliIo, flags: ClusterFlags): Promise<ExitCode> {
  const status = await sendWrite<StatusJson>(io, clientFor(io, flags), '/api/v1/cluster:recover', {
    requestKey: flags.requestKey,
  });
  printOne(io, flags.output, status, status.cellId ?? '', () =>
    [
      'The cluster has taken over all runs. Unreachable nodes that return will rejoin automatically, and their work will be merged.',
      'Effectful modules and modules with limits wait until those nodes return. If a node is off, confirm it: skein node vouch NAME',
    ].join('\n'),
  );
  return exitCodes.ok;
}
