/**
 * Checks the pages about pipelines: each example file loads, each command prints what is shown, and
 * the TypeScript type-checks.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import test from 'node:test';
import { isSkeinError } from '../../src/errors.ts';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { moduleKeys } from '../../src/pipeline/fields/module/registry.ts';
import { requiresKeys } from '../../src/pipeline/fields/module/requirements.ts';
import { retryKeys } from '../../src/pipeline/fields/module/retry.ts';
import { paramKeys, paramTypes } from '../../src/pipeline/fields/pipeline/params.ts';
import { pipelineKeys } from '../../src/pipeline/fields/pipeline/registry.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import type { Pipeline } from '../../src/pipeline/model.ts';
import { pipelinePages } from '../docs/support/pages.ts';
import { folderWith, repository } from './helpers.ts';
import type { ShareAccess } from '../../src/pipeline/files/param-files.ts';
import { withStandIns } from '../../src/pipeline/files/share-stand-ins.ts';

const page = pipelinePages
  .map((file) => readFileSync(path.join(repository, file), 'utf8'))
  .join('\n');
const blocks = Array.from(
  page.matchAll(/^```(\w+)\n([^]*?)^```$/gm),
  ([, language = '', text = '']) => ({ language, text }),
);
const files = blocks
  .filter(({ language, text }) => /^(?:yaml|ts)$/.test(language) || /^# \w+\.py\n/.test(text))
  .map(({ text }) => ({ name: /^(?:#|\/\/) (\S+)\n/.exec(text)?.[1] ?? '', text }));
/** Example files that are invalid on purpose. The console block after each shows the error. */
const faulty = new Set(['forgotten.yaml', 'quotes.yaml', 'typo.yaml', 'wrong.yaml']);

/** Returns an existing file as the value of each required file parameter. */
function givenTo({ params }: Pipeline): Record<string, string> {
  const wanted = Object.entries(params).filter(
    ([, { type, required }]) => required && (type === 'file' || type === 'files'),
  );
  return Object.fromEntries(
    wanted.map(([name, { table }]) => [name, table === undefined ? 'steps.ts' : 'sheet.csv']),
  );
}

interface Ended {
  readonly code: number;
  readonly said: string;
}

function execute(program: string, args: readonly string[], cwd: string): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(
      program,
      args,
      { cwd, env: { ...process.env, NO_COLOR: '1' } },
      (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), said: `${stdout}${stderr}` }),
    );
  });
}

test('every example file in the manual has a unique name', () => {
  for (const { name, text } of files) assert.match(name, /^[\w-]+\.(yaml|ts|py)$/, text);
  assert.equal(new Set(files.map(({ name }) => name)).size, files.length);
  assert.ok(files.length >= 10 && blocks.length - files.length >= 5);
});

test('every pipeline in the manual compiles unless it is intentionally invalid [full]', async (t) => {
  const folder = await folderWith(
    t,
    // The examples also refer to files that the pages do not show.
    {
      ...Object.fromEntries(files.map(({ name, text }) => [name, text])),
      'web/package.json': '{}',
      'sizes.env': 'UNIT=kB',
      'sheet.csv': 'sample,reads,depth\n007,steps.ts,30',
    },
  );
  for (const { name } of files.filter(
    (file) => file.name.endsWith('.yaml') || file.text.includes('export default definePipeline'),
  )) {
    await t.test(name, async () => {
      const outcome = await loadPipeline(path.join(folder, name))
        .then(
          (pipeline) =>
            compileRun(pipeline, givenTo(pipeline), {
              git: { branch: 'main', tag: '', commit: 'a', dirty: false, defaultBranch: 'main' },
              place: withStandIns(
                Object.assign(new DryRunUploads(), { shares: {} as ShareAccess }),
              ),
              directory: folder,
            }),
          (error: unknown) => error,
        )
        .catch((error: unknown) => error);
      if (faulty.has(name)) assert.ok(isSkeinError(outcome, 'PIPELINE_INVALID'));
      else
        assert.ok(
          typeof outcome === 'object' && outcome !== null && 'modules' in outcome,
          String(outcome),
        );
    });
  }
});

test('each example command prints the output shown in the manual [full]', async (t) => {
  const folder = await folderWith(
    t,
    Object.fromEntries(files.map(({ name, text }) => [name, text])),
  );
  for (const { text } of blocks.filter(({ language }) => language === 'console')) {
    for (const part of text.split(/^\$ skein /m).slice(1)) {
      const [command = '', ...output] = part.split('\n');
      await t.test(command, async () => {
        const { said } = await execute(
          process.execPath,
          [path.join(repository, 'src/node.ts'), ...command.split(' ')],
          folder,
        );
        // The pages omit the error code and the general hint.
        const plain = said
          .replaceAll(`${folder}/`, '')
          .replace(/^error [A-Z_]+: /, '')
          .replace(/\nhint: .*\n$/, '');
        assert.equal(plain.trimEnd(), output.join('\n').trimEnd());
      });
    }
  }
});

test('the TypeScript examples in the manual pass type checking [full]', async (t) => {
  const scripts = files.filter(({ name }) => name.endsWith('.ts'));
  const folder = await folderWith(
    t,
    Object.fromEntries(scripts.map(({ name, text }) => [name, text])),
  );
  const config = {
    extends: path.join(repository, 'tsconfig.json'),
    compilerOptions: {
      paths: { skein: [path.join(folder, 'skein.ts')] },
      typeRoots: [path.join(repository, 'node_modules/@types')],
    },
    include: ['*.ts'],
  };
  await writeFile(path.join(folder, 'tsconfig.json'), JSON.stringify(config));
  await writeFile(path.join(folder, 'package.json'), '{ "type": "module" }');
  // Export only the parts of src/index.ts that pipelines use, because type-checking all of it takes
  // seconds.
  const parts = ['src/pipeline/builder.ts', 'src/ports/module-function.ts'].map(
    (part) => `export * from '${path.join(repository, part)}';`,
  );
  await writeFile(path.join(folder, 'skein.ts'), parts.join('\n'));
  const { said } = await execute(
    path.join(repository, 'node_modules/.bin/tsc'),
    ['-p', 'tsconfig.json'],
    folder,
  );
  const own = said.split('\n').filter((line) => scripts.some(({ name }) => line.startsWith(name)));
  assert.deepEqual(own, []);
});

test('the manual mentions every pipeline key', () => {
  const words = [
    ...Object.keys(pipelineKeys),
    ...Object.keys(moduleKeys),
    ...requiresKeys,
    ...retryKeys,
    ...paramKeys,
    ...paramTypes,
  ].filter((word) => !word.startsWith('$'));
  for (const word of words) assert.match(page, new RegExp(`\`${word}[\`:]|[ {]${word}:`), word);
});
