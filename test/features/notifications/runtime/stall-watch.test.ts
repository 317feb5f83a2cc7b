import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import type { NodeContext } from '../../../../src/runtime/context.ts';
import { refusingNodes } from '../../../../src/features/notifications/runtime/refusing-nodes.ts';
import { StallWatch } from '../../../../src/features/notifications/runtime/stall-watch.ts';
import type { SendResult } from '../../../../src/ports/notifier.ts';
import { TestCell } from '../../../core/cell/support/cells.ts';

/** Returns what a node sends once it has been cut off from the server for long enough. */
function notificationOf(rejecting: string): string {
  const cell = new TestCell();
  for (const node of ['a', 'b']) cell.open(node);
  const sent: unknown[] = [];
  const context = {
    init: { name: 'laptop', stallTarget: { url: 'http://127.0.0.1/' } },
    timing: { electionMs: 1, stalledMs: 0 },
    ports: {
      clock: { wall: () => 0 },
      notifier: { send: (_target: unknown, notification: unknown) => sent.push(notification) },
      isRejectedBy: (node: string) => node === nodeId(rejecting),
    },
    now: () => 0,
    nameOf: () => 'server',
    after: () => undefined,
    onStop: () => undefined,
  };
  new StallWatch(context as unknown as NodeContext, {
    state: () => cell.state,
    lacksLeader: () => true,
    isCutOff: () => true,
    cutOffFrom: () => [nodeId('a')],
  }).tick();
  return JSON.stringify(sent);
}

test('a stall notification does not suggest --vouch for a node that rejects the handshake', () => {
  assert.match(notificationOf('c'), /--vouch/);
  assert.match(notificationOf('a'), /server is rejecting connections.*`skein join` on the other/);
  assert.doesNotMatch(notificationOf('a'), /vouch/);
});

test('a stall notification still suggests --vouch if an unrelated node rejects the handshake', () => {
  assert.match(notificationOf('b'), /--vouch/);
});

test('nodes count as refusing the key only if they are at least half of the cluster', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  cell.open('a');
  cell.apply({ type: 'sessionExpire', session: cell.open('b'), reason: 'silent' });
  const refusing = (ports: Partial<NodeContext['ports']>): string =>
    refusingNodes({ ports } as NodeContext, cell.state).join();
  const isRejectedBy = (): boolean => true;
  assert.equal(refusing({ isRejectedBy }), nodeId('b'));
  assert.equal(refusing({}), '');
  assert.equal(refusing({ isRejectedBy, leftOutAt: () => 1 }), '', 'this node has the newer key');
  cell.open('c');
  assert.equal(refusing({ isRejectedBy }), '', 'the majority reports the odd node as offline');
});

for (const stage of ['in progress', 'waiting for a retry'])
  test(`a notification that is ${stage} is dropped when the stall ends`, () => {
    const timers = new Set<() => void>();
    const requests: ((result: SendResult) => void)[] = [];
    const send = (_target: unknown, _sent: unknown, done: (result: SendResult) => void) => {
      requests.push(done);
      return () => requests.pop();
    };
    const context = {
      init: { name: 'c', stallTarget: { url: 'http://127.0.0.1/' } },
      timing: { electionMs: 1, stalledMs: 0 },
      ports: { clock: { wall: () => 0 }, notifier: { send } },
      now: () => 0,
      after(_ms: number, action: () => void) {
        timers.add(action);
        return { cancel: () => timers.delete(action) };
      },
      onStop: () => () => undefined,
    };
    let isStalled = true;
    const watch = new StallWatch(context as unknown as NodeContext, {
      state: () => undefined,
      lacksLeader: () => isStalled,
      isCutOff: () => false,
      cutOffFrom: () => [],
    });
    watch.tick();
    if (stage !== 'in progress') requests.pop()!({ type: 'retry', error: 'unreachable' });
    watch.tick();
    assert.equal(timers.size, 1);
    isStalled = false;
    watch.tick();
    assert.deepEqual([timers.size, requests.length], [0, 0]);
  });
