/** Tests that a leader applies what a restart reads. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Reply } from '../../../src/core/cell/spec/types.ts';
import type { CellState } from '../../../src/core/cell/state/state.ts';
import { acceptedRuns, DiskNode, filesOf } from '../storage/accepted-runs.ts';

function pauseQueue({ host, fake }: DiskNode, reason: string): Reply | undefined {
  let reply: Reply | undefined;
  host.replica!.propose({ type: 'queuePause', now: 1, on: true, reason }, (answer) => {
    reply = answer?.reply;
  });
  fake.pass(1000);
  return reply;
}

test('a leader and its restart agree on text with a mark and a lone surrogate', () => {
  const node = new DiskNode(acceptedRuns(1, Infinity)).start();
  pauseQueue(node, '\uFEFFa\uD800');
  for (const { host } of [node, new DiskNode(node.image).start()])
    assert.equal(host.replica!.state.queuePaused?.reason, '\uFEFFa\uFFFD');
});

test('a command that cannot be read back stays out of the log', () => {
  const node = new DiskNode(acceptedRuns(1, Infinity)).start();
  const reply = pauseQueue(node, 'x'.repeat(5000));
  assert.ok(reply?.type === 'error');
  assert.match(reply.message, /^`reason` of the queuePause request cannot be stored/);
  assert.equal(new DiskNode(node.image).start().host.replica!.state.queuePaused, null);
});

const corruptions: Record<string, (state: CellState) => void> = {
  run: ({ runs, appliedIndex }) =>
    void Object.assign([...runs.values()][0]!, { submittedAt: NaN, revision: appliedIndex + 1 }),
  'request key': ({ requests }) => void Object.assign(requests.get('key-1')!, { run: -1 }),
  'ending claim': ({ ending }) =>
    void ending.set(1, { run: 1, module: 0, fence: 1, session: 1, keys: [] }),
};

for (const [part, corrupt] of Object.entries(corruptions))
  test(`a snapshot whose ${part} cannot be read back does not replace the log`, () => {
    const node = new DiskNode(acceptedRuns(1, Infinity), { snapshotEntries: 20 }).start();
    corrupt(node.host.replica!.state);
    for (let count = 0; count < 20; count++) pauseQueue(node, '');
    assert.ok(node.fake.notes.some(({ event }) => event === 'snapshot-unreadable'));
    assert.deepEqual(filesOf(node.image).snapshots, []);
    assert.equal(new DiskNode(node.image).start().runs, 1);
  });
