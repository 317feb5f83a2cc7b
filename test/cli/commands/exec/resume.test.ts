/** The record of a `skein exec` batch. test/e2e/cli/exec-batches.e2e.ts resumes real ones. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { Journal, storedBatches } from '../../../../src/cli/commands/exec/journal.ts';
import { processIo, type CliIo } from '../../../../src/cli/io.ts';
import { TerminalOutput } from '../../../../src/terminal/output.ts';
import { TestBed } from '../../harness.ts';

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
