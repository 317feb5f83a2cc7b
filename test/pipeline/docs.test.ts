/**
 * Checks the manual's pipelines that test/docs/guides.test.ts does not run, and the types of its
 * TypeScript files.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import test from 'node:test';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import type { ShareAccess } from '../../src/pipeline/files/params/param-files.ts';
import { withStandIns } from '../../src/pipeline/files/params/share-stand-ins.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import type { Pipeline } from '../../src/pipeline/model.ts';
import { stepsOf } from '../docs/support/example-steps.ts';
import { guides, pages, type Page } from '../docs/support/pages.ts';
import { folderWith, repository } from './helpers.ts';

const GIT = { branch: 'main', tag: '', commit: 'a', dirty: false, defaultBranch: 'main' };

/** Returns an existing file as the value of each required file parameter. */
function givenTo({ params }: Pipeline): Record<string, string> {
  const wanted = Object.entries(params).filter(
    ([, { type, required }]) => required && (type === 'file' || type === 'files'),
  );
  return Object.fromEntries(
    wanted.map(([name, { table }]) => [name, table === undefined ? 'notes.txt' : 'sheet.csv']),
  );
}

const hasModules = (text: string): boolean => /^modules:/m.test(text);

/** In the pipeline reference, every YAML block is a pipeline or some of its top-level keys. */
function isPipeline({ file }: Page, text: string): boolean {
  return hasModules(text) || file.startsWith('docs/reference/pipeline/');
}

function withModules(text: string): string {
  return hasModules(text) ? text : `${text}\nmodules: { example: { run: date } }`;
}

/** Returns whether a guide saves this text as a file, and uses it before replacing it. */
function isRun(page: Page, text: string): boolean {
  const steps = guides.includes(page) ? stepsOf(page) : [];
  const at = steps.findIndex((step) => step.kind === 'file' && step.text === text);
  const saved = steps[at];
  if (saved?.kind !== 'file') return false;
  const next = steps
    .slice(at + 1)
    .find((step) =>
      step.kind === 'command'
        ? step.text.includes('skein ')
        : step.kind === 'file' && step.name === saved.name,
    );
  return next?.kind === 'command';
}

test('the pipelines in the manual that no test runs compile [full]', async (t) => {
  const files = pages.flatMap(stepsOf).flatMap((step) => (step.kind === 'file' ? [step] : []));
  const directory = await folderWith(t, {
    ...Object.fromEntries(files.map(({ name, text }) => [path.basename(name), text])),
    // The examples also refer to files that the pages do not show.
    'notes.txt': 'A source file.',
    'names.txt': 'Anna',
    'web/package.json': '{}',
    'sizes.env': 'UNIT=kB',
    'sheet.csv': 'sample,reads,depth\n007,notes.txt,30',
  });
  const uploads = withStandIns(Object.assign(new DryRunUploads(), { shares: {} as ShareAccess }));
  const pipelines = pages.flatMap((page) =>
    page.blocks
      .filter(({ language, text }) => language === 'yaml' && isPipeline(page, text))
      .filter(({ text }) => !isRun(page, text))
      .map(({ text, line }) => ({ text: withModules(text), place: `${page.file}:${line}` })),
  );
  assert.ok(pipelines.length > 0);
  for (const { text, place } of pipelines)
    await t.test(place, async () => {
      const pipeline = await loadPipeline({ text, directory });
      await compileRun(pipeline, givenTo(pipeline), { git: GIT, place: uploads, directory });
    });
});

test('the TypeScript examples in the manual pass type checking [full]', async (t) => {
  const scripts = guides
    .flatMap(stepsOf)
    .flatMap((step) => (step.kind === 'file' && step.name.endsWith('.ts') ? [step] : []));
  assert.ok(scripts.length > 0);
  const folder = await folderWith(
    t,
    Object.fromEntries(scripts.map(({ name, text }) => [name, text])),
  );
  const config = {
    extends: path.join(repository, 'tsconfig.json'),
    compilerOptions: {
      paths: {
        skein: [path.join(folder, 'skein.ts')],
        'skein/tasks': [path.join(repository, 'src/tasks/index.ts')],
      },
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
  const { stdout } = spawnSync(
    path.join(repository, 'node_modules/.bin/tsc'),
    ['-p', 'tsconfig.json'],
    { cwd: folder, encoding: 'utf8' },
  );
  const own = stdout
    .split('\n')
    .filter((line) => scripts.some(({ name }) => line.startsWith(name)));
  assert.deepEqual(own, []);
});
