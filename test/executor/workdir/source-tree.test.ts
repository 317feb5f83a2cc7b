/** Whatever a module did to a working directory, the restored directory equals a fresh copy. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import fc from 'fast-check';
import { SEAL } from '../../../src/io/blobs/layout.ts';
import { removeTree } from '../../../src/io/disk/remove-tree.ts';
import type { PlacedFile } from '../../../src/executor/shared/messages.ts';
import { copyFiles } from '../../../src/executor/workdir/copy-files.ts';
import { layoutOf } from '../../../src/executor/workdir/source-layout.ts';
import { SourceTree } from '../../../src/executor/workdir/source-tree.ts';
import { byTier } from '../../support/tiers.ts';
import { temporaryFolder } from '../harness.ts';

const skip = process.platform !== 'linux' && 'directories are reused only on Linux';
const never = new AbortController().signal;
const marks = (mode: number, changedUs = 1e15): PlacedFile['marks'] => ({ mode, changedUs });

/** Returns a function that builds variants of one source. Each bit of `variant` changes one thing. */
function sourcesIn(t: TestContext): (variant: number) => PlacedFile[] {
  const blobs = temporaryFolder(t);
  for (const text of ['aaaa', 'bbbb']) {
    fs.writeFileSync(join(blobs, text), text);
    fs.utimesSync(join(blobs, text), SEAL, SEAL);
  }
  const file = (path: string, text = 'aaaa', own = marks(0o644)!): PlacedFile => ({
    path,
    source: join(blobs, text),
    executable: false,
    marks: own,
  });
  const folder = (path: string, mode: number): PlacedFile => ({
    ...file(path),
    source: '',
    marks: marks(mode)!,
  });
  return (variant) => {
    const has = (bit: number): boolean => (variant >> bit) % 2 === 1;
    return [
      file('top', has(0) ? 'bbbb' : 'aaaa'),
      file('a/one', 'aaaa', marks(has(1) ? 0o755 : 0o644)),
      file('a/two', 'bbbb', marks(0o444, has(2) ? 1.1e15 : 1e15)),
      file('a/deep/one'),
      file('b/one', 'bbbb'),
      file('locked/one', has(3) ? 'bbbb' : 'aaaa'),
      file(has(4) ? 'either' : 'either/one'),
      ...(has(5) ? [file('a/deep/new/one')] : []),
      { ...file('link'), link: has(6) ? 'top' : 'a/one' },
      { ...folder('to-b', 0o755), link: 'b' },
      folder('a', has(7) ? 0o700 : 0o755),
      folder('empty', 0o755),
      folder('locked', 0o555),
    ];
  };
}

function entriesOf(root: string): string[] {
  const stats = fs.lstatSync(root);
  if (!stats.isDirectory()) return [root];
  return [
    root,
    ...fs
      .readdirSync(root)
      .sort()
      .flatMap((name) => entriesOf(join(root, name))),
  ];
}

/** Describes all that a module can see, except for times that are the time of placement. */
function contentOf(root: string): string[] {
  return entriesOf(root).map((path) => {
    const stats = fs.lstatSync(path);
    const time = Math.abs(stats.mtimeMs - Date.now()) < 3_600_000 ? 'now' : stats.mtimeMs;
    const file = stats.isFile() ? `${stats.nlink} ${fs.readFileSync(path, 'utf8')}` : '';
    const link = stats.isSymbolicLink() ? fs.readlinkSync(path) : '';
    return `${path.slice(root.length)} ${stats.mode.toString(8)} ${time} ${file}${link}`;
  });
}

const remove = (path: string): void => fs.rmSync(path, { recursive: true });

