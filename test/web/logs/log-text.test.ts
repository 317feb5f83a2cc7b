/** Tests that module output is rendered as text with ANSI colours, and never as markup. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { excerptOf, linesOf } from '../../../src/web/logs/log-text.ts';

const texts = (text: string): string[] =>
  linesOf(text).map((line) => line.map((span) => span.text).join(''));

test('the log viewer omits text that was overwritten on the same line', () => {
  assert.deepEqual(texts('one\r\ntwo\n'), ['one', 'two']);
  assert.deepEqual(texts('10 %\r50 %\r100 %\ndone'), ['100 %', 'done']);
});

test('the log viewer converts ANSI colours to CSS classes and resets them at the end of each line', () => {
  assert.deepEqual(linesOf('\u001b[1;31mbad\u001b[0m and\u001b[32m good\nplain'), [
    [
      { text: 'bad', look: 'ansi-red bold' },
      { text: ' and', look: '' },
      { text: ' good', look: 'ansi-green' },
    ],
    [{ text: 'plain', look: '' }],
  ]);
});

test('the log viewer shows markup as text and control characters as symbols', () => {
  assert.deepEqual(texts('<img src=x onerror=alert(1)>'), ['<img src=x onerror=alert(1)>']);
  assert.deepEqual(texts('a\u0007b\u0000c'), ['a\u2407b\u2400c']);
  for (const { look } of linesOf('\u001b[38;2;1;2;3mx\u001b[38;5;200my').flat())
    assert.match(look, /^[a-z -]*$/);
});

test('the log viewer strips all escape sequences except colours', () => {
  for (const printed of [
    '\u001b[32m7 tests\u001b(B\u001b[m passed',
    '\u001b]0;title\u00077 tests passed',
    '\u001b]8;;http://a.test\u001b\\7 tests\u001b]8;;\u001b\\ passed',
    '\u001b[?25l\u001b[2K\u001b[1G7 tests\u001b7 passed\u001b8\u001b=\u001b[>4;2m',
    '\u001b[4:3m7 tests\u001bP+q544e\u001b\\ passed',
  ])
    assert.deepEqual(texts(printed), ['7 tests passed'], JSON.stringify(printed));
});

test('an excerpt spends no lines on blanks and rules', () => {
  const unittest = `Traceback\nAssertionError: 1 != 2\n- 1\n\n${'-'.repeat(70)}\nRan 1 test\n \nFAILED\n`;
  assert.deepEqual(
    excerptOf(unittest, 4).map(([span]) => span!.text),
    ['AssertionError: 1 != 2', '- 1', 'Ran 1 test', 'FAILED'],
  );
});
