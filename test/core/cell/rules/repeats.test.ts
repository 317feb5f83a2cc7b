/** A module that is named to run again executes, and its old cached result never comes back. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { CONTEXT_BITS } from '../../../../src/core/cell/cache/context-bits.ts';
import { checkpointFor } from '../../../../src/core/cell/rules/executions/checkpoints.ts';
import { stateHash } from '../../../../src/core/cell/snapshot/snapshot.ts';
import type {
  FilesRef,
  ModuleSpec,
  Outcome,
  RunSpec,
} from '../../../../src/core/cell/spec/types.ts';
import { moduleName } from '../../../../src/core/cell/state/accessors.ts';
import { FAILURE, SUCCESS } from '../../../../src/core/cell/state/conditions.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { compileRun } from '../../../../src/pipeline/library.ts';
import { evaluateCondition } from '../../../../src/pipeline/expressions/condition.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { dryRun } from '../../../../src/runtime/client/views/dry-run.ts';
import { failed, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { cids, list, over, valueOf } from '../support/foreach-cells.ts';
import { copyOf, goOn, handOver, isWhole, successor } from '../support/halves.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { chain, Files, left, makes, takes } from '../support/files-cells.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { OlderCell } from '../../../upgrade/state/older-cell.ts';

function newCell(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  cell.open('a');
  return cell;
}

function submit(
  cell: TestCell,
  modules: readonly ModuleSpec[],
  more: Partial<RunSpec> = {},
): number {
  cell.now += 1000;
  const requestKey = `${cell.state.cellId} ${cell.index}`;
  const reply = cell.apply({ type: 'submit', requestKey, spec: { ...spec(modules), ...more } });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

function rerun(cell: TestCell, run: number, ...modules: number[]): number {
  cell.now += 1000;
  const reply = cell.apply({
    type: 'rerun',
    requestKey: `k${cell.index}`,
    run,
    failedOnly: true,
    modules,
  });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

const lastSession = ({ state }: TestCell): number => [...state.sessions.keys()].at(-1)!;
const lastRun = ({ state }: TestCell): number => [...state.runs.keys()].at(-1)!;

/** Claims every module that becomes ready, and returns the names of those that executed. */
function finish(
  cell: TestCell,
  run: number,
  outcomes: Record<string, Outcome> = {},
  session = lastSession(cell),
): string[] {
  const executed: string[] = [];
  for (;;) {
    const next = cell.state.runs.get(run)!.modules.find(({ phase }) => phase === 'ready');
    if (next === undefined) break;
    const [fence, name] = [cell.claim(run, next.index, session), moduleName(next)];
    assert.notEqual(next.phase, 'ready');
    if (fence === 0) continue;
    executed.push(name);
    cell.result(run, next.index, fence, outcomes[name] ?? succeeded({ v: name }));
  }
  isWhole(cell);
  return executed;
}

const action = { type: 'bundle', bundle: 'f'.repeat(64), export: 'f', sourceName: 'f.ts' } as const;
const work = [module('w', [], { cache: true, action })];
const cached = (name: string, needs: number[] = []): ModuleSpec =>
  module(name, needs, { cache: true, env: { name } });

/** Runs `work`, which returns `value` if it executes. Returns the value that the run ends with. */
function answer(
  cell: TestCell,
  value: string,
  { unread = 0, session = lastSession(cell), noCache = false } = {},
): unknown {
  const run = submit(cell, work, noCache ? { noCache } : {});
  finish(cell, run, { w: { ...succeeded({ value }), unread } }, session);
  return cell.module(run, 0).outcome?.values['value'];
}

test('a rerun of a specific item bypasses its cached result', () => {
  const cell = newCell();
  const before = submit(cell, [module('m', [], { cache: true, ...over(list('a', 'b')) })]);
  finish(cell, before);
  assert.deepEqual(finish(cell, rerun(cell, before, 2)), ['m[1]']);
});

