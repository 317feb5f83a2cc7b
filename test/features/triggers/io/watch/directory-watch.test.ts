import assert from 'node:assert/strict';
import fs from 'node:fs';
import test from 'node:test';
import { SkeinError } from '../../../../../src/errors.ts';
import { pruneVersions } from '../../../../../src/features/triggers/io/watch/known-versions.ts';
import {
  FORGET_AFTER_MS,
  READ_BYTES,
  RETRY_FILE_MS,
} from '../../../../../src/features/triggers/io/watch/limits.ts';
import { SEEN_FILES_KEPT, SEEN_FILES_MAX } from '../../../../../src/records/automation/files.ts';
import { byTier } from '../../../../support/tiers.ts';
import { SETTLED_MS, temporaryDirectory, WatchBench } from './watch-bench.ts';

const skip = process.platform !== 'linux' && 'needs the file names and symlinks of Linux';

/** Overwrites the start of a file and restores its modification time, so only its ctime changes. */
function overwrite(file: string, text: string): void {
  const before = fs.statSync(file, { bigint: true }).ctimeNs;
  do {
    fs.writeFileSync(file, text, { flag: 'r+' });
    fs.utimesSync(file, 1000, 1000);
  } while (fs.statSync(file, { bigint: true }).ctimeNs === before);
}

/** Adds seen files that no directory has, until the trigger remembers `count`. */
function fill({ seen }: WatchBench, count: number, place: string): void {
  while (seen.size < count) seen.set(`old ${seen.size}`, place);
}

async function twoChecks(bench: WatchBench): Promise<void> {
  await bench.settle();
  await bench.after(FORGET_AFTER_MS);
  await bench.after(FORGET_AFTER_MS);
}

test('a slowly written file in a watched directory triggers one run after it stops growing', async (t) => {
  const bench = new WatchBench(t);
  for (const piece of 'abcd') {
    fs.appendFileSync(bench.at('scan'), piece);
    await bench.after(1000);
    await bench.after(SETTLED_MS - 1);
  }
  assert.deepEqual(bench.runs, []);
  await bench.settle();
  await bench.settle();
  assert.deepEqual(bench.runs, ['scan=abcd']);
});

test("the directory watcher waits for a preallocated file's ctime to stop changing", async (t) => {
  const bench = new WatchBench(t);
  bench.write('copy', '....');
  for (const text of ['a', 'ab', 'abc', 'abcd']) {
    overwrite(bench.at('copy'), text);
    await bench.after(SETTLED_MS);
  }
  assert.deepEqual(bench.runs, []);
  await bench.after(SETTLED_MS);
  assert.deepEqual(bench.runs, ['copy=abcd']);
});

test('the directory watcher ignores empty, hidden and temporary files until they are written to or renamed', async (t) => {
  const bench = new WatchBench(t, { glob: ['**'] });
  bench.write('empty', '');
  for (const name of ['.snapshot/1/f', '#snapshot/1/f', '.nfs0000000000020007']) bench.write(name);
  for (const name of ['.a.Xy12', 'b.part', 'c.CRDOWNLOAD', '~$d.docx', 'Thumbs.db', '.git/e'])
    bench.write(name);
  await bench.settle();
  assert.deepEqual(bench.runs, []);
  bench.write('empty', 'page');
  fs.renameSync(bench.at('b.part'), bench.at('b'));
  await bench.settle();
  assert.deepEqual(new Set(bench.runs), new Set(['b=x', 'empty=page']));
});

for (const [glob, expected] of [
  [['*'], 'a.pdf b.txt'],
  [['**/*.pdf', '!done/**'], 'a.pdf x/c.pdf x/y/d.pdf'],
  [['x/*.{pdf,txt}'], 'x/c.pdf'],
] as const)
  test(`the watch patterns ${glob.join(' ')} select ${expected}`, async (t) => {
    const bench = new WatchBench(t, { glob });
    for (const name of ['a.pdf', 'b.txt', 'x/c.pdf', 'x/y/d.pdf', 'done/e.pdf']) bench.write(name);
    await bench.settle();
    assert.equal(bench.runs.toSorted().join(' ').replaceAll('=x', ''), expected);
  });

test('existing files in a watched directory trigger runs, oldest first, once they stop changing', async (t) => {
  const bench = new WatchBench(t);
  for (const [name, seconds] of Object.entries({ a: 3000, b: 1000, c: 4e9 })) {
    bench.write(name);
    fs.utimesSync(bench.at(name), seconds, seconds);
  }
  await bench.after(100 * SETTLED_MS);
  assert.deepEqual(bench.runs, []);
  await bench.after(SETTLED_MS);
  bench.restart();
  await bench.settle();
  assert.deepEqual(bench.runs, ['b=x', 'a=x', 'c=x']);
});

