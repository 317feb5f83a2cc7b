/** `skein init typescript`: writes a project of tasks. */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { errorMessage, usageError } from '../../../errors.ts';
import { programName } from '../../../io/program-name.ts';
import { firstTasksFolder, programPath } from '../../../programs.ts';

const compilerOptions = {
  strict: true,
  noEmit: true,
  target: 'es2023',
  module: 'nodenext',
  types: ['node'],
  allowImportingTsExtensions: true,
  verbatimModuleSyntax: true,
  erasableSyntaxOnly: true,
};

/**
 * Writes the project, unless one of its files exists, and returns their names. The project is
 * linked to this installation, so it runs without `npm install`.
 */
export function writeTypeScriptProject(directory: string): string[] {
  const installation = path.dirname(path.dirname(programPath('node')));
  const manifest = {
    private: true,
    type: 'module',
    scripts: { start: 'node main.ts', check: 'tsc' },
    dependencies: { skein: `file:${installation}` },
    devDependencies: { '@types/node': '^24', typescript: '>=5.8' },
  };
  const json = (value: object): string => `${JSON.stringify(value, null, 2)}\n`;
  const example = (name: string): string => readFileSync(path.join(firstTasksFolder, name), 'utf8');
  const files = {
    'tasks.ts': example('tasks.ts'),
    'main.ts': example('main.ts'),
    'package.json': json(manifest),
    'tsconfig.json': json({ compilerOptions }),
  };
  const link = path.join(directory, 'node_modules', 'skein');
  try {
    for (const name of Object.keys(files))
      if (lstatSync(path.join(directory, name), { throwIfNoEntry: false }))
        throw new Error(`${name} already exists, and nothing was changed`);
    mkdirSync(path.dirname(link), { recursive: true });
    if (!existsSync(link)) symlinkSync(installation, link, 'junction');
    for (const [name, text] of Object.entries(files))
      writeFileSync(path.join(directory, name), text, { flag: 'wx' });
  } catch (error) {
    throw usageError(
      `Cannot write the project: ${errorMessage(error)}`,
      `Choose another directory: \`${programName()} init typescript --dir DIR\`.`,
    );
  }
  return Object.keys(files);
}