test('replacing a cached result invalidates it on other platforms, even after the replacing run is removed', () => {
  const cell = newCell();
  const session = lastSession(cell);
  answer(cell, 'old');
  cell.open('b', { capabilities: { arch: 'arm64' } });
  assert.equal(answer(cell, 'new', { noCache: true }), 'new');
  const removed = copyOf(cell);
  assert.equal(answer(cell, 'fresh'), 'new');
  assert.equal(answer(cell, 'fresh', { session }), 'fresh');
  removed.apply({ type: 'retire', runs: [[...removed.state.runs.keys()].at(-1)!] });
  assert.equal(answer(removed, 'fresh', { session }), 'fresh');
});

test('a refreshed cache entry survives a merge in either direction', () => {
  for (const replacing of [0, 1])
    for (const unread of [0, CONTEXT_BITS.names]) {
      const target = newCell();
      answer(target, 'old', { unread });
      const sides = [target, copyOf(target)];
      goOn(sides[1]!, ['a']);
      sides[1]!.open('b');
      answer(sides[replacing]!, 'new', { noCache: true });
      sides[1 - replacing]!.now += 5000;
      assert.equal(answer(sides[1 - replacing]!, 'fresh'), 'old');
      handOver(sides[1]!.state, target);
      assert.equal(answer(target, 'fresh'), 'new');
    }
});

/** Replaces the result of `work`, and removes the run that did so. */
function replaceAndRemove(cell: TestCell): void {
  answer(cell, 'new', { noCache: true });
  cell.apply({ type: 'retire', runs: [lastRun(cell)] });
  cell.state = copyOf(cell).state;
}

test('a replaced cached result stays invalid after a merge, even if the replacing run was removed', () => {
  for (const replacing of [0, 1]) {
    const target = newCell();
    answer(target, 'old');
    const sides = [target, copyOf(target)];
    goOn(sides[1]!, ['a']);
    sides[1]!.open('b');
    replaceAndRemove(sides[replacing]!);
    assert.equal(answer(sides[1 - replacing]!, 'fresh'), 'old');
    handOver(sides[1]!.state, target);
    assert.equal(answer(target, 'fresh'), 'fresh');
    assert.equal(answer(target, 'later'), 'fresh');
  }
});

test('a merge keeps the later cache invalidation, even after both no-cache runs are removed', () => {
  for (const later of [0, 1]) {
    const target = newCell();
    const sides = [target, copyOf(target)];
    goOn(sides[1]!, ['a']);
    sides[1]!.open('b');
    sides[later]!.now += 5000;
    for (const side of sides) replaceAndRemove(side);
    answer(sides[1 - later]!, 'old');
    handOver(sides[1]!.state, target);
    assert.equal(answer(target, 'fresh'), 'fresh');
  }
});

test('the result of an execution that predates a --no-cache run is not cached, even after that run is removed', () => {
  const cell = newCell();
  const slow = submit(cell, work);
  const fence = cell.claim(slow, 0, lastSession(cell));
  replaceAndRemove(cell);
  cell.result(slow, 0, fence, succeeded({ value: 'old' }));
  assert.equal(answer(cell, 'fresh'), 'fresh');
});

test('an older execution does not overwrite a refreshed cache entry', () => {
  const cell = newCell();
  const slow = submit(cell, work);
  const fence = cell.claim(slow, 0, lastSession(cell));
  answer(cell, 'new', { noCache: true });
  cell.result(slow, 0, fence, succeeded({ value: 'old' }));
  assert.equal(answer(cell, 'fresh'), 'new');
});

test('an older execution whose start is recorded late does not overwrite a refreshed cache entry', () => {
  const cell = newCell();
  const run = submit(cell, work);
  const claims = [{ run, module: 0, session: lastSession(cell) }];
  cell.apply({ type: 'claimBatch', claims, ahead: true });
  const { fence, phase } = cell.module(run, 0);
  assert.equal(phase, 'claimed');
  answer(cell, 'new', { noCache: true });
  cell.apply({ type: 'start', starts: [{ run, module: 0, fence, agoMs: 0 }] });
  cell.result(run, 0, fence, succeeded({ value: 'old' }));
  assert.equal(answer(cell, 'fresh'), 'new');
});

