import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { writePublication } from '../../../src/io/shares/publisher/write-publication.ts';

const skip = process.platform === 'win32' && 'needs symlinks';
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
  assert.deepEqual(fs.readdirSync(out), ['.skein-other', 'f']);
  assert.ok(fs.readFileSync(join(out, 'f')).equals(CONTENT));
});
