/** `skein init [TEMPLATE]`: writes an example pipeline. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { usageError } from '../../../errors.ts';
import { programName } from '../../../io/program-name.ts';
import { line, type CliIo } from '../../io.ts';
import { templates, type TemplateName } from '../../../pipeline/templates.ts';
import { defineCommand } from '../../command.ts';
import { writeTypeScriptProject } from './init-typescript.ts';

const choices = {
  ...templates,
  typescript: { summary: 'A project with typed tasks, and a program that runs them' },
};

export const initCommand = defineCommand({
  usage: 'init [template]',
  choices: Object.keys(choices),
  summary: 'Write an example pipeline',
  details: [
    'The example is written to `pipeline.yaml` and runs as it is. `typescript` writes a project instead, which is linked to this installation. An existing file is never overwritten.',
  ],
  arguments: { template: 'The example to write (default: `hello`)' },
  sections: [
    {
      heading: 'Templates',
      rows: Object.entries(choices).map(([name, { summary }]) => [name, summary]),
    },
  ],
  examples: [
    ['Write a minimal pipeline', 'skein init'],
    ['Write a parameter sweep into a new directory', 'skein init sweep --dir experiment'],
  ],
  options: { '--dir <dir>': 'Write to this directory instead of the current one' },
  async run({ io, flags: { dir = '.' } }, template = 'hello') {
    if (template === 'typescript') return initProject(io, dir);
    const name = template as TemplateName;
    const file = resolve(io.cwd, dir, 'pipeline.yaml');
    const inside = relative(io.cwd, file);
    const shown = /^(?:\.\.|-)/.test(inside) ? file : inside;
    try {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, templates[name].text, { flag: 'wx' });
    } catch (error) {
      const { code, syscall, message } = error as NodeJS.ErrnoException;
      throw usageError(
        code === 'EEXIST' && syscall === 'open'
          ? `${shown} already exists, and was not changed`
          : `Cannot write ${shown}: ${message}`,
        `Choose another directory: \`${programName()} init ${name} --dir DIR\`.`,
      );
    }
    line(io.stdout, `Wrote ${shown}. ${templates[name].summary}.`);
    line(
      io.stdout,
      `\nIf no node is running, start \`${programName()}\` in another terminal. Then run:`,
    );
    line(io.stdout, `  ${programName()} run ${quoted(shown)} --logs --out results`);
    if (name !== 'ci') return;
    const { url, prefix } = await repositoryAround(dirname(file));
    const options = `--repo ${quoted(url)} --file ${quoted(`${prefix}pipeline.yaml`)}`;
    line(io.stdout, '\nTo run it for every push, commit and push it. Then run:');
    line(io.stdout, `  ${programName()} trigger add ${options}`);
    line(io.stdout, 'For a private repository, add --token-secret.');
    line(io.stdout, 'For pull requests and commit statuses, add --forge and --token-secret.');
  },
});

function initProject(io: CliIo, dir: string): void {
  const names = writeTypeScriptProject(resolve(io.cwd, dir));
  const shown = (name: string): string => quoted(dir === '.' ? name : resolve(io.cwd, dir, name));
  line(io.stdout, `Wrote ${names.join(', ')}.`);
  line(io.stdout, '\nRun the tasks without a cluster, with Node.js 22.18 or later:');
  line(io.stdout, `  node ${shown('main.ts')}`);
  line(io.stdout, `\nOr start \`${programName()}\` in another terminal, and run one of these:`);
  line(io.stdout, `  node ${shown('main.ts')} --cluster`);
  line(io.stdout, `  ${programName()} run ${shown('tasks.ts')} --logs`);
  line(io.stdout, '\nFor type checking, run `npm install` in the project.');
}

/** Returns the URL of a checkout's origin, or a placeholder, and the directory's path from its top. */
async function repositoryAround(
  directory: string,
): Promise<{ readonly url: string; readonly prefix: string }> {
  const { runGit } = await import('../../../pipeline/git/run-git.ts');
  const read = async (...args: string[]): Promise<string> =>
    (await runGit(directory, args).catch(() => '')).trimEnd();
  const origin = await read('config', '--get', 'remote.origin.url');
  // The URL of a clone may contain a token.
  const url = origin.replace(/^(https?:\/\/)[^/]*@/i, '$1');
  return { url: url || 'URL', prefix: await read('rev-parse', '--show-prefix') };
}

/** Quotes a path for the user's shell, if it needs quotes. */
function quoted(path: string): string {
  if (/^[\w./:@-]+$/.test(path)) return path;
  return process.platform === 'win32' ? `"${path}"` : singleQuote(path);
}