for (const ahead of [false, true])
  for (const next of ['waits', 'is claimed again', 'reconnects'])
    test(`an older ${ahead ? 'queued claim' : 'execution'} that is presumed lost does not overwrite a refreshed cache entry if its module ${next}`, () => {
      const cell = newCell();
      const run = submit(cell, work);
      const claims = [{ run, module: 0, session: lastSession(cell) }];
      cell.apply({ type: 'claimBatch', claims, ...(ahead && { ahead }) });
      const claim = { run, module: 0, fence: cell.module(run, 0).fence };
      answer(cell, 'new', { noCache: true });
      cell.now += 1000;
      cell.apply({ type: 'release', reason: 'lost', claims: [claim] });
      if (next === 'reconnects') cell.open('a', { running: [claim] });
      // The refreshed entry would satisfy a claim of this platform.
      if (next === 'is claimed again') {
        const other = cell.open('b', { capabilities: { arch: 'arm64' } });
        assert.notEqual(cell.claim(run, 0, other), 0);
      }
      assert.equal(cell.result(run, 0, claim.fence, succeeded({ value: 'old' })), 'accepted');
      const session = cell.state.sessionOfNode.get(nodeId('a'))!;
      assert.equal(answer(cell, 'fresh', { session }), 'new');
    });

test('an earlier no-cache run that finishes last does not restore an outdated result', () => {
  const cell = newCell();
  const slow = submit(cell, work, { noCache: true });
  const fence = cell.claim(slow, 0, lastSession(cell));
  answer(cell, 'new', { noCache: true });
  cell.result(slow, 0, fence, succeeded({ value: 'old' }));
  assert.equal(answer(cell, 'fresh'), 'fresh');
});

test('a --no-cache result from an expired session still invalidates the old cache entry', () => {
  const cell = newCell();
  answer(cell, 'old');
  const other = copyOf(cell);
  goOn(other, ['a']);
  other.open('c');
  const session = cell.open('b');
  const run = submit(cell, work, { noCache: true });
  const fence = cell.claim(run, 0, session);
  cell.apply({ type: 'sessionExpire', session, reason: 'silent' });
  for (const verdict of ['accepted', 'duplicate'])
    assert.equal(cell.result(run, 0, fence, succeeded({ value: 'new' })), verdict);
  assert.equal(answer(other, 'fresh'), 'old');
  handOver(other.state, cell);
  assert.equal(answer(cell, 'fresh'), 'fresh');
  assert.equal(answer(cell, 'later'), 'fresh');
});

test('a module that bypasses the cache runs again if it finishes while its input is being rebuilt', () => {
  const cell = new Files('ab');
  const modules = [chain[0]!, module('w', [0], { cache: true, ...makes([takes(0)]) }), chain[1]!];
  const run = submit(cell, modules, { noCache: true });
  cell.done(run, 0, 'a', left('o'), 'ab');
  const fence = cell.claim(run, 1, cell.open('c'));
  const inputsHash = inputsHashOf(cell.state, run, 1);
  for (const holder of 'ab') cell.gone(holder);
  cell.lose(run, 0);
  cell.result(run, 1, fence, succeeded(), { inputsHash });
  assert.equal(cell.phases(run), 'ready waiting waiting');
});

test('a replaced cached result stays invalid even if a merge discards its replacement', () => {
  for (const replacing of [0, 1]) {
    const target = newCell();
    answer(target, 'old');
    const shared = submit(target, [...work, module('last', [0])]);
    const sides = [target, copyOf(target)];
    goOn(sides[1]!, ['a']);
    sides[1]!.open('b');
    answer(sides[replacing]!, 'new', { noCache: true });
    // The record that succeeded is kept.
    finish(sides[replacing]!, shared, { last: failed() });
    finish(sides[1 - replacing]!, shared);
    assert.equal(answer(sides[1 - replacing]!, 'fresh'), 'old');
    handOver(sides[1]!.state, target);
    assert.equal(answer(target, 'fresh'), 'fresh');
  }
});

