/** Approvals, events and durations in the reducer. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { waitModule } from '../../../../sim/workload/waits.ts';
import { ALL_STATUSES_MASK } from '../../../../src/core/cell/spec/limits.ts';
import { shownReason } from '../../../../src/core/cell/spec/sentences.ts';
import type { ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { isoTime } from '../../../../src/core/cell/waits/iso-time.ts';
import { areAllRunsParked, isOpen } from '../../../../src/core/cell/waits/status.ts';
import { explain } from '../../../../src/core/plan/explain/explain.ts';
import { unplaceable } from '../../../../src/core/plan/explain/unplaceable.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import type { Answer } from '../../../../src/records/automation/wait.ts';
import { queueView } from '../../../../src/runtime/client/views/queue-view.ts';
import {
  failed,
  module,
  spec,
  start,
  succeeded,
  type TestCell,
  cellName,
} from '../support/cells.ts';
import { Files, left, makes, takes } from '../support/files-cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';

const release = [module('build'), waitModule('gate', [0]), module('deploy', [1])];
const always = { condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } };
const scan = { kind: 'event', event: 'scanned' } as const;

function newCell(): Files {
  const cell = new Files('ab');
  return cell;
}

function submit(
  cell: TestCell,
  modules: readonly ModuleSpec[],
  more: Partial<RunSpec> = {},
): number {
  const requestKey = `key ${cell.index}`;
  const reply = cell.apply({ type: 'submit', requestKey, spec: { ...spec(modules), ...more } });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

/** Does what the leader does when a wait is due. */
function advance(cell: TestCell, run: number): void {
  cell.apply({ type: 'waits', runs: [run] });
  isWhole(cell);
}

/** Returns '' if the answer was accepted, and otherwise the error code and message. */
function answer(
  cell: TestCell,
  run: number,
  verb: Answer['verb'],
  more: Partial<Answer> = {},
): string {
  const name = verb === 'signal' ? 'scanned' : 'gate';
  const reply = cell.apply({ type: 'answer', run, verb, name, values: {}, by: 'ada', ...more });
  isWhole(cell);
  return reply.type === 'error' ? `${reply.code} ${reply.message}` : '';
}

/** Returns a run whose first module has succeeded and whose wait is open. */
function waiting(modules = release, outcome = succeeded()): { cell: Files; run: number } {
  const cell = newCell();
  const run = submit(cell, modules);
  cell.done(run, 0, 'a', outcome);
  advance(cell, run);
  return { cell, run };
}

test("time formatting matches JavaScript's Date", () => {
  for (let ms = 0; ms < 2 ** 43; ms = ms * 1.01 + 86_399_000)
    assert.equal(isoTime(ms), new Date(ms).toISOString().replace(/\.\d+/, ''));
  assert.equal(isoTime(Date.UTC(2028, 1, 29, 23, 59, 59)), '2028-02-29T23:59:59Z');
});

test('an approval module cannot be claimed or answered early, and its output is the answer', () => {
  const cell = newCell();
  const run = submit(cell, release);
  assert.match(answer(cell, run, 'approve'), /^WAIT_NOT_OPEN .* not waiting for approval yet/);
  cell.done(run, 0, 'a', succeeded());
  advance(cell, run);
  assert.equal(cell.claim(run, 1, cell.sessions['a']!), 0);
  assert.match(explain(cell.state, run, 1), /^waiting for approval; .*runs approve \w+ gate$/);
  assert.equal(explain(cell.state, run, 2), 'waiting for gate (approval)');
  assert.match(answer(cell, run, 'approve', { name: 'gat' }), /^WAIT_NOT_FOUND .*approvals: gate/);
  assert.equal(answer(cell, run, 'approve', { values: { comment: 'fine' } }), '');
  const values = { answer: 'approved', by: 'ada', at: isoTime(start), comment: 'fine' };
  assert.deepEqual(cell.module(run, 1).outcome?.values, values);
  assert.equal(cell.phases(run), 'succeeded succeeded ready');
  assert.deepEqual(unplaceable([release[1]!], []), []);
});