test('the directory watcher recognises a known file on another mount with coarser timestamps', async (t) => {
  const bench = new WatchBench(t);
  const path = temporaryDirectory(t);
  bench.write('a');
  fs.utimesSync(bench.at('a'), 1000.75, 1000.75);
  await bench.settle();
  fs.writeFileSync(`${path}/a`, 'y');
  fs.utimesSync(`${path}/a`, 1000, 1000);
  bench.restart('n2', { path });
  await bench.settle();
  assert.deepEqual(bench.runs, ['a=x']);
  fs.utimesSync(`${path}/a`, 1001, 1001);
  await bench.settle();
  assert.deepEqual(bench.runs, ['a=x', 'a=y']);
});

test('changing a watched file triggers a run even if its size and modification time stay the same', async (t) => {
  const bench = new WatchBench(t);
  bench.write('a');
  for (const text of ['x', 'x', 'y', 'y']) {
    overwrite(bench.at('a'), text);
    await bench.settle();
  }
  bench.restart();
  await bench.settle();
  assert.deepEqual([bench.runs, bench.problem], [['a=x', 'a=y'], '']);
});

test('after a restart, a watched file with a new ctime triggers a run only if its content changed', async (t) => {
  const bench = new WatchBench(t);
  const directory = `${bench.dataDir}/n1`;
  bench.write('a');
  for (const text of 'xxxxyy') {
    overwrite(bench.at('a'), text);
    bench.restart();
    await bench.settle();
    await pruneVersions(directory, ['trigger']);
    const file = `${directory}/${fs.readdirSync(directory)[0]}`;
    const lines = fs.readFileSync(file, 'utf8').match(/\n.*;/g)!;
    assert.ok(lines.length <= 2);
    // A crash leaves part of a line.
    fs.appendFileSync(file, lines[0].slice(0, -20));
  }
  assert.deepEqual([bench.runs, bench.problem, bench.warnings], [['a=x', 'a=y'], '', []]);
  await pruneVersions(directory, ['another']);
  assert.deepEqual(fs.readdirSync(directory), []);
});

test('a change to only the ctime of a watched file causes a warning if the node never read the file', async (t) => {
  const bench = new WatchBench(t);
  bench.write('a');
  overwrite(bench.at('a'), 'x');
  await bench.settle();
  bench.restart('n2');
  await bench.settle();
  bench.warnings.length = 0;
  overwrite(bench.at('a'), 'y');
  bench.restart('n2');
  await bench.settle();
  assert.match(bench.warnings.join('\n'), /^no run starts for "a" in .*only the change time.*$/);
  assert.deepEqual([bench.runs, bench.problem], [['a=x'], '']);
  bench.restart();
  await bench.settle();
  assert.deepEqual(bench.runs, ['a=x', 'a=y']);
});

test('a node warns once about a file that may have been replaced before watching began', async (t) => {
  const bench = new WatchBench(t);
  for (const name of ['a', 'untouched']) bench.write(name);
  overwrite(bench.at('a'), 'x');
  await bench.settle();
  overwrite(bench.at('a'), 'y');
  for (let start = 0; start < 2; start++) {
    bench.restart('n2');
    await bench.settle();
  }
  assert.match(bench.warnings.join('\n'), /^no run starts for "a" in .*touch a file.*$/);
});

test('a node does not warn about a new watched file that another node processes first', async (t) => {
  const bench = new WatchBench(t, { labels: ['share'] });
  bench.write('a');
  overwrite(bench.at('a'), 'x');
  const slower = bench.restart('n2');
  await slower.step();
  bench.restart();
  await bench.settle();
  await slower.step();
  assert.deepEqual([bench.runs, bench.warnings], [['a=x'], []]);
});

test('watched files trigger runs even if their checksums cannot be saved', async (t) => {
  const bench = new WatchBench(t);
  fs.writeFileSync(`${bench.dataDir}/n1`, '');
  bench.write('a');
  await bench.settle();
  assert.match(bench.warnings.splice(0).join('\n'), /^cannot keep the checksums/);
  await bench.settle();
  assert.deepEqual([bench.runs, bench.problem, bench.warnings], [['a=x'], '', []]);
});

