/** Tests the checker of independent rows with states that the reducer must never reach. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Applied } from '../../../sim/checkers/checker.ts';
import { RowChecker } from '../../../sim/checkers/scheduling/rows.ts';
import { moduleEvent } from '../../../src/core/cell/rules/endings/close-module.ts';
import type { ModulePhase } from '../../../src/core/cell/spec/types.ts';
import { specOf } from '../../../src/core/cell/state/accessors.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import { failed, module } from '../../core/cell/support/cells.ts';
import { makes, takes } from '../../core/cell/support/files-cells.ts';
import { Rows, stage } from '../../core/cell/support/row-cells.ts';

/** Returns what the checker reports if a module gets a phase, and then starts with so many files. */
function violations(cell: Rows, name: string, phase: ModulePhase, files?: number): string[] {
  const found: string[] = [];
  const checker = new RowChecker((invariant) => void found.push(invariant));
  const record = Object.assign(cell.named(name), { phase });
  const node = { replica: { state: cell.state } };
  const events = [moduleEvent(cell.state, record)];
  checker.applied({ node, events, first: true } as unknown as Applied);
  const spec = { ...specOf(record), name };
  const inputs = [
    { variable: spec.files!.inputs[0]!.variable, files: Array.from({ length: files ?? 0 }) },
  ];
  if (files !== undefined)
    checker.executed({ runId: cell.run.runId, fence: 0, spec, inputs } as unknown as Execution);
  return found;
}

function started(): Rows {
  const gather = module('gather', [1], makes([takes(1)]));
  const cell = new Rows([stage('trim', [], 2), stage('align', [0], 2), gather]);
  cell.end('trim[0]');
  return cell;
}

test('S245: a row must not start before its own earlier row, or without its artifact', () => {
  assert.deepEqual(violations(started(), 'align[0]', 'claimed', 1), []);
  assert.deepEqual(violations(started(), 'align[0]', 'claimed', 0), ['S245']);
  assert.deepEqual(violations(started(), 'align[1]', 'claimed'), ['S245']);
});

test('S246: a gather must not start after a failed row, or without an artifact', () => {
  const [whole, broken] = [started(), started()];
  whole.end('trim[1] align[0] align[1]');
  assert.deepEqual(violations(whole, 'gather', 'claimed', 2), []);
  assert.deepEqual(violations(whole, 'gather', 'claimed', 1), ['S246']);
  broken.end('trim[1]', failed());
  Object.assign(broken.named('align[0]'), { phase: 'succeeded' });
  assert.deepEqual(violations(broken, 'gather', 'claimed'), ['S246']);
});

test('S246: a gather must not start after a failed row that its stage lacks', () => {
  const gather = module('gather', [1], makes([takes(1)]));
  const other = module('other', []);
  const cell = new Rows([stage('trim', [], 2), stage('align', [0], 1), gather, other]);
  cell.end('trim[0] align[0]');
  cell.end('trim[1]', failed());
  assert.deepEqual(violations(cell, 'gather', 'claimed'), ['S246']);
});

test('S247: a healthy row must not be skipped', () => {
  const cell = started();
  cell.end('trim[1]', failed());
  assert.deepEqual(violations(cell, 'align[1]', 'skipped'), []);
  assert.deepEqual(violations(cell, 'align[0]', 'skipped'), ['S247']);
});

test('S248: a stage must not end before the earlier one', () => {
  assert.deepEqual(violations(started(), 'align', 'skipped'), ['S248']);
  assert.deepEqual(violations(started(), 'align', 'succeeded'), ['S248']);
  const cell = started();
  cell.end('trim[1]');
  assert.deepEqual(violations(cell, 'align', 'skipped'), []);
});
