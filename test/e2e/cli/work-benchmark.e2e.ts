/** Runs the benchmark of real work at a tiny size, so that it keeps working. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { gzipSync } from 'node:zlib';
import { describeWork, measureWork } from '../../../bench/work.bench.ts';
import { GZIP, INPUTS, verifyOutputs, writeInputs } from '../../../bench/work/inputs.ts';

const skip = process.platform === 'win32' && 'needs a POSIX system';

test('the work benchmark times rows of each kind beside its peers', { skip }, async () => {
  const figures = await measureWork({ rounds: 1, scale: 0.01, rows: [2, 3, 5, 6] });
  assert.equal(figures.rows.length, 4);
  for (const { row, timings, skipped } of figures.rows)
    assert.ok(timings.length > 1 || skipped.length > 0, `row ${row} has no peer and no reason`);
  const text = describeWork(figures);
  assert.match(text, /^ {2}2\. foreach.*\n {4}Skein .*\n {4}xargs .* Skein takes [\d.]+ times /m);
  assert.doesNotMatch(text, /NaN|Infinity/);
});

test('the work benchmark refuses a missing or wrong output', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-work-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const names = writeInputs(GZIP, directory, 1);
  assert.throws(() => verifyOutputs(GZIP, directory, names, INPUTS), /0\.bin\.gz/);
  writeFileSync(join(directory, INPUTS, '0.bin.gz'), gzipSync('other bytes'));
  assert.throws(() => verifyOutputs(GZIP, directory, names, INPUTS), /wrong content/);
});
