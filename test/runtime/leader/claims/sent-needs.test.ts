/** The long values of a dependency travel to a node once for all items of a `foreach`. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { UNSHARED_LIST_LENGTH_MAX } from '../../../../src/core/cell/spec/lists/shared-needs.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import type { AssignItem } from '../../../../src/protocol/messages.ts';
import { decodeWork } from '../../../../src/protocol/work-codec.ts';
import { Assigner } from '../../../../src/runtime/leader/claims/assigner.ts';
import { INPUT_BYTES_PER_MESSAGE } from '../../../../src/runtime/leader/claims/claim-size.ts';
import type { SoftSession } from '../../../../src/runtime/leader/sessions/leader-sessions.ts';
import { ReceivedNeeds } from '../../../../src/runtime/worker/received-needs.ts';
import { cellName, module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { end, list, over } from '../../../core/cell/support/foreach-cells.ts';
import { FakeContext } from '../../fake-context.ts';
import { heldValues } from '../../../../src/core/lib/values/output-values.ts';

const LENGTH = UNSHARED_LIST_LENGTH_MAX + 1;

/** Returns a leader with a run of four items that depend on a long list. */
function leaderOf(text: string) {
  const cell = new TestCell();
  const session = cell.open('a');
  const values = { texts: Array.from({ length: LENGTH }, () => text) };
  const run = cell.submit([module('first'), module('each', [0], over(list(1, 2, 3, 4)))]);
  end(cell, run, 0, session, succeeded(values));
  const leader = new FakeContext();
  const { context } = leader;
  const node = nodeId('a');
  leader.connected.add(node);
  const soft = { id: session, node, specs: new Map(), assigned: new Map() } as SoftSession;
  const assigner = new Assigner({ context, cell: cellName, refused: () => assert.fail() });

  /** Sends the claims of some items, and returns them as they arrive. */
  function send(...items: number[]): AssignItem[] {
    for (const item of items) {
      const record = cell.module(run, 2 + item);
      if (record.phase === 'ready') cell.claim(run, record.index, session);
      assigner.assign(cell.state, soft, record, record.fence);
    }
    leader.pass(1000);
    return leader.takeWork().flatMap(({ message }) => {
      const bytes = message.type === 'messagePart' && context.largeMessages.receive(node, message);
      const whole = bytes instanceof Uint8Array ? decodeWork(bytes) : message;
      return whole.type === 'assign' ? whole.items : [];
    });
  }
  return { send, needs: [heldValues(values)] };
}

const carried = (claims: readonly AssignItem[]): boolean[] =>
  claims.map(({ needs }) => needs.length > 0);

test('only the first claim carries the values, and no other overtakes it', () => {
  for (const text of ['x', 'x'.repeat(Math.ceil(INPUT_BYTES_PER_MESSAGE / LENGTH))]) {
    const { send, needs } = leaderOf(text);
    const claims = [...send(0, 1, 2), ...send(3)];
    assert.deepEqual(carried(claims), [true, false, false, false]);
    assert.deepEqual(
      new ReceivedNeeds().complete(claims).map((claim) => claim.needs),
      [needs, needs, needs, needs],
    );
  }
});

test('a node that missed the values starts nothing, and gets them when the claims are resent', () => {
  const { send, needs } = leaderOf('x');
  const received = new ReceivedNeeds();
  send(0);
  assert.deepEqual(received.complete(send(1, 2)), []);
  const resent = send(1, 2);
  assert.deepEqual(carried(resent), [true, false]);
  assert.deepEqual(
    received.complete(resent).map((claim) => claim.needs),
    [needs, needs],
  );
});
