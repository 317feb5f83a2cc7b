import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { runIdOf } from '../../../../src/core/cell/spec/run-id.ts';
import type { CellId } from '../../../../src/core/lib/ids.ts';
import { parentsOf } from '../../../../src/core/cell/spec/shares/publishing.ts';
import { LEDGER_RUNS_MAX } from '../../../../src/features/shares/io/publisher/ledgers.ts';
import type { Publication } from '../../../../src/ports/executor.ts';
import { writePublication } from '../../../../src/features/shares/io/publisher/write-publication.ts';

const skip = process.platform === 'win32' && 'needs POSIX symlinks';
const CONTENT = Buffer.alloc(3_000_000, 'new');

function fixture(t: TestContext) {
  const base = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'skein-publish-')));
  const [root, cwd] = [join(base, 'share'), process.cwd()];
  t.after(() => {
    process.chdir(cwd);
    fs.rmSync(base, { recursive: true });
  });
  fs.mkdirSync(root);
  fs.writeFileSync(join(base, '0'), CONTENT);
  const destination = { name: 'lab', path: 'out' };
  const publication = { destination, root, directories: ['', 'out'], files: ['out/f'], intact: 0 };
  const publish = (signal = new AbortController().signal) =>
    writePublication(publication, base, signal);
  return { base, root, out: join(root, 'out'), publish };
}

test('nothing is published into an empty mount point', async (t) => {
  const { root, publish } = fixture(t);
  await assert.rejects(publish(), /is empty; mount it/);
  assert.deepEqual(fs.readdirSync(root), []);
});

test('nothing is published through a symlink that leaves the share', { skip }, async (t) => {
  const { base, out, publish } = fixture(t);
  fs.symlinkSync(base, out);
  await assert.rejects(publish(), /share:lab\/out: it leaves the share through a symlink/);
  fs.unlinkSync(out);
  fs.mkdirSync(out);
  fs.symlinkSync(join(base, 'other'), join(out, 'f'));
  await publish();
  assert.deepEqual(fs.readdirSync(base), ['0', 'share']);
});

test('an interrupted publisher keeps the old file, and leftovers are removed', async (t) => {
  const { out, publish } = fixture(t);
  fs.mkdirSync(out);
  fs.writeFileSync(join(out, 'f'), 'old');
  const stop = new AbortController();
  const stopped = assert.rejects(publish(stop.signal), /aborted/);
  while (fs.readdirSync(out).length === 1) await setImmediate();
  const [temporary] = fs.readdirSync(out);
  stop.abort();
  await stopped;
  assert.deepEqual(fs.readdirSync(out), ['f']);
  assert.equal(fs.readFileSync(join(out, 'f'), 'utf8'), 'old');

  for (const name of [temporary!, '.skein-other']) fs.writeFileSync(join(out, name), '');
  await publish();
  assert.deepEqual(fs.readdirSync(out), ['.skein-other', 'f', 'f.~1~']);
  assert.ok(fs.readFileSync(join(out, 'f')).equals(CONTENT));
});

const runOf = (number: number) => ({ id: `r${number}-cell${number}`, number, submittedAt: number });

/** Each run writes its number to its files. */
function runsFixture(t: TestContext) {
  const { base, root, out } = fixture(t);
  fs.mkdirSync(out);
  const publish = (number: number, names: string[], more: Partial<Publication> = {}) => {
    const sources = fs.mkdtempSync(join(base, 'run-'));
    for (const at of names.keys()) fs.writeFileSync(join(sources, String(at)), String(number));
    const files = names.map((name) => `out/${name}`);
    const directories = [...new Set(['', 'out', ...files.flatMap(parentsOf)])];
    const destination = { name: 'lab', path: 'out' };
    const publication = { destination, root, directories, files, intact: 0, run: runOf(number) };
    return writePublication({ ...publication, ...more }, sources, new AbortController().signal);
  };
  const read = (...names: string[]) =>
    names.map((name) => fs.readFileSync(join(out, name), 'utf8')).join(' ');
  return { publish, read, ledger: join(out, '.skein-published') };
}

test('an earlier run writes only the files that no later run has published', async (t) => {
  const { publish, read } = runsFixture(t);
  await publish(3, ['a']);
  await publish(1, ['b']);
  await assert.rejects(publish(2, ['a', 'b']), /out\/a was not replaced: the later run r3/);
  assert.equal(read('a', 'b'), '3 2');
  await publish(4, ['a']);
  assert.equal(read('a'), '4');
});

test('an intact file belongs to the latest run that has it', async (t) => {
  const { publish } = runsFixture(t);
  await publish(1, ['a']);
  for (const number of [4, 2]) await publish(number, [], { intactFiles: ['out/a'] });
  await assert.rejects(publish(3, ['a']), /later run r4/);
});

test('runs are ordered across nested destinations', async (t) => {
  const { publish, read } = runsFixture(t);
  const inner = { destination: { name: 'lab', path: 'out/in' } };
  await publish(2, ['in/a'], inner);
  await assert.rejects(publish(1, ['in/a']), /later run r2/);
  await publish(4, ['in/a']);
  await assert.rejects(publish(3, ['in/a'], inner), /later run r4/);
  assert.equal(read('in/a'), '4');
  await Promise.all([
    assert.rejects(publish(5, ['in/a']), /later run r6/),
    publish(6, ['in/a'], inner),
  ]);
});

test('a full ledger stops growing, and still protects the files that it forgets', async (t) => {
  const { publish, read, ledger } = runsFixture(t);
  const stored = () => JSON.parse(read('.skein-published')) as { runs: unknown[] };
  await publish(2, ['a']);
  const more = Array.from({ length: LEDGER_RUNS_MAX - 1 }, (_, at) => ({
    ...runOf(10 + at),
    files: [String(at)],
  }));
  fs.writeFileSync(ledger, JSON.stringify({ ...stored(), runs: [...more, ...stored().runs] }));
  await publish(3, ['b']);
  assert.equal(stored().runs.length, LEDGER_RUNS_MAX);
  await assert.rejects(publish(1, ['a', 'c']), /out\/a was not replaced: it may be from a later/);
  assert.equal(read('a', 'c'), '2 1');
});

test('the order of runs survives a merge and a rebuilt cluster', async (t) => {
  const { publish, read } = runsFixture(t);
  const publishAs = (cell: string, origin: number, time: number) =>
    publish(time, ['a'], { run: { ...runOf(time), id: runIdOf(cell as CellId, origin) } });
  await publishAs('first', 8, 100);
  // A merge renumbers runs and shifts their times.
  await assert.rejects(publishAs('first', 7, 200), /later run/);
  await publishAs('first', 8, 50);
  await publishAs('second', 1, 300);
  assert.equal(read('a'), '300');
});

test('a damaged ledger is reported', async (t) => {
  const { publish, ledger } = runsFixture(t);
  fs.writeFileSync(ledger, '{}');
  await assert.rejects(publish(1, ['a']), /\.skein-published: it is damaged; delete it/);
});