for (const [glob, expected] of [
  [['*'], '".a.csv", ".b"'],
  [['**/*.csv', '!done/**'], '".a.csv", ".d/", "x/.f.csv"'],
  [['x/*'], '"x/.f.csv"'],
  [['[!.]*'], ''],
] as const)
  test(`hidden files skipped by the watch pattern ${glob.join(' ')} are reported once`, async (t) => {
    const bench = new WatchBench(t, { glob });
    const quiet = ['.DS_Store', '._a.csv', '.git/c.csv', '.a.tmp', 'done/.g.csv', 'done/.h/i.csv'];
    for (const name of ['.a.csv', '.b', '.d/e.csv', 'x/.f.csv', ...quiet]) bench.write(name);
    for (const piece of 'abcd') {
      fs.appendFileSync(bench.at('.growing.csv'), piece);
      await bench.after(SETTLED_MS);
    }
    const named = bench.warnings.map((text) => /for (.*") in .*hidden/.exec(text)![1]).join('\n');
    assert.deepEqual([named, bench.runs, bench.problem], [expected, [], '']);
  });

test('a watched file that is deleted before being read triggers a run only if it reappears', async (t) => {
  const bench = new WatchBench(t);
  bench.write('a');
  bench.write('b');
  bench.beforeRead = (path) => path === 'a' && fs.renameSync(bench.at('a'), bench.at('.a'));
  await bench.settle();
  assert.deepEqual([bench.runs, bench.problem], [['b=x'], '']);
  bench.beforeRead = () => undefined;
  fs.renameSync(bench.at('.a'), bench.at('a'));
  await bench.settle();
  assert.deepEqual(bench.runs, ['b=x', 'a=x']);
});

test('a watched file modified during a read is reread once it stops changing', async (t) => {
  const bench = new WatchBench(t);
  bench.write('a', 'o'.repeat(READ_BYTES + 1));
  fs.utimesSync(bench.at('a'), 1000, 1000);
  bench.beforeRead = (_path, offset) => offset > 0 && overwrite(bench.at('a'), 'new');
  await bench.settle();
  assert.equal(bench.runs.length, 0);
  bench.beforeRead = () => undefined;
  await bench.settle();
  const summary = bench.runs.map((run) => [run.slice(0, 6), run.length]);
  assert.deepEqual(summary, [['a=newo', READ_BYTES + 3]]);
});

test(
  'the directory watcher does not follow symlinks and reports unusable file names',
  { skip },
  async (t) => {
    const bench = new WatchBench(t, { glob: ['**'] });
    const outside = temporaryDirectory(t);
    fs.writeFileSync(`${outside}/private`, 'x');
    fs.symlinkSync(`${outside}/private`, bench.at('file'));
    fs.symlinkSync(outside, bench.at('directory'));
    fs.writeFileSync(Buffer.concat([Buffer.from(bench.at('caf')), Buffer.of(0xe9)]), 'x');
    bench.write('good');
    await bench.settle();
    assert.deepEqual(bench.runs, ['good=x']);
    assert.match(bench.problem, /caf.: its name is not valid UTF-8$/);
    fs.rmSync(bench.settings.path, { recursive: true });
    bench.write('a\\b');
    await bench.settle();
    assert.match(bench.problem, /its name has a backslash/);
  },
);

test('watched files are not read until the trigger has capacity for more runs', async (t) => {
  const bench = new WatchBench(t);
  for (const name of 'abc') bench.write(name);
  bench.capacity = 0;
  bench.beforeRead = () => assert.fail('a waiting file was read');
  await bench.settle();
  assert.equal(bench.problem, '');
  bench.beforeRead = () => undefined;
  for (const count of [1, 2, 3, 3]) {
    bench.capacity = 1;
    await bench.after(500);
    assert.equal(bench.runs.length, count);
  }
});

test('no watched files are missed during an outage, and a rejected file does not delay others', async (t) => {
  const bench = new WatchBench(t);
  bench.write('a');
  bench.write('b');
  bench.beforeFire = () => {
    throw new SkeinError('NO_LEADER', 'no leader');
  };
  await bench.settle();
  assert.equal(bench.problem, '');
  bench.beforeFire = (path) => {
    if (path === 'a') throw new SkeinError('PARAM_INVALID', 'no good');
  };
  await bench.after(1000);
  assert.deepEqual(bench.runs, ['b=x']);
  assert.equal(bench.problem, `cannot start a run for ${bench.at('a')}: no good`);
  await bench.after(RETRY_FILE_MS);
  bench.beforeFire = () => undefined;
  await bench.after(RETRY_FILE_MS);
  assert.deepEqual(bench.runs, ['b=x']);
  await bench.after(RETRY_FILE_MS);
  assert.deepEqual([bench.runs, bench.problem], [['b=x', 'a=x'], '']);
});

test('a watched directory is reported as missing until it is created', async (t) => {
  const bench = new WatchBench(t);
  fs.rmdirSync(bench.settings.path);
  await bench.settle();
  assert.equal(bench.problem, `cannot read ${bench.settings.path}: it does not exist`);
  bench.write('a');
  await bench.settle();
  assert.deepEqual([bench.runs, bench.problem], [['a=x'], '']);
});

test('excluded output files in the watched directory do not trigger runs', async (t) => {
  const bench = new WatchBench(t, { glob: ['*.csv', '!*.out.csv'] });
  bench.beforeFire = (path) => bench.write(path.replace(/csv$/, 'out.csv'));
  bench.write('a.csv');
  await bench.settle();
  await bench.settle();
  assert.deepEqual(bench.runs, ['a.csv=x']);
});

test('a watched file is considered deleted only after it is absent from two non-empty directory listings', async (t) => {
  const bench = new WatchBench(t);
  const { path } = bench.settings;
  bench.write('kept');
  bench.write('deleted');
  await bench.settle();
  fill(bench, SEEN_FILES_KEPT, 'elsewhere');
  const keepsAll = async (why: string): Promise<void> => {
    const before = [...bench.seen.keys()];
    await twoChecks(bench);
    assert.ok(
      before.every((digest) => bench.seen.has(digest)),
      why,
    );
  };

  bench.restart();
  await bench.settle();
  for (const name of ['kept', 'deleted']) fs.renameSync(bench.at(name), bench.at(`.${name}`));
  await keepsAll('the directory is empty');
  fs.renameSync(bench.at('.kept'), bench.at('kept'));

  fs.renameSync(path, `${path}.share`);
  await keepsAll('the directory is missing');
  bench.write('stray');
  await keepsAll('a file was written into the mount point');
  fs.rmSync(path, { recursive: true });
  fs.renameSync(`${path}.share`, path);

  bench.restart('n2');
  await keepsAll('another node may see another directory');
  bench.restart('n1', { glob: ['k*'] });
  await keepsAll('other patterns hide files');

  bench.restart();
  const count = bench.seen.size;
  await bench.settle();
  assert.equal(bench.seen.size, count);
  await bench.after(FORGET_AFTER_MS);
  assert.equal(bench.seen.size, count - 1);
  bench.restart();
  await bench.settle();
  assert.deepEqual(bench.runs.toSorted(), ['deleted=x', 'kept=x', 'stray=x']);
});

test('when the file tracking limit is reached, new files wait until deleted files are pruned [full]', async (t) => {
  const bench = new WatchBench(t);
  bench.write('a');
  await bench.settle();
  fill(bench, SEEN_FILES_MAX, [...bench.seen.values()][0]!);
  bench.write('b');
  await bench.settle();
  assert.deepEqual(bench.runs, ['a=x']);
  assert.match(bench.problem, /limit of 100000 seen files/);
  await bench.after(FORGET_AFTER_MS);
  assert.deepEqual([bench.runs, bench.problem, bench.seen.size], [['a=x', 'b=x'], '', 2]);
});

test('the directory watcher makes no extra requests for files that it has already seen [both]', async (t) => {
  const count = byTier(120, 10_000);
  const bench = new WatchBench(t);
  for (let at = 0; at < count; at++) fs.writeFileSync(bench.at(`f${at}`), 'x');
  await bench.settle();
  assert.deepEqual([bench.runs.length, new Set(bench.runs).size], [count, count]);
  assert.equal(bench.work, 2 + 3 * count);
  await bench.after(1000);
  assert.equal(bench.work, 3 + 3 * count);
});

test('a file on a share that changes while its run is compiled has to settle again', async (t) => {
  const bench = new WatchBench(t);
  bench.restart('n1', { path: 'share:lab/in' });
  bench.write('a');
  bench.beforeFire = () => bench.write('a', 'longer');
  await bench.settle();
  assert.equal(bench.runs.length, 0);
  bench.beforeFire = () => undefined;
  await bench.settle();
  assert.deepEqual(bench.runs, ['a']);
});

test('a replaced file on a share starts a run if its listing differs', async (t) => {
  const bench = new WatchBench(t);
  bench.write('a');
  const steps = [
    { version: 'time:a', runs: 1, warnings: 0 },
    { version: 'time:b', runs: 2, warnings: 0 },
    { version: 'time:b', runs: 2, warnings: 1 },
    { version: 'content:c', runs: 2, warnings: 2 },
    { version: 'content:c', runs: 2, warnings: 2 },
    { version: 'content:d', runs: 3, warnings: 2 },
  ] as const;
  for (const { version, runs, warnings } of steps) {
    bench.restart('n1', { path: 'share:lab/in' });
    bench.shareVersion = version;
    overwrite(bench.at('a'), 'x');
    await bench.settle();
    assert.deepEqual([bench.runs.length, bench.warnings.length], [runs, warnings], version);
    // Replacements within one second have one digest, and the test does not wait for the next.
    for (const digest of [...bench.seen.keys()].slice(1)) bench.seen.delete(digest);
  }
});
