/** Goal: the logs and failures of services survive every encoding. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeLogRef, readLogRef } from '../../src/core/cell/spec/files/files.ts';
import type { LogRef, Outcome } from '../../src/core/cell/spec/types.ts';
import { blobsOfLog } from '../../src/core/cell/state/files/execution-log.ts';
import type { EncodedValue } from '../../src/core/lib/encoded-value.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { blobMessages, workMessages } from './samples.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';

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

function received(sent = outcome): Outcome | undefined {
  const sample = workMessages.find((message) => message.type === 'results')!;
  const message = decodeWork(
    encodeWork({ ...sample, items: [{ ...sample.items[0]!, outcome: sent }] }, LEVEL),
  );
  return message.type === 'results' ? message.items[0]?.outcome : undefined;
}

test("service logs round-trip through messages and snapshots, and are listed among a log's blobs", () => {
  assert.deepEqual(received(), outcome);
  assert.deepEqual(readLogRef(encodeLogRef(log) as EncodedValue[]), log);
  assert.deepEqual(
    blobsOfLog(log).map(({ size }) => size),
    [1, 2, 3, 4],
  );
});

test("a summary is among a log's blobs, and survives every encoding", () => {
  for (const rest of [own, log]) {
    const whole = { ...rest, summary: { cid, size: 5 } };
    assert.deepEqual(received({ ...outcome, log: whole })?.log, whole);
    assert.deepEqual(readLogRef(encodeLogRef(whole) as EncodedValue[]), whole);
    assert.ok(blobsOfLog(whole).includes(whole.summary));
  }
});
