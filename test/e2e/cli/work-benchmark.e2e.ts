/** Runs the benchmark of real work at a tiny size, so that it keeps working. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { gzipSync } from 'node:zlib';
import { describeWorkRow, measureWork } from '../../../bench/work.bench.ts';
import { GZIP, INPUTS, verifyOutputs, writeInputs } from '../../../bench/work/inputs.ts';
import { bestSpeedUp, breakEvenWorkMs } from '../../../bench/work/speed-up.ts';

const skip = process.platform === 'win32' && 'needs a POSIX system';

test('the work benchmark times rows of each kind beside its peers', { skip }, async () => {
  const { rows } = await measureWork({ rounds: 1, scale: 0.01, rows: [7, 10, 13] });
  assert.equal(rows.length, 3);
  const texts = rows.map(describeWorkRow);
  for (const text of texts) {
    assert.match(text, /Skein takes [\d.]+ times |skipped: /);
    assert.doesNotMatch(text, /NaN|Infinity/);
  }
  assert.match(texts[1]!, /^10\. foreach.*\n.*\n +Skein .*\n +xargs .* Skein takes [\d.]+ times /);
});

test('the work benchmark reports each cost as soon as it is measured', { skip }, async (t) => {
  const texts: string[] = [];
  await measureWork({
    rounds: 1,
    scale: 0.02,
    rows: [1, 2, 3, 4, 5, 6, 8],
    onRow: (row) => texts.push(describeWorkRow(row)),
  });
  assert.equal(texts.length, 7);
  const skipped = texts.find((text) => text.includes('skipped: '));
  if (skipped !== undefined) return t.skip(skipped);
  for (const text of texts) assert.match(text, /^\d\. .*(\n +\d[\d.]* .*)+$/);
});

test('the work benchmark counts everyday commands beside their baselines', { skip }, async () => {
  const { rows } = await measureWork({ rounds: 1, scale: 0.01, rows: [14, 15, 16, 17, 18] });
  for (const row of rows)
    assert.match(describeWorkRow(row), /^1\d\. .*(\n +(\d[\d.]*|skipped:) .*)+$/);
});

test('three machines are limited by their total CPU time or by the submitting machine', () => {
  const spreadOut = { workMs: 100, totalMs: 150, entryMs: 20 };
  assert.equal(bestSpeedUp(spreadOut), 2);
  assert.equal(breakEvenWorkMs(spreadOut), 25);
  const bottleneck = { workMs: 100, totalMs: 210, entryMs: 80 };
  assert.equal(bestSpeedUp(bottleneck), 1.25);
  assert.equal(breakEvenWorkMs(bottleneck), 80);
});

test('the work benchmark refuses a missing or wrong output', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-work-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const names = writeInputs(GZIP, directory, 1);
  assert.throws(() => verifyOutputs(GZIP, directory, names, INPUTS), /0\.bin\.gz/);
  writeFileSync(join(directory, INPUTS, '0.bin.gz'), gzipSync('other bytes'));
  assert.throws(() => verifyOutputs(GZIP, directory, names, INPUTS), /wrong content/);
});
