/** Tests that each row of a table depends only on its own earlier results. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { withIndependentRows } from '../../../../src/pipeline/compile/independent-rows.ts';
import { withMissingRows } from '../../../../src/core/cell/rules/endings/missing-rows.ts';
import { reopenRun } from '../../../../src/core/cell/rules/reopen.ts';
import { coded } from '../../../../src/core/cell/state/notes/note-codes.ts';
import { earlierResult } from '../../../../src/core/cell/rules/reuse/resume.ts';
import { shareTool } from '../../../../src/core/cell/spec/shares/share-path.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { needEnd } from '../../../../src/core/cell/state/dependency-results.ts';
import { inputsHashOfModule } from '../../../../src/core/cell/state/inputs.ts';
import { editModule } from '../../../../src/core/cell/state/mutate.ts';
import type { ModuleRecord } from '../../../../src/core/cell/state/state.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { waitingReasons } from '../../../../src/core/plan/explain/reasons.ts';
import { compileCondition } from '../../../../src/pipeline/expressions/condition.ts';
import { successesBehindFailures } from '../../../../src/runtime/client/chains/behind-failures.ts';
import { shownPhase } from '../../../../src/runtime/client/views/views.ts';
import { assignItemOf } from '../../../../src/runtime/leader/claims/assigner.ts';
import { Prng } from '../../../../sim/kernel/prng.ts';
import { withRows } from '../../../../sim/workload/rows.ts';
import { byTier } from '../../../support/tiers.ts';
import { failed, module, spec, succeeded } from '../support/cells.ts';
import { left, makes, takes } from '../support/files-cells.ts';
import { Rows, stage } from '../support/row-cells.ts';

const gather = (need: number): ModuleSpec => module('gather', [need], makes([takes(need)]));
const pipeline = [stage('trim', [], 2), stage('align', [0], 2), stage('count', [1], 2), gather(2)];

function withCondition(text: string): ModuleSpec[] {
  const align = stage('align', [0], 3, { condition: compileCondition(text, {}) });
  return [...withIndependentRows(spec([stage('trim', [], 3), align])).modules];
}

function rerun(cell: Rows): boolean {
  const run = cell.number;
  const reply = cell.apply({
    type: 'rerun',
    requestKey: `k${run}`,
    run,
    failedOnly: true,
    modules: [],
  });
  if (reply.type === 'run') cell.number = reply.run;
  return reply.type === 'run';
}

test('starts a row when its own earlier row has ended, and names that row until then', () => {
  const cell = new Rows(pipeline);
  assert.equal(shownPhase('expanded', cell.named('align')), 'waiting');
  cell.end('trim[1] align[1]');
  assert.equal(cell.restored().ready, 'trim[0] count[1]');
  assert.equal(shownPhase('expanded', cell.named('align')), 'running');
  const [reason] = waitingReasons(cell.state, cell.named('align[0]'), cell.now);
  assert.equal(reason!.text, 'waiting for trim (0)');
});

test('a failed row skips its own later items and the gather, and a rerun runs only those', () => {
  // The second stage takes no artifact, so only the failure itself can stop its row.
  const cell = new Rows(pipeline.with(1, stage('align', [0], 2, makes([], 'o'))));
  cell.end('trim[0]', failed());
  cell.end('trim[1] align[1] count[1]');
  assert.equal(cell.restored().phasesOf('count'), 'skipped succeeded');
  assert.equal(cell.named('gather').note, 'needs trim[0], which failed');
  assert.match(cell.named('count').note, /^without 1 of 2 items/);
  assert.equal(cell.run.phase, 'failed');
  rerun(cell);
  for (const name of ['trim[0]', 'align[0]', 'count[0]', 'gather']) {
    assert.equal(cell.restored().ready, name);
    cell.end(name, name === 'gather' ? succeeded() : left('o'));
  }
});

test('the result of a stage that lacks a failed row is a failure', () => {
  const always = { ...gather(2), condition: compileCondition('always()', {}) };
  const cell = new Rows(pipeline.with(3, always));
  cell.end('trim[0]', failed());
  cell.end('trim[1] align[1] count[1]');
  assert.equal(needEnd(cell.restored().run, 2).result, 'failure');
  const { inputs, needEnds } = assignItemOf(cell.state, cell.named('gather'), 1);
  assert.deepEqual([inputs[0]!.length, needEnds![0]!.result], [1, 'failure']);
});

test('`continue-on-error` in a stage does not hide a failed row of an earlier one', () => {
  const always = module('report', [1], { condition: compileCondition('always()', {}) });
  const align = stage('align', [0], 2, { continueOnError: true });
  const cell = new Rows([stage('trim', [], 2), align, gather(1), always]);
  cell.end('trim[1]');
  cell.end('trim[0] align[1]', failed());
  const { result, failures } = needEnd(cell.restored().run, 1);
  assert.deepEqual([result, failures.length], ['failure', 2]);
  assert.equal(cell.named('gather').note, 'needs trim[0], which failed');
});

test('a gather names the failed row even if its own stage has left that row out', () => {
  const cell = new Rows([...withCondition('item.id != 2'), gather(1)]);
  cell.decide();
  cell.end('trim[2]', failed());
  cell.end('trim[0] trim[1] align[0] align[1]');
  assert.equal(cell.named('gather').note, 'needs trim[2], which failed');
});

test('a resume does not reuse a report on a stage whose result has changed', () => {
  const always = module('report', [1], { condition: compileCondition('always()', {}) });
  const modules = [...withCondition('item.id != 2'), always];
  const cell = new Rows(modules);
  cell.decide();
  cell.end('trim[2]', failed());
  cell.end('trim[0] trim[1] align[0] align[1]');
  cell.end('report', succeeded());
  const reused = [{ module: 2, earlier: 2, forced: false }];
  const resumed = { ...spec(modules), resumes: { run: cell.run.runId, modules: reused } };
  const reply = cell.apply({ type: 'submit', requestKey: 'resume', spec: resumed });
  assert.ok(reply.type === 'run');
  cell.number = reply.run;
  cell.decide();
  cell.end('trim[0] trim[1] trim[2] align[0] align[1]');
  assert.ok(earlierResult(cell.state, cell.named('report')) === 'unusable');
});

test('a publisher names the rows that `fail-fast` has cancelled in an earlier stage', () => {
  const trim = stage('trim', [], 3);
  const publisher = module('publish', [1], {
    ...makes([takes(1)]),
    action: { type: 'run', command: 'false' },
    requires: { tools: { [shareTool('lab')]: '*' } },
    policy: { limits: [{ key: 'out', max: 1 }] },
    condition: compileCondition('always()', {}),
    publishes: { name: 'lab', path: 'out', others: [] },
  });
  const failFast = { ...trim, foreach: { ...trim.foreach!, failFast: true } };
  const cell = new Rows([failFast, stage('align', [0], 3), publisher]);
  cell.end('trim[0] align[0]');
  cell.end('trim[1]', failed());
  const { note } = withMissingRows(cell.named('publish'), coded(''));
  assert.match(note, /nothing for align \(1\) and align \(2\)$/);
});

test('a stage with fewer rows ends after the earlier stage, so the gather sees its failure', () => {
  const cell = new Rows([stage('trim', [], 2), stage('align', [0], 1), gather(1)]);
  cell.end('trim[0] align[0]');
  assert.equal(cell.restored().ready, 'trim[1]');
  cell.end('trim[1]', failed());
  assert.equal(cell.phasesOf('gather'), 'skipped');
  rerun(cell);
  assert.equal(cell.restored().ready, 'trim[1]');
  cell.end('trim[1]');
  assert.equal(cell.ready, 'gather');
});

test('a skipped stage ends after the earlier stage, so a cleanup waits and sees its failure', () => {
  const alert = module('alert', [1], { condition: compileCondition('failure()', {}) });
  for (const text of ['false', 'item.id == 9']) {
    const cell = new Rows([...withCondition(text), alert]);
    cell.decide();
    cell.restored().end('trim[0] trim[1]');
    assert.equal(cell.phasesOf('alert'), 'waiting', text);
    cell.end('trim[2]', failed());
    cell.decide();
    assert.equal(cell.restored().ready, 'alert', text);
  }
});

test('a cleanup waits for the earlier stage if another dependency of its stage has failed', () => {
  const index = module('index', [], { retry: { attempts: 1 }, ...makes([], 'o') });
  const cleanup = module('cleanup', [3], { condition: compileCondition('always()', {}) });
  const stages = [stage('trim', [], 2), stage('align', [0, 1], 2), stage('count', [1, 2], 2)];
  for (const isRebuild of [false, true]) {
    const cell = new Rows([index, ...stages, cleanup]);
    if (isRebuild) {
      cell.end('index', left('o'), 'b');
      cell.end('trim[0] align[0]', left('o'), 'a');
      cell.gone('b');
      cell.lose(cell.number, 0);
    }
    cell.end('index', failed(), 'a');
    cell.decide();
    assert.equal(cell.restored().phasesOf('cleanup'), 'waiting');
    cell.end(isRebuild ? 'trim[1]' : 'trim[0] trim[1]', left('o'), 'a');
    cell.decide();
    assert.equal(cell.restored().ready, 'cleanup');
  }
});

test('a group waits for all its rows, and is skipped only for one of them', () => {
  const groups = { by: ['s'], ofRows: [0, 1, 0, 1] };
  const cell = new Rows([stage('trim', [], 4), stage('merge', [0], 2, { groups })]);
  cell.end('trim[0]');
  cell.end('trim[1]', failed());
  assert.equal(cell.restored().phasesOf('merge'), 'waiting waiting');
  cell.end('trim[2] trim[3]');
  assert.equal(cell.phasesOf('merge'), 'ready skipped');
});

test('only a condition that reads `needs` waits for the whole stage', () => {
  const early = new Rows(withCondition('item.id != 2'));
  early.decide();
  early.end('trim[1]');
  assert.equal(early.restored().phasesOf('align'), 'waiting ready skipped');

  const late = new Rows(withCondition("needs.trim.result == 'success'"));
  late.end('trim[0]', failed());
  late.end('trim[1]');
  late.decide();
  assert.equal(late.ready, 'trim[2]');
  late.end('trim[2]');
  late.decide();
  late.end('align[1] align[2]');
  rerun(late);
  late.restored().end('trim[0]');
  late.decide();
  assert.equal(late.phasesOf('align'), 'ready succeeded succeeded');
});

test('a failed dependency that is no stage skips all rows', () => {
  const index = module('index', [], { retry: { attempts: 1 }, ...makes([], 'o') });
  const cell = new Rows([index, stage('trim', [0], 2), stage('align', [1], 2)]);
  cell.end('index', failed());
  assert.deepEqual([cell.phasesOf('align'), cell.run.phase], ['skipped', 'failed']);
});

test('rebuilds a row of a failed stage, and skips its next item if that fails', () => {
  const cell = new Rows([stage('trim', [], 3), stage('align', [0], 3), gather(1)]);
  cell.end('trim[0]', failed());
  cell.end('trim[1]', left('o'), 'b');
  cell.end('trim[2]', left('o'), 'a');
  cell.gone('b');
  cell.lose(cell.number, cell.named('trim[1]').index);
  assert.equal(cell.restored().phasesOf('align'), 'skipped waiting ready');
  cell.end('trim[1]', failed(), 'a');
  assert.equal(cell.restored().phasesOf('align'), 'skipped skipped ready');
});

test('a stage does not end while a failed one rebuilds a row, so the gather sees that failure', () => {
  const late = withCondition("needs.trim.result == 'success'");
  const cell = new Rows([...late, gather(1), stage('check', [0], 3)]);
  cell.end('trim[0]', failed());
  cell.end('trim[1]');
  cell.end('trim[2]', left('o'), 'b');
  cell.decide();
  cell.end('align[2]');
  const { index } = cell.named('align[1]');
  const fence = cell.claim(cell.number, index, cell.sessions['a']!);
  cell.gone('b');
  cell.lose(cell.number, cell.named('trim[2]').index);
  cell.deliver(cell.number, index, fence, left('o'), 'a');
  assert.equal(cell.restored().phasesOf('gather'), 'waiting');
  cell.end('trim[2]', left('o'), 'a');
  assert.equal(cell.phasesOf('gather'), 'skipped');
});

test('a report that ends while a failed stage rebuilds a row still passes the failure on', () => {
  const report = module('report', [0], { condition: compileCondition('always()', {}) });
  const modules = [stage('trim', [], 2), stage('align', [0], 2), report, module('release', [2])];
  for (const merges of [false, true]) {
    const cell = new Rows(modules);
    cell.end('trim[0]', failed());
    cell.end('trim[1]', left('o'), 'b');
    cell.decide();
    const fence = cell.claim(cell.number, 2, cell.sessions['a']!);
    cell.gone('b');
    cell.lose(cell.number, cell.named('trim[1]').index);
    if (merges) reopenRun(cell.state, cell.run, cell.run.spec, new Set(), []);
    cell.restored().deliver(cell.number, 2, fence, succeeded(), 'a');
    assert.equal(cell.phasesOf('release'), 'skipped');
  }
});

test('a merge keeps the failure of a stage that is rebuilding a row', () => {
  const slow = module('slow', []);
  const both = module('gather', [1, 3]);
  const modules = [
    stage('trim', [], 2),
    stage('align', [0], 2),
    stage('check', [0], 2),
    slow,
    both,
  ];
  const cell = new Rows(modules);
  cell.end('trim[0]', failed());
  cell.end('trim[1]', left('o'), 'b');
  cell.end('align[1]');
  cell.gone('b');
  cell.lose(cell.number, cell.named('trim[1]').index);
  reopenRun(cell.state, cell.run, cell.run.spec, new Set(), []);
  cell.end('slow', succeeded(), 'a');
  assert.equal(cell.phasesOf('gather'), 'skipped');
});

test('does not rebuild a row whose own input has since failed', () => {
  const cell = new Rows(pipeline);
  cell.end('trim[0] align[0]', left('o'), 'b');
  cell.gone('b');
  cell.lose(cell.number, cell.named('trim[0]').index);
  cell.end('trim[0]', failed(), 'a');
  cell.lose(cell.number, cell.named('align[0]').index);
  assert.equal(cell.restored().ready, 'trim[1]');
  assert.equal(cell.phasesOf('count'), 'skipped waiting');
});

test('`--failed` does not take the effects of healthy rows for ones that it would repeat', () => {
  const silent = stage('check', [], 2, makes([]));
  const modules = [
    silent,
    stage('build', [0], 2, makes([])),
    stage('deploy', [1], 2, { effectful: true, ...makes([]) }),
  ];
  const cell = new Rows(modules);
  const { spec: whole } = cell.run;
  cell.end('check[0]', failed());
  cell.end('check[1] build[1] deploy[1]', succeeded());
  const repeated = runToCompletion((slice) =>
    successesBehindFailures(cell.run, whole, 'all', slice),
  );
  assert.equal(repeated.size, 0);
  rerun(cell);
  assert.equal(cell.phasesOf('deploy'), 'waiting succeeded');
  assert.equal(cell.run.spec.resumes, undefined);
});

test('random runs and their reruns end, and restore to the same counts and hashes [both]', () => {
  const derived = ({ state, run }: Rows): unknown[] =>
    run.modules.map((one) => [one.waitingOn, run.summary || inputsHashOfModule(state, one)]);
  for (let seed = 0; seed < byTier(15, 1000); seed++) {
    const random = new Prng(`rows/${seed}`);
    const cell = new Rows(withRows(random, spec([module('first', [], makes([], 'o'))])).modules);
    for (let reruns = 0; reruns < 2;) {
      cell.decide();
      const ready = cell.run.modules.filter(({ phase }) => phase === 'ready');
      if (ready.length === 0) {
        assert.ok(cell.run.summary || cell.run.unconfirmed.size > 0, `seed ${seed} is stuck`);
        reruns += cell.run.summary && rerun(cell) ? 1 : 2;
        continue;
      }
      const outcome = random.chance(0.2)
        ? failed()
        : { ...left('o'), values: { n: random.int(0, 9) } };
      const next = random.pick(ready);
      const fence = cell.claim(cell.number, next.index, cell.sessions['a']!);
      // The claim may have found a cached result instead.
      if (next.phase === 'claimed') cell.deliver(cell.number, next.index, fence, outcome, 'ab');
      cell.now += 10_000;
      // A node drops a file.
      const { index, generation } = random.pick(cell.run.modules);
      if (random.chance(0.3) && cell.module(cell.number, index).phase === 'succeeded') {
        Object.assign(editModule(cell.state, cell.module(cell.number, index)), { holders: [] });
        cell.apply({
          type: 'invalidate',
          items: [{ run: cell.number, module: index, generation }],
        });
      }
      const before = derived(cell);
      assert.deepEqual(derived(cell.restored()), before, `seed ${seed}`);
    }
  }
});

/** Runs four stages, one with a group of all rows, and counts the reads of module records for each row. */
function readsPerRow(count: number, isIndependent: boolean): number {
  const groups = { by: ['s'], ofRows: Array.from({ length: count }, () => 0) };
  const modules = [
    stage('trim', [], count, { cache: true }),
    stage('align', [0], count, { cache: true }),
    stage('merge', [1], 1, { groups, cache: true }),
    stage('scale', [1, 2], count, { cache: true }),
    gather(3),
  ].map(({ independentRows, ...rest }) => ({
    ...rest,
    ...(isIndependent && independentRows && { independentRows }),
  }));
  const cell = new Rows(modules);
  const { run } = cell;
  const records = run.modules;
  let reads = 0;
  const get = (target: readonly ModuleRecord[], key: string | symbol): unknown => {
    reads++;
    return Reflect.get(target, key);
  };
  Object.assign(run, { modules: new Proxy(records, { get }) });
  // The list of records grows as the stages expand.
  for (const template of [0, 1, 2, 3, 4]) {
    const { first = template, count: items = 1 } = run.expansions.get(template) ?? {};
    for (const record of records.slice(first, first + items)) {
      const fence = cell.claim(run.number, record.index, cell.sessions['a']!);
      const { inputsHash } = assignItemOf(cell.state, record, fence);
      const outcome = template === 4 ? succeeded() : left('o');
      cell.deliver(run.number, record.index, fence, outcome, 'ab', { inputsHash });
    }
  }
  assert.equal(run.phase, 'succeeded');
  return reads / count;
}

