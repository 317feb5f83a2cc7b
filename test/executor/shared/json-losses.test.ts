import assert from 'node:assert/strict';
import test from 'node:test';
import { jsonLosses } from '../../../src/executor/shared/json-losses.ts';

class Point {
  readonly x = 1;
  get double(): number {
    return 2 * this.x;
  }
}

class Account {
  readonly name = 'a';
  readonly #balance = 1;
  get balance(): number {
    return this.#balance;
  }
}

test('finds nested values that would lose data as JSON', () => {
  const values = [
    new Set([1]),
    new Map(),
    Promise.resolve(),
    NaN,
    new Error('x'),
    new Date(NaN),
    new Uint8Array(1),
    new Account(),
    new Blob([]),
    /a/.exec('a'),
  ];
  for (const [at, value] of values.entries())
    assert.match(jsonLosses({ rows: [{ value }] }), /^"rows\[0\].value" is /, `value ${at}`);
});

test('accepts dates, plain instances and other values that keep their data', () => {
  const values = [
    new Date(0),
    new URL('https://example.org'),
    new Point(),
    [undefined],
    { size: 1, save: () => 1 },
    { toJSON: () => [1] },
  ];
  assert.equal(jsonLosses({ values }), '');
});
