/** Checks the layers and the features of docs/architecture.md, and that each check finds a planted violation. */
import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { mayImport } from './allowed-imports.ts';
import { KERNEL_IMPORTS, kernelImports } from './kernel-imports.ts';
import { featureOf, isInLayer, layerOf } from './layers.ts';
import {
  directoryCycles,
  featureViolations,
  kernelImportsIn,
  layerViolations,
  purityViolations,
  type Sources,
} from './violations.ts';

const README_WORDS_MAX = 300;
const FEATURE_PARTS = [
  'core',
  'runtime',
  'io',
  'http',
  'cli',
  'start.ts',
  'README.md',
  'DESIGN.md',
];

const root = path.join(import.meta.dirname, '../..');
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');
const sources: Sources = new Map(
  globSync('{src,sim}/**/*.{ts,tsx}', { cwd: root }).map((file) => [
    file.replaceAll('\\', '/'),
    read(file),
  ]),
);
const files = [...sources.keys()];

/** Returns one source file that imports another. */
function importing(from: string, to: string): Sources {
  const target = path.posix.relative(path.posix.dirname(from), to);
  const quoted = `'./${target}'`;
  return new Map([[from, `import { x } from ${quoted};`]]);
}

test('every layer has a list of what it may import', () => {
  assert.deepEqual(
    [...new Set(files.map(layerOf))].filter((layer) => !(layer in mayImport)),
    [],
  );
});

test('imports point to lower layers, and the simulator never imports io', () => {
  assert.deepEqual(layerViolations(sources), []);
});

test('the layer check finds an upward import in every part of a feature', () => {
  for (const [from, to] of [
    ['src/features/triggers/core/a.ts', 'src/runtime/context.ts'],
    ['src/features/triggers/core/a.ts', 'src/features/triggers/runtime/b.ts'],
    ['src/features/triggers/runtime/a.ts', 'src/features/triggers/io/b.ts'],
    ['src/features/triggers/io/a.ts', 'src/features/triggers/http/b.ts'],
    ['src/features/triggers/http/a.ts', 'src/features/triggers/cli/b.ts'],
    ['src/features/triggers/cli/a.ts', 'src/runtime/context.ts'],
    ['src/features/triggers/start.ts', 'src/cli/main.ts'],
    ['src/core/a.ts', 'src/features/triggers/runtime/b.ts'],
    ['src/io/a.ts', 'src/executor/node/executor.ts'],
    ['sim/a.ts', 'src/features/triggers/io/b.ts'],
  ] as const)
    assert.deepEqual(layerViolations(importing(from, to)), [`${from} → ${to}`]);
  assert.deepEqual(layerViolations(importing('src/features/a/runtime/a.ts', 'src/core/b.ts')), []);
});

test('no top-level directory of src imports one that imports it', () => {
  assert.deepEqual(directoryCycles(sources), []);
  const planted = new Map([
    ...importing('src/io/a.ts', 'src/http/b.ts'),
    ...importing('src/http/c.ts', 'src/io/d.ts'),
  ]);
  assert.deepEqual(directoryCycles(planted), ['src/io → src/http → src/io']);
});

test('a feature imports only the features that it depends on', () => {
  assert.deepEqual(featureViolations(sources), []);
  const planted = importing('src/features/history/core/a.ts', 'src/features/triggers/core/b.ts');
  assert.equal(featureViolations(planted).length, 1);
});

test('the kernel imports features only in the listed places, and the list only shrinks', () => {
  assert.deepEqual(kernelImportsIn(sources), kernelImports);
  assert.equal(Object.values(kernelImports).flat().length, KERNEL_IMPORTS);
  const fire = 'triggers/core/fire.ts';
  for (const file of ['runtime/leader/leader.ts', 'core/cell/cell.ts'])
    assert.deepEqual(kernelImportsIn(importing(`src/${file}`, `src/features/${fire}`)), {
      [file]: [fire],
    });
});

test('core and runtime use no clock, randomness or Node.js API', () => {
  const pure = files.filter((file) => isInLayer(file, 'src/core', 'src/runtime'));
  assert.ok(pure.length > 400 && pure.filter(featureOf).length > 100);
  assert.deepEqual(purityViolations(sources), []);
});

test('the purity check covers the core and the runtime of features, but not their io', () => {
  for (const line of ['const at = new Date();', 'Math.random();', "import fs from 'node:fs';"]) {
    const found = ['core', 'runtime', 'io'].map(
      (part) => purityViolations(new Map([[`src/features/a/${part}/b.ts`, line]])).length,
    );
    assert.deepEqual(found, [1, 1, 0], line);
  }
});

for (const name of readdirSync(path.join(root, 'src/features')))
  test(`the feature ${name} has only the usual parts, and a short README that the architecture links to`, () => {
    const parts = readdirSync(path.join(root, 'src/features', name));
    assert.deepEqual(
      parts.filter((part) => !FEATURE_PARTS.includes(part)),
      [],
    );
    const readme = `src/features/${name}/README.md`;
    const words = read(readme)
      .split(/\s+/)
      .filter((word) => /\w/.test(word));
    assert.ok(words.length <= README_WORDS_MAX, `${readme} has ${words.length} words`);
    assert.ok(read('docs/architecture.md').includes(`(../${readme})`));
  });
