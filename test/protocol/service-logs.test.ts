/** Goal: the logs and failures of services survive every encoding, and older levels never see them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeLogRef, readLogRef } from '../../src/core/cell/spec/files/files.ts';
import type { LogRef, Outcome } from '../../src/core/cell/spec/types.ts';
import { blobsOfLog } from '../../src/core/cell/state/files/execution-log.ts';
import type { EncodedValue } from '../../src/core/lib/encoded-value.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { blobMessages, workMessages } from './samples.ts';

const { cid } = blobMessages.find((message) => message.type === 'find')!;
const own = { cid, size: 1, cut: 0, cutAt: 0 };
const log: LogRef = {
  ...own,
  services: [
    { name: 'db', log: { ...own, size: 2, index: { cid, size: 3 } } },
    { name: 'web', log: { ...own, size: 4 } },
  ],
};
const outcome: Outcome = {
  ok: false,
  values: {},
  error: { code: 'MODULE_SERVICE', message: 'service db exited' },
  exitCode: null,
  tail: '',
  startedAt: 1,
  durationMs: 2,
  log,
};

function received(level: number, sent = outcome): Outcome | undefined {
  const sample = workMessages.find((message) => message.type === 'results')!;
  const message = decodeWork(
    encodeWork({ ...sample, items: [{ ...sample.items[0]!, outcome: sent }] }, level),
  );
  return message.type === 'results' ? message.items[0]?.outcome : undefined;
}

test("service logs round-trip through messages and snapshots, and are listed among a log's blobs", () => {
  assert.deepEqual(received(5), outcome);
  assert.deepEqual(readLogRef(encodeLogRef(log) as EncodedValue[]), log);
  assert.deepEqual(
    blobsOfLog(log).map(({ size }) => size),
    [1, 2, 3, 4],
  );
});

test('a level 4 leader receives a service failure as exit code 1, without service logs', () => {
  const error = { code: 'MODULE_EXIT', message: 'service db exited' };
  assert.deepEqual(received(4), { ...outcome, error, exitCode: 1, log: own });
});

test("a summary is among a log's blobs, and is encoded only from level 6 on", () => {
  for (const rest of [own, log]) {
    const whole = { ...rest, summary: { cid, size: 5 } };
    assert.deepEqual(received(6, { ...outcome, log: whole })?.log, whole);
    assert.deepEqual(received(5, { ...outcome, log: whole })?.log, rest);
    assert.deepEqual(readLogRef(encodeLogRef(whole) as EncodedValue[]), whole);
    assert.ok(blobsOfLog(whole).includes(whole.summary));
  }
});
