/** The record of a `skein exec` batch. test/e2e/cli/exec-batches.e2e.ts resumes real ones. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { fileVersion } from '../../../../../src/io/blobs/by-path/import-request.ts';
import { clientFor } from '../../../../../src/cli/client/connect.ts';
import { Batch } from '../../../../../src/cli/commands/exec/batches/batch.ts';
import type { Plan } from '../../../../../src/cli/commands/exec/compile.ts';
import { Journal, storedBatches } from '../../../../../src/cli/commands/exec/batches/journal.ts';
import type { Layout } from '../../../../../src/cli/commands/exec/delivery/layout.ts';
import {
  mixedBuildsWarning,
  withEarlierVersions,
} from '../../../../../src/cli/commands/exec/batches/packages.ts';
import { Delivery } from '../../../../../src/cli/commands/exec/delivery/results.ts';
import { findLocalFiles } from '../../../../../src/cli/commands/exec/inputs/local-files.ts';
import {
  checkItems,
  checkPartialEdits,
  findDeleted,
  warnOfEditedInputs,
  warnOfOutdatedItems,
  withoutResults,
} from '../../../../../src/cli/commands/exec/batches/resume.ts';
import { orderWarning } from '../../../../../src/cli/commands/exec/delivery/stdout.ts';
import { processIo, type CliIo } from '../../../../../src/cli/io.ts';
import { hashFile } from '../../../../../src/io/blobs/import-file.ts';
import { TerminalOutput } from '../../../../../src/terminal/output.ts';
import { TestBed } from '../../../harness.ts';

const layout: Layout = {
  runId: 'run',
  directory: 'files',
  outputs: {},
  allowed: [],
  shared: [],
  links: [],
  tasks: [{ module: 'values[0]', number: 1, argument: 'a' }],
};

function setUp(t: TestContext): { bed: TestBed; io: CliIo; stderr: () => string } {
  const bed = new TestBed(t);
  const errors = new PassThrough();
  const streams = {
    stdout: new TerminalOutput(new PassThrough()),
    stderr: new TerminalOutput(errors),
  };
  const io = { ...processIo(false), ...streams, env: bed.env, cwd: bed.home };
  return { bed, io, stderr: () => String(errors.read() ?? '') };
}

test('a new batch deletes the records that have not been used for 30 days', (t) => {
  const { bed, io } = setUp(t);
  const ages = { abandoned: 31, complete: 31, recent: 29 };
  for (const key of Object.keys(ages)) Journal.create(io, key).close(key === 'complete');
  for (const { file, key } of storedBatches(io)) {
    const used = new Date(Date.now() - ages[key as keyof typeof ages] * 86_400_000);
    fs.utimesSync(file, used, used);
  }
  Journal.create(io, 'new').close(true);
  const left = fs.readdirSync(join(bed.home, '.cache/skein/exec'));
  assert.deepEqual(left.map((name) => name.split('-')[1]!).toSorted(), ['new', 'recent', 'recent']);
});

test('a command that could not be submitted does not hide the batch to resume', async (t) => {
  const { bed, io } = setUp(t);
  Journal.create(io, 'interrupted').close(false);
  const { stderr } = await bed.run(['exec', 'echo', '{}'], { stdin: 'a' });
  assert.match(stderr, /API_UNREACHABLE/);
  assert.deepEqual(
    storedBatches(io).map(({ key }) => key),
    ['interrupted'],
  );
});

test('an item that was delivered as failed is a problem if a merge overrules the failure', async (t) => {
  const { io, stderr } = setUp(t);
  const batch = new Batch();
  const delivery = new Delivery({ io, client: clientFor(io, {}), batch, home: io.cwd });
  t.after(() => delivery.close());
  delivery.begin(layout);
  await delivery.complete([{ name: 'values[0]', phase: 'failed', files: {} }]);
  assert.equal(delivery.report(), true);
  await delivery.complete([{ name: 'values[0]', phase: 'succeeded', files: {} }]);
  assert.deepEqual([delivery.report(), batch.isDone(1)], [false, false]);
  assert.match(stderr(), /item "a" succeeded after it had been reported as failed/);
});

/** Returns a batch whose only item is the directory `a`, which was sent with the file `x`. */
async function directoryBatch(io: CliIo) {
  const write = async (name: string, text: string) => {
    const path = join(io.cwd, 'a', name);
    fs.writeFileSync(path, text);
    return { path, cid: (await hashFile(path)).cid, size: text.length, executable: false };
  };
  fs.mkdirSync(join(io.cwd, 'a'));
  const batch = new Batch();
  const tasks = [{ ...layout.tasks[0]!, inputs: [await write('x', 'sent')] }];
  batch.add({ type: 'run', layout: { ...layout, tasks }, foundMs: 0 });
  const deliver = async (name: string): Promise<void> => {
    const { path, cid, size } = await write(name, 'result');
    const isChange = name === 'x';
    const writer = { number: 1, content: cid, isChange, aside: name };
    const placement = { size, modifiedMs: 0, ...(isChange && { replaced: 'input' as const }) };
    batch.add({ type: 'result', path, writer, placement });
  };
  const find = () => findLocalFiles(io.cwd, ['{}'], {}, ['a'], new Set());
  return { batch, write, deliver, find };
}

