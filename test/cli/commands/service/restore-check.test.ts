/** Tests what `restore --check` says about the files that a backup lacks. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { encodeBackup, recordOf, type BackupSummary } from '../../../../src/io/backup/format.ts';
import { TestBed } from '../../harness.ts';

async function check(t: TestContext, counts: Partial<BackupSummary>) {
  const directory = await mkdtemp(join(tmpdir(), 'skein-backup-'));
  t.after(() => rm(directory, { recursive: true }));
  const file = join(directory, 'weekly.backup');
  const summary = { runs: 1, files: 0, bytes: 0, unreachableNodes: [], ...counts };
  await writeFile(file, encodeBackup([recordOf('summary', JSON.stringify(summary))]));
  return new TestBed(t).run(['restore', '--check', file]);
}

test('a backup that lacks only expired files is intact', async (t) => {
  const { code, stdout, stderr } = await check(t, { missingFiles: 2, expiredFiles: 2 });
  assert.equal(code, 0);
  assert.match(stdout, /is intact/);
  assert.match(stderr, /not in the backup: 2\. They have expired\./);
});

test('a backup that lacks a file that no node had passes, but is not called intact', async (t) => {
  const { code, stdout, stderr } = await check(t, { missingFiles: 3, expiredFiles: 2 });
  assert.equal(code, 0);
  assert.match(stdout, /is readable, but lacks some files/);
  assert.match(stderr, /not in the backup: 3\. .* 1 of them may have been .* damaged/);
});

test('a backup whose files may be on unreachable nodes fails the check', async (t) => {
  const { code, stderr } = await check(t, { missingFiles: 1, unreachableNodes: ['mini'] });
  assert.equal(code, 1);
  assert.match(stderr, /may be on the unreachable nodes: mini/);
});

test('a backup that has all files is intact, even if a node was unreachable', async (t) => {
  const { code } = await check(t, { missingFiles: 0, unreachableNodes: ['mini'] });
  assert.equal(code, 0);
});

test('a backup that was taken without a quorum fails the check', async (t) => {
  const { code, stdout } = await check(t, { missingFiles: 0, stale: true });
  assert.equal(code, 1);
  assert.match(stdout, /is readable, but may lack recent changes/);
});

test('a damaged file is counted once', async (t) => {
  const { stderr } = await check(t, { missingFiles: 1, damagedFiles: 1 });
  assert.match(stderr, /are lost: 1\./);
  assert.doesNotMatch(stderr, /not in the backup/);
});
