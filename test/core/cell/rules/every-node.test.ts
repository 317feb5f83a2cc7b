/** A module with `foreach: nodes` runs once on every matching node, and leaves none out silently. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { mergeTables } from '../../../../src/core/cell/rules/table-rows.ts';
import { warningIn } from '../../../../src/core/cell/spec/sentences.ts';
import type { ModuleSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import { itemName } from '../../../../src/core/cell/state/names/item-names.ts';
import type { ModuleRecord } from '../../../../src/core/cell/state/state.ts';
import { allSleepers } from '../../../../src/core/cell/tables/sleepers.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { demandsOf } from '../../../../src/features/elastic/core/demands.ts';
import { planWakes } from '../../../../src/features/elastic/core/wake.ts';
import { nodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import { Explainer } from '../../../../src/core/plan/explain/explain.ts';
import { PlacementCheck } from '../../../../src/core/plan/placement-check.ts';
import { OFFLINE_NODE_LENGTH_MAX } from '../../../../src/records/limits.ts';
import type { OfflinePolicy } from '../../../../src/records/module.ts';
import {
  capabilities,
  failed,
  module,
  spec,
  succeeded,
  TestCell,
  type ModuleSketch,
} from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';
import { OlderCell } from '../../../upgrade/state/older-cell.ts';

const GPU = { labels: { gpu: '' } };
/** The cell does not keep this many labels of an offline node. */
const TOO_MANY_LABELS = {
  labels: Object.fromEntries(
    Array.from({ length: OFFLINE_NODE_LENGTH_MAX / 8 }, (_, at) => [`label-${at}`, '']),
  ),
};
const NEEDS_GPU = { requires: { labels: ['gpu'] } };

function everywhere(offline: OfflinePolicy, more: ModuleSketch = {}, needs: number[] = []) {
  const foreach = { source: { type: 'nodes', offline }, failFast: false, parallelMax: 0 } as const;
  return module('prune', needs, { foreach, ...more });
}

function cellOf(...nodes: readonly string[]): TestCell {
  const cell = new TestCell();
  for (const node of nodes) cell.open(node);
  return cell;
}

function sessionOf(cell: TestCell, node: string): number {
  return cell.state.sessionOfNode.get(nodeId(node))!;
}

function lose(cell: TestCell, node: string): void {
  cell.apply({ type: 'sessionExpire', session: sessionOf(cell, node), reason: 'silent' });
}

function items(cell: TestCell, run: RunNumber): ModuleRecord[] {
  return cell.state.runs.get(run)!.modules.filter(({ item }) => item !== -1);
}

function itemOn(cell: TestCell, run: RunNumber, node: string): ModuleRecord {
  return items(cell, run).find((item) => itemName(item) === `node-${node}`)!;
}

/** Describes the run and its items, such as `failed: a succeeded, b failed`. */
function story(cell: TestCell, run: RunNumber): string {
  isWhole(cell);
  const each = items(cell, run).map((item) => `${itemName(item).slice(5)} ${item.phase}`);
  return `${cell.phase(run)}: ${each.join(', ')}`;
}

function work(cell: TestCell, run: RunNumber, node: string, outcome: Outcome = succeeded()): void {
  const { index, generation } = itemOn(cell, run, node);
  const fence = cell.claim(run, index, sessionOf(cell, node));
  assert.notEqual(fence, 0);
  cell.result(run, index, fence, outcome, { generation });
}

/** Proposes what a leader would, but for all items. */
function giveUp(cell: TestCell, run: RunNumber): void {
  cell.apply({
    type: 'nodesUnavailable',
    run,
    modules: items(cell, run).map(({ index }) => index),
  });
}

