/** Which files a repeated item of `skein exec` finds on a share. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { beginResult, endResult } from '../../../../src/features/shares/io/reader/result-marks.ts';
import { ShareView } from '../../../../src/features/shares/io/reader/share-view.ts';
import type { ResultWriter } from '../../../../src/ports/shares.ts';

function share(t: TestContext, path = 'films/a.mp4') {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'skein-marks-')));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const file = join(root, path);
  const view = (): ShareView =>
    new ShareView({ root, mountPoint: '', mountId: '', unmounted: new Map() }, t.signal);
  let executions = 0;
  const start = (who: Partial<ResultWriter> = {}) => {
    const writer = { batch: 'batch', item: 1, execution: String(++executions), ...who };
    const begun = beginResult(view(), { name: 'nas', path }, writer);
    const end = (hasSucceeded: boolean) => endResult(view(), begun, writer, hasSucceeded);
    return { found: begun.finding.type, end };
  };
  const write = (text: string): void => {
    fs.mkdirSync(dirname(file), { recursive: true });
    fs.appendFileSync(file, text);
  };
  const names = (directory = dirname(file)): string[] => fs.readdirSync(directory).sort();
  return { root, file, start, write, names };
}

test('renames the file of each lost execution, and leaves no mark after a success', (t) => {
  const { root, file, start, write, names } = share(t);
  assert.equal(start().found, 'clear');
  write('first');
  assert.equal(start().found, 'renamed');
  write('second');
  const last = start();
  write('whole');
  last.end(true);
  assert.deepEqual(names(), ['a.mp4', 'a.mp4.incomplete', 'a.mp4.incomplete-2']);
  const contents = ['', '.incomplete', '.incomplete-2'].map((end) =>
    fs.readFileSync(file + end, 'utf8'),
  );
  assert.deepEqual([contents, names(root)], [['whole', 'first', 'second'], ['films']]);
  assert.equal(start().found, 'clear', 'a finished result stays');
});

test('renames what a failed execution left, but not a file that the user added afterwards', (t) => {
  const { start, write } = share(t);
  start().end(false);
  write('subtitles');
  assert.equal(start().found, 'clear');
  const other = share(t);
  const failing = other.start();
  other.write('half');
  failing.end(false);
  assert.equal(other.start().found, 'renamed');
});

test('keeps an older file, even if a lost execution has changed it', (t) => {
  const { start, write, names } = share(t);
  write('old');
  start();
  write('appended');
  assert.deepEqual([start().found, names()], ['clear', ['a.mp4']]);
});

test('only warns of a directory, and of the file of another batch', (t) => {
  const [directory, foreign] = [share(t), share(t)];
  directory.start();
  fs.mkdirSync(directory.file, { recursive: true });
  foreign.start({ batch: 'earlier' });
  foreign.write('half');
  for (const { start, names } of [directory, foreign])
    assert.deepEqual([start().found, names()], ['doubtful', ['a.mp4']]);
});

test('keeps a file that another item is writing, or has finished', (t) => {
  const { start, write, names } = share(t);
  start();
  const second = start({ item: 2 });
  write('of the second');
  assert.equal(start().found, 'doubtful');
  second.end(true);
  assert.deepEqual([start().found, names()], ['clear', ['a.mp4']]);
});

test('an execution that was thought lost does not succeed once its file is renamed', (t) => {
  const { start, write } = share(t);
  const cutOff = start();
  write('first');
  start();
  write('second');
  assert.equal(cutOff.end(true).isSuperseded, true);
  assert.equal(start().found, 'renamed', 'the second execution is still unfinished');
});

test('reports a half-written file that cannot be renamed', (t) => {
  const { start, write } = share(t, 'x'.repeat(250));
  start();
  write('half');
  assert.equal(start().found, 'stuck');
});
