/** Compares bundled functions with the same files as Node.js imports them. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { errorCodes, SkeinError } from '../../../src/errors.ts';
import { bundleModuleFile } from '../../../src/pipeline/files/bundles/bundle.ts';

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