test('the first answer to an approval is final, even after the run finishes', () => {
  const { cell, run } = waiting([...release, module('tidy', [1], always)]);
  assert.equal(answer(cell, run, 'reject', { values: { comment: 'no' } }), '');
  assert.equal(cell.phases(run), 'succeeded failed skipped ready');
  assert.equal(cell.module(run, 1).outcome?.values['comment'], 'no');
  cell.done(run, 3, 'a', succeeded());
  assert.equal(cell.restored().phase(run), 'failed');
  assert.equal(answer(cell, run, 'reject', { by: 'bob' }), '');
  assert.match(answer(cell, run, 'approve', { by: 'bob' }), /^WAIT_ANSWERED .* rejected by ada at/);
  assert.equal(cell.module(run, 1).outcome?.values['by'], 'ada');
});

test('an event that arrives early is buffered for every wait module that is not skipped', () => {
  const cell = newCell();
  const waits = [waitModule('one', [0], scan), waitModule('two', [1], scan)];
  const run = submit(cell, [module('a'), module('b'), ...waits]);
  assert.match(answer(cell, run, 'signal', { values: { By: 'x' } }), /^REQUEST_INVALID/);
  assert.match(answer(cell, run, 'signal', { name: 'other' }), /^WAIT_NOT_FOUND/);
  assert.equal(answer(cell, run, 'signal', { values: { n: '1' } }), '');
  assert.equal(answer(cell, run, 'signal', { values: { n: '1' } }), '');
  assert.match(answer(cell, run, 'signal', { values: { n: '2' } }), /^WAIT_ANSWERED .* by ada/);
  cell.restored().done(run, 1, 'a', failed());
  assert.equal(cell.module(run, 3).outcome, null);
  const { valuesBytes } = cell.state.runs.get(run)!;
  assert.equal(cell.restored().state.runs.get(run)!.valuesBytes, valuesBytes);
  cell.done(run, 0, 'a', succeeded());
  advance(cell, run);
  assert.equal(cell.phases(run), 'succeeded failed succeeded skipped');
  assert.equal(cell.module(run, 2).outcome?.values['n'], '1');
});

test('a wait module expires only if it has a duration or a timeout', () => {
  const cell = newCell();
  const pause = waitModule('pause', [], { kind: 'duration', durationMs: 1000 });
  const run = submit(cell, [waitModule('gate', []), pause, waitModule('late', [], {}, 2000)]);
  const after = (ms: number): string => {
    cell.now += ms;
    advance(cell, run);
    return `${cell.phases(run)}${areAllRunsParked(cell.state) ? ', idle' : ''}`;
  };
  assert.equal(after(0), 'waiting waiting waiting');
  assert.equal(after(999), 'waiting waiting waiting');
  assert.equal(after(1), 'waiting succeeded waiting');
  cell.now += 1000;
  assert.match(answer(cell, run, 'approve', { name: 'late' }), /^WAIT_NOT_OPEN .* timed out/);
  assert.equal(after(21 * 86_400_000), 'waiting succeeded failed, idle');
  assert.equal(cell.module(run, 2).outcome?.error?.code, 'MODULE_TIMEOUT');
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.match(answer(cell, run, 'approve'), /^WAIT_NOT_OPEN .* cancelled/);
});

test('a wait module does not start in a paused run, before its wave, or if its condition is false', () => {
  const cell = newCell();
  const never = { condition: { text: 'false', under: 0, open: false } };
  const modules = [module('slow'), ...release.slice(0, 1), waitModule('gate', [1])];
  const policy = { priority: 5, parallelMax: 1, barrier: 'wave' } as const;
  const run = submit(cell, [...modules, { ...waitModule('no', []), ...never }], { policy });
  const opens = (): boolean => (advance(cell, run), isOpen(cell.module(run, 2)));
  cell.done(run, 1, 'a', succeeded());
  assert.equal(opens(), false);
  cell.done(run, 0, 'a', succeeded());
  cell.apply({ type: 'runPause', run, on: true, reason: '' });
  assert.equal(opens(), false);
  cell.apply({ type: 'runPause', run, on: false, reason: '' });
  assert.equal(opens(), true);
  assert.equal(cell.module(run, 3).phase, 'skipped');
});

