/** The progress line of `skein exec`. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import test from 'node:test';
import { progressText, type Activity } from '../../../../src/cli/commands/exec/progress-text.ts';
import { widthOf } from '../../../../src/terminal/layout-libraries.ts';
import { TerminalOutput } from '../../../../src/terminal/output.ts';

const textOf = (activity: Activity): string =>
  progressText({ total: 30, done: 12, failed: 1, leftMs: 41_000, activity }, 79);

test('shortens the item so that its node and time still fit', () => {
  const item = `music/${'音楽'.repeat(30)}.wav`;
  const text = textOf({ kind: 'running', item, node: 'tower', forMs: 18_000 });
  assert.match(text, /^12\/30 done, 1 failed, 41s left; running …\/音楽.*… on tower \(18s\)$/);
  assert.ok(widthOf(text) <= 79);
});

test('names the transfer that the batch waits for', () => {
  assert.match(textOf({ kind: 'uploading', files: 2, sentBytes: 0 }), /; uploading 2 files/);
  assert.match(
    textOf({ kind: 'fetching', item: 'a', node: 'mini', forMs: 0 }),
    /; sending a to mini/,
  );
});

test('erases the line before other output, and never covers an unfinished line', () => {
  const screen = new PassThrough({ encoding: 'utf8' });
  const [stdout, stderr] = [new TerminalOutput(screen), new TerminalOutput(screen)];
  const status = stderr.statusLine([stdout]);
  status.paint('1/3');
  stdout.write('half');
  status.paint('2/3');
  stdout.write(' a line\n');
  status.paint('3/3');
  status.end();
  assert.equal(String(screen.read()).replaceAll('\r\u001b[K', '<'), '<1/3<half a line\n<3/3<');
});
