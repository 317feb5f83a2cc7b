import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { NOTE_LENGTH_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { warningIn } from '../../../../src/core/cell/spec/sentences.ts';
import { parentsOf } from '../../../../src/core/cell/spec/shares/publishing.ts';
import { writePublication } from '../../../../src/features/shares/io/publisher/write-publication.ts';
import type { Publication } from '../../../../src/ports/executor.ts';
import { cidOf } from '../../../../src/protocol/blobs/cid.ts';
import { publicationNote } from '../../../../src/runtime/worker/publication-note.ts';
import { foldingDirectory, NO_FOLDING_DISK } from '../../../support/folding-disk.ts';

const skip = process.platform === 'win32' && 'needs POSIX symlinks';
const CONTENT = 'frame';
const CID = cidOf('raw', hash('sha256', CONTENT, 'buffer'));

function fixture(t: TestContext, disk = tmpdir()) {
  const base = fs.realpathSync(fs.mkdtempSync(join(disk, 'skein-leftovers-')));
  const [root, cwd] = [join(base, 'share'), process.cwd()];
  t.after(() => {
    process.chdir(cwd);
    fs.rmSync(base, { recursive: true });
  });
  const at = (path: string): string => join(root, 'out', path);
  fs.mkdirSync(at(''), { recursive: true });
  /** Publishes with `leftovers: remove`, and returns the files that remain, with their reasons. */
  const publish = async (number: number, names: string[], more: Partial<Publication> = {}) => {
    const destination = more.destination ?? { name: 'lab', path: 'out' };
    const paths = names.map((name) => `${destination.path}/${name}`);
    const intactFiles = paths.filter((path) => fs.existsSync(join(root, path)));
    for (const position of names.keys()) fs.writeFileSync(join(base, String(position)), CONTENT);
    const publication: Publication = {
      destination,
      root,
      directories: [...new Set(paths.flatMap((path) => ['', ...parentsOf(path)]))],
      files: paths.filter((path) => !intactFiles.includes(path)),
      intact: intactFiles.length,
      intactFiles,
      run: { id: `r${number}-cell${number}`, number, submittedAt: number },
      results: [{ owner: 'make', name: 'o', key: 'out', files: names.map((name) => [name, CID]) }],
      leftovers: 'remove',
      ...more,
    };
    const { remaining } = await writePublication(publication, base, t.signal);
    return remaining.map(({ path, reason }) => `${path}: ${reason}`);
  };
  const list = (): string[] => fs.readdirSync(at('')).filter((name) => !name.startsWith('.'));
  return { at, publish, list };
}

const BY_DEFAULT = { leftovers: 'warn' } as const;

test('leftovers that were kept stay until a run asks to remove them', async (t) => {
  const { publish, list } = fixture(t);
  await publish(1, ['a', 'd/e/f']);
  assert.deepEqual(await publish(2, ['a'], { leftovers: 'keep' }), []);
  assert.deepEqual(await publish(3, ['a'], BY_DEFAULT), []);
  assert.deepEqual(list(), ['a', 'd']);
  assert.deepEqual(await publish(4, ['a']), []);
  assert.deepEqual(list(), ['a']);
  await publish(5, []);
  assert.deepEqual(list(), []);
});

test('files that a new version lacks move to the hidden directory, each under a name of its own', async (t) => {
  const { at, publish, list } = fixture(t);
  for (const run of [1, 3]) {
    await publish(run, ['a', 'b', 'd/e'], BY_DEFAULT);
    assert.deepEqual(await publish(run + 1, ['a'], BY_DEFAULT), []);
    assert.deepEqual(list(), ['a']);
  }
  const hidden = fs.readdirSync(at('.skein-replaced'), { recursive: true, encoding: 'utf8' });
  assert.deepEqual(hidden.sort(), ['b', 'b.~1~', 'd', 'd/e', 'd/e.~1~']);
});

test('a result that replaces no file adds its own, also when a night is repeated', async (t) => {
  const { publish, list } = fixture(t);
  for (const [run, night] of ['mon', 'tue', 'tue', 'mon', 'wed'].entries())
    assert.deepEqual(await publish(run + 1, [night], BY_DEFAULT), []);
  assert.deepEqual(list(), ['mon', 'tue', 'wed']);
});

test('a new version supersedes only the result with which it shares files', async (t) => {
  const { publish, list } = fixture(t);
  const runs = [['a1', 'a2'], ['b1', 'b2'], ['a1']];
  for (const [run, names] of runs.entries()) await publish(run + 1, names, BY_DEFAULT);
  assert.deepEqual(list(), ['a1', 'b1', 'b2']);
});

test('a result that both adds and lacks names is not written until `leftovers` decides', async (t) => {
  const { at, publish, list } = fixture(t);
  await publish(1, ['latest', 'mon'], BY_DEFAULT);
  await assert.rejects(
    publish(2, ['latest', 'tue'], BY_DEFAULT),
    /but lacks mon\. .*`leftovers: keep`/,
  );
  assert.deepEqual(list(), ['latest', 'mon']);
  await publish(3, ['latest', 'tue'], { leftovers: 'keep' });
  assert.deepEqual(list(), ['latest', 'mon', 'tue']);
  fs.rmSync(at('tue'));
  await publish(4, ['latest', 'wed'], BY_DEFAULT);
  assert.deepEqual(list(), ['latest', 'mon', 'wed']);
});

test('the last round moves what an earlier round has superseded', async (t) => {
  const { publish, list } = fixture(t);
  await publish(1, ['a', 'b'], BY_DEFAULT);
  for (const isLast of [false, true]) {
    assert.deepEqual(list(), ['a', 'b']);
    await publish(2, ['a'], { ...BY_DEFAULT, round: { isLast, written: [], compared: [] } });
  }
  assert.deepEqual(list(), ['a']);
});

test("a replaced file is kept unless it is Skein's own and unchanged", async (t) => {
  const { at, publish, list } = fixture(t);
  await publish(1, ['edited', 'own', 'touched']);
  fs.writeFileSync(at('camera'), 'the only copy');
  fs.writeFileSync(at('edited'), 'a correction');
  fs.utimesSync(at('touched'), 1, 1);
  const names = ['camera', 'edited', 'own', 'touched'];
  await publish(2, names, { files: names.map((name) => `out/${name}`), intactFiles: [] });
  assert.deepEqual(list(), ['camera', 'camera.~1~', 'edited', 'edited.~1~', 'own', 'touched']);
  assert.equal(fs.readFileSync(at('camera.~1~'), 'utf8'), 'the only copy');
  const times = names.map((name) => fs.statSync(at(name), { bigint: true }).mtimeNs);
  assert.equal(new Set(times).size, 1);
});

test("the user's files are never removed", { skip }, async (t) => {
  const { at, publish, list } = fixture(t);
  fs.writeFileSync(at('equal'), CONTENT);
  for (const run of [1, 1]) await publish(run, ['a', 'edited', 'equal', 'moved/f', 'restored']);
  fs.writeFileSync(at('edited'), CONTENT.toUpperCase());
  fs.renameSync(at('moved'), at('archive'));
  fs.symlinkSync('archive', at('moved'));
  const expected = [
    'edited: it has been changed',
    'equal: there is no record that this module wrote it',
    'moved/f: its path leads through a symlink',
  ];
  assert.deepEqual(await publish(2, ['a']), expected);
  fs.writeFileSync(at('restored'), CONTENT, { flag: 'wx' });
  assert.deepEqual(await publish(2, ['a']), expected);
  assert.deepEqual(list(), ['a', 'archive', 'edited', 'equal', 'moved', 'restored']);
});

test('the files of a later run and of a nested destination are not leftovers', async (t) => {
  const { publish, list } = fixture(t);
  await publish(2, ['a', 'b', 'in/c']);
  assert.deepEqual(await publish(1, ['a']), []);
  assert.deepEqual(list(), ['a', 'b', 'in']);
  await publish(3, ['c'], { destination: { name: 'lab', path: 'out/in' } });
  await publish(4, ['a']);
  assert.deepEqual(list(), ['a', 'in']);
});

test('the leftovers of an older node are named, but not removed', async (t) => {
  const { publish, list } = fixture(t);
  await publish(1, ['a', 'b'], { results: [] });
  await publish(1, ['other'], { results: [] });
  for (const run of [2, 3])
    assert.deepEqual(await publish(run, ['a']), [
      'b: there is no record that this module wrote it',
    ]);
  assert.deepEqual(list(), ['a', 'b', 'other']);
});

test('a new spelling of a name is not removed from a disk that ignores case [full]', async (t) => {
  const disk = foldingDirectory();
  if (disk === undefined) return t.skip(NO_FOLDING_DISK);
  const { at, publish } = fixture(t, disk);
  await publish(1, ['Frames/a', 'b']);
  assert.deepEqual(await publish(2, ['frames/a', 'B']), []);
  for (const path of ['frames/a', 'B']) assert.ok(fs.existsSync(at(path)), path);
});

test('a note has space for a leftover and the remedy, however long the paths are', () => {
  const long = 'x'.repeat(300);
  const publication = { destination: { name: 'lab', path: long }, files: [], intact: 100_000 };
  const paths = [`${long}/4.png`, `${long}/5.png`];
  const report = {
    removed: 100_000,
    moved: 0,
    backups: 100_000,
    remaining: 100_000,
    paths,
    canRemove: true,
  };
  const note = publicationNote(publication, report, undefined);
  assert.ok(note.length <= NOTE_LENGTH_MAX, note);
  assert.match(warningIn(note)!, /4\.png and 99999 more; set `leftovers`/);
});
