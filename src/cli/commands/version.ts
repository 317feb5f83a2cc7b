/** `skein version`: prints the versions of Skein and Node.js. */
import { VERSION } from '../../version.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line } from '../io.ts';
import { action, type AddCommand } from '../command.ts';

export const addVersion: AddCommand = (program, context) => {
  program
    .command('version')
    .document({
      summary: 'Print the versions of Skein and Node.js',
      examples: [['Print the versions', 'skein version']],
    })
    .action(
      action(context, (): ExitCode => {
        line(
          context.io.stdout,
          `skein ${VERSION} (Node.js ${process.versions.node}, ${process.platform}/${process.arch})`,
        );
        return exitCodes.ok;
      }),
    );
};
