/**
 * Goal: a worker's result reaches the log despite lost messages and leader changes, and its verdict
 * is reported once.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import type { Command, ResultItem, ResultVerdict } from '../../../../src/core/cell/spec/types.ts';
import type { ProposalDone } from '../../../../src/runtime/member/proposals.ts';
import type { Replica } from '../../../../src/runtime/member/replica.ts';
import { ResultIntake } from '../../../../src/runtime/leader/results/result-intake.ts';
import { ResultOutbox } from '../../../../src/runtime/worker/result-outbox.ts';
import { module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../fake-context.ts';

const leader = nodeId('leader');

function item(fence: number, tail = ''): ResultItem {
  return {
    run: 1,
    module: fence,
    generation: 1,
    fence,
    inputsHash: '',
    outcome: { ok: true, values: {}, error: null, exitCode: 0, tail, startedAt: 0, durationMs: 0 },
  };
}

interface Outbox {
  readonly fake: FakeContext;
  readonly outbox: ResultOutbox;
  readonly sent: { readonly id: number; readonly fences: number[] }[];
}

function outboxes(chance = 0.5): Outbox {
  const fake = new FakeContext({ chance });
  const sent: Outbox['sent'] = [];
  return {
    fake,
    sent,
    outbox: new ResultOutbox(
      fake.context,
      (items, id) => sent.push({ id, fences: items.map(({ fence }) => fence) }),
      () => fake.context.paced.isCongested(leader),
    ),
  };
}

test('results are not sent again while the link to the leader is backed up', () => {
  const { fake, sent, outbox } = outboxes();
  fake.holdsMessages = true;
  outbox.add(item(1));
  fake.sent.push({ to: leader, channel: 'work', bytes: new Uint8Array(2 ** 20) });
  fake.pass(5000);
  assert.equal(sent.length, 1);
  fake.sent.length = 0;
  fake.pass(500);
  assert.equal(sent.length, 2);
});

test('a worker sends results in batches and resends them until the leader accepts or rejects them', () => {
  const { fake, outbox, sent } = outboxes();
  fake.process.run(() => {
    outbox.add(item(1));
    outbox.add(item(2));
  });
  fake.pass();
  const id = sent[0]?.id ?? 0;
  assert.deepEqual(sent, [{ id, fences: [1, 2] }]);
  assert.deepEqual(
    outbox.claims().map(({ fence }) => fence),
    [1, 2],
  );
  fake.pass(1500);
  assert.equal(sent.length, 2, 'once more after a second');
  outbox.answered(id, [], () => assert.fail('not recorded'));
  assert.ok(!outbox.empty);
  const recorded: number[] = [];
  outbox.answered(id, ['accepted', 'stale'], ({ fence }) => recorded.push(fence));
  outbox.answered(id, ['accepted', 'stale'], ({ fence }) => recorded.push(fence));
  assert.deepEqual(recorded, [1, 2]);
  assert.ok(outbox.empty && !outbox.has(1));
  fake.pass(5000);
  assert.equal(sent.length, 2);
});

test('a restarted worker ignores a reply addressed to its previous process', () => {
  const [before, after] = [outboxes(0.1), outboxes(0.9)];
  for (const { fake, outbox } of [before, after]) {
    outbox.add(item(1));
    fake.pass();
  }
  after.outbox.answered(before.sent[0]!.id, ['accepted'], () => assert.fail('recorded'));
  assert.ok(!after.outbox.empty);
  after.outbox.answered(after.sent[0]!.id, ['accepted'], () => undefined);
  assert.ok(after.outbox.empty);
});

test('a worker can resend its pending results immediately, or discard them', () => {
  const { fake, outbox, sent } = outboxes();
  outbox.add(item(1));
  fake.pass();
  outbox.resend();
  assert.equal(sent.length, 2);
  outbox.clear();
  outbox.resend();
  fake.pass(5000);
  assert.equal(sent.length, 2);
});

test('large results are sent in separate messages', () => {
  const { fake, outbox, sent } = outboxes();
  for (let fence = 1; fence <= 3; fence += 1) outbox.add(item(fence, 'x'.repeat(20_000)));
  outbox.add(item(4, 'x'.repeat(200_000)));
  fake.pass();
  assert.deepEqual(
    sent.map(({ fences }) => fences),
    [[1], [2], [3], [4]],
  );
});

interface Intake {
  readonly fake: FakeContext;
  readonly intake: ResultIntake;
  readonly proposed: { readonly items: readonly ResultItem[]; readonly done: ProposalDone }[];
  /** The notifications that planning received. */
  readonly told: string[];
}

