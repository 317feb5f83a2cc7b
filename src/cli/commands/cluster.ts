/** `skein cluster recover`: recovers from a permanent loss of quorum. */
import type { StatusJson } from '../../io/http/views/cluster.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { CliIo } from '../io.ts';
import { outputOption, printOne, type Format } from '../output/output.ts';
import { action, clientFor, type AddCommand } from '../command.ts';
import { sendWrite, withWrite, type WriteFlags } from '../client/write.ts';

interface ClusterFlags extends WriteFlags {
  readonly output: Format;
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
        ],
        examples: [['Continue without the lost voters', 'skein cluster recover']],
      })
      .addOption(outputOption()),
  ).action(action(context, (flags: ClusterFlags) => recover(context.io, flags)));
};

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
