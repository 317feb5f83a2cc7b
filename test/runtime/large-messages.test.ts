/** A work message above the transport's limit is split for nodes that can reassemble it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fileNames } from '../../src/core/cell/spec/files/file-names.ts';
import { DIGEST_BYTES, FOREACH_ITEMS_MAX } from '../../src/core/cell/spec/limits.ts';
import { nodeId } from '../../src/core/lib/ids.ts';
import { MESSAGE_BYTES_MAX } from '../../src/protocol/limits.ts';
import { decodeWork } from '../../src/protocol/work-codec.ts';
import { cellName, succeeded } from '../core/cell/support/cells.ts';
import { cids } from '../core/cell/support/foreach-cells.ts';
import { FakeContext } from './fake-context.ts';

const count = FOREACH_ITEMS_MAX;
const files = { parts: { kind: 'tree', cid: cids[0]!, name: '', size: 1, count } } as const;
const outcome = {
  ...succeeded(),
  files,
  digests: { parts: new Uint8Array(count * DIGEST_BYTES).fill(7) },
  names: { parts: fileNames(Array.from({ length: count }, (_, at) => `${at}`.padEnd(30, 'x'))) },
};
const item = { run: 1, module: 0, generation: 1, fence: 1, inputsHash: '', outcome };
const results = { type: 'results', cell: cellName, id: 1, items: [item] } as const;
const leader = nodeId('leader');

test('a result that lists 100,000 files arrives in parts, and is not resent meanwhile', () => {
  const [worker, receiver] = [new FakeContext(), new FakeContext()];
  worker.connected.add(leader);
  worker.holdsMessages = true;
  assert.ok(worker.context.sendWork(leader, results));
  let whole: Uint8Array | undefined;
  while (worker.sent.length > 0) {
    for (const { message } of worker.takeWork()) {
      assert.ok(message.type === 'messagePart' && whole === undefined);
      whole = receiver.context.largeMessages.receive(worker.context.self, message);
    }
    assert.equal(worker.context.paced.isCongested(leader), whole === undefined);
    worker.pass(50);
  }
  assert.ok(whole!.length > MESSAGE_BYTES_MAX);
  const received = decodeWork(whole!);
  assert.ok(received.type === 'results');
  assert.deepEqual(received.items[0]!.outcome, outcome);
});