test('a changed directory runs again without its earlier results', async (t) => {
  const { io, stderr } = setUp(t);
  const { batch, write, deliver, find } = await directoryBatch(io);
  await deliver('all');
  batch.add({ type: 'ended', number: 1, runId: 'run', hasSucceeded: true });
  const edited = await write('x', 'edited');
  await warnOfEditedInputs(io, batch, 'run');
  assert.match(stderr(), /a changed while the batch ran/);
  await checkItems(io, batch, new Set([1]));
  const { files } = withoutResults(io, batch, await find()).items![0]!.inputs!;
  assert.deepEqual([batch.isDone(1), files.map(({ path }) => path)], [false, [edited.path]]);
});

test('an input is read again only if it changed just before the batch', async (t) => {
  const { io, stderr } = setUp(t);
  const path = join(io.cwd, 'a');
  fs.writeFileSync(path, 'real');
  const { ctimeMs, mtimeNs } = fs.statSync(path, { bigint: true });
  // The CID is that of other content, so reading the file causes the warning.
  const { cid } = await hashFile(import.meta.filename);
  const file = { path, cid, size: 4, executable: false, modifiedNs: String(mtimeNs) };
  const warningAfter = async (ageMs: number) => {
    const batch = new Batch();
    const tasks = [{ ...layout.tasks[0]!, file }];
    batch.add({ type: 'run', layout: { ...layout, tasks }, foundMs: Number(ctimeMs) + ageMs });
    batch.add({ type: 'ended', number: 1, runId: 'run', hasSucceeded: true });
    await warnOfEditedInputs(io, batch, 'run');
    return stderr();
  };
  assert.match(await warningAfter(20), /a changed while the batch ran/);
  assert.equal(await warningAfter(200), '');
});

test('--resume names a changed directory that it does not repeat', async (t) => {
  const { io, stderr } = setUp(t);
  const { batch, write, deliver, find } = await directoryBatch(io);
  const warning = () => warnOfOutdatedItems(io, batch, new Set([1]), find).then(stderr);
  await deliver('x');
  await deliver('all');
  batch.add({ type: 'ended', number: 1, runId: 'run', hasSucceeded: true });
  assert.equal(await warning(), '');
  await write('x', 'edited');
  assert.match(await warning(), /such as a.x of item "a"/);
  await write('new', '');
  assert.match(await warning(), /such as a.new of item "a"/);
});

test('--resume names a file that was deleted from a finished directory', async (t) => {
  const { io, stderr } = setUp(t);
  const { batch, find } = await directoryBatch(io);
  const warning = () => warnOfOutdatedItems(io, batch, new Set([1]), find).then(stderr);
  batch.add({ type: 'ended', number: 1, runId: 'run', hasSucceeded: true });
  fs.rmSync(join(io.cwd, 'a/x'));
  assert.match(await warning(), /deleted files, such as a.x of item "a"/);
  fs.rmdirSync(join(io.cwd, 'a'));
  assert.equal(await warning(), '');
});

test('--resume refuses a directory whose edits were delivered in part', async (t) => {
  const { io } = setUp(t);
  const { batch, write, deliver } = await directoryBatch(io);
  await deliver('x');
  batch.add({ type: 'start', pid: process.pid, staging: '' });
  await assert.rejects(checkPartialEdits(io, batch, [1]), /would change it twice/);
  await write('x', 'sent');
  await checkPartialEdits(io, batch, [1]);
});

test('--resume warns if an item will print twice or out of order', (t) => {
  const { io } = setUp(t);
  const batch = new Batch();
  const warning = (): string | undefined => orderWarning(io, batch, [1, 2, 3]);
  const stdout = { cid: 'cid', size: 1 };
  batch.add({ type: 'lines', lines: ['a', 'b', 'c'] });
  batch.add({ type: 'ended', number: 1, runId: 'run', hasSucceeded: true });
  batch.add({ type: 'ended', number: 2, runId: 'run', hasSucceeded: true, stdout });
  batch.add({ type: 'written', numbers: [2], file: undefined });
  assert.equal(warning(), undefined);
  batch.add({ type: 'redo', numbers: [2] });
  assert.match(warning()!, /such as b,/);
  batch.add({ type: 'redo', numbers: [1] });
  assert.match(warning()!, /such as a,/);
  batch.add({ type: 'unwritten' });
  assert.equal(warning(), undefined);
});

