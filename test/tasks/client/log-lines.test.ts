import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import test from 'node:test';
import { logLines } from '../../../src/tasks/client/log-lines.ts';

function output(fence: number, offset: number, bytes: Buffer): object {
  const next = offset + bytes.length;
  return { type: 'output', fence, offset, next, base64: bytes.toString('base64') };
}

async function linesOf(...logged: readonly object[]): Promise<string[]> {
  const events = [...logged, { type: 'end' }].map((one) => ({
    event: 'type' in one && one.type,
    data: JSON.stringify({ module: 'a[1]', ...one }),
  }));
  const lines = [];
  for await (const { task, text } of logLines(Readable.from(events))) lines.push(`${task} ${text}`);
  return lines;
}

test('yields each line once, wherever the stream breaks and starts over', async () => {
  const log = Buffer.from('é€\r\n\nlast');
  for (let cut = 0; cut <= log.length; cut++)
    assert.deepEqual(await linesOf(output(1, 0, log.subarray(0, cut)), output(1, 0, log)), [
      'a é€',
      'a ',
      'a last',
    ]);
});

test('does not join the lines of two executions', async () => {
  const lines = await linesOf(
    output(1, 0, Buffer.from('first')),
    output(2, 0, Buffer.from('again')),
  );
  assert.deepEqual(lines, ['a first', 'a again']);
});

test('throws if a log is unavailable', async () => {
  const problem = { type: 'problem', code: 'BLOB_NOT_FOUND', detail: 'offline' };
  await assert.rejects(linesOf(problem), { code: 'BLOB_NOT_FOUND', message: 'offline' });
});
