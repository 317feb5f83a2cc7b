/** Tests what the leader sends to a node with a claim. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { decodeWork, encodeWork } from '../../../../src/protocol/work-codec.ts';
import { Assigner } from '../../../../src/runtime/leader/claims/assigner.ts';
import { INPUT_BYTES_PER_MESSAGE } from '../../../../src/runtime/leader/claims/claim-size.ts';
import type { SoftSession } from '../../../../src/runtime/leader/sessions/leader-sessions.ts';
import { cellName, module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { end, over, valueOf } from '../../../core/cell/support/foreach-cells.ts';
import { heldValues } from '../../../../src/core/lib/values/output-values.ts';
import { FakeContext } from '../../fake-context.ts';

test('a claim that was granted ahead is marked as such, also if it is sent in parts', () => {
  for (const length of [1, INPUT_BYTES_PER_MESSAGE + 1]) {
    const cell = new TestCell();
    cell.apply({ type: 'level', level: LEVEL });
    const session = cell.open('a');
    const run = cell.submit([module('first'), module('second', [0])]);
    end(cell, run, 0, session, succeeded({ text: 'x'.repeat(length) }));
    cell.apply({ type: 'claimBatch', claims: [{ run, module: 1, session }], ahead: true });
    const claimed = cell.module(run, 1);

    const leader = new FakeContext();
    const { context } = leader;
    const node = nodeId('a');
    leader.connected.add(node);
    const soft = { id: session, node, specs: new Map(), assigned: new Map() } as SoftSession;
    const assigner = new Assigner({ context, cell: cellName, refused: () => assert.fail() });
    assigner.assign(cell.state, soft, claimed, claimed.fence);
    leader.pass(1000);

    const marks = leader.takeWork().flatMap(({ message }) => {
      const bytes = message.type === 'messagePart' && context.largeMessages.receive(node, message);
      const whole = bytes instanceof Uint8Array ? decodeWork(bytes) : message;
      return whole.type === 'assign' ? [whole.ahead] : [];
    });
    assert.deepEqual(marks, [[claimed.fence]], `${length} bytes`);
  }
});

test('large items are sent in separate turns, unless their claims have ended meanwhile', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const run = cell.submit([module('make'), module('each', [0], over(valueOf(0)))]);
  const list = ['a', 'b', 'c'].map((letter) => [letter.repeat(300_000)]);
  end(cell, run, 0, session, { ...succeeded(), values: heldValues({ list }) });
  const fences = [2, 3, 4].map((index) => cell.claim(run, index, session));

  const leader = new FakeContext();
  const { context } = leader;
  const node = nodeId('a');
  leader.connected.add(node);
  const soft = { id: session, node, specs: new Map(), assigned: new Map() } as SoftSession;
  const assigner = new Assigner({ context, cell: cellName, refused: () => assert.fail() });
  for (const [at, fence] of fences.entries())
    assigner.assign(cell.state, soft, cell.module(run, 2 + at), fence);
  assert.deepEqual([...soft.assigned.keys()], [fences[0]]);

  cell.result(run, 3, fences[1]!, succeeded());
  leader.pass(1000);
  assert.deepEqual([...soft.assigned.keys()], [fences[0], fences[2]]);
});

test('a node can read a claim whose dependency has a long error', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const run = cell.submit([module('first', [], { continueOnError: true }), module('second', [0])]);
  const error = { code: 'MODULE_EXIT', message: `begin ${'x'.repeat(990)} end` };
  end(cell, run, 0, session, { ...succeeded(), ok: false, error });

  const leader = new FakeContext();
  const node = nodeId('a');
  leader.connected.add(node);
  const soft = { id: session, node, specs: new Map(), assigned: new Map() } as SoftSession;
  const assigner = new Assigner({
    context: leader.context,
    cell: cellName,
    refused: () => assert.fail(),
  });
  assigner.assign(cell.state, soft, cell.module(run, 1), cell.claim(run, 1, session));
  leader.pass(1000);

  const sent = leader.takeWork().find(({ message }) => message.type === 'assign')!;
  const received = decodeWork(encodeWork(sent.message, LEVEL));
  assert.ok(received.type === 'assign');
  const [failure] = received.items[0]!.needEnds![0]!.failures;
  assert.match(failure!, /^begin x.*x end$/);
  assert.equal(failure!.length, 1000);
});
