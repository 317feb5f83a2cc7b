/** What the restore of an item does with the file that has taken its place. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { HeldItem } from '../../../../src/features/shares/io/reader/held-item.ts';
import { ShareView } from '../../../../src/features/shares/io/reader/share-view.ts';

const options = { skip: process.platform !== 'linux' && 'only Linux finds a renamed item' };
/** File times follow a clock that may be this far behind. */
const TICK_MS = 30;

/** Runs a command on the item `a`, beside an older file `small`, and restores the item. */
async function restoreAfter(t: TestContext, command: (place: (name: string) => string) => void) {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'skein-held-')));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const place = (name: string): string => join(root, name);
  fs.writeFileSync(place('a'), 'original');
  fs.writeFileSync(place('small'), 'older');
  const view = new ShareView({ root, mountPoint: '', mountId: '', unmounted: new Map() }, t.signal);
  const item = { name: 'nas', path: 'a' };
  const held = new HeldItem(view, { id: '1', item, mayRemoveDirectory: false });
  await sleep(TICK_MS);
  command(place);
  const restored = await held.restore();
  const files = fs.readdirSync(root).map((name) => [name, fs.readFileSync(place(name), 'utf8')]);
  return { ...restored, files: Object.fromEntries(files) as Record<string, string> };
}

test('keeps an older file that the command has moved over its item', options, async (t) => {
  const expected = { problem: '', kept: ['a.~1~'], files: { a: 'original', 'a.~1~': 'older' } };
  const replaced = await restoreAfter(t, (place) => fs.renameSync(place('small'), place('a')));
  assert.deepEqual(replaced, expected);
  const swapped = await restoreAfter(t, (place) => {
    fs.renameSync(place('a'), place('old'));
    fs.renameSync(place('small'), place('a'));
  });
  assert.deepEqual(swapped, expected);
});

test('deletes a file that the command has written, to free its space', options, async (t) => {
  const restored = await restoreAfter(t, (place) => {
    fs.writeFileSync(place('new'), 'stub');
    fs.renameSync(place('new'), place('a'));
  });
  assert.deepEqual(restored, { problem: '', kept: [], files: { a: 'original', small: 'older' } });
});
