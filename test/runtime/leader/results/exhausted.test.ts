import assert from 'node:assert/strict';
import test from 'node:test';
import { attributeExhaustion } from '../../../../src/runtime/leader/results/exhausted.ts';
import type { CellState } from '../../../../src/core/cell/state/state.ts';
import type { ResultItem } from '../../../../src/core/cell/spec/types.ts';
import { EXHAUSTED_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { INPUT_BYTES_OUTPUT } from '../../../../src/ports/executor.ts';
import { module, TestCell } from '../../../core/cell/support/cells.ts';
import {
  MIB,
  NO_SPACE,
  PUBLISHER,
  StreamingRun,
} from '../../../core/cell/support/streaming-run.ts';

const GIB = 1024 ** 3;

function item(code: string, exitCode: number | null, tail: string): ResultItem {
  return {
    run: 1,
    module: 0,
    generation: 0,
    fence: 99,
    inputsHash: '',
    outcome: {
      ok: false,
      values: {},
      error: { code, message: 'the disk is full: exit code 1' },
      exitCode,
      tail,
      startedAt: 0,
      durationMs: 1,
    },
  };
}

/** Returns a state with a module that was requeued `times` times. */
function after(times: number): CellState {
  const executions = Array.from({ length: times }, (_, i) => ({
    code: 'NODE_EXHAUSTED',
    fence: i,
  }));
  const runs = new Map([[1, { modules: [{ executions, run: { streams: false } }] }]]);
  return { runs } as unknown as CellState;
}

test('fails a module that repeatedly runs out of resources', () => {
  const result = item('NODE_EXHAUSTED', 1, 'head: no space left\n');
  for (let times = 0; times < EXHAUSTED_MAX - 1; times++)
    assert.equal(attributeExhaustion(after(times), result), result);
  const { code, message } = attributeExhaustion(after(EXHAUSTED_MAX - 1), result).outcome.error!;
  assert.equal(code, 'MODULE_EXIT');
  assert.match(message, /the disk is full: exit code 1 \(the module was already requeued 3 times/);
  const unkept = item('NODE_EXHAUSTED', 0, 'no room\n');
  assert.equal(
    attributeExhaustion(after(EXHAUSTED_MAX), unkept).outcome.error?.code,
    'MODULE_OUTPUT',
  );
});

test('the limit on out-of-resources requeues ignores other failures and executions that never started', () => {
  for (const result of [item('MODULE_EXIT', 1, 'x'), item('NODE_EXHAUSTED', null, '')])
    assert.equal(attributeExhaustion(after(EXHAUSTED_MAX), result), result);
});

/** Returns a cell with the nodes `a` and `b`, and a result that reports no space for 5 GiB of inputs. */
function withLargeInputs(): { cell: TestCell; result: ResultItem } {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  for (const node of ['a', 'b']) cell.open(node);
  const { outcome, ...rest } = item('NODE_EXHAUSTED', null, '');
  const values = { [INPUT_BYTES_OUTPUT]: 5 * GIB };
  const run = cell.submit([module('encode')]);
  return { cell, result: { ...rest, run, outcome: { ...outcome, values } } };
}

test("fails a module whose inputs exceed every member's quota, and states both sizes", () => {
  const { cell, result } = withLargeInputs();
  const { outcome } = attributeExhaustion(cell.state, result, (node) => ({
    quotaBytes: node === 'a' ? GIB : 2 * GIB,
  }));
  assert.equal(outcome.error?.code, 'MODULE_INPUT');
  assert.match(
    outcome.error.message,
    /^its inputs have 5 GiB, but the largest --blob-quota .* is 2 GiB;/,
  );
  assert.deepEqual(outcome.values, {});
});

test("requeues a module with large inputs if one member's quota is sufficient or unknown", () => {
  const { cell, result } = withLargeInputs();
  for (const quota of [{ quotaBytes: 5 * GIB }, undefined])
    assert.equal(
      attributeExhaustion(cell.state, result, (node) =>
        node === 'a' ? { quotaBytes: GIB } : quota,
      ),
      result,
    );
});

test('requeues a module with large inputs while a member that could run it is offline', () => {
  const { cell, result } = withLargeInputs();
  cell.apply({ type: 'sessionExpire', session: cell.open('c'), reason: 'silent' });
  assert.equal(
    attributeExhaustion(cell.state, result, () => ({ quotaBytes: GIB })),
    result,
  );
});

/** Returns the code that is recorded if a module of a streaming run lacks space once more. */
function codeAfterNoSpace({ cell, run }: StreamingRun, index: number): string | undefined {
  const result = { ...item('', 1, ''), run, module: index, outcome: NO_SPACE };
  return attributeExhaustion(cell.state, result).outcome.error?.code;
}

test('fails an item of a streaming run for lack of space only if no other item takes any', () => {
  const stream = new StreamingRun({ receiver: 'client', items: 2, slots: 2 });
  stream.exhaust(stream.first, EXHAUSTED_MAX + 2);
  stream.start(0);
  const fence = stream.start(1);
  assert.equal(codeAfterNoSpace(stream, stream.first), 'NODE_EXHAUSTED');
  stream.finish(1, MIB, fence);
  assert.equal(codeAfterNoSpace(stream, stream.first), 'NODE_EXHAUSTED');
  stream.confirm(1);
  assert.equal(codeAfterNoSpace(stream, stream.first), 'MODULE_EXIT');
});

test('does not fail an item that a small node refuses while a node with space is busy', () => {
  const stream = new StreamingRun({ receiver: 'client', items: 1, slots: 2 });
  stream.exhaust(stream.first, EXHAUSTED_MAX + 2);
  stream.start(0);
  stream.cell.open('b');
  const result = { ...item('', 1, ''), run: stream.run, module: stream.first, outcome: NO_SPACE };
  const codeWith = (space: object) =>
    attributeExhaustion(stream.cell.state, result, () => ({ slots: 2, quotaBytes: GIB, ...space }))
      .outcome.error?.code;
  assert.equal(codeWith({}), 'NODE_EXHAUSTED');
  assert.equal(codeWith({ shortage: { crowdedBy: [] } }), 'MODULE_EXIT');
  assert.equal(codeWith({ slots: 0 }), 'MODULE_EXIT');
});

test("counts a publisher's requeues anew after each round", () => {
  const stream = new StreamingRun({ receiver: 'publisher', items: 2, slots: 2 });
  stream.finish(0, 20 * MIB);
  stream.stream();
  stream.exhaust(PUBLISHER, EXHAUSTED_MAX - 1);
  assert.equal(codeAfterNoSpace(stream, PUBLISHER), 'MODULE_EXIT');
  stream.publish([0]);
  assert.equal(codeAfterNoSpace(stream, PUBLISHER), 'NODE_EXHAUSTED');
});

test('requeues an item of a streaming run that prints ENOSPC until it has run alone', () => {
  const stream = new StreamingRun({ receiver: 'client', items: 2, slots: 2 });
  const failed = { ...NO_SPACE, error: { code: 'MODULE_EXIT', message: 'exit code 1' } };
  const truncated = { ...NO_SPACE, ok: true, exitCode: 0, error: null, files: {} };
  const codes = () =>
    [failed, truncated].map((outcome) => {
      const result = { ...item('', 1, ''), run: stream.run, module: stream.first, outcome };
      return attributeExhaustion(stream.cell.state, result).outcome.error?.code;
    });
  stream.exhaust(stream.first, EXHAUSTED_MAX);
  stream.start(0);
  const other = stream.start(1);
  assert.deepEqual(codes(), ['NODE_EXHAUSTED', 'NODE_EXHAUSTED']);
  stream.finish(1, 1000, other);
  stream.confirm(1);
  stream.stream(1);
  assert.deepEqual(codes(), ['MODULE_EXIT', undefined]);
});
