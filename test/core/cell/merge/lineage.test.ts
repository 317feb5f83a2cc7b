/** Goal: a cell can continue another cell's runs exactly once, whatever both did in between (src/core/cell/merge/DESIGN.md). */
import assert from 'node:assert/strict';
import test from 'node:test';
import { findRun } from '../../../../src/core/cell/state/accessors.ts';
import { fenceAt } from '../../../../src/core/cell/state/lineage/lineage.ts';
import { cellId, nodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import { cellName, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole, successor } from '../support/halves.ts';

test('a takeover renames the cell and raises its fences, but keeps run IDs, request keys and results', () => {
  const cell = new TestCell();
  const [a, b] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([module('first'), module('second', [0])], 'k');
  const { runId, shortId } = cell.state.runs.get(run)!;
  cell.result(run, 0, cell.claim(run, 0, a), succeeded({ x: 1 }));
  const before = cell.claim(run, 1, a);

  const copy = copyOf(cell);
  goOn(copy, ['a']);
  isWhole(copy);
  assert.equal(findRun(copy.state, runId)?.number, run);
  assert.equal(findRun(copy.state, shortId)?.number, run);
  assert.deepEqual(copy.apply({ type: 'submit', requestKey: 'k', spec: spec([module('x')]) }), {
    type: 'run',
    run,
    runId,
    duplicate: true,
  });
  // The node that led is gone, and with it what it executed.
  copy.apply({ type: 'sessionExpire', session: a, reason: 'silent' });
  const after = copy.claim(run, 1, b);
  assert.ok(after > before + 2 ** 30);
  assert.equal(copy.result(run, 1, after, succeeded()), 'accepted');
  assert.equal(copy.phase(run), 'succeeded');
  const later = copy.state.runs.get(copy.submit([module('new')], 'new'))!;
  assert.ok(later.runId.endsWith(successor));
  isWhole(copy);
});

test('an exclusive module waits until no other cell can assign it', () => {
  const cell = new TestCell();
  const [, b] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([
    module('mail', [], { effectful: true }),
    module('plain'),
    module('locked', [], { policy: { limits: [{ key: 'nas', max: 1 }] } }),
  ]);
  const copy = copyOf(cell);
  goOn(copy, ['a']);
  const claims = (): readonly number[] =>
    copy.claims([0, 1, 2].map((at) => ({ run, module: at, session: b })));
  assert.deepEqual(claims().map(Boolean), [false, true, false]);
  // New work may be done, but not with what somebody else may hold.
  const own = copy.submit(
    [
      module('mail', [], { effectful: true }),
      module('locked', [], { policy: { limits: [{ key: 'nas', max: 1 }] } }),
    ],
    'own',
  );
  const ownClaims = [0, 1].map((at) => ({ run: own, module: at, session: b }));
  assert.deepEqual(copy.claims(ownClaims).map(Boolean), [true, false]);

  assert.equal(copy.refusal({ type: 'rival', cell: cellName, to: 'gone' }), 'REQUEST_INVALID');
  assert.equal(copy.refusal({ type: 'vouch', node: nodeId('c'), by: 'me' }), 'NODE_NOT_FOUND');
  assert.equal(copy.refusal({ type: 'vouch', node: nodeId('a'), by: 'me' }), '');
  isWhole(copy);
  assert.deepEqual(claims().map(Boolean), [false, false, false]);
  assert.equal(copy.refusal({ type: 'rival', cell: cellName, to: 'gone' }), '');
  assert.deepEqual(claims().map(Boolean), [true, false, true]);
  isWhole(copy);
});

test('a cell that yields its runs to the other side of a partition does not schedule them unless forced', () => {
  const cell = new TestCell();
  const [, b] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([module('plain')]);
  const copy = copyOf(cell);
  goOn(copy, ['a', 'c'], { yields: true });
  assert.equal(copy.state.lineage.generation, 0);
  assert.equal(copy.claim(run, 0, b), 0);
  const own = copy.submit([module('own')], 'own');
  assert.notEqual(copy.claim(own, 0, b), 0);
  assert.equal(copy.refusal({ type: 'insist' }), '');
  assert.equal(copy.state.lineage.generation, 1);
  assert.notEqual(copy.claim(run, 0, b), 0);
  isWhole(copy);
});

test('merging two diverged cells keeps the finished work of both', () => {
  const cell = new TestCell();
  const [a, b] = [cell.open('a'), cell.open('b')];
  const run = cell.submit([
    module('left'),
    module('right'),
    module('both'),
    module('last', [0, 1, 2]),
  ]);
  const gone = cell.submit([module('cancelled')]);
  const copy = copyOf(cell);
  goOn(copy, ['a']);

  for (const at of [0, 2]) cell.result(run, at, cell.claim(run, at, a), succeeded({ at }));
  const onlyThere = cell.submit([module('new'), module('next', [0])], 'there');
  cell.result(onlyThere, 0, cell.claim(onlyThere, 0, a), succeeded());
  cell.claim(onlyThere, 1, a);
  cell.apply({ type: 'cancel', run: gone, reason: 'not wanted' });
  const ended = cell.submit([module('x')], 'ended');
  cell.result(ended, 0, cell.claim(ended, 0, a), succeeded({ x: 'y' }));

  copy.apply({ type: 'sessionExpire', session: a, reason: 'silent' });
  for (const at of [1, 2]) copy.result(run, at, copy.claim(run, at, b), succeeded({ at }));

  handOver(cell.state, copy);
  isWhole(copy);
  const { modules } = copy.state.runs.get(run)!;
  assert.deepEqual(
    modules.map(({ phase }) => phase),
    ['succeeded', 'succeeded', 'succeeded', 'ready'],
  );
  assert.match(modules[2]!.note, /executed twice, also on node-a/);
  assert.equal(copy.phase(gone), 'cancelled');
  for (const number of [onlyThere, ended]) {
    const { runId } = cell.state.runs.get(number)!;
    assert.equal(findRun(copy.state, runId)?.runId, runId);
  }
  const { number: adopted } = findRun(copy.state, cell.state.runs.get(onlyThere)!.runId)!;
  assert.deepEqual(
    copy.state.runs.get(adopted)!.modules.map(({ phase }) => phase),
    ['succeeded', 'ready'],
  );
  // Once more changes nothing.
  const before = copy.state.runs.size;
  handOver(cell.state, copy);
  assert.equal(copy.state.runs.size, before);
  isWhole(copy);
  // What was submitted there is known here by its key, too.
  const again = copy.apply({ type: 'submit', requestKey: 'there', spec: spec([module('new')]) });
  assert.deepEqual(again.type === 'run' && [again.run, again.duplicate], [adopted, true]);

  copy.apply({ type: 'rival', cell: cellName, to: 'over' });
  copy.apply({ type: 'rival', cell: cellName, to: 'gone' });
  assert.equal(copy.claim(adopted, 1, b), 0, 'its node may bring it along');
  copy.now += 5000;
  const fence = copy.claim(adopted, 1, b);
  assert.ok(fence > cell.module(onlyThere, 1).fence);
  copy.result(adopted, 1, fence, succeeded());
  assert.equal(copy.phase(adopted), 'succeeded');
  isWhole(copy);
});

test('runs from two clusters in the same concurrency group both clean up when superseded', () => {
  const [there, here] = [new TestCell(), new TestCell()];
  const sessions = [there, here].map((cell) => cell.open('b'));
  goOn(here, []);
  for (const to of ['over', 'gone'] as const) here.apply({ type: 'rival', cell: cellName, to });
  const enter = (cell: TestCell, requestKey: string, cancelInProgress = false): RunNumber => {
    const cleanUp = { ...module('clean'), condition: { text: 'always()', under: 15, open: false } };
    const concurrency = {
      group: 'deploy',
      cancelInProgress,
      queue: cancelInProgress ? 'single' : 'max',
    } as const;
    const modules = [module('x'), { ...cleanUp, needs: [0] }];
    const described = { ...spec(modules), concurrency };
    const reply = cell.apply({ type: 'submit', requestKey, spec: described });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return reply.run;
  };
  const [first, second] = [enter(here, 'here'), enter(there, 'there')];
  assert.notEqual(here.claim(first, 0, sessions[1]!), 0);
  assert.notEqual(there.claim(second, 0, sessions[0]!), 0);
  const waiting = enter(there, 'waiting');
  const idOf = (run: RunNumber): string => there.state.runs.get(run)!.runId;
  const ids = [second, waiting].map(idOf);
  handOver(there.state, here);

  enter(here, 'newest', true);
  const [adopted, waits] = ids.map((id) => findRun(here.state, id)!);
  for (const run of [here.state.runs.get(first)!, adopted!])
    assert.equal(run.flow?.ending?.cancelled, true, run.runId);
  assert.equal(waits!.phase, 'cancelled');
  isWhole(here);
});

test('a cell cannot close until the merge target has the current state of all its runs', () => {
  const cell = new TestCell();
  const a = cell.open('a');
  const run = cell.submit([module('x')]);
  const fence = cell.claim(run, 0, a);
  const close = (upTo: number): string => cell.refusal({ type: 'close', senior: successor, upTo });
  assert.equal(close(cell.index), 'REQUEST_INVALID');
  cell.apply({ type: 'move', senior: successor });
  assert.equal(
    cell.refusal({ type: 'submit', requestKey: 'k', spec: spec([module('x')]) }),
    'CELL_CLOSED',
  );
  const sent = cell.index;
  assert.equal(cell.result(run, 0, fence, succeeded()), 'accepted');
  assert.equal(close(sent), 'REQUEST_INVALID');
  assert.equal(close(cell.index), '');
  isWhole(cell);
  // That came to nothing in another cell.
  const other = new TestCell();
  other.apply({ type: 'move', senior: successor });
  other.apply({ type: 'move', senior: '' });
  assert.equal(other.phase(other.submit([module('x')])), 'queued');
});

test('a cell prunes its list of ancestor cells once no run refers to them', () => {
  const cell = new TestCell();
  const run = cell.submit([module('x')], 'kept');
  const { runId } = cell.state.runs.get(run)!;
  for (let day = 0; day < 30; day += 1) goOn(cell, ['a'], { agreed: cell.index });
  // One run is still there under its first name.
  assert.equal(cell.state.lineage.former.length, 30);
  cell.apply({ type: 'cancel', run, reason: '' });
  cell.apply({ type: 'remove', run });
  cell.state.requests.clear();
  goOn(cell, ['a']);
  assert.ok(cell.state.lineage.former.length < 10);
  assert.equal(findRun(cell.state, runId), undefined);
  isWhole(cell);
});

test('cells that diverge at the same log entry issue distinct fences, even after an aborted merge', () => {
  const cell = new TestCell();
  const a = cell.open('a');
  const run = cell.submit([module('x'), module('y')]);
  const parts = ['1234567890abcdef1234567890abcdef', 'abcdefabcdefabcdefabcdefabcdefab'].map(
    (name) => {
      const part = copyOf(cell);
      goOn(part, ['b'], { name: cellId(name), agreed: cell.index });
      return part;
    },
  );
  const [lower, higher] = parts as [TestCell, TestCell];
  assert.notEqual(lower.claim(run, 0, a), higher.claim(run, 0, a));
  handOver(higher.state, lower);
  const next = parts.map((part) => fenceAt(part.state, part.index + 1, 0));
  assert.ok(next[0]! - next[1]! > 2 ** 20, 'the one that goes on does not run into the other');
});

test('a branch that leaves a fork relies on no common entry, but its earlier runs keep their IDs', () => {
  const cell = new TestCell();
  const run = cell.submit([module('first')], 'k');
  const { runId } = cell.state.runs.get(run)!;
  const fork = { cell: cellId(cell.state.cellId), common: cell.index };
  goOn(cell, ['a'], { agreed: cell.index, fork });
  assert.equal(cell.state.lineage.former[0]?.isContradicted, true);
  assert.equal(cell.state.runs.get(run)?.runId, runId);
});