function intakes(cell = new TestCell()): Intake {
  const fake = new FakeContext();
  const proposed: Intake['proposed'] = [];
  const told: string[] = [];
  const replica = {
    state: cell.state,
    stamp: () => 1,
    propose: (command: Command, done: ProposalDone) => {
      assert.ok(command.type === 'results');
      proposed.push({ items: command.items, done });
    },
  };
  const hooks = {
    proposed: (items: readonly ResultItem[]) =>
      void told.push(`proposed ${items.length} after ${proposed.length}`),
    settled: (items: readonly ResultItem[]) => void told.push(`settled ${items.length}`),
  };
  return {
    fake,
    proposed,
    told,
    intake: new ResultIntake(fake.context, replica as unknown as Replica, hooks),
  };
}

test('results that arrive together share one log entry, but each sender gets its own reply', () => {
  const { fake, intake, proposed, told } = intakes();
  const answers: (readonly ResultVerdict[])[] = [];
  intake.add([item(1), item(2)], (verdicts) => answers.push(verdicts));
  intake.add([item(3)], (verdicts) => answers.push(verdicts));
  fake.pass();
  assert.equal(proposed.length, 1);
  assert.deepEqual(
    told,
    ['proposed 3 after 1'],
    'what is planned because of them comes behind them',
  );
  proposed[0]!.done({
    index: 7,
    reply: { type: 'results', verdicts: ['accepted', 'duplicate', 'stale'] },
  });
  assert.deepEqual(answers, [['accepted', 'duplicate'], ['stale']]);
  assert.equal(told[1], 'settled 3');
});

test('a deposed or stopping leader does not acknowledge results', () => {
  const { fake, intake, proposed } = intakes();
  const answers: (readonly ResultVerdict[])[] = [];
  intake.add([item(1)], (verdicts) => answers.push(verdicts));
  fake.pass();
  proposed[0]!.done(undefined);
  intake.add([item(2)], (verdicts) => answers.push(verdicts));
  intake.stop();
  fake.pass();
  assert.deepEqual(answers, [[], []]);
  assert.equal(proposed.length, 1);
});

test('a batch of results stays within the entry size limit', () => {
  const { fake, intake, proposed } = intakes();
  for (let message = 0; message < 4; message += 1)
    intake.add([item(message, 'x'.repeat(20_000))], () => undefined);
  for (let message = 0; message < 4; message += 1)
    intake.add(
      Array.from({ length: 512 }, (_, fence) => item(fence)),
      () => undefined,
    );
  fake.pass();
  assert.deepEqual(
    proposed.map(({ items }) => items.length),
    [2, 2, 1024, 1024],
  );
});

function large(fence: number): ResultItem {
  const small = item(fence);
  return { ...small, outcome: { ...small.outcome, values: { text: 'x'.repeat(1_000_000) } } };
}

test('only a few large results are unanswered at a time, and small ones do not wait for them', () => {
  const { fake, outbox, sent } = outboxes();
  for (const one of [large(1), large(2), large(3), item(4)]) outbox.add(one);
  fake.pass();
  outbox.resend();
  assert.deepEqual(
    sent.flatMap(({ fences }) => fences),
    [4, 1, 2, 4, 1, 2],
  );
  assert.ok(outbox.has(3));
  outbox.answered(sent[1]!.id, ['accepted'], () => undefined);
  fake.pass();
  assert.deepEqual(
    sent.slice(6).flatMap(({ fences }) => fences),
    [3],
  );
});