function rerun(cell: TestCell, run: RunNumber): RunNumber {
  const requestKey = `rerun ${cell.index}`;
  const reply = cell.apply({ type: 'rerun', requestKey, run, failedOnly: true, modules: [] });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

test('the nodes are listed when the module becomes ready', () => {
  const cell = cellOf('b');
  const run = cell.submit([module('first'), everywhere('fail', {}, [0])]);
  cell.open('a');
  cell.result(run, 0, cell.claim(run, 0, sessionOf(cell, 'b')), succeeded());
  cell.open('c');
  assert.equal(story(cell, run), 'running: a ready, b ready');
});

test('only its own node can claim an item, even if names repeat or a retry raises its memory', () => {
  const cell = cellOf();
  for (const node of ['first', 'second'])
    cell.apply({
      type: 'sessionOpen',
      node: nodeId(node),
      member: '',
      bootId: node,
      name: 'pi',
      capabilities: capabilities(),
      running: [],
    });
  const retry = { attempts: 2, backoffMs: 0, memoryFactor: 2 };
  const run = cell.submit([everywhere('fail', { requires: { memory: 100 }, retry })]);
  assert.deepEqual(items(cell, run).map(itemName), ['pi-first', 'pi-second']);
  assert.equal(cell.claim(run, 1, sessionOf(cell, 'second')), 0);
  cell.result(run, 1, cell.claim(run, 1, sessionOf(cell, 'first')), failed('MODULE_MEMORY'));
  assert.equal(cell.module(run, 1).requirement.memory, 200);
  for (const one of [cell, copyOf(cell)]) {
    assert.equal(one.claim(run, 1, sessionOf(one, 'second')), 0);
    assert.notEqual(one.claim(run, 1, sessionOf(one, 'first')), 0);
  }
});

const mishaps: Record<string, (cell: TestCell) => void> = {
  'is offline': (cell) => lose(cell, 'b'),
  'is drained': (cell) => void cell.apply({ type: 'nodeDrain', node: nodeId('b'), on: true }),
  'has no CPU slots': (cell) => void cell.open('b', { capabilities: { slots: 0 } }),
};

for (const [text, mishap] of Object.entries(mishaps))
  for (const isEarly of [true, false])
    test(`a node that ${text} ${isEarly ? 'at the start' : 'later'} fails, is skipped or is awaited`, () => {
      const ended = (['fail', 'skip', 'wait'] as const).map((policy) => {
        const cell = cellOf('a', 'b');
        if (isEarly) mishap(cell);
        const run = cell.submit([everywhere(policy)]);
        if (!isEarly) mishap(cell);
        const { summary } = new Explainer(cell.state).module(itemOn(cell, run, 'b'));
        assert.ok(summary.startsWith(`node node-b ${text}; `), summary);
        const check = new PlacementCheck(cell.state);
        assert.equal(check.reasonFor(check.unplaceableOf(cell.state.runs.get(run)!)!), summary);
        giveUp(cell, run);
        work(cell, run, 'a');
        if (policy !== 'wait') assert.equal(itemOn(cell, run, 'b').note, `node node-b ${text}`);
        if (policy === 'skip')
          assert.equal(
            warningIn(cell.module(run, 0).note),
            '1 of 2 nodes could not run it: node-b',
          );
        return story(cell, run);
      });
      assert.deepEqual(ended, [
        'failed: a succeeded, b failed',
        'succeeded: a succeeded, b skipped',
        'running: a succeeded, b ready',
      ]);
    });

test('an awaited node runs its item when it returns, and fails it when it is removed', () => {
  const cell = cellOf('a', 'b');
  const run = cell.submit([everywhere('wait')]);
  cell.claim(run, itemOn(cell, run, 'a').index, sessionOf(cell, 'a'));
  for (const node of ['a', 'b']) lose(cell, node);
  cell.apply({ type: 'delete', table: 'nodes', key: 'b', row: '' });
  giveUp(cell, run);
  cell.open('a');
  work(cell, run, 'a');
  assert.equal(story(cell, run), 'failed: a succeeded, b failed');
  assert.equal(itemOn(cell, run, 'b').note, 'node node-b is no longer in the cluster');
});

test('a paused run does not give up on a node, and a skip does not hide a failed attempt', () => {
  const cell = cellOf('a', 'b');
  const run = cell.submit([everywhere('skip', { retry: { attempts: 2 } })]);
  work(cell, run, 'a');
  work(cell, run, 'b', failed());
  lose(cell, 'b');
  cell.apply({ type: 'runPause', run, on: true, reason: '' });
  giveUp(cell, run);
  assert.equal(story(cell, run), 'paused: a succeeded, b ready');
  cell.apply({ type: 'runPause', run, on: false, reason: '' });
  giveUp(cell, run);
  assert.equal(story(cell, run), 'failed: a succeeded, b failed');
});

test('a node is left off the list only if it is known not to match', () => {
  const cell = cellOf('plain');
  cell.open('gone', { capabilities: TOO_MANY_LABELS });
  cell.open('gpu', { capabilities: GPU });
  cell.open('mac', { capabilities: { ...GPU, os: 'darwin' } });
  cell.open('old', { capabilities: { ...GPU, tools: { flac: '0.9' } } });
  for (const node of ['gone', 'mac']) lose(cell, node);
  const requires = { labels: ['gpu'], os: ['linux'], tools: { flac: '>=1' } };
  const run = cell.submit([everywhere('wait', { requires })]);
  assert.equal(story(cell, run), 'queued: gone ready, gpu ready');
  cell.open('gpu', { capabilities: { ...GPU, tools: { flac: '1.4' } } });
  work(cell, run, 'gpu');
  cell.open('gone');
  giveUp(cell, run);
  assert.equal(story(cell, run), 'succeeded: gone skipped, gpu succeeded');
});

test('an offline node is judged by the labels and memory that it last had', () => {
  const cell = cellOf('laptop');
  for (const node of ['a', 'b', 'changed']) cell.open(node, { capabilities: GPU });
  cell.open('changed');
  cell.open('small', { capabilities: { ...GPU, memory: 99 } });
  for (const node of ['laptop', 'b', 'changed', 'small']) lose(cell, node);
  for (const one of [copyOf(cell), cell]) {
    const run = one.submit([everywhere('fail', { requires: { labels: ['gpu'], memory: 100 } })]);
    giveUp(one, run);
    work(one, run, 'a');
    assert.equal(story(one, run), 'failed: a succeeded, b failed');
    assert.equal(itemOn(one, run, 'b').note, 'node node-b is offline');
  }
});

test('an offline node is listed if the sides of a partition saw it with different labels', () => {
  const left = cellOf('a', 'b');
  const right = copyOf(left);
  goOn(right, ['a']);
  right.open('b', { capabilities: GPU });
  for (const cell of [left, right]) lose(cell, 'b');
  for (const [to, from] of [
    [left, right],
    [right, left],
  ] as const) {
    const cell = copyOf(to);
    mergeTables(cell.state, copyOf(from).state.tables);
    assert.ok(itemOn(cell, cell.submit([everywhere('fail', NEEDS_GPU)]), 'b'));
  }
});

test('a module that runs on no node fails', () => {
  const cell = cellOf('a');
  const unmatched = cell.submit([everywhere('skip', NEEDS_GPU)]);
  assert.equal(story(cell, unmatched), 'failed: ');
  lose(cell, 'a');
  const skipped = cell.submit([everywhere('skip')]);
  giveUp(cell, skipped);
  assert.equal(story(cell, skipped), 'failed: a skipped');
  assert.equal(cell.module(skipped, 0).note, 'it ran on no node: node node-a is offline');
  cell.open('a');
  assert.equal(story(cell, rerun(cell, skipped)), 'queued: a ready');
});

test('a rerun repeats only the nodes that failed or were skipped', () => {
  for (const outcome of [succeeded(), failed()]) {
    const cell = cellOf('b', 'c', 'd');
    const run = cell.submit([everywhere('skip')]);
    work(cell, run, 'b');
    work(cell, run, 'c', outcome);
    lose(cell, 'd');
    giveUp(cell, run);
    cell.open('a');
    const expected = `queued: b succeeded, c ${outcome.ok ? 'succeeded' : 'ready'}, d ready`;
    assert.equal(story(cell, rerun(cell, run)), expected);
  }
});

test("a resumed run takes each node's own result, wherever the node is in the list", () => {
  const cell = cellOf('b', 'c');
  const modules = [everywhere('fail')];
  const before = cell.submit(modules);
  work(cell, before, 'b');
  work(cell, before, 'c', failed());
  cell.open('a');
  lose(cell, 'b');
  const { runId } = cell.state.runs.get(before)!;
  const resumes = { run: runId, modules: [{ module: 0, earlier: 0, forced: false }] };
  const reply = cell.apply({
    type: 'submit',
    requestKey: 'r',
    spec: { ...spec(modules), resumes },
  });
  assert.ok(reply.type === 'run');
  const session = sessionOf(cell, 'a');
  const claims = items(cell, reply.run).map(({ index }) => ({
    run: reply.run,
    module: index,
    session,
  }));
  cell.apply({ type: 'reuse', claims });
  assert.equal(story(cell, reply.run), 'running: a ready, b succeeded, c ready');
});

test("keys that would let one node's work stand in for another's are refused", () => {
  for (const more of [{ cache: true }, { policy: { hedgeFactor: 2 } }] as const) {
    const submit = { requestKey: 'k', spec: spec([everywhere('fail', more)]) };
    assert.equal(cellOf('a').refusal({ type: 'submit', ...submit }), 'PIPELINE_INVALID');
  }
});

interface Sides {
  readonly run: RunNumber;
  /** Has the nodes `a` and `b`. */
  readonly left: TestCell;
  /** Has the node `c`. */
  readonly right: TestCell;
}

/** Splits a cell before `prune` is ready. Only `b` and `c` have GPUs, but `right` cannot tell. */
function split(prune: ModuleSpec): Sides {
  const left = cellOf();
  left.open('a', { capabilities: TOO_MANY_LABELS });
  for (const node of ['b', 'c']) left.open(node, { capabilities: GPU });
  const run = left.submit([module('first'), { ...prune, needs: [0] }]);
  const right = copyOf(left);
  goOn(right, ['a', 'b']);
  for (const [cell, gone] of [
    [left, ['c']],
    [right, ['a', 'b']],
  ] as const)
    for (const node of gone) if (cell.state.sessionOfNode.has(nodeId(node))) lose(cell, node);
  right.open('c', { capabilities: GPU });
  return { run, left, right };
}

function begin(cell: TestCell, run: RunNumber, node: string): void {
  cell.result(run, 0, cell.claim(run, 0, sessionOf(cell, node)), succeeded());
}

/** Merges in both directions, lets the nodes rejoin, and returns the merged cells. */
function merged({ run, left, right }: Sides): TestCell[] {
  return [
    [left, right],
    [right, left],
  ].map(([to, from]) => {
    const cell = copyOf(to!);
    handOver(copyOf(from!).state, cell);
    cell.open('a');
    for (const node of ['b', 'c']) cell.open(node, { capabilities: GPU });
    giveUp(cell, run);
    for (const item of items(cell, run))
      if (item.phase === 'succeeded') assert.equal(`node-${item.nodeId}`, itemName(item));
    return cell;
  });
}

for (const policy of ['fail', 'skip', 'wait'] as const)
  for (const effectful of [false, true])
    test(`a merge pairs ${effectful ? 'effectful ' : ''}items by node if the lists differ (${policy})`, () => {
      const sides = split(everywhere(policy, { ...NEEDS_GPU, effectful }));
      const { run, left, right } = sides;
      begin(left, run, 'b');
      begin(right, run, 'c');
      const keyOf = (cell: TestCell) => idempotencyKeyOf(cell.state, itemOn(cell, run, 'c'));
      assert.equal(keyOf(left), keyOf(right));
      // Effects on both sides need each to be told that the other is off.
      for (const { state } of [left, right]) state.lineage.divergedCells.clear();
      work(left, run, 'b');
      work(right, run, 'c');
      for (const cell of [left, right]) giveUp(cell, run);
      assert.deepEqual([items(left, run).length, items(right, run).length], [2, 3]);
      for (const cell of merged(sides))
        assert.match(story(cell, run), /^succeeded: (?:a skipped, )?b succeeded, c succeeded$/);
    });

test("a merge keeps a node's failure, and runs the item of a node that neither side reached", () => {
  const sides = split(everywhere('fail', NEEDS_GPU));
  const { run, left, right } = sides;
  begin(left, run, 'b');
  begin(right, run, 'c');
  work(right, run, 'c', failed());
  for (const cell of [left, right]) giveUp(cell, run);
  for (const cell of merged(sides)) {
    work(cell, run, 'b');
    assert.match(story(cell, run), /^failed: (?:a skipped, )?b succeeded, c failed$/);
  }
});

test('a side that had not listed the nodes yet takes the results of the other', () => {
  for (const policy of ['fail', 'wait'] as const) {
    const sides = split(everywhere(policy, NEEDS_GPU));
    const { run, right } = sides;
    begin(right, run, 'c');
    work(right, run, 'c');
    giveUp(right, run);
    for (const cell of merged(sides)) {
      work(cell, run, 'b');
      assert.match(story(cell, run), /^succeeded: (?:a skipped, )?b succeeded, c succeeded$/);
    }
  }
});

test('a side on which every node was skipped does not fail the merged run', () => {
  const sides = split(everywhere('skip', NEEDS_GPU));
  const { run, left, right } = sides;
  begin(left, run, 'b');
  begin(right, run, 'c');
  right.apply({ type: 'nodeDrain', node: nodeId('c'), on: true });
  giveUp(right, run);
  assert.equal(right.phase(run), 'failed');
  for (const cell of merged(sides)) {
    work(cell, run, 'b');
    assert.match(story(cell, run), /^succeeded: (?:a skipped, )?b succeeded, c skipped$/);
  }
});

test('a merge warns if a node that a successful run skipped has failed on its own side', () => {
  const sides = split(everywhere('skip', NEEDS_GPU));
  const { run, left, right } = sides;
  begin(left, run, 'b');
  begin(right, run, 'c');
  work(left, run, 'b');
  work(right, run, 'c', failed());
  giveUp(left, run);
  for (const cell of merged(sides)) {
    assert.equal(story(cell, run), 'succeeded: b succeeded, c skipped');
    assert.match(warningIn(itemOn(cell, run, 'c').note)!, /failed on node-c/);
  }
});

for (const ending of ['before', 'after', 'in a rerun after'] as const)
  for (const outcome of [undefined, succeeded()])
    test(`a module that ends ${ending} a merge names the ${outcome ? 'finished' : 'waiting'} node that only the other side listed`, () => {
      const { run, left, right } = split(everywhere('skip', NEEDS_GPU));
      right.open('new', { capabilities: GPU });
      begin(left, run, 'b');
      begin(right, run, 'c');
      work(right, run, 'c');
      if (outcome !== undefined) work(right, run, 'new', outcome);
      if (ending === 'before') {
        work(left, run, 'b');
        giveUp(left, run);
      } else left.claim(run, itemOn(left, run, 'b').index, sessionOf(left, 'b'));
      for (let again = 0; again < 2; again++) handOver(copyOf(right).state, left);
      const cell = copyOf(left);
      const { index, fence } = itemOn(cell, run, 'b');
      if (ending !== 'before')
        cell.result(run, index, fence, ending === 'after' ? succeeded() : failed());
      const last = ending === 'in a rerun after' ? rerun(cell, run) : run;
      if (last !== run) work(cell, last, 'b');
      assert.equal(story(cell, last), 'succeeded: b succeeded, c succeeded');
      assert.equal(
        warningIn(cell.module(last, 1).note),
        'no result is recorded for node-new, which only one side of a partition listed',
      );
    });

test('a merge names a skipped node together with a new one that is still looking for a tool', () => {
  const requires = { labels: ['gpu'], tools: { flac: '*' } };
  const { run, left, right } = split(everywhere('skip', { requires }));
  left.open('b', { capabilities: { ...GPU, tools: { flac: '1.4' } } });
  right.open('new', { capabilities: GPU });
  begin(left, run, 'b');
  begin(right, run, 'c');
  work(left, run, 'b');
  giveUp(left, run);
  handOver(right.state, left);
  assert.equal(story(left, run), 'succeeded: b succeeded, c skipped');
  assert.match(warningIn(left.module(run, 1).note)!, /run it: node-c\b.* for node-new, which/);
});

for (const tools of [{}, { flac: '*' }])
  test(`a merge names a node that joined the other side and went offline (${Object.keys(tools).length} tools)`, () => {
    const { run, left, right } = split(
      everywhere('fail', { requires: { labels: ['gpu'], tools } }),
    );
    const able = { capabilities: { ...GPU, tools: { flac: '1.4' } } };
    left.open('b', able);
    for (const node of ['c', 'new']) right.open(node, able);
    lose(right, 'new');
    begin(left, run, 'b');
    begin(right, run, 'c');
    work(left, run, 'b');
    work(right, run, 'c');
    handOver(right.state, left);
    assert.equal(story(left, run), 'succeeded: b succeeded, c succeeded');
    assert.equal(
      warningIn(left.module(run, 1).note),
      'no result is recorded for node-new, which only one side of a partition listed',
    );
  });

test('a sleeping node is judged by its labels, and only the node of a waiting item is woken', () => {
  const cell = cellOf('a');
  const address = { mac: '02:00:00:00:00:01', network: '10.0.0.0/24' };
  for (const [node, more] of Object.entries({ b: GPU, c: GPU, d: {} })) {
    cell.open(node, { capabilities: more });
    const wakeable = { address, capabilities: capabilities(more), onBattery: false };
    const row = { name: node, phase: 'asleep', idle: '', at: 0, wakes: 0, wakeable } as const;
    const value = encodeValue('sleepers', row);
    cell.apply({ type: 'put', table: 'sleepers', key: node, row: '', value });
    lose(cell, node);
  }
  const run = cell.submit([everywhere('skip', NEEDS_GPU)]);
  assert.equal(story(cell, run), 'queued: b ready, c ready');
  const { waking } = planWakes(
    demandsOf(cell.state, cell.now).slice(1),
    allSleepers(cell.state),
    0,
  );
  assert.deepEqual(waking, ['c']);
  giveUp(cell, run);
  assert.equal(itemOn(cell, run, 'b').note, 'node node-b is asleep');
});

test('a node that went offline below level 6 may match any label', () => {
  const cell = new OlderCell(5);
  cell.open('a');
  lose(cell, 'a');
  cell.upgrade();
  const run = cell.submit([everywhere('fail', NEEDS_GPU)]);
  giveUp(cell, run);
  assert.equal(
    itemOn(cell, run, 'a').note,
    'node node-a is offline, and may meet the requirements',
  );
});
