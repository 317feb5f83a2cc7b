/** Tests rows whose dependency has no result for the same row. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Files, left, makes, takes } from '../support/files-cells.ts';
import { failed, module, succeeded, capabilities, spec } from '../support/cells.ts';
import { list, over, phases } from '../support/foreach-cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';
import { refuseLostFiles } from '../../../../src/executor/node/execution-message.ts';
import { executionOf, filesOfClaim } from '../../../../src/runtime/worker/execution.ts';
import { assignItemOf } from '../../../../src/runtime/leader/claims/assigner.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { skipUnplaceable } from '../../../../src/pipeline/placement/skip-unplaceable.ts';
import {
  compileCondition,
  evaluateCondition,
} from '../../../../src/pipeline/expressions/condition.ts';
import { Conditions, decisionOf } from '../../../../src/runtime/leader/conditions.ts';
import { Slice } from '../../../../src/core/lib/slice.ts';
import { FakeContext } from '../../../runtime/fake-context.ts';
import { withNote } from '../../../../src/runtime/worker/preparation/publish.ts';
import { ordinaryModule } from '../../../../src/core/cell/spec/policy.ts';
import { shareTool } from '../../../../src/core/cell/spec/shares/share-path.ts';
import { explain } from '../../../../src/core/plan/explain/explain.ts';

const rows = { rows: { param: 't' }, ...over(list({ id: 'a' }, { id: 'b' })) };
const trim = module('trim', [], {
  ...rows,
  ...makes([], 'o'),
  continueOnError: true,
  retry: { attempts: 1 },
});
const align = module('align', [0], { ...rows, ...makes([takes(0)]) });
const [TRIM_A, TRIM_B, ALIGN_A, ALIGN_B] = [2, 3, 4, 5];

function cellOf(nodes: string): Files {
  const cell = new Files(nodes);
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

test('skips a row, even a running one, if the rebuild of its input fails', () => {
  for (const isRunning of [false, true]) {
    const cell = cellOf('ab');
    const run = cell.submit([trim, align]);
    cell.done(run, TRIM_A, 'a', left('o'));
    cell.done(run, TRIM_B, 'b', left('o'));
    if (isRunning) cell.claim(run, ALIGN_A, cell.sessions['b']!);
    cell.gone('a');
    cell.lose(run, TRIM_A);
    cell.done(run, TRIM_A, 'b', failed());
    assert.equal(cell.restored().module(run, ALIGN_A).note, 'needs trim[0], which failed');
    assert.equal(explain(cell.state, run, ALIGN_A), 'needs trim (a), which failed');
    cell.done(run, ALIGN_B, 'b', succeeded());
    assert.equal(cell.phase(run), 'succeeded');
  }
});

test('fails only the row whose input is lost and will not be rebuilt', () => {
  const cell = cellOf('ab');
  const three = over(list({ id: 'a' }, { id: 'b' }, { id: 'c' }));
  const run = cell.submit([trim, align].map((one) => ({ ...one, foreach: three.foreach! })));
  cell.done(run, 2, 'a', left('o'));
  cell.done(run, 3, 'b', left('o'));
  cell.done(run, 4, 'b', failed());
  cell.gone('a');
  const start = (index: number): void => {
    const row = cell.module(run, index);
    refuseLostFiles(
      executionOf(assignItemOf(cell.state, row, row.fence), row.run.runId, row.run.spec),
    );
  };
  assert.throws(() => start(5), /files of trim \(a\) are lost/);
  start(6);
});

test('skips a row that --skip-unplaceable has removed from its dependency', () => {
  const cell = cellOf('a');
  const requires = [{ ...trim.requires, labels: ['absent'] }, trim.requires];
  const items = over({ type: 'list', values: [{ id: 'a' }, { id: 'b' }], requires });
  const first = module('trim', [], { ...rows, ...items, ...makes([], 'o'), excusedItems: [0] });
  const { modules } = skipUnplaceable(spec([first, align]), [
    { version: '1', capabilities: capabilities() },
  ]);
  const run = cell.submit(modules);
  cell.sessions['c'] = cell.open('c', { capabilities: { tools: modules[0]!.requires.tools } });
  cell.done(run, 2, 'c', left('o'));
  assert.deepEqual(phases(cell, run).slice(3), ['align[0] skipped', 'align[1] ready']);
});

test('runs a skipped row if its input was made on the other side of a partition', () => {
  const cell = cellOf('ab');
  const run = cell.submit([trim, align]);
  cell.done(run, TRIM_B, 'a', left('o'));
  const other = Object.assign(new Files(''), copyOf(cell));
  goOn(other, ['a']);
  other.sessions['c'] = other.open('c');
  other.done(run, TRIM_A, 'c', left('o'));
  cell.done(run, TRIM_A, 'a', failed());
  assert.equal(cell.module(run, ALIGN_A).phase, 'skipped');
  // An execution in progress makes the merge keep this side's record.
  cell.claim(run, ALIGN_B, cell.sessions['a']!);
  handOver(other.state, cell);
  isWhole(cell);
  assert.equal(cell.module(run, ALIGN_A).phase, 'ready');
});

test('a condition need not be valid for a row that is skipped anyway', () => {
  const decide = (text: string) => {
    const cell = cellOf('a');
    const run = cell.submit([trim, { ...align, condition: compileCondition(text, {}) }]);
    cell.done(run, TRIM_A, 'a', failed());
    cell.done(run, TRIM_B, 'a', { ...left('o'), values: { stats: '{"depth":30}' } });
    const slice = new Slice(Infinity);
    return decisionOf(cell.state, cell.module(run, 1), evaluateCondition, slice).next().value!;
  };
  const text = 'fromJSON(needs.trim.outputs.stats).depth > 10';
  const { problem, items } = decide(text);
  assert.deepEqual([problem, ...items], ['', 0, 1]);
  assert.match(decide(`always() && ${text}`).problem, /JSON/);
  assert.match(decide('fromJSON(needs.trim.outputs.other)').problem, /JSON/);
});

/** Lets a leader evaluate the conditions that the cell's last events have announced. */
function evaluate(cell: Files, events = cell.events): void {
  new Conditions({
    context: new FakeContext().context,
    evaluate: evaluateCondition,
    state: () => cell.state,
    propose: (items) => void cell.apply({ type: 'decide', items }),
  }).onEvents(events);
  isWhole(cell);
}

