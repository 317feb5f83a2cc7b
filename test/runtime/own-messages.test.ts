/** Tests that a leader receives the same from its own worker as from any other. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { decodeCommand, encodeCommand } from '../../src/protocol/command-codec.ts';
import type { WorkMessage } from '../../src/protocol/messages.ts';
import { storableResult } from '../../src/protocol/read-back.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { withKeyOrder } from '../../src/runtime/leader/results/result-intake.ts';
import { capabilities, cellName as cell, succeeded } from '../core/cell/support/cells.ts';
import { FakeContext } from './fake-context.ts';

const TEXT = '\uFEFFa\uD800';
const opening = {
  type: 'sessionOpen',
  id: 1,
  cell,
  member: '',
  bootId: 'boot',
  name: TEXT,
  version: '1',
  capabilities: capabilities({ tools: { flac: TEXT } }),
  addresses: [],
  running: [],
} as const;

function sentToSelf(message: WorkMessage): WorkMessage[] {
  const fake = new FakeContext();
  const received: WorkMessage[] = [];
  fake.context.receiveWork = (_, one) => void received.push(one);
  fake.context.sendWork(fake.context.self, message);
  fake.pass(1);
  return received;
}

test("the messages of the leader's own worker arrive in their decoded form", () => {
  const outcome = succeeded({ order: TEXT });
  const items = [{ run: 1, module: 0, generation: 1, fence: 1, inputsHash: '', outcome }];
  for (const message of [opening, { type: 'results', cell, id: 1, items } as const]) {
    const decoded = decodeWork(encodeWork(message, LEVEL));
    assert.notDeepEqual(decoded, message);
    // A worker reads each result back before it sends it.
    const sent = 'items' in message ? { ...message, items: items.map(storableResult) } : message;
    assert.deepEqual(sentToSelf(sent), [decoded]);
  }
});

test('an unreadable one still arrives, so that the leader can refuse it by name', () => {
  const message = { ...opening, name: 'x'.repeat(100_000) };
  assert.throws(() => decodeWork(encodeWork(message, LEVEL)));
  assert.deepEqual(sentToSelf(message), [message]);
});

test("the log keeps the order of the outputs of the leader's own worker", () => {
  const outcome = succeeded({ started: 1, finished: 2 });
  const item = { run: 1, module: 0, generation: 1, fence: 1, inputsHash: '', outcome };
  const items = [withKeyOrder(storableResult(item))];
  const logged = decodeCommand(encodeCommand({ type: 'results', now: 1, jitter: 0, items }));
  assert.ok(logged.type === 'results');
  assert.deepEqual(Object.keys(logged.items[0]!.outcome.values), ['started', 'finished']);
});