test('an item whose result became empty is not repeated on the input that it has changed', async (t) => {
  const { io } = setUp(t);
  const [input, result] = [join(io.cwd, 'a'), join(io.cwd, 'a.out')];
  fs.writeFileSync(input, 'A+');
  fs.writeFileSync(result, '');
  const batch = new Batch();
  const file = { path: input, cid: 'original', size: 1, executable: false };
  batch.add({
    type: 'run',
    layout: { ...layout, tasks: [{ ...layout.tasks[0]!, file }] },
    foundMs: 0,
  });
  const writer = { number: 1, content: (await hashFile(input)).cid, isChange: true, aside: '' };
  const placement = { size: 2, modifiedMs: 0 };
  batch.add({ type: 'result', path: result, writer, placement });
  batch.add({
    type: 'result',
    path: input,
    writer,
    placement: { ...placement, replaced: 'input' },
  });
  batch.add({ type: 'ended', number: 1, runId: 'run', hasSucceeded: true });
  await assert.rejects(checkItems(io, batch, new Set([1])), /a\.out has become empty/);
  fs.writeFileSync(input, 'A');
  await checkItems(io, batch, new Set([1]));
  assert.equal(batch.isDone(1), false);
});

test('--resume keeps the versions of the listed packages, and warns of other builds', () => {
  const batch = new Batch();
  batch.add({ type: 'command', words: ['a'], flags: { packages: ['e.yml'] } });
  const packages = { specs: ['tool>=1'], channels: [] };
  const finish = (number: number, runId: string): void => {
    batch.add({ type: 'run', layout: { ...layout, runId }, foundMs: 0, packages });
    batch.add({ type: 'ended', number, runId, hasSucceeded: true });
  };
  const pin = (runId: string, id: string): string | undefined => {
    const versions = ['lib', 'tool'].map((name) => ({ name, version: '1.2', build: '0' }));
    batch.add({ type: 'pins', runId, pins: [{ request: '', platform: 'linux-64', id, versions }] });
    return mixedBuildsWarning(batch);
  };
  const resumed = (spec: string): unknown => {
    const plan = { packages: { specs: [spec], channels: [] }, pipeline: { modules: [{}] } };
    return withEarlierVersions(batch, plan as unknown as Plan).pipeline.modules[0]!.packages!.specs;
  };
  finish(1, 'first');
  pin('first', 'old');
  assert.deepEqual(resumed('tool>=1'), ['tool>=1', 'tool==1.2']);
  assert.throws(() => resumed('tool=2'), /file of --packages has changed/);
  finish(2, 'second');
  assert.match(mixedBuildsWarning(batch)!, /may have had other builds/);
  assert.equal(pin('second', 'old'), undefined);
  assert.match(pin('second', 'new')!, /earlier had other builds/);
});

test('a deleted item is skipped with a warning, unless all inputs or its directory are gone', async (t) => {
  const { io, stderr } = setUp(t);
  const { batch } = await directoryBatch(io);
  const addFilm = (number: number, argument: string): void => {
    const file = { path: join(io.cwd, argument), cid: 'sent', size: 0, executable: false };
    const tasks = [{ ...layout.tasks[0]!, number, argument, file }];
    batch.add({ type: 'run', layout: { ...layout, runId: argument, tasks }, foundMs: 0 });
  };
  assert.deepEqual([...findDeleted(io, batch, [1])], []);
  fs.rmSync(join(io.cwd, 'a'), { recursive: true });
  assert.throws(() => findDeleted(io, batch, [1]), /no longer exists/);
  fs.writeFileSync(join(io.cwd, 'film'), '');
  addFilm(2, 'film');
  assert.deepEqual([...findDeleted(io, batch, [1])], [1]);
  assert.match(stderr(), /skipping 1 item whose input no longer exists, such as a\n/);
  addFilm(3, 'unmounted/film');
  assert.throws(() => findDeleted(io, batch, [3]), /no longer exists/);
});

test('an edited input is read again only if it is not the version that was delivered', async (t) => {
  const { io } = setUp(t);
  const path = join(io.cwd, 'a');
  fs.writeFileSync(path, 'result');
  const batch = new Batch();
  const file = { path, cid: 'sent', size: 4, executable: false };
  batch.add({
    type: 'run',
    layout: { ...layout, tasks: [{ ...layout.tasks[0]!, file }] },
    foundMs: 0,
  });
  const version = fileVersion(fs.statSync(path, { bigint: true }));
  // Reading the file would show that it does not have this content.
  const writer = { number: 1, content: 'other', isChange: true, aside: 'a' };
  const placement = { size: 6, modifiedMs: 0, replaced: 'input', version } as const;
  batch.add({ type: 'result', path, writer, placement });
  batch.add({ type: 'ended', number: 1, runId: 'run', hasSucceeded: true });
  await checkItems(io, batch, new Set([1]));
  assert.equal(batch.isDone(1), true);
  fs.appendFileSync(path, '!');
  await checkItems(io, batch, new Set([1]));
  assert.equal(batch.isDone(1), false);
});
