/** `skein version`: prints the version, commit and level of Skein, and the version of Node.js. */
import { LEVEL } from '../../core/cell/spec/level.ts';
import { shortCommit } from '../../core/lib/build-text.ts';
import { COMMIT, VERSION } from '../../version.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { action, type AddCommand } from '../command.ts';
import { outputOption, printOne, type Format } from '../output/output.ts';

export const addVersion: AddCommand = (program, context) => {
  program
    .command('version')
    .document({
      summary: 'Print the version, commit and level of Skein',
      examples: [
        ['Print them with the version of Node.js', 'skein version'],
        ['Print them for a script', 'skein version -o json'],
      ],
    })
    .addOption(outputOption())
    .action(
      action(context, ({ output }: { readonly output: Format }): ExitCode => {
        const [nodejs, os, arch] = [process.versions.node, process.platform, process.arch];
        const build = { version: VERSION, ...(COMMIT !== '' && { commit: COMMIT }), level: LEVEL };
        // Scripts pick words from this line, so additions go at its end.
        const text = `skein ${VERSION} (Node.js ${nodejs}, ${os}/${arch}) commit ${shortCommit(COMMIT) || 'unknown'}, level ${LEVEL}`;
        printOne(context.io, output, { ...build, nodejs, os, arch }, VERSION, () => text);
        return exitCodes.ok;
      }),
    );
};
