/** Checks the names of directories, the order of their layers, and that imports have no cycles. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { cyclesIn } from './architecture/violations.ts';

const root = path.join(import.meta.dirname, '..');

/** These directories in test/ hold unit tests of something other than src/ and sim/. */
const UNMIRRORED = ['architecture', 'build', 'differential', 'docker', 'docs', 'site'];

/**
 * Subdirectories, lowest first. A file may import only from its own layer and from lower ones. The reducer's layers
 * include the rules of features (`featureLayers`).
 */
const layers = {
  'src/core/cell': [
    'spec',
    'tables',
    'state',
    'streams',
    'occasions',
    'retention',
    'history',
    'images',
    'secrets',
    'job-code',
    'tokens',
    'cache',
    'notifications',
    'waits',
    'backlog',
    'batches',
    'workers',
    'rules',
    'packs',
    'answers',
    'job-views',
    'triggers',
    'repositories',
    'snapshot',
    'merge',
    // No rule may import these, or a change of cache keys would change how a log replays.
    'lookups',
  ],
  'src/executor':
    'shared process capabilities workdir hooks drivers supervisor node isolation reproduction'.split(
      ' ',
    ),
  'src/pipeline':
    'text shell expressions params fields git files python reusable check print tables compile placement jobs'.split(
      ' ',
    ),
};

/** The files of features in each layer of the reducer, by prefix. The first match decides. */
const featureLayers: Readonly<Record<string, string>> = {
  'triggers/core/occasions/': 'occasions',
  'repositories/core/build-queue.ts': 'occasions',
  'repositories/core/known-refs.ts': 'occasions',
  'repositories/core/coverage.ts': 'occasions',
  'repositories/core/retargeted.ts': 'occasions',
  'repositories/core/verdicts.ts': 'occasions',
  'history/core/': 'history',
  'notifications/core/': 'notifications',
  'http-workers/core/registrations.ts': 'workers',
  'http-workers/core/': 'triggers',
  'elastic/core/': 'triggers',
  'triggers/core/': 'triggers',
  'repositories/core/': 'repositories',
};

/** Returns the name of a file's layer in a directory, if it has one. */
function layerIn(directory: string, file: string): string | undefined {
  if (file.startsWith(`${directory}/`))
    return /^([^/]+)\//.exec(file.slice(directory.length + 1))?.[1];
  if (directory !== 'src/core/cell') return undefined;
  return Object.entries(featureLayers).find(([prefix]) =>
    file.startsWith(`src/features/${prefix}`),
  )?.[1];
}

function list(pattern: string): string[] {
  return globSync(pattern, { cwd: root }).map((file) => file.replaceAll('\\', '/'));
}

/** The files that each source file imports, including type-only and dynamic imports. */
const imports = new Map(
  list('{src,sim,bench}/**/*.{ts,tsx}').map((file) => [
    file,
    Array.from(
      readFileSync(path.join(root, file), 'utf8').matchAll(/(?:from |import[ (])'(\.[^']+)'/g),
      ([, target = '']) => path.posix.join(path.posix.dirname(file), target),
    ),
  ]),
);

test('the import cycle check reports a cycle but allows a diamond dependency', () => {
  const diamond = { a: ['b', 'c'], b: ['d'], c: ['d'] };
  assert.deepEqual(cyclesIn(new Map(Object.entries(diamond))), []);
  assert.deepEqual(cyclesIn(new Map(Object.entries({ ...diamond, d: ['b'] }))), ['b → d → b']);
});

test('imports have no cycles', () => {
  assert.ok([...imports.values()].flat().length > 1000);
  assert.deepEqual(cyclesIn(imports), []);
});

test('unit tests are in directories that mirror src and sim', () => {
  const directories = new Set(
    list('test/*/**/*.test.ts').map((file) => path.posix.dirname(file).slice('test/'.length)),
  );
  assert.ok(directories.size > 50);
  const unmatched = [...directories].filter((directory) => {
    const [top = ''] = directory.split('/');
    const source = path.join(root, top === 'sim' ? '' : 'src', directory);
    return !UNMIRRORED.includes(top) && !existsSync(source) && !existsSync(`${source}.ts`);
  });
  assert.deepEqual(unmatched, []);
});

for (const [directory, order] of Object.entries(layers))
  test(`imports in ${directory} point to lower layers`, () => {
    const present = [...imports.keys()].flatMap((file) => layerIn(directory, file) ?? []);
    assert.deepEqual(new Set(present), new Set(order));
    const layerOf = (file: string): number => order.indexOf(layerIn(directory, file) ?? '');
    const upward = [...imports]
      .filter(([file]) => layerOf(file) !== -1)
      .flatMap(([file, targets]) =>
        targets.filter((to) => layerOf(to) > layerOf(file)).map((to) => `${file} → ${to}`),
      );
    assert.deepEqual(upward, []);
  });

test("the core of every feature is in one of the reducer's layers", () => {
  const files = list('src/features/*/core/**/*.ts');
  assert.ok(files.length > 40);
  assert.deepEqual(
    files.filter((file) => layerIn('src/core/cell', file) === undefined),
    [],
  );
});
