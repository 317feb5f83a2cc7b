import assert from 'node:assert/strict';
import test from 'node:test';
import { ShownOutput } from './support/shown-output.ts';

test('output in a guide may differ only in what varies between runs', () => {
  const cases: readonly (readonly [shown: string, real: string, agrees: boolean])[] = [
    ['00:00:01 a (x.log) ran on mini', '00:01:07  a (x.log) ran on desk', true],
    ['run uyd8 took 1.5s, 3 KiB', 'run abcd took 1m 2s, 900 B', true],
    ['a\n…\nd …', 'a\nb\nc\nd e', true],
    ['a succeeded', 'a failed', false],
    ['2000 lines', '2001 lines', false],
    ['a.txt', 'a-txt', false],
    ['a', 'a\nb', false],
    ['a\na\n…', 'a\nb', false],
    ['a\nb', 'b\na', false],
  ];
  for (const [shown, real, agrees] of cases)
    assert.equal(new ShownOutput().difference(shown, real, 'same') === undefined, agrees, shown);
});

test('a command in a guide may use an ID from earlier output', () => {
  const output = new ShownOutput();
  assert.equal(output.difference('run uyd8\ndone', 'done\nrun k2aa', 'any'), undefined);
  assert.equal(output.withRealIds('skein logs uyd8'), 'skein logs k2aa');
});
