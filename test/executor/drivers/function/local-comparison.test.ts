/** Goal: a function gives the same result as a local call, or the user is told what differs. */
import assert from 'node:assert/strict';
import { realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { inspect, isDeepStrictEqual } from 'node:util';
import { bench, bundled, registered, temporaryFolder } from '../../harness.ts';

const VALUES = [
  ...'null true 1.5 "é😀" [] {} [[1],{a:null}] NaN -Infinity 1n /a/ [undefined] [,1]'.split(' '),
  String.raw`"\ud800"`,
  String.raw`{ "\ud800": 1 }`,
  'new Set([1])',
  'new Map([[1, 2]])',
  'new WeakMap()',
  'new Date(0)',
  'new Date(NaN)',
  'new URL("file:///a")',
  'new URLSearchParams("a=1")',
  'new TypeError("no")',
  'new Number(1)',
  'Buffer.from("a")',
  'new Float32Array(1)',
  'new ArrayBuffer(1)',
  '[Promise.resolve(1)]',
  '[1].values()',
  '() => 1',
  'Symbol()',
  '{ [Symbol()]: 1 }',
  '"a".match(/(?<letter>a)/)',
  'new (class Account { #cents = 1; get cents() { return this.#cents; } })()',
  'new (class extends (class { total() {} }) {})()',
  '{ toJSON: () => ({ tags: new Set([1]) }) }',
];

/** JSON changes these values, but keeps their data. */
const CONVERTED = [
  '[undefined]',
  '[,1]',
  String.raw`"\ud800"`,
  String.raw`{ "\ud800": 1 }`,
  'new Date(0)',
  'new URL("file:///a")',
  '() => 1',
  '{ [Symbol()]: 1 }',
];

/** Each error is listed with the reason that its summary must give, and its log if that differs. */
const ERRORS: readonly (readonly [code: string, reason: string, log?: string])[] = [
  [
    'throw Object.assign(new RangeError("no"), { status: 404, body: { id: 7 } })',
    'RangeError: no',
    'RangeError: no {\n  status: 404,\n  body: [Object]\n}',
  ],
  ['throw new Error("outer", { cause: new TypeError("inner") })', 'TypeError: inner'],
  ['throw new AggregateError([new Error("refused")])', 'refused'],
  ['throw new Error("failed", { cause: new AggregateError([new Error("refused")]) })', 'refused'],
  ['throw Object.assign(new Error(), { code: "E_LOCKED" })', 'E_LOCKED'],
  [
    'const error = new Error("loop"); error.cause = error; throw error',
    'loop',
    'Error: loop {\n  [cause]: [Error]\n}',
  ],
  ['throw new Error("long ".repeat(220))', 'long long'],
  ['new URL("nowhere")', 'Invalid URL'],
  ['atob("*")', 'Invalid character', 'InvalidCharacterError: Invalid character'],
];

/** Makes a function of each body, one to a line, to call locally, with `uses` and with `call`. */
async function functionsOf(t: TestContext, bodies: readonly string[]) {
  const source = bodies.map((body, at) => `export function f${at}() { ${body}; }`).join('\n');
  const file = join(realpathSync(temporaryFolder(t)), 'steps.mjs');
  writeFileSync(file, source);
  const local = (await import(pathToFileURL(file).href)) as Record<string, () => undefined>;
  const { run } = bench(t, { registered: { ...local } });
  return bodies.map((body, at) => ({
    body,
    local: local[`f${at}`] as () => unknown,
    onNode: () => Promise.all([run(bundled(source, `f${at}`)), run(registered(`f${at}`))]),
  }));
}

test('a result has the data of the local one, or the module fails for good', async (t) => {
  const cases = VALUES.flatMap((value) => [
    { value, body: `return { rows: ${value} }` },
    { value, body: `return { rows: [0, { cell: ${value} }] }` },
  ]);
  const functions = await functionsOf(
    t,
    cases.map(({ body }) => body),
  );
  for (const [at, { body, local, onNode }] of functions.entries())
    for (const { error, values, isFinal, remark = '' } of await onNode()) {
      if (error !== null) {
        assert.match(error.message, /^invalid return value: (?:value )?"rows/, body);
        assert.equal(isFinal, true, body);
        continue;
      }
      const json = JSON.stringify(local()).replace(String.raw`\ud800`, '\ufffd');
      assert.deepEqual([values, remark], [JSON.parse(json), ''], body);
      assert.ok(isDeepStrictEqual(values, local()) || CONVERTED.includes(cases[at]!.value), body);
    }
});

test('an error has its reason and line in the summary, and its local text in the log', async (t) => {
  const bodies = ERRORS.map(([code]) => code);
  const withoutFrames = (text: string): string =>
    text.replaceAll(/\n +(at |\.\.\. \d+ lines).*?(?=( \{|,)?$)/gm, '').trim();
  for (const [at, { body, local, onNode }] of (await functionsOf(t, bodies)).entries()) {
    const thrown = await Promise.resolve()
      .then(local)
      .catch((error: unknown) => error);
    for (const { error, tail, values } of await onNode()) {
      assert.ok(error!.message.includes(ERRORS[at]![1]), error!.message);
      assert.ok(error!.message.includes(`.mjs:${at + 1}:`), error!.message);
      const log = ERRORS[at]![2] ?? withoutFrames(inspect(thrown, { depth: 5 }));
      assert.equal(withoutFrames(tail), log, body);
      assert.deepEqual(values, {});
    }
  }
});
