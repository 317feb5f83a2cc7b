/** Tests that module output is rendered as text with ANSI colours, and never as markup. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { linesOf } from '../../src/web/logs/log-text.ts';

const texts = (text: string): string[] =>
  linesOf(text).map((line) => line.map((span) => span.text).join(''));

test('overwritten text is omitted from lines', () => {
  assert.deepEqual(texts('one\r\ntwo\n'), ['one', 'two']);
  assert.deepEqual(texts('10 %\r50 %\r100 %\ndone'), ['100 %', 'done']);
});

test('colours become class names and reset at the end of a line', () => {
  assert.deepEqual(linesOf('\u001b[1;31mbad\u001b[0m and\u001b[32m good\nplain'), [
    [
      { text: 'bad', look: 'ansi-red bold' },
      { text: ' and', look: '' },
      { text: ' good', look: 'ansi-green' },
    ],
    [{ text: 'plain', look: '' }],
  ]);
});

test('markup and control characters are shown as they are', () => {
  assert.deepEqual(texts('<img src=x onerror=alert(1)>'), ['<img src=x onerror=alert(1)>']);
  assert.deepEqual(texts('a\u0007b\u0000c'), ['a\u2407b\u2400c']);
  for (const { look } of linesOf('\u001b[38;2;1;2;3mx\u001b[38;5;200my').flat())
    assert.match(look, /^[a-z -]*$/);
});