test('a large result is resent at growing intervals', () => {
  const { fake, outbox, sent } = outboxes();
  outbox.add(large(1));
  const counts = [3500, 1000, 7000, 1000, 16_000, 16_000].map((ms) => {
    fake.pass(ms);
    return sent.length;
  });
  assert.deepEqual(counts, [1, 2, 2, 3, 4, 5]);
});

test('large results are proposed in separate turns, and a copy of an unanswered one is dropped', () => {
  const { fake, intake, proposed } = intakes();
  const answers: string[] = [];
  const add = (fence: number): void =>
    intake.add(
      [large(fence)],
      (verdicts) => answers.push(`${fence} ${verdicts.join()}`),
      () => `${fence}`,
    );
  const seen: number[] = [];
  fake.process.run(() => {
    for (const fence of [1, 2, 1]) add(fence);
    fake.context.after(0, () => seen.push(proposed.length));
  });
  fake.pass(10);
  add(2);
  fake.pass(10);
  assert.deepEqual([...seen, proposed.length], [1, 2]);
  proposed[0]!.done(undefined);
  add(1);
  fake.pass(10);
  assert.equal(proposed.length, 3, 'a result that was not recorded is proposed again');
  add(3);
  intake.stop();
  assert.deepEqual(answers, ['1 ', '3 ']);
});

test('a large failure that has ended its module does not enter the log again', () => {
  const cell = new TestCell();
  const run = cell.submit([module('make')]);
  const fence = cell.claim(run, 0, cell.open('a'));
  const error = { code: 'MODULE_THREW', message: 'no' };
  const outcome = { ...large(fence).outcome, ok: false, error };
  cell.result(run, 0, fence, outcome);
  const { fake, intake, proposed } = intakes(cell);
  intake.add([{ ...large(fence), run, module: 0, outcome }], () => undefined);
  fake.pass(10);
  assert.deepEqual(
    proposed.map(({ items }) => items.length),
    [0],
  );
});

test('results whose values hold maps keep their key order', () => {
  const cell = new TestCell();
  const { fake, intake, proposed } = intakes(cell);
  const items = [[{ b: 1, a: 2 }], ['{']].map((list, at) => ({
    ...item(at + 1),
    outcome: succeeded({ list }),
  }));
  intake.add(items, () => undefined);
  fake.pass(10);
  assert.deepEqual(
    proposed[0]!.items.map(({ outcome }) => outcome.keepsOrder),
    [true, undefined],
  );
});

test('the outputs of a result keep their order', () => {
  const cell = new TestCell();
  const { fake, intake, proposed } = intakes(cell);
  intake.add([{ ...item(1), outcome: succeeded({ b: 1, a: 2 }) }], () => undefined);
  fake.pass(10);
  assert.deepEqual(Object.keys(proposed[0]!.items[0]!.outcome.values), ['b', 'a']);
});

test('a large result that the state already holds does not enter the log again', () => {
  const cell = new TestCell();
  const run = cell.submit([module('make')]);
  const fence = cell.claim(run, 0, cell.open('a'));
  const copy = { ...large(fence), run, module: 0 };
  cell.result(run, 0, fence, succeeded());
  const { fake, intake, proposed } = intakes(cell);
  const answers: (readonly ResultVerdict[])[] = [];
  intake.add([copy], (verdicts) => answers.push(verdicts));
  intake.add([{ ...copy, fence: fence + 1 }], () => undefined);
  fake.pass(10);
  assert.deepEqual(
    proposed.map(({ items }) => items.length),
    [0, 1],
  );
  assert.deepEqual(answers, []);
  proposed[0]!.done({ index: 7, reply: { type: 'results', verdicts: [] } });
  assert.deepEqual(answers, [['duplicate']]);
});
