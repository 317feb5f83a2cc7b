import { strict as assert } from 'node:assert';
import test from 'node:test';
import { usageBlock } from '../../../src/cli/output/render.ts';
import {
  encodeOutcome,
  readOutcome,
} from '../../../src/core/cell/spec/encoding/outcome-encoding.ts';
import { EncodedReader, type EncodedValue } from '../../../src/core/lib/encoded-value.ts';
import {
  cpuCell,
  memoryCell,
  memoryText,
  requiresAdvice,
  type ModuleUsage,
} from '../../../src/core/text/usage.ts';
import { parseSize } from '../../../src/pipeline/text/units.ts';
import { adviceField, usageFields } from '../../../src/runtime/client/views/usage.ts';
import { capabilities, module, succeeded, TestCell } from '../cell/support/cells.ts';

const GIB = 2 ** 30;

const sampled = (used: number, asked: number): ModuleUsage => ({
  phase: 'succeeded',
  memoryUsed: used * GIB,
  memoryAsked: asked * GIB,
});
const exact = (used: number, asked: number): ModuleUsage => ({
  ...sampled(used, asked),
  memoryExact: true,
});
const busy = (cores: number, cpuAsked: number, durationMs = 60_000): ModuleUsage => ({
  phase: 'succeeded',
  cpuMs: cores * durationMs,
  cpuAsked,
  durationMs,
});
const change = (...modules: ModuleUsage[]): string =>
  requiresAdvice(modules)
    .map((advice) => advice.replace(/.*; /, ''))
    .join();

test('shows use beside the reservation, and marks a sampled peak', () => {
  assert.deepEqual([exact(3, 4), sampled(3, 4), exact(1.5, 0), sampled(0, 4)].map(memoryCell), [
    '3 GiB of 4 GiB',
    '~3 GiB of 4 GiB',
    '1.5 GiB',
    '',
  ]);
  assert.deepEqual([busy(3.24, 4), exact(1, 1)].map(cpuCell), ['3.2 of 4', '']);
  assert.deepEqual([exact(3, 4), sampled(3, 0), {}].map(memoryText), [
    'requested 4 GiB of memory and used 3 GiB',
    'used at least 3 GiB of memory',
    '',
  ]);
});

test('suggests a reservation only if it is far from the use', () => {
  assert.deepEqual(requiresAdvice([{ ...exact(3.1, 16), ...busy(5.8, 1) }]), [
    'used 3.1 GiB of memory with 16 GiB reserved; lower `requires.memory` to 4GiB',
    'used 5.8 CPU cores on average with 1 reserved; raise `requires.cpu` to 6',
  ]);
  assert.equal(change(sampled(5, 4)), 'raise `requires.memory` to 7GiB');
  assert.equal(change(busy(1, 8)), 'lower `requires.cpu` to 2');
  const close = [exact(3, 4), exact(4.01, 4), exact(0.1, 0.4), exact(9, 0)];
  for (const usage of [...close, busy(0, 1), busy(1.9, 1), busy(3, 4), busy(8, 1, 900)])
    assert.equal(change(usage), '', JSON.stringify(usage));
});

test('never suggests less from a sampled peak or from an execution that did not succeed', () => {
  assert.equal(change(sampled(0.002, 16)), '');
  assert.equal(change({ ...exact(1, 16), ...busy(1, 8), phase: 'failed' }), '');
});

test('a suggested size is valid in a pipeline, covers the peak and needs no further change', () => {
  for (let peak = 0.01; peak < 400; peak *= 1.07) {
    const asked = parseSize(change(exact(peak, 1024)).split(' ').at(-1)!)! / GIB;
    assert.ok(asked >= 1.2 * peak);
    assert.equal(change(exact(peak, asked)), '');
  }
});

test('judges a foreach by all of its items', () => {
  assert.equal(change(exact(1, 16), exact(3, 16)), 'lower `requires.memory` to 4GiB');
  assert.equal(change(exact(1, 4), sampled(6, 4)), 'raise `requires.memory` to 8GiB');
  for (const other of [exact(12, 16), sampled(1, 16), { phase: 'cached' }, { phase: 'running' }])
    assert.equal(change({ ...exact(1, 16), ...busy(1, 8) }, other), '');
  assert.equal(change(exact(1, 2), exact(2.5, 8)), '', 'a retry raised one reservation');

  const item = (index: number, used: number) => ({
    ...exact(used, 16),
    name: `each[${index}]`,
    item: { of: 'each', index },
  });
  const parent = { name: 'each', phase: 'succeeded', item: null };
  assert.deepEqual(usageBlock([parent, item(0, 1), item(1, 12)]), []);
  assert.deepEqual(usageBlock([parent, item(0, 1), item(1, 3)]), [
    'Resources\n   each used up to 3 GiB of memory with 16 GiB reserved; lower `requires.memory` to 4GiB',
  ]);
});

test('a cell stores the CPU time and the exactness of a peak', () => {
  const cell = new TestCell();
  cell.open('node', { capabilities: capabilities({ memory: 8 * GIB }) });
  const run = cell.submit([module('a', [], { requires: { cpu: 0.5, memory: 8 * GIB } })]);
  const fence = cell.claim(run, 0, [...cell.state.sessions.keys()][0]!);
  cell.result(run, 0, fence, { ...succeeded(), memoryUsed: GIB, memoryExact: true, cpuMs: 0 });
  const record = cell.module(run, 0);
  const { memoryExact, cpuMs, cpuAsked } = usageFields(record);
  assert.deepEqual(
    [memoryExact, cpuMs, cpuAsked, adviceField(record).requiresAdvice?.length],
    [true, 0, 0.5, 1],
  );
  const encoded = encodeOutcome(record.outcome!) as EncodedValue[];
  assert.deepEqual(readOutcome(new EncodedReader(encoded, 'outcome')), record.outcome);
});
