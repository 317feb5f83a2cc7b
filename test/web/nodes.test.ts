import assert from 'node:assert/strict';
import test from 'node:test';
import type { NodeLossJson } from '../../src/http/views/cluster.ts';
import { consequencesOf } from '../../src/web/nodes/failure-cost.ts';
import { gpuText, hostOf, statusOf } from '../../src/web/nodes/node-status.ts';

const none = { count: 0, modules: [], bytes: 0 };
const harmless: NodeLossJson = {
  node: 'a',
  nodeId: 'id',
  summary: [],
  leads: false,
  successors: ['b', 'c'],
  lossesTolerated: 0,
  restarted: none,
  effectful: none,
  remade: none,
  failing: none,
  gone: none,
  stranded: none,
};

function titles(loss: Partial<NodeLossJson>, others: string[]): string[] {
  return consequencesOf({ ...harmless, ...loss }, others).map(({ title }) => title);
}

test('the consequences of a node failure are listed worst first', () => {
  const five = { count: 5, modules: ['r/x', 'r/y'], bytes: 2000 };
  assert.deepEqual(titles({ restarted: five, gone: five, failing: five }, ['b', 'c']), [
    '5 modules would fail',
    '5 modules would lose artifacts',
    '5 modules would restart',
    'Runs would continue on b and c',
  ]);
  assert.equal(
    consequencesOf({ ...harmless, gone: five }, ['b'])[0]?.note,
    'Only a has the artifacts of r/x, r/y and 3 more (2 KiB).',
  );
});

test('the web UI warns that runs will pause or stop if a failure would leave too few nodes', () => {
  assert.deepEqual(titles({ successors: [] }, ['b']), [
    'Runs would pause',
    'No work would be lost',
  ]);
  assert.equal(titles({ successors: [] }, [])[0], 'Runs would stop until a returns');
});

test('the web UI shows the actual takeover delay', () => {
  const [first] = consequencesOf({ ...harmless, successors: [] }, ['b'], 30_000);
  assert.equal(first?.title, 'Runs would pause for about 30 seconds');
  assert.equal(first.note, 'Then b takes over.');
});

test('a node that is asleep or outside its working hours is not shown as a problem', () => {
  const stateWith = (code: string): string =>
    statusOf({ state: 'alive', troubles: [{ code, text: '', forMs: 0 }] }, 0, 0).state;
  assert.deepEqual(['off-hours', 'kept-awake', 'disk-full'].map(stateWith), [
    'asleep',
    'online',
    'warning',
  ]);
  assert.equal(statusOf({ state: 'dead', asleep: true }, 0, 0).state, 'asleep');
  assert.equal(statusOf({ state: 'dead' }, 0, 0).state, 'offline');
});

test("the web UI summarizes a node's addresses and GPUs", () => {
  assert.equal(hostOf(['/ip4/127.0.0.1/tcp/1', '/ip4/192.168.1.10/tcp/1']), '192.168.1.10');
  assert.equal(hostOf(['/ip4/10.0.0.1/tcp/1/p2p/x/p2p-circuit']), '');
  const card = { name: 'NVIDIA GeForce RTX 4090' };
  assert.equal(gpuText([card, { name: 'A100' }, card]), '2 × RTX 4090, 1 × A100');
});
