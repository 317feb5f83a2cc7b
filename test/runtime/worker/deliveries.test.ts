/** Tests what a worker resends until the leader has it. For results, see results.test.ts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { Deliveries } from '../../../src/runtime/worker/deliveries.ts';
import { OutputReaders } from '../../../src/runtime/blobs/output-readers.ts';
import { FakeContext } from '../fake-context.ts';

test("a worker resends each running module's latest checkpoint in case the leader has changed", () => {
  const told: unknown[] = [];
  const { context } = new FakeContext();
  const deliveries = new Deliveries(context, {
    requests: { ask: () => () => undefined, readers: new OutputReaders() },
    others: () => [],
    waits: () => undefined,
    isCongested: () => false,
    send: (message) =>
      message.type === 'checkpoint' && told.push([message.claim.fence, message.files.size]),
  });
  const reach = (fence: number, size: number): void =>
    deliveries.checkpointed({
      type: 'checkpoint',
      claim: { run: 1, module: fence, fence },
      inputsHash: '',
      files: { kind: 'tree', name: '', cid: cidOf('raw', new Uint8Array(32)), size, count: 1 },
    });
  reach(1, 10);
  reach(1, 11);
  reach(2, 20);
  assert.deepEqual(told.splice(0), [
    [1, 10],
    [1, 11],
    [2, 20],
  ]);
  deliveries.resend();
  assert.deepEqual(told.splice(0), [
    [1, 11],
    [2, 20],
  ]);
  deliveries.ended(1);
  deliveries.resend();
  assert.deepEqual(told.splice(0), [[2, 20]]);
  deliveries.clear();
  deliveries.resend();
  assert.deepEqual(told, []);
});
