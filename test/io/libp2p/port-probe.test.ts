/**
 * A busy process is distinguished from a dead one, even if another node has taken over its port.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { NodeId } from '../../../src/core/lib/ids.ts';
import { makeTransport, silence, stopAll, until } from './support.ts';

test('a port probe distinguishes a live peer from another node on the same port', async (t) => {
  const [asking, busy] = [await makeTransport(), await makeTransport()];
  t.after(() => stopAll([asking, busy]));
  for (const transport of [asking, busy]) transport.start(silence);
  const listens = (peer: NodeId): Promise<boolean> =>
    new Promise((resolve) => asking.listens(peer, resolve));
  asking.learn(busy.self, busy.addresses());
  await until(() => asking.isConnected(busy.self), 'connected');
  assert.equal(await listens(busy.self), true);
  const { port } = busy;
  await stopAll([busy]);
  assert.equal(await listens(busy.self), false);
  const other = await makeTransport({ listen: { hosts: ['127.0.0.1'], port, fixed: true } });
  t.after(() => stopAll([other]));
  other.start(silence);
  asking.learn(other.self, other.addresses());
  await until(() => asking.isConnected(other.self), 'connected with the other one');
  assert.deepEqual([await listens(busy.self), await listens(other.self)], [false, true]);
});
