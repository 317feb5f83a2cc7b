/** Goal: the names of a list's values are short, and show what tells the values apart. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Json } from '../../../../../src/core/cell/spec/types.ts';
import { valueNames } from '../../../../../src/core/cell/state/names/value-names.ts';
import { module, TestCell } from '../../support/cells.ts';
import { over } from '../../support/foreach-cells.ts';

const common = { machine: 'ubuntu-24.04', options: 'x'.repeat(90) };
const targets = ['glibc', 'musl'].map((target) => ({ variant: { ...common, target } }));

test('an item name includes scalar fields and the distinguishing fields of a map', () => {
  const cases: readonly (readonly [readonly Json[], readonly string[]])[] = [
    [
      [{ os: 'linux', node: 22 }, 'a', [1, 2]],
      ['linux, 22', 'a', '[1,2]'],
    ],
    [targets, ['glibc', 'musl']],
    [
      [
        { cc: { name: 'gcc', path: '/usr', version: 13 }, os: 'bsd' },
        { cc: { name: 'gcc', path: '/usr', version: 14 }, os: 'bsd' },
        { cc: { name: 'tcc', path: '/opt', version: 14 }, os: 'bsd' },
      ],
      ['gcc, version=13, bsd', 'gcc, version=14, bsd', 'tcc, version=14, bsd'],
    ],
    [
      [{ v: { a: { lto: true } } }, { v: { a: { lto: false } } }, { v: {} }],
      ['lto=true', 'lto=false', '{}'],
    ],
    [
      [{ flags: ['-O2', '-g'] }, { flags: [] }],
      ['-O2 -g', '[]'],
    ],
    // Plain fields are dropped only if the names would be cut before they differ.
    [targets.map(({ variant }) => variant), ['glibc', 'musl']],
  ];
  for (const [values, names] of cases) assert.deepEqual(valueNames(values), names);
});

test('generates unique item names for 10,000 maps with different keys', () => {
  const values = Array.from({ length: 10_000 }, (_, at) => ({ v: { [`k${at}`]: true } }));
  assert.equal(new Set(valueNames(values)).size, values.length);
});

test('a finished run also keeps the JSON names of its items', () => {
  const cell = new TestCell();
  const values = [{ v: { a: 'x' } }, { v: { a: 'y' } }];
  const run = cell.submit([module('build', [], over({ type: 'list', values }))]);
  cell.apply({ type: 'cancel', run, reason: '' });
  const { itemNames, legacyItemNames } = cell.state.runs.get(run)!.spec.modules[0]!;
  assert.deepEqual(itemNames, ['x', 'y']);
  assert.deepEqual(legacyItemNames, ['{"v":{"a":"x"}}', '{"v":{"a":"y"}}']);
});
