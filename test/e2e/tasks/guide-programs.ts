/** Checks and runs the programs of the TypeScript guides in a project that has installed Skein. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stepsOf } from '../../docs/support/example-steps.ts';
import { guides, repository } from '../../docs/support/pages.ts';

const PROGRAM_MS_MAX = 120_000;
const tools = path.join(process.env['TEST_TYPESCRIPT_TOOLS'] ?? '', 'node_modules');

export const skipWithoutTools =
  !existsSync(path.join(tools, 'vitest')) &&
  'needs TypeScript 5 and vitest; run `npm install --prefix DIR typescript@5 vitest @types/node@22`, and set TEST_TYPESCRIPT_TOOLS=DIR';

export const SETUPS = ['ESM', 'CommonJS', 'vitest'] as const;

const steps = guides.filter(({ file }) => file.includes('/typescript')).flatMap(stepsOf);
const files = steps.flatMap((step) =>
  step.kind === 'file' && step.name.endsWith('.ts') ? [step] : [],
);
const programs = files.filter(({ text }) => !text.includes('defineTasks('));

/**
 * @param installed The directory of the installed package.
 * @param env The environment that selects a new node.
 */
export function checkGuidePrograms(
  setup: (typeof SETUPS)[number],
  installed: string,
  cwd: string,
  env: NodeJS.ProcessEnv,
): void {
  assert.ok(programs.length >= 4);
  const write = (name: string, text: string): void => writeFileSync(path.join(cwd, name), text);
  const node = (...args: readonly string[]): string => {
    const options = { cwd, env, encoding: 'utf8', timeout: PROGRAM_MS_MAX } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
    assert.equal(status, 0, `${args.join(' ')}\n${stdout}${stderr}`);
    return stdout.trim();
  };
  const isCommonJs = setup === 'CommonJS';
  cpSync(installed, path.join(cwd, 'node_modules/skein'), { recursive: true });
  for (const name of ['@types', 'vitest'])
    symlinkSync(path.join(tools, name), path.join(cwd, 'node_modules', name));
  write('package.json', JSON.stringify({ type: isCommonJs ? 'commonjs' : 'module' }));
  for (const { name, text } of files) write(name, isCommonJs ? forCommonJs(text) : text);
  const runnable = (name: string): string => (isCommonJs ? name.replace(/ts$/, 'js') : name);

  if (setup !== 'vitest') {
    const compilerOptions = {
      strict: true,
      module: 'nodenext',
      target: 'es2022',
      types: ['node'],
      declaration: true,
      rewriteRelativeImportExtensions: true,
      noEmit: !isCommonJs,
    };
    write('tsconfig.json', JSON.stringify({ compilerOptions }));
    for (const modules of [tools, path.join(repository, 'node_modules')])
      node(path.join(modules, 'typescript/bin/tsc'));
  }
  node('node_modules/skein/dist/node.js', 'trigger', 'add', runnable('jobs.ts'));

  if (setup === 'vitest') {
    const tests = programs.map(
      ({ name }) => `test('${name}', () => import(${JSON.stringify(`./${name}`)}), 0);`,
    );
    write('guides.test.ts', ["import { test } from 'vitest';", ...tests].join('\n'));
    const output = node(
      'node_modules/vitest/vitest.mjs',
      'run',
      '--no-color',
      '--disable-console-intercept',
    );
    for (const { name } of programs) assert.ok(output.includes(shownOutput(name) ?? ''), output);
    return;
  }
  for (const { name } of programs) {
    const output = node(runnable(name));
    if (shownOutput(name) !== undefined) assert.equal(output, shownOutput(name));
  }
}

function shownOutput(program: string): string | undefined {
  const commands = steps.filter((step) => step.kind === 'command');
  return commands.find(({ text }) => text === `node ${program}`)?.shown;
}

/** CommonJS has neither `import.meta` nor `await` at the top level. */
function forCommonJs(text: string): string {
  if (text.includes('defineTasks(')) return text.replace('import.meta.filename', '__filename');
  return text.replace(/\n\n([^]*)/, '\nvoid (async () => {\n$1\n})();');
}