test('a run awaiting approval is reported as blocking its concurrency group', () => {
  const cell = newCell();
  const concurrency = { group: 'prod', cancelInProgress: false, queue: 'single' } as const;
  const [holder, second, third] = [1, 2, 3].map(() => {
    const run = submit(cell, [waitModule('gate', [])], { concurrency });
    advance(cell, run);
    return cell.state.runs.get(run)!;
  });
  assert.deepEqual(
    [holder!.phase, second!.phase, third!.phase],
    ['running', 'cancelled', 'queued'],
  );
  assert.match(
    shownReason(second!.reason),
    new RegExp(`run ${holder!.shortId} waits for approval`),
  );
  assert.match(answer(cell, third!.number, 'approve'), /^WAIT_NOT_OPEN/);
  const command = new RegExp(`skein runs approve ${holder!.shortId} gate$`);
  const rows = queueView(cell.state, cell.now).waitingRuns;
  assert.equal(rows.filter(({ waits }) => command.test(waits)).length, 2);
  assert.equal(answer(cell, holder!.number, 'approve'), '');
  assert.equal(answer(cell, third!.number, 'approve'), '');
});

test('an approval is needed again when an indirect input is rebuilt', () => {
  const { cell, run } = waiting(
    [
      module('build', [], makes([], 'o')),
      module('test', [0]),
      waitModule('gate', [1]),
      module('deploy', [0, 2], makes([takes(0)])),
    ],
    left('o'),
  );
  cell.done(run, 1, 'b', succeeded());
  assert.equal(answer(cell, run, 'approve'), '');
  cell.gone('a');
  cell.lose(run, 0);
  advance(cell.restored(), run);
  assert.match(answer(cell, run, 'approve'), /^WAIT_NOT_OPEN/);
  cell.done(run, 0, 'b', left('o'));
  advance(cell, run);
  assert.equal(cell.phases(run), 'succeeded succeeded waiting waiting');
  assert.equal(answer(cell, run, 'reject', { by: 'bob' }), '');
  assert.equal(cell.phase(run), 'failed');
});

test('a run fails if rebuilt inputs would bypass its approval', () => {
  const { cell, run } = waiting(
    [
      module('build', [], makes([], 'o')),
      waitModule('gate', [0]),
      module('stage', [1]),
      module('deploy', [0, 2], makes([takes(0)])),
    ],
    left('o'),
  );
  answer(cell, run, 'approve');
  cell.done(run, 2, 'b', succeeded());
  cell.gone('a');
  cell.lose(run, 0);
  assert.match(cell.state.runs.get(run)!.reason, /would bypass the approval gate/);
});

test('an artifact rebuild is reported as bypassing an approval only for indirect dependents of the approval', () => {
  for (const needs of [
    [0, 2],
    [0, 1],
  ]) {
    const { cell, run } = waiting(
      [
        module('build', [], makes([], 'o')),
        waitModule('gate', [0]),
        module('stage', [1]),
        module('deploy', needs, makes([takes(0)])),
        module('archive', [0], makes([takes(0)])),
      ],
      left('o'),
    );
    answer(cell, run, 'approve');
    cell.done(run, 2, 'b', succeeded());
    assert.notEqual(cell.claim(run, 3, cell.sessions['b']!), 0);
    cell.gone('a');
    cell.lose(run, 0);
    const { reason } = cell.state.runs.get(run)!;
    assert.equal(reason.includes('would bypass the approval gate'), needs.includes(2), reason);
  }
});

test('reruns and resumed runs keep an approval only if no dependency runs again', () => {
  const { cell, run: before } = waiting(release, succeeded({ v: 1 }));
  answer(cell, before, 'approve');
  cell.done(before, 2, 'a', failed());
  const gateAfter = (run: number): string => {
    if (cell.module(run, 0).phase === 'ready') {
      const fence = cell.claim(run, 0, cell.sessions['a']!);
      if (fence !== 0) cell.result(run, 0, fence, succeeded({ v: 1 }));
    }
    advance(cell, run);
    return isOpen(cell.module(run, 1)) ? 'asks' : cell.module(run, 1).phase;
  };
  const rerun = (failedOnly: boolean, modules: number[]): string => {
    const requestKey = `again ${cell.index}`;
    const reply = cell.apply({ type: 'rerun', requestKey, run: before, failedOnly, modules });
    assert.ok(reply.type === 'run');
    return gateAfter(reply.run);
  };
  const resume = (...positions: number[]): string => {
    const modules = positions.map((at) => ({ module: at, earlier: at, forced: true }));
    const resumes = { run: cell.state.runs.get(before)!.runId, modules };
    return gateAfter(submit(cell, release, { resumes }));
  };
  assert.deepEqual([rerun(false, []), rerun(true, [0]), resume(1)], ['asks', 'asks', 'asks']);
  assert.deepEqual([rerun(true, []), resume(0, 1)], ['succeeded', 'succeeded']);
});