/** What a module may do to the entry `path`. `other` is another entry; `outside` is a directory. */
const mutations: Readonly<Record<string, (path: string, other: string, outside: string) => void>> =
  {
    'overwrite, keeping size and time': (path) => {
      if (!fs.lstatSync(path).isFile()) return;
      const { atime, mtime } = fs.lstatSync(path);
      fs.writeFileSync(path, 'XXXX', { flag: 'r+' });
      fs.utimesSync(path, atime, mtime);
    },
    touch: (path) => fs.lutimesSync(path, 5, 5),
    chmod: (path) => fs.lstatSync(path).isSymbolicLink() || fs.chmodSync(path, 0o500),
    'chmod 0': (path) => fs.lstatSync(path).isSymbolicLink() || fs.chmodSync(path, 0),
    add: (path) => fs.lstatSync(path).isDirectory() && fs.writeFileSync(join(path, 'added'), 'X'),
    remove,
    rename: (path) => fs.renameSync(path, `${path}-renamed`),
    swap: (path, other) => {
      fs.renameSync(path, `${path}-swap`);
      fs.renameSync(other, path);
      fs.renameSync(`${path}-swap`, other);
    },
    'replace by a directory': (path) => {
      remove(path);
      fs.mkdirSync(join(path, 'one'), { recursive: true });
    },
    'replace by a file': (path) => {
      remove(path);
      fs.writeFileSync(path, 'aaaa');
    },
    'replace by a link to the outside': (path, _other, outside) => {
      remove(path);
      fs.symlinkSync(outside, path);
    },
    'move outside and link to it': (path, _other, outside) => {
      const moved = join(fs.mkdtempSync(join(dirname(outside), 'moved-')), 'entry');
      fs.renameSync(path, moved);
      fs.symlinkSync(moved, path);
    },
    'hard-link from outside': (path, _other, outside) =>
      fs.linkSync(path, join(fs.mkdtempSync(join(dirname(outside), 'linked-')), 'entry')),
  };

const round = fc.record({
  variant: fc.oneof(fc.constant(0), fc.nat(255)),
  changes: fc.array(fc.tuple(fc.constantFrom(...Object.keys(mutations)), fc.nat(), fc.nat()), {
    maxLength: 4,
  }),
});

test(
  'resetting a modified source directory makes it identical to a fresh copy [both]',
  { skip },
  async (t) => {
    const sourceOf = sourcesIn(t);
    const property = fc.asyncProperty(
      fc.array(round, { minLength: 1, maxLength: 3 }),
      async (rounds) => {
        const top = temporaryFolder(t);
        const outside = join(top, 'outside');
        fs.mkdirSync(outside);
        for (const name of ['one', 'two']) fs.writeFileSync(join(outside, name), 'mine');
        const untouched = contentOf(outside);
        await copyFiles(join(top, 'work'), sourceOf(0), never);
        const tree = await SourceTree.of(join(top, 'work'), layoutOf(sourceOf(0)));
        for (const [at, { variant, changes }] of rounds.entries()) {
          for (const [name, first, second] of changes) {
            try {
              const all = entriesOf(tree.root);
              // The directory itself can be changed, but the next test covers replacing it.
              const paths = /^(?:touch|chmod|add)/.test(name) ? all : all.slice(1);
              mutations[name]!(
                paths[first % paths.length]!,
                all[1 + (second % (all.length - 1))]!,
                outside,
              );
            } catch {
              // Not every change applies to every entry.
            }
          }
          tree.moveTo(join(top, `work-${at}`));
          await tree.restore(layoutOf(sourceOf(variant)), join(temporaryFolder(t), 'trash'), never);
          await copyFiles(join(top, `fresh-${at}`), sourceOf(variant), never);
          assert.deepEqual(contentOf(tree.root), contentOf(join(top, `fresh-${at}`)));
          assert.deepEqual(contentOf(outside), untouched);
        }
        await removeTree(top);
      },
    );
    await fc.assert(property, { numRuns: byTier(15, 200) });
  },
);

test(
  'resetting a source directory keeps unmodified files and detects edits made just after copying',
  { skip },
  async (t) => {
    const [top, sourceOf] = [temporaryFolder(t), sourcesIn(t)];
    const work = join(top, 'work');
    const files = sourceOf(0).filter(({ path }) => path !== 'locked');
    await copyFiles(work, files, never);
    const tree = await SourceTree.of(work, layoutOf(files));
    // An open file keeps its inode number from being reused.
    const kept = fs.openSync(join(work, 'a/two'), 'r');
    t.after(() => fs.closeSync(kept));
    for (let at = 0; at < 20; at++) {
      mutations['overwrite, keeping size and time']!(join(work, 'a/one'), '', '');
      fs.writeFileSync(join(work, 'a/added'), '');
      await tree.restore(layoutOf([...files]), join(temporaryFolder(t), 'trash'), never);
      assert.equal(fs.readFileSync(join(work, 'a/one'), 'utf8'), 'aaaa');
    }
    assert.equal(fs.statSync(join(work, 'a/two')).ino, fs.fstatSync(kept).ino);

    fs.renameSync(work, join(top, 'elsewhere'));
    fs.symlinkSync(join(top, 'elsewhere'), work);
    assert.throws(() => tree.moveTo(join(top, 'next')), /was replaced/);
  },
);
