/**
 * Tests that a checkpoint is recorded once it is replicated, or immediately when its execution
 * ends.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Command, FilesRef } from '../../../../src/core/cell/spec/types.ts';
import { nodeId, type Fence, type NodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import { cidOf } from '../../../../src/protocol/blobs/cid.ts';
import { CheckpointIntake } from '../../../../src/runtime/leader/results/checkpoint-intake.ts';
import { copyOrder } from '../../../../src/runtime/blobs/copy-order.ts';
import type { CopyOutcome, CopyRequest } from '../../../../src/runtime/blobs/copy-requests.ts';
import { CHECKPOINT_COPIES_MAX } from '../../../../src/runtime/blobs/limits.ts';
import { cellName, module, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../fake-context.ts';

const files = (n: number): FilesRef => ({
  kind: 'tree',
  name: '',
  cid: cidOf('raw', new Uint8Array(32).fill(n)),
  size: 5,
  count: 1,
});

class Bench {
  readonly cell = new TestCell();
  readonly fake = new FakeContext({ self: 'leader' });
  readonly session = this.cell.open('a', { capabilities: { slots: 100, memory: 1_000_000 } });
  asked: CopyRequest[] = [];
  readonly recorded: (Command & { type: 'checkpoint' })[] = [];
  others: NodeId[] = ['b', 'c'].map(nodeId);
  /** A node with a very slow link. */
  slow: NodeId | undefined;
  readonly intake = new CheckpointIntake({
    context: this.fake.context,
    state: () => this.cell.state,
    stamp: () => 1,
    couldKeep: (_node, { size }) =>
      copyOrder({ rateTo: (node) => (node === this.slow ? 1 : 0), isFull: () => false })(
        this.others,
        size,
      ),
    requests: {
      ask: (request) => {
        this.asked.push(request);
        return () => void (this.asked = this.asked.filter((one) => one !== request));
      },
    },
    propose: (command) => void (command.type === 'checkpoint' && this.recorded.push(command)),
  });

  constructor() {
    this.fake.connected.add(nodeId('a'));
  }

  begin(count = 1): { run: RunNumber; module: number; fence: Fence }[] {
    const run = this.cell.submit(
      Array.from({ length: count }, (_, i) =>
        module(`m${i}`, [], { checkpoint: { folder: 'state', everyMs: 1000 } }),
      ),
    );
    return Array.from({ length: count }, (_, i) => ({
      run,
      module: i,
      fence: this.cell.claim(run, i, this.session),
    }));
  }

  came(claim: { run: RunNumber; module: number; fence: Fence }, n: number): void {
    this.intake.came(nodeId('a'), {
      type: 'checkpoint',
      cell: cellName,
      claim,
      inputsHash: '',
      files: files(n),
    });
  }

  answer(end: CopyOutcome): void {
    const request = this.asked.shift()!;
    request.done(end);
  }

  get kept(): unknown[] {
    return this.recorded.map((command) => command.files);
  }
}

test('the leader records a checkpoint once it is replicated, then skips to the newest one', () => {
  const bench = new Bench();
  const [claim] = bench.begin();
  for (const n of [1, 2, 3]) bench.came(claim!, n);
  assert.deepEqual([bench.asked.length, bench.kept], [1, []]);
  bench.answer('whole');
  assert.deepEqual(bench.kept, [files(1)]);
  bench.answer('whole');
  assert.deepEqual([bench.asked.length, bench.kept], [0, [files(1), files(3)]]);
});

test('the previous checkpoint is kept if a node dies before its new checkpoint is replicated', () => {
  const bench = new Bench();
  const [claim] = bench.begin();
  bench.came(claim!, 1);
  bench.fake.connected.delete(nodeId('a'));
  bench.answer('missing');
  bench.answer('missing');
  assert.deepEqual([bench.asked.length, bench.kept], [0, []]);
});

test('a checkpoint is accepted with one replica if no other node can store it', () => {
  const bench = new Bench();
  const [first, second] = bench.begin(2);
  bench.came(first!, 1);
  bench.answer('full');
  bench.answer('silent');
  assert.deepEqual(bench.kept, [files(1)]);
  bench.others = [];
  bench.came(second!, 2);
  assert.deepEqual([bench.asked.length, bench.kept], [0, [files(1), files(2)]]);
});

test('when an execution ends, its newest checkpoint is recorded without waiting for replication', () => {
  const bench = new Bench();
  const [claim] = bench.begin();
  bench.came(claim!, 1);
  bench.came(claim!, 2);
  bench.intake.ended([claim!], false);
  assert.deepEqual([bench.asked.length, bench.kept], [0, [files(2)]]);
  bench.intake.ended([claim!], false);
  assert.equal(bench.recorded.length, 1);
});

test('limits concurrent checkpoint replication, and ignores checkpoints of unknown claims', () => {
  const bench = new Bench();
  const claims = bench.begin(CHECKPOINT_COPIES_MAX + 10);
  for (const claim of claims) bench.came(claim, 1);
  bench.came({ ...claims[0]!, fence: 99_999 }, 1);
  assert.equal(bench.asked.length, CHECKPOINT_COPIES_MAX);
  for (let left = claims.length; left > 0; left--) bench.answer('whole');
  assert.deepEqual([bench.asked.length, bench.recorded.length], [0, claims.length]);
});

test("uses a departing node's unreplicated checkpoint only if no replicated checkpoint exists", () => {
  const bench = new Bench();
  const [first, second] = bench.begin(2);
  bench.came(first!, 1);
  bench.answer('whole');
  bench.cell.apply(bench.recorded[0]!);
  bench.came(first!, 1);
  assert.equal(bench.asked.length, 0, 'it is told again, and recorded already');
  bench.came(first!, 2);
  bench.came(second!, 3);
  bench.intake.ended([first!, second!], true);
  assert.deepEqual([bench.asked.length, bench.kept], [0, [files(1), files(3)]]);
});

test('the checkpoints of a lost node do not delay those of other nodes', () => {
  const bench = new Bench();
  for (const claim of bench.begin(CHECKPOINT_COPIES_MAX + 1)) bench.came(claim, 1);
  const other = bench.cell.open('b');
  const run = bench.cell.submit([module('m')]);
  bench.came({ run, module: 0, fence: bench.cell.claim(run, 0, other) }, 2);
  bench.cell.apply({ type: 'sessionExpire', session: bench.session, reason: 'silent' });
  bench.intake.sessionClosed();
  assert.deepEqual([bench.asked.map(({ refs }) => refs[0]!.cid), bench.kept], [[files(2).cid], []]);
});

test('a checkpoint is not copied to a node with a slow link', () => {
  const bench = new Bench();
  bench.slow = nodeId('b');
  for (const claim of bench.begin(16)) bench.came(claim, 1);
  assert.deepEqual(new Set(bench.asked.map(({ node }) => node)), new Set(['c']));
});
