/** Checks package-lock.json. `npx node test/lock-file.test.ts --rewrite` removes its `engines`. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'node:test';

interface Locked {
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  engines?: Readonly<Record<string, string>>;
}

const file = new URL('../package-lock.json', import.meta.url);
const lock = JSON.parse(readFileSync(file, 'utf8')) as { packages: Record<string, Locked> };
const { packages } = lock;
const dependencies = Object.entries(packages).filter(([path]) => path !== '');

if (process.argv.includes('--rewrite')) {
  for (const [, locked] of dependencies) delete locked.engines;
  writeFileSync(file, `${JSON.stringify(lock, undefined, 2)}\n`);
}

// `npm ci` refuses a lock file that lacks optional packages of other platforms, and `npm install`
// leaves them out if it cannot fetch them. A clone would then install on only one machine.
test('the lock file lists the binaries for every platform', () => {
  const missing = Object.entries(packages).flatMap(([path, { optionalDependencies = {} }]) =>
    Object.keys(optionalDependencies).filter(
      (name) =>
        packages[`node_modules/${name}`] === undefined &&
        packages[`${path}/node_modules/${name}`] === undefined,
    ),
  );
  assert.deepEqual(missing, []);
});

// npm compares `engines` with the Node.js that runs npm, but the packages run on the one that the
// checkout installs. On Node.js 20, npm would print false warnings and skip optional binaries.
test('the lock file has no `engines` for dependencies', () => {
  assert.deepEqual(
    dependencies.filter(([, { engines }]) => engines !== undefined).map(([path]) => path),
    [],
    'run `npx node test/lock-file.test.ts --rewrite`',
  );
});

test('`engines` and the README name the same Node.js version for a checkout', () => {
  const read = (name: string): string => readFileSync(new URL(name, file), 'utf8');
  const [, major] = /In a checkout, with Node\.js (\d+) or later/.exec(read('README.md')) ?? [];
  assert.deepEqual((JSON.parse(read('package.json')) as Locked).engines, { node: `>=${major}` });
});