test('the work for each row does not grow with the table or its groups [both]', (t) => {
  const [small, large] = byTier([30, 300], [1000, 10_000]);
  for (const isIndependent of [false, true]) {
    const [few, many] = [readsPerRow(small, isIndependent), readsPerRow(large, isIndependent)];
    t.diagnostic(`independent rows ${isIndependent}: ${few} and ${many} reads for each row`);
    assert.ok(many < 1.1 * few, `${few} reads for each row grew to ${many}`);
  }
});

test('a publisher examines a skipped group once, however many rows follow it', () => {
  const count = 100;
  const groups = { by: ['s'], ofRows: Array.from({ length: count }, () => 0) };
  const publisher = module('publish', [2], {
    ...makes([takes(2)]),
    action: { type: 'run', command: 'false' },
    requires: { ...gather(2).requires, tools: { [shareTool('lab')]: '*' } },
    policy: { limits: [{ key: 'out', max: 1 }] },
    condition: compileCondition('always()', {}),
    publishes: { name: 'lab', path: 'out', others: [] },
  });
  const model = stage('model', [0], 1, { groups });
  const cell = new Rows([stage('trim', [], count), model, stage('apply', [1], count), publisher]);
  for (let at = 0; at < count; at++) cell.end(`trim[${at}]`, at === 0 ? failed() : left('o'));
  const record = cell.named('publish');
  let reads = 0;
  const get = (target: readonly ModuleRecord[], key: string | symbol): unknown => {
    reads++;
    return Reflect.get(target, key);
  };
  Object.assign(cell.run, { modules: new Proxy(cell.run.modules, { get }) });
  assert.match(withMissingRows(record, coded('')).note, /and 97 more$/);
  assert.ok(reads < 10 * count, `${reads} reads`);
});
