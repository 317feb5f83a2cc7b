/** `skein version`: prints the version, commit and level of Skein, and the version of Node.js. */
import { LEVEL } from '../../core/cell/spec/level.ts';
import { shortCommit } from '../../core/lib/build-text.ts';
import { COMMIT, VERSION } from '../../version.ts';
import { outputOption } from '../options.ts';
import { defineCommand } from '../command.ts';

export const versionCommand = defineCommand({
  usage: 'version',
  summary: 'Print the version, commit and level of Skein',
  reference: 'src/cli/commands/version.md',
  examples: [
    ['Print them with the version of Node.js', 'skein version'],
    ['Print them for a script', 'skein version -o json'],
  ],
  options: outputOption,
  run({ print }) {
    const [nodejs, os, arch] = [process.versions.node, process.platform, process.arch];
    const build = { version: VERSION, ...(COMMIT !== '' && { commit: COMMIT }), level: LEVEL };
    // Scripts pick words from this line, so additions go at its end.
    const text = `skein ${VERSION} (Node.js ${nodejs}, ${os}/${arch}) commit ${shortCommit(COMMIT) || 'unknown'}, level ${LEVEL}`;
    print({ ...build, nodejs, os, arch }, VERSION, text);
  },
});
