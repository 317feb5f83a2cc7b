/** When `rerun --failed` keeps an approval with named approvers. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { waitModule } from '../../../../sim/workload/waits.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { FAILURE, SUCCESS } from '../../../../src/core/cell/state/conditions.ts';
import { failed, module, spec, succeeded, type TestCell } from '../support/cells.ts';
import { Files } from '../support/files-cells.ts';
import { list, over } from '../support/foreach-cells.ts';
import { copyOf, goOn, handOver } from '../support/halves.ts';

const by = 'root@a';
const gate = waitModule('gate', [], { approvers: [by] });
const release = [gate, module('migrate', [0]), module('deploy', [1])];

/** Starts a run, and gives all of its approvals. */
function approved(modules: ModuleSpec[]): { cell: Files; run: number } {
  const cell = new Files('ab');
  const reply = cell.apply({ type: 'submit', requestKey: 'first', spec: spec(modules) });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  for (const { name, wait } of modules) if (wait) approve(cell, reply.run, name);
  return { cell, run: reply.run };
}

function approve(cell: TestCell, run: number, name = 'gate'): void {
  const reply = cell.apply({ type: 'answer', run, verb: 'approve', name, values: {}, by });
  assert.deepEqual(reply, { type: 'ok' });
}

function rerun(
  cell: TestCell,
  run: number,
  approval: 'kept' | 'asked',
  requestKey = `again ${cell.index}`,
): number {
  const reply = cell.apply({ type: 'rerun', requestKey, run, failedOnly: true, modules: [] });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  assert.equal(cell.module(reply.run, 0).phase === 'succeeded' ? 'kept' : 'asked', approval);
  return reply.run;
}

/** Lets the modules at the positions `good` succeed, and then the one at `bad` fail. */
function end(cell: Files, run: number, good: number[], bad?: number): number {
  for (const position of good) cell.done(run, position, 'a', succeeded());
  if (bad !== undefined) cell.done(run, bad, 'a', failed());
  return run;
}

test('failed work can be retried from any attempt until it has succeeded', () => {
  const { cell, run } = approved(release);
  end(cell, run, [], 1);
  const second = end(cell, rerun(cell, run, 'kept'), [], 1);
  const third = end(cell, rerun(cell, run, 'kept'), [1], 2);
  for (const earlier of [run, second]) rerun(cell, earlier, 'asked');
  end(cell, rerun(cell, third, 'kept'), [2]);
  for (const earlier of [run, second, third]) rerun(copyOf(cell), earlier, 'asked');

  const fresh = rerun(cell, run, 'asked');
  approve(cell, fresh);
  rerun(cell, end(cell, fresh, [], 1), 'kept');
});

test('approvers are asked while another rerun is in progress, and after it has been deleted', () => {
  const { cell, run } = approved(release);
  const second = rerun(cell, end(cell, run, [], 1), 'kept', 'resent');
  assert.equal(rerun(cell, run, 'kept', 'resent'), second);
  rerun(cell, run, 'asked');
  end(cell, second, [1, 2]);
  cell.apply({ type: 'remove', run: second });
  assert.ok(!cell.state.runs.has(second));
  rerun(cell, run, 'asked');
});

test('an item that has succeeded in another rerun is not repeated without approval', () => {
  const { cell, run } = approved([gate, module('deploy', [0], over(list('x', 'y', 'z')))]);
  const second = end(cell, rerun(cell, end(cell, run, [2], 3), 'kept'), [3], 4);
  rerun(cell, run, 'asked');
  rerun(cell, second, 'kept');
});

test('a success that follows a failure needs approval again, unless it only handles failures', () => {
  for (const under of [FAILURE, FAILURE | SUCCESS]) {
    const condition = { text: 'x', under, open: false };
    const { cell, run } = approved([gate, module('test', [0]), module('next', [1], { condition })]);
    end(cell, end(cell, run, [], 1), [2]);
    rerun(cell, run, under === FAILURE ? 'kept' : 'asked');
  }
});

test('an approval is needed again if asking for another one repeats a module behind both', () => {
  const gates = [gate, { ...gate, name: 'other' }];
  const { cell, run } = approved([...gates, module('both', [0, 1]), module('one', [1])]);
  end(cell, rerun(cell, end(cell, run, [2], 3), 'kept'), [3]);
  rerun(cell, run, 'asked');
});

test('an approval is always kept if it names nobody, or if nothing behind it runs', () => {
  for (const modules of [
    [waitModule('gate', []), ...release.slice(1)],
    [gate, module('deploy', [0]), module('lint')],
  ]) {
    const { cell, run } = approved(modules);
    end(cell, rerun(cell, end(cell, run, [1], 2), 'kept'), [2]);
    rerun(cell, run, 'kept');
    rerun(cell, run, 'kept');
  }
});

test('only one side of a partition keeps an approval, and a merge remembers its use', () => {
  const { cell, run } = approved(release);
  end(cell, run, [], 1);
  const other = copyOf(cell);
  goOn(other, ['a']);
  rerun(other, run, 'asked', 'apart');
  end(cell, rerun(cell, run, 'kept'), [1, 2]);
  handOver(cell.state, other);
  other.state.lineage.divergedCells.clear();
  rerun(other, run, 'asked');
});
