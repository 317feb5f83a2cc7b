/** `skein cluster recover`: recovers from a permanent loss of quorum. */
import type { StatusJson } from '../../io/http/views/cluster.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { CliIo } from '../io.ts';
import { outputOption, printOne, type Format } from '../output/output.ts';
import { action, clientFor, type AddVerb } from '../verb.ts';
import { sendWrite, withWrite, type WriteFlags } from '../client/write.ts';

interface ClusterFlags extends WriteFlags {
  readonly output: Format;
}

export const addCluster: AddVerb = (program, context) => {
  const cluster = program.command('cluster').description('when machines are lost for good');
  withWrite(
    cluster
      .command('recover')
      .description('go on with all runs without those who are out of reach')
      .addOption(outputOption()),
  ).action(action(context, (flags: ClusterFlags) => recover(context.io, flags)));
};

async function recover(io: CliIo, flags: ClusterFlags): Promise<ExitCode> {
  const status = await sendWrite<StatusJson>(io, clientFor(io, flags), '/api/v1/cluster:recover', {
    requestKey: flags.requestKey,
  });
  printOne(io, flags.output, status, status.cellId ?? '', () =>
    [
      'Goes on with all runs. Who was out of reach comes back by itself, and brings what it did alone.',
      'Effectful modules and those with limits wait until each of them is back, or: skein node vouch NAME',
    ].join('\n'),
  );
  return exitCodes.ok;
}
