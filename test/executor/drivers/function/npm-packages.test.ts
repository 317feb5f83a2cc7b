/** Compiles small projects, deletes them, and runs their functions in a real executor. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { stop } from 'esbuild';
import { anyRequires, lacking, requirementOf } from '../../../../src/core/cell/spec/matching.ts';
import { requiresNpmPackages } from '../../../../src/records/npm-packages.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { probeCapabilities } from '../../../../src/executor/capabilities/capabilities.ts';
import { UnpackedPackages } from '../../../../src/executor/drivers/function/npm/unpacked-packages.ts';
import { UNUSED_NPM_ARCHIVES_MAX } from '../../../../src/executor/shared/limits.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { attachedFilesOf } from '../../../../src/pipeline/compile/origin.ts';
import { confinedTo } from '../../../../src/pipeline/disk.ts';
import { bundleWithin } from '../../../../src/pipeline/files/bundles/bundle.ts';
import { encodePart } from '../../../../src/pipeline/files/bundles/npm/archive.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { isSameRun } from '../../../../src/upgrade/requests/same-run.ts';
import { project, type Files } from './npm-project.ts';

const READ_TOWN = "require('fs').readFileSync(__dirname + '/town.txt', 'utf8')";
const TOWNS: Files = {
  'node_modules/towns/index.js': `exports.town = () => ${READ_TOWN};`,
  'node_modules/towns/town.txt': 'Lindau',
  'steps.ts': "import { town } from 'towns'; export const look = () => ({ town: town() });",
};

const needsFiles = ({ modules }: RunSpec): boolean => modules.some(requiresNpmPackages);

test('a suspected package gets its files, and changes neither keys nor placement', async (t) => {
  const { compile, call } = project(t, TOWNS);
  const [sent, whole] = [await compile(), await compile(undefined, {})];
  const { npmPackages, ...module } = sent.modules[0]!;
  assert.deepEqual([npmPackages?.names, module], [['towns'], whole.modules[0]]);
  // Version 0.4.0 gives this hash.
  assert.equal(
    Object.keys(whole.bundles)[0],
    '47c6b1d9dc6d694d6c441beaa2eba3a606dc8fa6be623fa948293f54fb5c11e4',
  );
  assert.ok(runToCompletion((slice) => isSameRun(sent, whole, slice)));
  assert.ok(!needsFiles(sent));
  assert.deepEqual(await call(sent), { town: 'Lindau' });
  assert.match(String(await call(whole)), /"skein": \{ "external": \["towns"\] \}/);
});

test('keys cover the files of a named package, which an edit does not send again', async (t) => {
  const { compile, call, write, workDir } = project(t, {
    ...TOWNS,
    'package.json': '{ "skein": { "external": ["towns", "unused"] } }',
  });
  const first = await compile();
  write({
    'steps.ts': `import { createRequire } from 'node:module';
      export const look = () => ({ byName: createRequire(import.meta.url)('towns').town() });`,
  });
  const edited = await compile();
  write({ 'node_modules/towns/town.txt': 'Bregenz' });
  assert.notDeepEqual((await compile()).modules[0]!.action, edited.modules[0]!.action);
  assert.ok(needsFiles(first));
  await assert.rejects(compile(undefined, {}), /needs the installed files of towns/);
  write({ 'package.json': '{ "skein": { "external": "towns" } }' });
  await assert.rejects(compile(), /`skein.external` must be a list/);
  assert.deepEqual(
    [await call(first), await call(edited)],
    [{ town: 'Lindau' }, { byName: 'Lindau' }],
  );
  assert.equal(fs.readdirSync(join(workDir, 'npm')).length, 1);
});

test('a package is probed only after it changes, and never for a followed repository [full]', async (t) => {
  const { compile, write, directory } = project(t, TOWNS);
  const log = join(directory, 'imports.log');
  write({
    'imports.log': '',
    'node_modules/towns/index.js': `require('fs').appendFileSync(${JSON.stringify(log)}, 'x');
      require('roads'); ${TOWNS['node_modules/towns/index.js']}`,
    'node_modules/roads/index.js': '',
  });
  const boundary = { root: fs.realpathSync(directory), pointers: new Set<string>(), tsconfigs: [] };
  await confinedTo(boundary, () => compile());
  assert.equal(fs.statSync(log).size, 0);
  await compile();
  write({ 'steps.ts': `${TOWNS['steps.ts']} export const edited = true;` });
  assert.deepEqual((await compile()).modules[0]!.npmPackages?.names, ['towns']);
  assert.equal(fs.statSync(log).size, 2);
  write({ 'node_modules/roads/index.js': '__dirname.length;' });
  assert.ok(needsFiles(await compile()));
});

test('a probe that lacks resources fails the compilation, and is not cached [full]', async (t) => {
  const { compile, write, directory } = project(t, TOWNS);
  const busy = join(directory, 'busy');
  write({
    busy: '',
    'node_modules/towns/index.js': `${TOWNS['node_modules/towns/index.js']}
      if (typeof __dirname === 'undefined' && require('fs').existsSync(${JSON.stringify(busy)}))
        throw new Error('EMFILE: too many open files');`,
  });
  await assert.rejects(compile(), /whether the package towns needs its files: EMFILE/);
  fs.rmSync(busy);
  assert.ok(!needsFiles(await compile()));
});

test('a bundle that is submitted again keeps the files that its key covers [full]', async (t) => {
  const { compile, write, directory, place } = project(t, {
    ...TOWNS,
    'package.json': '{ "skein": { "external": ["towns"] } }',
  });
  const bundle = await bundleWithin(join(directory, 'steps.ts'), 'm0', './steps.ts');
  const options = { place, bundles: new Map([['./steps.ts', bundle]]) };
  const first = await compile(undefined, options);
  write({ 'node_modules/towns/town.txt': 'Bregenz' });
  assert.deepEqual(await compile(undefined, options), first);
});

test('a cached function is warned of files that its key lacks [full]', async (t) => {
  const { compile, warnings } = project(t, TOWNS);
  await compile(undefined, undefined, { cache: true });
  assert.match(warnings.join(), /cached results cover the code of towns, but no files/);
});

test('a workspace package keeps its own versions, and shares instances with the bundle [full]', async (t) => {
  const { compile, call } = project(t, {
    'node_modules/@app/geo': '-> geo',
    'node_modules/shared/index.js': 'module.exports = {};',
    'node_modules/unit/index.js': "module.exports = 'mile';",
    'geo/node_modules/unit/index.js': "module.exports = 'metre';",
    'geo/node_modules/unit/package.json': '{}',
    'geo/package.json': '{ "type": "module", "dependencies": { "unit": "2" } }',
    'geo/.env': 'PASSWORD=1',
    'geo/index.js': `import fs from 'node:fs';
      export { default as unit } from 'unit'; export { default as shared } from 'shared';
      export const files = () => fs.readdirSync(import.meta.dirname);`,
    'app/steps.ts': `import * as geo from '@app/geo'; import shared from 'shared'; import unit from 'unit';
      export const look = () => ({ all: [unit, geo.unit, shared === geo.shared, geo.files()] });`,
  });
  assert.deepEqual(await call(await compile(['app/steps.ts#look'])), {
    all: ['mile', 'metre', true, ['index.js', 'package.json']],
  });
});

test('a pipeline file can import a package that the bundler fails on [full]', async (t) => {
  const { directory, place, call } = project(t, {
    ...TOWNS,
    'node_modules/towns/index.js': `exports.town = (far) => far ? [require('absent'), require('./far')] : ${READ_TOWN};`,
    'node_modules/towns/far.js': "require('absent');",
    'steps.ts': `${TOWNS['steps.ts']} import { definePipeline, isSkeinError } from 'skein';
      export default definePipeline({ name: town() + isSkeinError(0), modules: { a: { uses: './steps.ts#look' } } });`,
  });
  const spec = await compileRun(await loadPipeline(join(directory, 'steps.ts')), {}, { place });
  assert.deepEqual([spec.name, await call(spec)], ['Lindaufalse', { town: 'Lindau' }]);
});

test('a package that loads only when bundled stays bundled [full]', async (t) => {
  const { compile, call } = project(t, {
    ...TOWNS,
    'node_modules/towns/index.js': 'export * from "./town";',
    'node_modules/towns/town.js': "export const town = () => import.meta.url && 'Ulm';",
  });
  assert.deepEqual(await call(await compile()), { town: 'Ulm' });
});

test('only the functions that need an addon are restricted to nodes that can load it [full]', async (t) => {
  const load = "require(__dirname + '/addon.node')";
  const sources = {
    late: `exports.f = () => ${load};`,
    early: `exports.f = ${load};`,
    optional: `exports.f = () => { try { return ${load}; } catch { return 0; } };`,
  };
  const { compile, write, warnings } = project(t, {
    'steps.ts': `import { f } from 'late'; import { f as g } from 'optional';
      export const late = () => f(), early = () => import('early'), optional = () => g();
      export async function guarded() { try { await import('early'); } catch {} }`,
  });
  for (const [name, source] of Object.entries(sources))
    write({
      [`node_modules/${name}/index.js`]: source,
      [`node_modules/${name}/addon.node`]: 'node_register_module_v1',
    });
  const uses = ['late', 'early', 'optional', 'guarded'].map((name) => `steps.ts#${name}`);
  const spec = await compile(uses);
  const [late, early, ...portable] = spec.modules;
  assert.deepEqual(
    portable.map(({ requires }) => requires),
    [anyRequires, anyRequires],
  );
  assert.deepEqual(early!.requires, late!.requires);
  assert.match(warnings.join(), /native code of early, late run only on nodes with \w+\/\w+/);

  const here = await probeCapabilities({ labels: {}, skipsStandardTools: true });
  const lacks = (change: object): string =>
    lacking(requirementOf(late!), { ...here, ...change }).join();
  assert.equal(lacks({}), '');
  assert.match(lacks({ arch: 'mips' }), /^arch /);
  assert.match(
    lacks({ tools: { ...here.tools, 'skein:node-abi': '1' } }),
    /^Node.js ABI \d+ \(has 1\)$/,
  );
  assert.deepEqual(await compile(uses, { beside: attachedFilesOf(spec) }), spec, 'a rerun');
  const os = process.platform === 'linux' ? 'darwin' : 'linux';
  await assert.rejects(
    compile(uses, { beside: attachedFilesOf(spec) }, { requires: { os } }),
    /requires os \w+, but the native code of early, late is installed for/,
  );
});

test('a file that is larger than a part arrives whole, with its mode [full]', async (t) => {
  const length = 33 * 2 ** 20;
  const { directory, compile, call } = project(t, {
    ...TOWNS,
    'node_modules/towns/index.js': `const { size, mode } = require('fs').statSync(__dirname + '/town.txt');
      exports.town = () => [size, mode];`,
    'node_modules/towns/town.txt': 'x'.repeat(length),
  });
  const file = join(directory, 'node_modules/towns/town.txt');
  fs.chmodSync(file, 0o755);
  const { mode } = fs.statSync(file);
  assert.deepEqual(await call(await compile()), { town: [length, mode] });
});

test('unpacking refuses invalid paths, outlives a supervisor and evicts unused archives', async (t) => {
  const { workDir, place, store } = project(t, {});
  const partOf = async (...entries: { path: string; link?: string }[]): Promise<string[]> => {
    const part = await encodePart(entries.map((entry) => ({ ...entry, content: Buffer.alloc(0) })));
    return [store.pathOf((await place.putBytes(part)).cid)];
  };
  const prepare = (id: string, parts: string[]) =>
    new UnpackedPackages(workDir, (each) => each === '0').prepare({ id, parts });
  for (const entries of [
    [{ path: '../a' }],
    [{ path: 'a', link: '..' }],
    [{ path: 'a', link: 'b' }, { path: 'a/c' }],
  ])
    await assert.rejects(prepare('bad', await partOf(...entries))!, /invalid entry|EEXIST/);
  assert.deepEqual(fs.readdirSync(join(workDir, 'npm')), []);
  const parts = await partOf({ path: 'a' });
  for (let id = 0; id < UNUSED_NPM_ARCHIVES_MAX + 5; id++) await prepare(String(id), parts);
  assert.equal(prepare('0', parts), undefined);
  assert.equal(fs.readdirSync(join(workDir, 'npm')).length, UNUSED_NPM_ARCHIVES_MAX + 2);
});

test('the packages of tasks are sent, but a workspace package that defines tasks is bundled [full]', async (t) => {
  const { compile } = project(t, {
    ...TOWNS,
    'node_modules/skein/package.json': '{ "exports": { "./tasks": "./tasks.js" } }',
    'node_modules/skein/tasks.js': 'exports.defineTasks = () => () => {};',
    'node_modules/jobs': '-> jobs',
    'jobs/index.js': `import { defineTasks } from 'skein/tasks'; import { town } from 'towns';
      export const look = defineTasks(import.meta.filename)('look', { fn: town });`,
    'steps.ts': "export { look } from 'jobs';",
  });
  const { modules } = await compile(['steps.ts#runSkeinTask']);
  assert.deepEqual(modules[0]!.npmPackages?.names, ['towns']);
});

test('compiling a followed repository does not confine later compilations [full]', async (t) => {
  // The confined compilation must be the one that starts the bundler's process.
  await stop();
  const followed = project(t, TOWNS);
  const root = fs.realpathSync(followed.directory);
  await confinedTo({ root, pointers: new Set(), tsconfigs: [] }, () => followed.compile());
  const { compile, call } = project(t, {
    ...TOWNS,
    'node_modules/towns/index.js': `require('../roads/index.js'); ${TOWNS['node_modules/towns/index.js']}`,
    'node_modules/roads/index.js': '',
  });
  assert.deepEqual(await call(await compile()), { town: 'Lindau' });
});