test('a resumed run replaces the cached results of all items that finish in the same log entry', () => {
  const cell = newCell();
  const modules = [module('m', [], { cache: true, ...over(list('a', 'b')) })];
  const before = submit(cell, modules);
  finish(cell, before);
  const resumes = { run: cell.state.runs.get(before)!.runId, modules: [] };
  const run = submit(cell, modules, { resumes, repeats: [{ module: 0 }] });
  const items = [1, 2].map((at) => ({
    run,
    module: at,
    generation: 1,
    fence: cell.claim(run, at, lastSession(cell)),
    inputsHash: inputsHashOf(cell.state, run, at),
    outcome: succeeded(),
  }));
  cell.apply({ type: 'results', jitter: 0, items });
  const last = submit(cell, modules);
  finish(cell, last);
  for (const at of [1, 2]) assert.equal(cell.module(last, at).reusedFrom, run);
});

test('a rerun of a failed no-cache run does not reuse the old cached result', () => {
  const cell = newCell();
  answer(cell, 'old');
  const run = submit(cell, work, { noCache: true });
  finish(cell, run, { w: failed() });
  assert.deepEqual(finish(cell, rerun(cell, run)), ['w']);
});

test('rerunning a module without outputs also reruns its cached dependent', () => {
  const cell = newCell();
  const before = submit(cell, [module('sync'), cached('count', [0]), cached('plot', [1])]);
  finish(cell, before, { sync: succeeded() });
  assert.deepEqual(finish(cell, rerun(cell, before, 0), { sync: succeeded() }), ['sync', 'count']);
  const broken = rerun(cell, before, 0);
  finish(cell, broken, { sync: succeeded(), count: failed() });
  assert.equal(finish(cell, rerun(cell, broken))[0], 'count');
});

test('rerunning failed modules does not repeat effectful items when their foreach list grows', () => {
  const cell = newCell();
  const before = submit(cell, [
    module('make', [], { continueOnError: true, ...over(list(1, 2), { failFast: false }) }),
    module('send', [0], { effectful: true, ...over(valueOf(0, 'v')) }),
  ]);
  assert.deepEqual(finish(cell, before, { 'make[0]': failed() }), [
    'make[0]',
    'make[1]',
    'send[0]',
  ]);
  const run = rerun(cell, before);
  assert.deepEqual(finish(cell, run), ['make[0]', 'send[0]']);
  assert.equal(cell.phase(run), 'succeeded');
  for (const named of [1, 4])
    assert.deepEqual(finish(cell, rerun(cell, before, named)), ['make[0]', 'send[0]', 'send[1]']);
});

test('a rerun repeats effectful modules whose failed dependency now succeeds, even after a merge', () => {
  const condition = { text: 'always()', under: SUCCESS | FAILURE, open: false };
  for (const isMerged of [false, true]) {
    const target = newCell();
    const before = submit(target, [
      module('check', [], { continueOnError: true }),
      module('publish', [0], { effectful: true }),
      module('tidy', [0], { effectful: true, condition }),
      module('unlock', [0], { effectful: true, after: [0] }),
    ]);
    const all = finish(target, before, { check: failed() });
    assert.equal(all.length, 4);
    const cell = isMerged ? copyOf(target) : target;
    if (isMerged) goOn(cell, []);
    rerun(cell, before);
    if (isMerged) {
      handOver(cell.state, target);
      for (const to of ['over', 'gone'] as const)
        target.apply({ type: 'rival', cell: successor, to });
    }
    assert.deepEqual(finish(target, lastRun(target)), all);
    assert.equal(target.phase(lastRun(target)), 'succeeded');
  }
});

