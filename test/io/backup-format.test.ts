/** A backup file is accepted only if every byte of it is intact. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import test from 'node:test';
import { imageReader } from '../../sim/ports/disk.ts';
import { decodeBackup, encodeBackup, recordOf } from '../../src/io/backup/format.ts';
import { inspectBackup } from '../../src/io/backup/inspect.ts';
import { hashBytes } from '../../src/io/blobs/import-file.ts';
import { recoverLog } from '../../src/runtime/storage/recover.ts';
import { imageOf, recordedClusters } from '../upgrade/recorded-disks.ts';

const file = await buffer(
  encodeBackup([
    recordOf('section', 'state'),
    recordOf('cid', 'name'),
    recordOf('padding', ''),
    recordOf('blob', 'content'),
    recordOf('summary', '{"runs":1}'),
  ]),
);

test('decodes a backup that arrives one byte at a time', async () => {
  const seen: string[] = [];
  const summary = await decodeBackup(Readable.from(Array.from(file, (byte) => Buffer.of(byte))), {
    section: (bytes) => void seen.push(Buffer.from(bytes).toString()),
    blob: async (cid, size, content) => void seen.push(`${cid} ${size} ${await text(content)}`),
  });
  assert.deepEqual([summary, seen], [{ runs: 1 }, ['state', 'name 7 content']]);
});

test('records that are written together give the same file as single ones', async () => {
  const group = [recordOf('cid', 'name'), recordOf('padding', ''), recordOf('blob', 'content')];
  const parts = [recordOf('section', 'state'), group, recordOf('summary', '{"runs":1}')];
  assert.deepEqual(await buffer(encodeBackup(parts)), file);
});

test('the backup reader detects truncation, corrupted bytes and trailing data', async () => {
  const damaged: Uint8Array[] = [Buffer.concat([file, Buffer.of(0)])];
  for (const [at, byte] of file.entries())
    damaged.push(file.subarray(0, at), file.with(at, byte ^ 1));
  for (const bytes of damaged)
    await assert.rejects(decodeBackup(Readable.from([bytes])), { code: 'BACKUP_INVALID' });
});

test('an inspection finds a file that was already damaged when it was saved', async () => {
  const { cid } = await hashBytes(Buffer.from('content'));
  for (const [content, damaged] of [
    ['content', 0],
    ['contemt', 1],
  ] as const) {
    const records = [recordOf('cid', cid), recordOf('blob', content), recordOf('summary', '{}')];
    assert.equal((await inspectBackup(encodeBackup(records))).damagedFiles, damaged);
  }
});

test('an inspection reads the triggers in the state of every release', async () => {
  for (const { story, level, disks } of recordedClusters()) {
    const { snapshot } = recoverLog(imageReader(imageOf(disks[0]!)));
    if (snapshot === undefined) continue;
    const sections = snapshot.sections.map((section) => recordOf('section', section));
    const backup = encodeBackup([...sections, recordOf('summary', '{}')]);
    const { incompleteTriggers } = await inspectBackup(backup);
    assert.deepEqual(incompleteTriggers, [], `${story}, level ${level}`);
  }
});

test('reading an aborted backup fails with the reason that the node gave', async () => {
  const error = JSON.stringify({ code: 'BLOB_DISK_FULL', message: 'the disk is full' });
  await assert.rejects(decodeBackup(encodeBackup([recordOf('error', error)])), {
    code: 'BLOB_DISK_FULL',
    message: /aborted the backup: the disk is full/,
  });
});
