/** Goal: a number keeps its spelling when printed and its value in computations. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import {
  isAsWritten,
  spelledNumber,
  parseSpelled,
  rawNumber,
  type SpelledValue,
} from '../../../src/core/lib/spelled-numbers.ts';

const table: readonly (readonly [string, SpelledValue])[] = [
  ['[1, 2.5, -3, 1e+21]', { value: [1, 2.5, -3, 1e21] }],
  ['[3.10, 3.9]', { value: [3.1, 3.9], written: ['3.10', 3.9] }],
  ['[5e12345]', { value: ['5e12345'], written: ['5e12345'] }],
  [
    '[1234567890123456789]',
    { value: ['1234567890123456789'], written: ['1234567890123456789'], largeIntegers: [true] },
  ],
  [
    '[01067, -007, "01067", 10.05, 1e-05]',
    {
      value: ['01067', '-007', '01067', 10.05, 1e-5],
      written: ['01067', '-007', '01067', 10.05, '1e-05'],
    },
  ],
  [
    '{"a": {"v": 1.0}, "b": "1.0 \\" 01"}',
    {
      value: { a: { v: 1 }, b: '1.0 " 01' },
      written: { a: { v: '1.0' }, b: '1.0 " 01' },
    },
  ],
];

for (const [text, expected] of table)
  test(`the number parser handles ${text}`, () => assert.deepEqual(parseSpelled(text), expected));

test('treats an unrepresentable number as text', () => {
  assert.deepEqual(
    ['01067', '0x1F', '1e-400', '0.0', '.inf', '9007199254740993', '1e21'].map(
      (text) => spelledNumber(text).value,
    ),
    [1067, 31, '1e-400', 0, '.inf', '9007199254740993', 1e21],
  );
  assert.deepEqual(JSON.stringify(['3.10', '01067', '+5'].map(rawNumber)), '[3.10,"01067","+5"]');
});

test('numbers in canonical JavaScript format are parsed unchanged', () => {
  fc.assert(
    fc.property(fc.jsonValue(), (value) => {
      const text = JSON.stringify(value);
      assert.deepEqual(parseSpelled(text), { value: JSON.parse(text) as unknown });
    }),
  );
  fc.assert(fc.property(fc.double({ noNaN: true }), (value) => isAsWritten(String(value))));
});