test('an effectful module that `--resume` refused to repeat is not rerun unless it is named', () => {
  const cell = newCell();
  const modules = [module('build'), module('deploy', [0], { effectful: true })];
  const before = submit(cell, modules);
  finish(cell, before);
  const { runId } = cell.state.runs.get(before)!;
  const resumes = { run: runId, modules: [{ module: 1, earlier: 1, forced: false }] };
  const run = submit(cell, modules, { resumes });
  assert.deepEqual(finish(cell, run, { build: succeeded({ v: 2 }) }), ['build']);
  assert.throws(() => rerun(cell, run), /deploy is effectful and succeeded in run/);
  assert.deepEqual(finish(cell, rerun(cell, run, 1)), ['deploy']);
});

test("a full run does not reuse an item's result from an `--only` run if the item reads its module name", async () => {
  const text = `modules:
  named: { cache: true, foreach: [a, b], run: 'echo $SKEIN_MODULE' }
  indexed: { cache: true, foreach: [a, b], run: 'echo $SKEIN_ITEM_INDEX' }`;
  const pipeline = await loadPipeline({ text, directory: null });
  const cell = newCell();
  cell.open('b', { capabilities: { tools: ownTools } });
  const execute = async (...only: string[]): Promise<string[]> =>
    finish(cell, submit(cell, [], await compileRun(pipeline, {}, { only })));
  await execute('named[1]', 'indexed[1]');
  assert.deepEqual(await execute(), ['named[0]', 'named[1]', 'indexed[0]']);
});

test('a resumed module continues from its checkpoint if its inputs are the same', () => {
  const files: FilesRef = { kind: 'tree', cid: cids[0]!, name: '', size: 1, count: 1 };
  const modules = [
    module('data'),
    module('train', [0], { checkpoint: { folder: 's', everyMs: 1000 } }),
  ];
  for (const isCancelled of [false, true]) {
    const cell = newCell();
    const start = (v: number, more = {}) => {
      const run = submit(cell, modules, more);
      cell.result(run, 0, cell.claim(run, 0, lastSession(cell)), succeeded({ v }));
      return { run, module: 1, fence: cell.claim(run, 1, lastSession(cell)) };
    };
    const claim = start(1);
    cell.apply({
      type: 'checkpoint',
      claim,
      inputsHash: inputsHashOf(cell.state, claim.run, 1),
      files,
    });
    if (isCancelled) cell.apply({ type: 'cancel', run: claim.run, reason: '' });
    else cell.result(claim.run, 1, claim.fence, failed());
    const { runId } = cell.state.runs.get(claim.run)!;
    const resumes = { run: runId, modules: [], checkpoints: [{ module: 1, earlier: 1 }] };
    const found = (v: number) =>
      checkpointFor(cell.state, cell.module(start(v, { resumes }).run, 1));
    assert.deepEqual([found(1), found(2)], [files, null]);
    const unstarted = submit(cell, modules, { resumes });
    cell.apply({ type: 'cancel', run: unstarted, reason: '' });
    const last = start(1, { resumes: { ...resumes, run: cell.state.runs.get(unstarted)!.runId } });
    assert.deepEqual(checkpointFor(cell.state, cell.module(last.run, 1)), files);
    isWhole(cell);
  }
});