const withDepth = (depth: string) => ({ ...left('o'), values: { depth } });

/** Row a of `trim` fails in `cell`, and gives `depth` on the other side of a partition. */
function partitioned(text: string, depth: string) {
  const cell = cellOf('ab');
  const condition = compileCondition(text, {});
  const run = cell.submit([trim, { ...align, retry: trim.retry, condition }]);
  cell.done(run, TRIM_B, 'a', withDepth('30'));
  const other = Object.assign(new Files(''), copyOf(cell));
  goOn(other, ['a']);
  other.sessions['c'] = other.open('c');
  other.done(run, TRIM_A, 'c', withDepth(depth));
  cell.done(run, TRIM_A, 'a', failed());
  evaluate(cell);
  return { cell, other, run };
}

const IS_DEEP = 'fromJSON(needs.trim.outputs.depth) > 10';

for (const [text, depth, expected] of [
  [IS_DEEP, '30', ['expanded', 'ready', 'ready']],
  ["needs.trim.outputs.depth != '5'", '5', ['expanded', 'skipped', 'ready']],
  ["always() && needs.trim.outputs.depth != '5'", '5', ['expanded', 'skipped', 'ready']],
  [IS_DEEP, '{', ['failed', 'cancelled', 'cancelled']],
] as const)
  test(`evaluates ${text} again if a merge replaces a failure with the value ${depth}`, () => {
    const { cell, other, run } = partitioned(text, depth);
    cell.claim(run, ALIGN_B, cell.sessions['a']!);
    handOver(other.state, cell);
    const { events } = cell;
    handOver(other.state, cell);
    isWhole(cell);
    evaluate(cell, events);
    assert.deepEqual(
      [1, ALIGN_A, ALIGN_B].map((at) => cell.module(run, at).phase),
      expected,
    );
  });

test('a rerun evaluates the condition of rows that were cancelled while they waited for it', () => {
  const { cell, other, run } = partitioned("needs.trim.outputs.depth != '5'", '5');
  cell.claim(run, ALIGN_B, cell.sessions['a']!);
  handOver(other.state, cell);
  cell.apply({ type: 'cancel', run, reason: '' });
  const reply = cell.apply({ type: 'rerun', requestKey: 'k', run, failedOnly: true, modules: [] });
  assert.ok(reply.type === 'run');
  isWhole(cell);
  evaluate(cell);
  assert.deepEqual(phases(cell, reply.run).slice(ALIGN_A), ['align[0] skipped', 'align[1] ready']);
});

test('does not import the skip of a row whose dependency succeeded on this side', () => {
  const cell = cellOf('ab');
  const condition = compileCondition(IS_DEEP, {});
  const run = cell.submit([trim, { ...align, effectful: true, retry: trim.retry, condition }]);
  cell.done(run, TRIM_B, 'a', withDepth('30'));
  const other = Object.assign(new Files(''), copyOf(cell));
  goOn(other, ['a']);
  other.sessions['c'] = other.open('c');
  other.done(run, TRIM_A, 'c', withDepth('30'));
  cell.done(run, TRIM_A, 'a', failed());
  evaluate(cell);
  cell.claim(run, ALIGN_B, cell.sessions['a']!);
  handOver(cell.state, other);
  evaluate(other);
  assert.deepEqual(
    [TRIM_A, ALIGN_A].map((at) => other.module(run, at).phase),
    ['succeeded', 'ready'],
  );
});

test('a publisher warns about a row that failed in an earlier stage, but not about a filtered one', () => {
  const destination = { name: 'lab', path: 'out' };
  const stage = (name: string, need: number) =>
    module(name, [need], { ...rows, ...makes([takes(need)], 'o') });
  const publisher = module('publish', [2], {
    ...makes([takes(2)]),
    action: { type: 'run', command: 'false' },
    requires: { tools: { [shareTool('lab')]: '*' } },
    policy: { ...ordinaryModule, limits: [{ key: 'out', max: 1 }] },
    publishes: { ...destination, others: [] },
  });
  for (const fails of [true, false]) {
    const cell = cellOf('a');
    const first = fails ? trim : { ...trim, condition: compileCondition("item.id == 'b'", {}) };
    const run = cell.submit([first, stage('align', 0), stage('sort', 1), publisher]);
    if (fails) cell.done(run, 4, 'a', failed());
    else evaluate(cell);
    for (const row of [5, 7, 9]) cell.done(run, row, 'a', left('o'));
    const record = cell.module(run, 3);
    const claim = assignItemOf(cell.state, record, record.fence);
    const publication = {
      destination,
      root: '/lab',
      directories: [],
      files: [],
      intact: 1,
      intactFiles: [],
      results: [],
    };
    const outcome = withNote(
      left('o'),
      { ...executionOf(claim, record.run.runId, record.run.spec), publication },
      filesOfClaim(claim, record.run.spec),
    );
    assert.equal(outcome.remark?.includes('missing or from an earlier run'), fails);
  }
});
