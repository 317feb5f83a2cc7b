/** Compares bundled functions with the same files as Node.js imports them. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { errorCodes, SkeinError } from '../../../src/errors.ts';
import { bundleModuleFile } from '../../../src/pipeline/files/bundles/bundle.ts';
import { taskBundleOptions } from '../../../src/pipeline/files/bundles/task-entry.ts';

async function bundled(t: TestContext, text: string, name = 'steps.mjs') {
  const directory = mkdtempSync(join(tmpdir(), 'skein-bundle-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'other.mjs'), 'export function parse() {}');
  writeFileSync(join(directory, name), text);
  const bundle = await bundleModuleFile(join(directory, name), 2 ** 20, {
    functions: ['f', 'misspelt'],
  });
  writeFileSync(join(directory, 'bundle.mjs'), bundle.source);
  const call = async (file: string, argument?: unknown): Promise<unknown> =>
    (await import(pathToFileURL(join(directory, file)).href)).f(argument);
  return { ...bundle, call };
}

const CLASH = 'import { parse as other } from "./other.mjs"; other.isUsed = true;';
const INVOICE = 'class Invoice { static empty() { return new Invoice(); } }';

for (const [what, text] of Object.entries({
  'the name of a class that mentions itself': `${INVOICE} export const f = () => Invoice.name;`,
  'the name of a function that another file has too': `${CLASH} function parse() {} export const f = () => parse.name;`,
  'the name of an arrow function': `${CLASH} const parse = async (a = f()) => a; export const f = () => parse.name;`,
  'the name of an inner function': `${CLASH} export function f() { const parse = function () {}; return parse.name; }`,
  'a function that is sent as text working': `${INVOICE}
    function sent() { const one = () => 1; function two() {} class Three {} return [one.name, two.name, Three.name]; }
    export const f = () => [Invoice.name, new Function('return ' + sent)()(), \`\n  __name(x)\`];`,
  'the text of a function with several named functions on a line working': `${INVOICE}
    function sent(done = () => 1) { const read = { 'a b': () => 2, c: () => 3 }; return [done.name, read['a b'].name, read.c.name]; }
    const short = (done = () => 1) => done.name;
    export const f = () => [Invoice.name, ...[sent, short].map((each) => new Function('return ' + each)()())];`,
  "a function of the user's that has the name of the bundler's helper": `${INVOICE}
    const __name = (value) => value + 1;
    function sent() { const one = () => '/* @__PURE__ */ __name(one)'; return one(); }
    export const f = () => [Invoice.name, __name(1), new Function('return ' + sent)()()];`,
}))
  test(`bundling keeps ${what}`, async (t) => {
    const { call } = await bundled(t, text);
    assert.deepEqual(await call('bundle.mjs'), await call('steps.mjs'));
  });

test('a bundle in which no name changes has no code that sets names', async (t) => {
  const { source } = await bundled(
    t,
    `${CLASH} const parse = 1; function sha() {} function sha256() {} class _sha {}
    export const f = () => [parse, sha, sha256, _sha]; export default () => {};`,
  );
  assert.doesNotMatch(source, /__name/);
});

test("calls of the bundler's helper stay where no function's text needs them inlined", async (t) => {
  const { source } = await bundled(
    t,
    `${INVOICE} const read = { a: () => 1, b: () => 2 }; export const f = () => [Invoice, read];`,
  );
  assert.equal(source.match(/= .*__name\(.*"a"\).*__name\(.*"b"\)/g)?.length, 1);
  const file = join(import.meta.dirname, '../../../examples/first-tasks/tasks.ts');
  const tasks = await bundleModuleFile(file, 2 ** 20, { build: taskBundleOptions(file) });
  assert.match(tasks.source, /^ .*__name\(/m, 'the runtime of tasks keeps its text');
});

test('the exports of a CommonJS file can be called', async (t) => {
  for (const text of ['exports.f = () => 7;', 'module.exports = { f() { return 7; } };']) {
    const { call, exports } = await bundled(t, text, 'steps.cjs');
    assert.deepEqual([exports, await call('bundle.mjs')], [['f'], 7]);
  }
});

test("a function can import Skein's errors, and recognises those of the node", async (t) => {
  const names = 'errorCodes, isSkeinError, SkeinError';
  for (const imports of [
    `import { ${names} } from 'skein';`,
    `const { ${names} } = await import('skein');`,
    `import * as all from 'skein'; const errorCodes = all.errorCodes, isSkeinError = all.isSkeinError, SkeinError = all.SkeinError;`,
  ]) {
    const { call } = await bundled(
      t,
      `${imports} export const f = (error) => [isSkeinError(error, 'MODULE_TIMEOUT'), isSkeinError(error, 'MODULE_EXIT'),
        isSkeinError(new Error()), { ...new SkeinError(error.code, '') }, errorCodes];`,
    );
    const error = new SkeinError('MODULE_TIMEOUT', '');
    const fields = Object.fromEntries(Object.entries(error));
    assert.deepEqual(await call('bundle.mjs', error), [true, false, false, fields, errorCodes]);
  }
});
