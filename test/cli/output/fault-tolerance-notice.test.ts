import assert from 'node:assert/strict';
import test from 'node:test';
import { logFaultTolerance } from '../../../src/cli/output/fault-tolerance-notice.ts';
import { FakeNode } from '../../support/fake-node.ts';

test("a node reports the cluster's fault tolerance once, after it has stabilised at startup", (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const api = new FakeNode(['one', 'two']);
  const told: string[] = [];
  const end = logFaultTolerance(api, { notify: ({ message }) => told.push(message) });
  const settled = api.cluster;
  api.cluster = { ...settled, quorum: false, advice: 'looking for other nodes', safer: '' };
  t.mock.timers.tick(20_000);
  api.cluster = { ...settled, advice: 'one machine', safer: 'start another one' };
  t.mock.timers.tick(2000);
  assert.deepEqual(told, []);
  api.cluster = { ...settled, advice: 'any one may be lost', safer: '' };
  t.mock.timers.tick(60_000);
  assert.deepEqual(told, ['any one may be lost']);
  end();
});