test('a dry run uses cached results to predict which modules will run, without changing any state', async () => {
  const compile = async (more: string, rerunNames: string[] = []): Promise<RunSpec> => {
    const text = `modules:
  list: { cache: true, run: list }
  each: { cache: true, needs: [list], foreach: '\${{ needs.list.outputs.all }}', run: each }
${more}`;
    return compileRun(await loadPipeline({ text, directory: null }), {}, { rerun: rerunNames });
  };
  const cell = newCell();
  const first = await compile('  sum: { cache: true, needs: [each], run: old }');
  finish(cell, submit(cell, [], first), { list: succeeded({ all: ['a', 'b'] }) });
  const hash = stateHash(copyOf(cell).state);
  const predict = (run: RunSpec): string => {
    const found = runToCompletion((slice) => dryRun(cell.state, run, evaluateCondition, slice));
    if (found instanceof Error) throw found;
    return found.modules.map((one) => `${one.name}: ${one.action}: ${one.reason}`).join('\n');
  };
  const text = predict(
    await compile(`  sum: { cache: true, needs: [each], run: new }
  plot: { cache: true, needs: [sum], run: plot }
  mail: { needs: [sum], run: mail }
  never: { needs: [list], if: "needs.list.outputs.all == 'x'", run: never }
  boxed: { cache: true, container: localhost/tool, run: tool }`),
  );
  for (const line of [
    /^list: reuse.*\neach \(a\): reuse.*\neach \(b\): reuse/,
    /^sum: run: .*the command or function changed$/m,
    /^plot: unknown: it depends on what sum produces$/m,
    /^mail: run: .*if sum succeeds$/m,
    /^never: skip/m,
    /^boxed: unknown: it depends on its images/m,
  ])
    assert.match(text, line);
  assert.match(predict(await compile('', ['list'])), /^list: run: .*--rerun\neach: unknown/);
  assert.equal(stateHash(copyOf(cell).state), hash);
});

test('replacing the cached result of a module without outputs invalidates its dependents in all runs', () => {
  const cell = newCell();
  const modules = [cached('sync'), module('index', [0]), cached('count', [1]), cached('plot', [2])];
  const run = (some: readonly ModuleSpec[], more: Partial<RunSpec> = {}): string[] =>
    finish(cell, submit(cell, some, more), { sync: succeeded(), index: succeeded() });
  run(modules);
  assert.deepEqual(run(modules), ['index']);
  assert.deepEqual(run(modules.slice(0, 1), { noCache: true }), ['sync']);
  assert.deepEqual(run(modules), ['index', 'count']);
  assert.deepEqual(run(modules), ['index']);
});

test('a slow no-cache run invalidates dependent results that were refreshed in the meantime', () => {
  const modules = [cached('sync'), cached('index', [0]), cached('count', [1])];
  const outcomes = { sync: succeeded(), index: succeeded() };
  for (const named of [1, 2]) {
    const cell = newCell();
    const run = (more: Partial<RunSpec> = {}): string[] =>
      finish(cell, submit(cell, modules, more), outcomes);
    run();
    const slow = submit(cell, modules.slice(0, 1), { noCache: true });
    run({ repeats: [{ module: named }] });
    assert.deepEqual(finish(cell, slow, outcomes), ['sync']);
    assert.deepEqual(run(), ['index', 'count']);
    assert.deepEqual(run(), []);
  }
});

test("a dry run attributes a cache miss to a dependency's replaced result", () => {
  const cell = newCell();
  const modules = [cached('sync'), cached('count', [0])];
  finish(cell, submit(cell, modules), { sync: succeeded() });
  finish(cell, submit(cell, modules.slice(0, 1), { noCache: true }), { sync: succeeded() });
  const found = runToCompletion((slice) => dryRun(cell.state, spec(modules), undefined, slice));
  assert.ok('modules' in found);
  assert.match(found.modules[1]!.reason, /^not cached: .* a dependency without outputs was run/);
});

test('a --no-cache run permanently invalidates a level 5 result, even if its platform has no node online', () => {
  const cell = new OlderCell(5);
  cell.open('a');
  const arm = { capabilities: { arch: 'arm64' } };
  const session = cell.open('b', arm);
  answer(cell, 'old');
  cell.upgrade();
  assert.equal(answer(cell, 'fresh'), 'old');
  cell.apply({ type: 'sessionExpire', session, reason: 'silent' });
  replaceAndRemove(cell);
  cell.open('c', arm);
  assert.equal(answer(cell, 'fresh'), 'fresh');
});