function parted(cell: TestCell): TestCell {
  const other = copyOf(cell);
  goOn(other, ['a'], { agreed: cell.index });
  return other;
}

test('approvals are suspended on the side of a partition that cannot run effectful modules', () => {
  const { cell, run } = waiting([release[0]!, waitModule('gate', [0], {}, 1000), release[2]!]);
  const other = parted(cell);
  assert.match(answer(other, run, 'approve'), /^WAIT_NOT_OPEN .* partitioned/);
  other.now += 5000;
  advance(other, run);
  assert.match(explain(other.state, run, 1), /waiting for approval.*skein node vouch/);
  assert.equal(answer(cell, run, 'approve'), '');
  handOver(cell.state, other);
  isWhole(other);
  assert.equal(other.module(run, 1).outcome?.values['answer'], 'approved');
  assert.equal(other.module(run, 2).phase, 'ready');
});

test('a merge fails a run that would pass unapproved results downstream', () => {
  for (const ours of [1, 2]) {
    const cell = newCell();
    const run = submit(cell, [
      module('build'),
      waitModule('gate', [0]),
      module('stage', [1], { effectful: true }),
      module('deploy', [0, 2], { effectful: true }),
      module('mail', [0], { effectful: true }),
    ]);
    const other = parted(cell);
    for (const to of ['over', 'gone'] as const) other.apply({ type: 'rival', cell: cellName, to });
    const finish = (side: TestCell, at: number, v: number) =>
      side.result(run, at, side.claim(run, at, cell.sessions['a']!), succeeded({ v }));
    finish(cell, 0, 1);
    finish(other, 0, ours);
    // An effect is using this side's result, so the merge keeps it.
    assert.notEqual(other.claim(run, 4, cell.sessions['a']!), 0);
    assert.equal(answer(cell, run, 'approve'), '');
    finish(cell, 2, 0);
    handOver(cell.state, other);
    isWhole(other);
    const { reason } = other.state.runs.get(run)!;
    assert.equal(/gate was approved for a result of build/.test(reason), ours === 2, reason);
    assert.equal(other.module(run, 3).phase === 'ready', ours === 1);
  }
});

test('a merge imports a buffered event, but drops an approval if the inputs differ', () => {
  const cell = newCell();
  const run = submit(cell, [
    module('build'),
    module('test', [0]),
    waitModule('gate', [1]),
    module('deploy', [2]),
    waitModule('scan', [3], scan),
  ]);
  const other = parted(cell);
  for (const [side, v] of [
    [cell, 1],
    [other, 2],
  ] as const)
    for (const at of [0, 1])
      side.result(
        run,
        at,
        side.claim(run, at, cell.sessions['a']!),
        succeeded(at === 0 ? { v } : {}),
      );
  assert.equal(answer(cell, run, 'approve') + answer(cell, run, 'signal'), '');
  handOver(cell.state, other);
  assert.deepEqual(
    [other.module(run, 2).phase, other.module(run, 3).phase],
    ['waiting', 'waiting'],
  );
  assert.equal(other.module(run, 4).outcome?.values['answer'], 'received');
  other.apply({ type: 'cancel', run, reason: '' });
  handOver(cell.state, other);
  assert.equal(other.module(run, 2).phase, 'cancelled');
});

test('when cells merge, a rejection overrides an approval', () => {
  for (const isTargetRejecting of [true, false]) {
    const { cell, run } = waiting();
    const other = parted(cell);
    other.apply({ type: 'vouch', node: nodeId('a'), by: 'mistake' });
    other.apply({ type: 'rival', cell: cell.state.cellId as never, to: 'gone' });
    assert.equal(answer(other, run, isTargetRejecting ? 'reject' : 'approve'), '');
    assert.equal(answer(cell, run, isTargetRejecting ? 'approve' : 'reject'), '');
    if (isTargetRejecting) cell.done(run, 2, 'a', succeeded());
    handOver(cell.state, other);
    isWhole(other);
    assert.equal(other.phase(run), 'failed');
    assert.match(other.state.runs.get(run)!.reason, /MODULE_REJECTED/);
  }
});
