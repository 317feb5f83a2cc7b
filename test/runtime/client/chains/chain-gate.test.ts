/** `rerun --failed` and `--resume` repeat no effect that has succeeded in another run of the chain. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { waitModule } from '../../../../sim/workload/waits.ts';
import { exactPaths, fileNames } from '../../../../src/core/cell/spec/files/file-names.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { FAILURE } from '../../../../src/core/cell/state/conditions.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { encodeSpec } from '../../../../src/protocol/spec-codec.ts';
import { decide } from '../../../../src/runtime/client/chains/chain-gate.ts';
import { keysOfList } from '../../../../src/runtime/client/chains/run-index.ts';
import { resumingSpec } from '../../../../src/runtime/client/chains/resuming-spec.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { list, over, valueOf } from '../../../core/cell/support/foreach-cells.ts';
import { copyOf, goOn, handOver } from '../../../core/cell/support/halves.ts';
import { Chain, FORMS } from './support/chain.ts';

const effect = (name: string, needs: number[] = []): ModuleSpec =>
  module(name, needs, { effectful: true });
const effects = ['a', 'b', 'c'].map((name) => effect(name));
const send = (...names: string[]): ModuleSpec => {
  const { foreach } = over(list(...names));
  return { ...effect('send'), foreach: { ...foreach!, failFast: false } };
};

for (const form of FORMS) {
  test(`--failed on any run of a chain runs only what is left, in the ${form} form`, () => {
    const chain = Chain.inForm(form);
    const first = chain.ended(chain.submit([send('ada', 'bob', 'cy', 'dee')]), ...items(1, 2, 3));
    const second = chain.failed(first);
    assert.deepEqual(chain.finish(second, ...items(2, 3)), items(1, 2, 3));
    assert.deepEqual(chain.finish(chain.failed(first), ...items(3)), items(2, 3));
    const last = chain.failed(second);
    assert.deepEqual(chain.finish(last), items(3));
    for (const run of [first, second])
      assert.throws(
        () => chain.failed(run),
        RegExp(`RUN_REPAIRED: .* as ${chain.id(last)}, which has succeeded`),
      );
  });

  test(`a resume is refused after a later run has executed an effect, in the ${form} form`, () => {
    const chain = Chain.inForm(form);
    const first = chain.ended(chain.submit(effects), 'b', 'c');
    chain.finish(chain.resume(first, effects, [0]), 'b', 'c');
    const third = chain.ended(chain.resume(first, effects, [0]), 'c');
    const id = chain.id(third);
    assert.throws(() => chain.resume(first, effects, [0]), RegExp(`b has .*--resume ${id}\``));
    assert.throws(() => chain.failed(first), RegExp(`RUN_OUTDATED.*runs rerun ${id} --failed`));
    assert.deepEqual(chain.finish(chain.resume(third, effects, [0, 1])), ['c']);
  });
}

test('the tolerated failures of a successful run are repaired only once', () => {
  const chain = new Chain();
  chain.cell.apply({ type: 'level', level: LEVEL });
  const mail = { ...send('ada', 'bob', 'cy'), effectful: false, continueOnError: true };
  const first = chain.ended(chain.submit([mail]), ...items(1, 2));
  const second = chain.failed(first);
  assert.throws(() => chain.failed(first), /RUN_REPAIRED: .* which has not finished yet/);
  chain.finish(second, ...items(2));
  const last = chain.failed(first);
  assert.deepEqual(chain.finish(last), items(2));
  for (const run of [first, second])
    assert.throws(() => chain.failed(run), RegExp(`RUN_REPAIRED: .* as ${chain.id(last)}, which`));
});

function items(...indexes: number[]): string[] {
  return indexes.map((at) => `send[${at}]`);
}

test('a chain in the old form is respected, even without its middle run', () => {
  const chain = Chain.inForm('old');
  const first = chain.ended(chain.submit(effects), 'a', 'b', 'c');
  const second = chain.ended(chain.failed(first), 'b', 'c');
  const third = chain.ended(chain.failed(second), 'c');
  chain.storesOldForm = false;
  const whole = new Chain(copyOf(chain.cell));
  assert.deepEqual(whole.finish(whole.failed(first)), ['c']);
  chain.cell.apply({ type: 'remove', run: second });
  assert.throws(() => chain.failed(first), RegExp(`runs rerun ${chain.id(third)} --failed`));
});

test('a run in progress blocks the others, but its own request finds it again', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  const second = chain.ended(chain.failed(first), 'c');
  const third = chain.failed(first, 'key');
  assert.throws(() => chain.failed(second), RegExp(`RUN_REPAIRED: .* as ${chain.id(third)}, `));
  assert.throws(
    () => chain.resume(first, effects, [0]),
    RegExp(`RUN_LIVE: run ${chain.id(third)} `),
  );
  assert.equal(chain.failed(first, 'key'), third);
  const resumed = chain.resume(chain.ended(third, 'c'), effects, [0, 1], { requestKey: 'other' });
  assert.equal(chain.resume(third, effects, [0, 1], { requestKey: 'other' }), resumed);
});

test('a repeated request names the run that it continued from, unless it is other work', () => {
  const chain = new Chain();
  const other = chain.ended(chain.submit(effects), 'a');
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  const second = chain.ended(chain.failed(first), 'c');
  const third = chain.ended(chain.failed(first, 'key'), 'c');
  const named = [first, other, third].map((run) => {
    const request = {
      type: 'rerun',
      requestKey: 'key',
      run,
      failedOnly: true,
      modules: [],
    } as const;
    const verdict = runToCompletion((slice) => decide(chain.cell.state, request, undefined, slice));
    return 'run' in verdict && verdict.run;
  });
  assert.deepEqual(named, [second, other, third]);
});

test('a removed run blocks the earlier ones, unless a later one continues it', () => {
  for (const type of ['remove', 'retire'] as const) {
    const chain = new Chain();
    const remove = (run: number): unknown =>
      chain.cell.apply(type === 'remove' ? { type, run } : { type, runs: [run] });
    const first = chain.ended(chain.submit(effects), 'a', 'b', 'c');
    const second = chain.ended(chain.failed(first), 'b', 'c');
    const third = chain.ended(chain.failed(first), 'c');
    remove(second);
    const fourth = chain.failed(first);
    assert.deepEqual(chain.finish(fourth, 'c'), ['c']);
    const id = chain.id(fourth);
    remove(fourth);
    assert.throws(() => chain.failed(first), RegExp(`run ${id} has been removed`));
    assert.throws(() => chain.failed(third), /has been removed.*--module MODULE/);
    const fifth = chain.ended(chain.explicit(third, 2), 'c');
    remove(first);
    assert.deepEqual(chain.finish(chain.failed(fifth)), ['c']);
  }
});

test('the resume of a succeeded run is remembered after it has been removed', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects.slice(0, 1)));
  chain.cell.apply({ type: 'remove', run: chain.ended(chain.resume(first, effects, [0])) });
  assert.throws(() => chain.resume(first, effects, [0]), /has been removed/);
});

test('a resume whose earlier run was removed before it reused an effect cannot be continued', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  const { runId } = chain.cell.state.runs.get(first)!;
  const second = chain.resume(first, effects, [0]);
  chain.cell.apply({ type: 'cancel', run: second, reason: '' });
  chain.cell.apply({ type: 'remove', run: first });
  assert.throws(() => chain.failed(second), /has been removed/);
  assert.throws(() => chain.resume(second, effects, [], { run: runId }), /RUN_NOT_FOUND/);
});

/** Removes a run, and then applies a resume of it that the leader has checked before. */
function resumeLate({ cell }: Chain, run: number, kept: number[]): number {
  const { runId } = cell.state.runs.get(run)!;
  cell.apply({ type: 'remove', run });
  cell.now += 1000;
  const modules = kept.map((at) => ({ module: at, earlier: at, forced: false }));
  const reply = cell.apply({
    type: 'submit',
    requestKey: 'late',
    spec: { ...spec(effects), resumes: { run: runId, modules, repeated: [] } },
  });
  assert.ok(reply.type === 'run');
  return reply.run;
}

test('a resume whose earlier run was removed just before its acceptance cannot be resumed', () => {
  const chain = new Chain();
  const late = resumeLate(chain, chain.ended(chain.submit(effects), 'b', 'c'), [0]);
  chain.cell.apply({ type: 'cancel', run: late, reason: '' });
  assert.throws(() => chain.resume(late, effects, []), /has been removed/);
  assert.ok(chain.finish(chain.resume(late, effects, [], { repeated: [0] })).includes('a'));
});

test('the effects of such a resume are not repeated by another resume of the removed run', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'a', 'b', 'c');
  const sibling = chain.ended(chain.resume(first, effects, []), 'a', 'b', 'c');
  chain.ended(resumeLate(chain, first, []), 'c');
  assert.throws(() => chain.resume(sibling, effects, []), /a has already succeeded/);
});

test('an explicit rerun is never refused, and its failures can be rerun', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  chain.finish(chain.failed(first));
  const whole = chain.explicit(first);
  assert.deepEqual(chain.finish(whole, 'a', 'b'), ['a', 'b', 'c']);
  assert.throws(() => chain.failed(first), /RUN_REPAIRED/);
  assert.deepEqual(chain.finish(chain.failed(whole)), ['a', 'b']);
  assert.deepEqual(chain.finish(chain.explicit(first, 0)), ['a', 'b', 'c']);
});

test('a resume may repeat the modules that it names, and its failures can be rerun', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  chain.finish(chain.failed(first), 'c');
  const resumed = chain.resume(first, effects, [0], { repeated: [1] });
  assert.deepEqual(chain.finish(resumed, 'b'), ['b', 'c']);
  assert.deepEqual(chain.finish(chain.failed(resumed)), ['b']);
});

test('asking again starts nothing while a repair is unfinished or has succeeded', () => {
  const chain = new Chain();
  const modules = [module('a'), module('b')];
  const first = chain.ended(chain.submit(modules), 'a', 'b');
  const refusesBoth = (): void => {
    assert.throws(() => chain.failed(first), /RUN_REPAIRED/);
    assert.throws(() => chain.resume(first, modules, []), /RUN_REPAIRED/);
  };
  const second = chain.failed(first);
  refusesBoth();
  chain.finish(second, 'b');
  const third = chain.failed(first);
  assert.deepEqual(chain.finish(third), ['b']);
  refusesBoth();
  chain.cell.apply({ type: 'remove', run: third });
  refusesBoth();
  chain.finish(chain.resume(first, modules, [], { repeated: [0] }));
  chain.finish(chain.resume(first, [...modules, module('c')], []));
});

test('a resume of some modules leaves the others to be repaired', () => {
  const chain = new Chain();
  const modules = [module('a'), module('b')];
  const first = chain.ended(chain.submit(modules), 'a', 'b');
  chain.finish(chain.resume(first, modules.slice(0, 1), []));
  assert.deepEqual(chain.finish(chain.failed(first)), ['a', 'b']);
});

test('effects that are taken over, or that only handle a failure, block nothing', () => {
  const chain = new Chain();
  const condition = { text: 'failure()', under: FAILURE, open: false };
  const modules = [effect('deploy'), module('test', [0]), { ...effect('alert', [1]), condition }];
  const first = chain.ended(chain.submit(modules), 'test');
  chain.finish(chain.resume(first, modules, [0]), 'test');
  chain.cell.apply({ type: 'remove', run: chain.ended(chain.failed(first), 'test') });
  assert.deepEqual(chain.finish(chain.failed(first), 'test'), ['test', 'alert']);
});

test('a module behind an approval succeeds once, with or without named approvers', () => {
  const by = 'root@a';
  for (const gate of [waitModule('gate', []), waitModule('gate', [], { approvers: [by] })]) {
    const chain = new Chain();
    const modules = [gate, module('deploy', [0]), module('check', [1])];
    const first = chain.submit(modules);
    chain.cell.apply({ type: 'answer', run: first, verb: 'approve', name: 'gate', values: {}, by });
    chain.finish(chain.failed(chain.ended(first, 'deploy')), 'check');
    assert.throws(() => chain.resume(first, modules, [0]), /deploy has already succeeded/);
    assert.deepEqual(chain.finish(chain.failed(first)), ['check']);
    assert.throws(() => chain.failed(first), /RUN_REPAIRED/);
  }
});

test('a run that left out a module or an item does not hide its earlier success', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b');
  const only = chain.ended(chain.resume(first, [effects[1]!], []), 'b');
  assert.throws(
    () => chain.resume(only, effects, []),
    RegExp(`a has .*--resume ${chain.id(first)}`),
  );
  assert.deepEqual(chain.finish(chain.failed(only)), ['b']);

  const all = chain.ended(chain.submit([send('ada', 'bob')]), ...items(1));
  const one = chain.ended(chain.resume(all, [send('bob')], []), ...items(0));
  assert.throws(() => chain.resume(one, [send('ada', 'bob')], []), /send \(ada\) has succeeded/);
  assert.deepEqual(chain.finish(chain.resume(one, [send('bob', 'cy')], [])), items(0, 1));
});

test('a run that was cancelled before it reused an item does not hide its success', () => {
  const chain = new Chain();
  const modules = [send('ada', 'bob')];
  const first = chain.ended(chain.submit(modules), ...items(1));
  const entry = { module: 0, earlier: 0, forced: false, items: [1, 0] };
  const cancelled = chain.resume(first, modules, [entry]);
  chain.cell.apply({ type: 'cancel', run: cancelled, reason: '' });
  assert.throws(() => chain.failed(cancelled), RegExp(`runs rerun ${chain.id(first)} --failed`));
  assert.deepEqual(chain.finish(chain.failed(first)), items(1));
});

test('a cancelled rerun does not hide a success behind a failure', () => {
  const chain = new Chain();
  const lint = module('lint', [], { continueOnError: true });
  const modules = [lint, module('build', [0]), effect('deploy', [1])];
  const first = chain.ended(chain.submit(modules), 'lint');
  const cancelled = chain.failed(first);
  chain.cell.apply({ type: 'cancel', run: cancelled, reason: '' });
  assert.throws(() => chain.failed(cancelled), /deploy has succeeded in run/);
  assert.equal(chain.cell.state.runs.get(chain.failed(first))!.rerunOf, first);
});

const invoices = (prefix: string): string[] =>
  Array.from({ length: 300 }, (_, at) => `${prefix}${String(at).padEnd(60, '-')}`);

test('items are recognised although a finished run has shortened their names', () => {
  for (const names of [invoices(''), invoices('https://billing.example.com/invoices/')]) {
    const chain = new Chain();
    const first = chain.ended(chain.submit([send(...names)]), ...items(7, 8));
    const only = chain.ended(chain.resume(first, [send(names[7]!)], []));
    const entry = { module: 0, earlier: 0, forced: false };
    const kept = [{ ...entry, items: names.map((_, at) => Number(at === 7)) }];
    assert.throws(() => chain.resume(only, [send(...names)], kept), /does not have that result/);
    assert.throws(() => chain.failed(first), /--module 'send\[7\]'/);
    const rest = chain.resume(only, [send(names[7]!, names[8]!)], [{ ...entry, items: [1, 0] }]);
    assert.deepEqual(chain.finish(rest), items(1));
  }
});

test('a file has the same key in a long list and on its own', () => {
  const paths = Array.from({ length: 1000 }, (_, at) => `in/${'x'.repeat(at % 80)}  ${at >> 1}`);
  const keys = (names: string): readonly (string | undefined)[] => {
    const reader = module('send', [], over({ type: 'param', param: 'files', names }));
    return runToCompletion((slice) => keysOfList(reader, slice))!;
  };
  const long = keys(fileNames(paths));
  assert.notEqual(long[0], long[2]);
  for (const namesOf of [fileNames, exactPaths])
    assert.deepEqual(
      paths.map((path) => keys(namesOf([path]))[0]),
      long,
    );
});

const computed = [
  module('list'),
  { ...effect('send', [0]), foreach: { ...over(valueOf(0)).foreach!, failFast: false } },
];

test('an item that has left a computed list is not repeated when the list is computed again', () => {
  const chain = new Chain();
  chain.values = { list: ['x', 'y'] };
  const first = chain.ended(chain.submit(computed), ...items(1));
  chain.values = { list: ['y'] };
  const second = chain.ended(chain.resume(first, computed, [1], { repeated: [0] }), ...items(0));
  assert.throws(() => chain.resume(second, computed, [1], { repeated: [0] }), /send \(x\) has/);
  assert.deepEqual(chain.finish(chain.resume(second, computed, [0])), items(0));
});

test('a computed list may grow until its names are shortened', () => {
  const chain = new Chain();
  const names = invoices('https://billing.example.com/invoices/');
  let run = 0;
  for (const count of [2, 299, 300]) {
    chain.values = { list: names.slice(0, count) };
    run = run === 0 ? chain.submit(computed) : chain.resume(run, computed, [1], { repeated: [0] });
    if (count === 300) assert.deepEqual(chain.finish(run), ['list', ...items(299)]);
    else chain.finish(run);
  }
});

test('--failed does not repeat a success that follows a failure', () => {
  for (const effectful of [false, true]) {
    const chain = new Chain();
    const lint = module('lint', [], { continueOnError: true });
    const modules = [waitModule('gate', []), lint, module('deploy', [0, 1], { effectful })];
    const first = chain.submit(modules);
    const by = 'root@a';
    chain.cell.apply({ type: 'answer', run: first, verb: 'approve', name: 'gate', values: {}, by });
    const second = chain.ended(chain.failed(chain.ended(first, 'lint', 'deploy')), 'lint');
    const advice = RegExp(`--resume ${chain.id(second)} --reuse deploy`);
    assert.throws(() => chain.failed(first), /RUN_REPAIRED/);
    assert.throws(() => chain.failed(second), advice);
    if (!effectful) assert.throws(() => chain.resume(second, modules, [0, 2]), advice);
    const reused = chain.resume(second, modules, [0, { module: 2, earlier: 2, forced: true }]);
    assert.deepEqual(chain.finish(reused), ['lint']);
  }
});

test('the advice after a refused resume keeps the modules in --reuse', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  const resume = () => chain.resume(first, effects, [{ module: 0, earlier: 0, forced: true }]);
  const second = resume();
  const advice = `--resume ${chain.id(second)} --reuse a\``;
  assert.throws(resume, RegExp(`RUN_LIVE.*${advice}`));
  chain.finish(second, 'c');
  assert.throws(resume, RegExp(`RUN_OUTDATED.*${advice}`));
});

test('when no run has all results, the refusals name commands that work', () => {
  const chain = new Chain();
  const modules = [effect('a'), effect('b'), module('c', [0, 1])];
  const first = chain.ended(chain.submit(modules), 'b');
  const only = chain.ended(chain.resume(first, [modules[1]!], []));
  const b = { module: 1, earlier: 0, forced: false };
  const ends = (run: number, option: string): RegExp =>
    RegExp(`RUN_OUTDATED[^\`]*\`[^\`]* ${chain.id(run)} ${option}\`$`);
  assert.throws(() => chain.resume(first, modules, [0]), ends(first, '--rerun b'));
  assert.throws(() => chain.resume(only, modules, [b]), ends(only, '--rerun a'));
  assert.throws(() => chain.failed(first), ends(first, "--module 'b'"));
  assert.deepEqual(chain.finish(chain.resume(first, modules, [0], { repeated: [1] })), ['b', 'c']);
});

test('--failed points to a resume of a partial run that has all results', () => {
  const chain = new Chain();
  const modules = [effect('a'), module('b', [0])];
  const first = chain.ended(chain.submit(modules), 'a');
  const only = chain.ended(chain.resume(first, [modules[0]!], []));
  assert.throws(() => chain.failed(first), RegExp(`RUN_OUTDATED.*--resume ${chain.id(only)}\``));
  assert.deepEqual(chain.finish(chain.resume(only, modules, [0])), ['b']);
});

test('a resume is not refused for effects that it reuses, and is told all the others', () => {
  const chain = new Chain();
  const modules = [effect('deploy'), module('test', [0])];
  const first = chain.ended(chain.submit(modules), 'test');
  chain.cell.apply({ type: 'remove', run: chain.ended(chain.failed(first), 'test') });
  assert.deepEqual(chain.finish(chain.resume(first, modules, [0])), ['test']);

  const other = chain.ended(chain.submit(effects), 'b', 'c');
  chain.cell.apply({ type: 'remove', run: chain.ended(chain.failed(other), 'b') });
  const advice = RegExp(`--resume ${chain.id(other)} --rerun b --rerun c\``);
  for (const repeated of [[], [1]])
    assert.throws(() => chain.resume(other, effects, [0], { repeated }), advice);
  const repeats = chain.resume(other, effects, [0], { repeated: [1, 2] });
  assert.deepEqual(chain.finish(repeats), ['b', 'c']);
});

test('a rerun of a run without failures counts as explicit in the old form', () => {
  const chain = Chain.inForm('old');
  const first = chain.ended(chain.submit(effects));
  chain.finish(chain.explicit(first));
  assert.deepEqual(chain.finish(chain.failed(chain.ended(chain.explicit(first), 'b'))), ['b']);
});

test('a spec cannot resume `latest`, which would be the new run itself', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b');
  assert.throws(() => chain.resume(first, effects, [0], { run: 'latest' }), /must be a run ID/);
});

test('items of a computed list are not confused if their names are cut', () => {
  const url = `https://billing.example.com/${'invoices/'.repeat(10)}`;
  // The values of a gathered list are not compared, so its items are known only by name.
  for (const source of [module('list'), module('list', [], over(list(1)))]) {
    const modules = [source, computed[1]!];
    const chain = new Chain();
    const isGathered = source.foreach !== undefined;
    chain.values = { list: isGathered ? `${url}x` : [`${url}x`, `${url}y`] };
    const first = chain.ended(chain.submit(modules), ...items(1));
    chain.values = { list: isGathered ? `${url}y` : [`${url}y`] };
    const second = chain.ended(chain.resume(first, modules, [1], { repeated: [0] }), ...items(0));
    assert.throws(() => chain.resume(second, modules, [], { repeated: [0] }), /not have that/);
  }
});

test('a run that never expanded a list neither hides nor adds an item', () => {
  const chain = new Chain();
  const after = (...names: string[]): ModuleSpec[] => [
    module('prep'),
    { ...send(...names), needs: [0] },
  ];
  const entry = { module: 1, earlier: 1, forced: false, items: [0] };
  const first = chain.ended(chain.submit(after('a', 'b')), ...items(1));
  const second = chain.ended(chain.resume(first, after('b'), [entry], { repeated: [0] }), 'prep');
  const third = chain.ended(chain.resume(second, after('b'), []), 'prep');
  assert.throws(() => chain.resume(third, after('a', 'b'), []), /send \(a\) has succeeded/);
  assert.deepEqual(chain.finish(chain.resume(third, after('b'), [])), ['prep', ...items(0)]);
});

test('a resume on another side of a partition is advised to use `--rerun`', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'c');
  const other = apart(chain);
  assert.throws(() => other.resume(first, effects, [0, 1]), /--rerun c`$/);
});

test('a resume without `repeated` repeats a module by leaving out its entry', () => {
  const chain = Chain.inForm('old');
  const first = chain.ended(chain.submit(effects), 'c');
  chain.finish(chain.resume(first, effects, [1]), 'c');
  const third = chain.resume(first, effects, [1]);
  assert.deepEqual(chain.finish(third, 'a'), ['a', 'c']);
  assert.throws(() => chain.resume(first, effects, [0, 1]), /c has already succeeded/);
  assert.deepEqual(chain.finish(chain.failed(third)), ['a']);
});

test('a rerun that has discarded a success counts as explicit in the old form', () => {
  const chain = Chain.inForm('old');
  const first = chain.ended(chain.submit(effects), 'b');
  chain.finish(chain.explicit(first));
  assert.deepEqual(chain.finish(chain.failed(chain.ended(chain.explicit(first), 'a'))), ['a']);
});

test('--failed repeats an effect that follows a failed item only if its run is named', () => {
  const chain = new Chain();
  const lint = { ...send('p', 'q'), name: 'lint', effectful: false, continueOnError: true };
  const first = chain.ended(chain.submit([lint, effect('deploy', [0])]), 'lint[0]', 'deploy');
  const second = chain.ended(chain.failed(first), 'lint[0]');
  assert.throws(() => chain.failed(first), /RUN_REPAIRED/);
  assert.deepEqual(chain.finish(chain.failed(second), 'lint[0]'), ['lint[0]', 'deploy']);
});

test('--failed is accepted if an effect can be compared, or its approval is needed again', () => {
  const chain = new Chain();
  const lint = module('lint', [], { continueOnError: true });
  const compared = chain.submit([lint, module('build', [0]), effect('deploy', [1])]);
  assert.deepEqual(chain.finish(chain.failed(chain.ended(compared, 'lint'))), ['lint', 'build']);

  const modules = [lint, waitModule('gate', [0]), module('deploy', [1])];
  const first = chain.ended(chain.submit(modules), 'lint');
  chain.approve(first);
  chain.finish(first);
  for (const again of [() => chain.failed(first), () => chain.resume(first, modules, [1, 2])]) {
    const run = again();
    assert.deepEqual(chain.finish(run), ['lint']);
    chain.cell.apply({ type: 'cancel', run, reason: '' });
  }
});

test('an unchanged approved pipeline can be resumed, although its images are not known yet', () => {
  const container = { image: 'app', options: [], volumes: [] };
  const inContainer = { container, action: { type: 'run', command: 'true' } } as const;
  const chain = new Chain();
  const modules = [
    module('build', [], inContainer),
    waitModule('gate', [0]),
    module('stage', [1], inContainer),
    module('check', [2]),
    module('verify', [3]),
  ];
  const first = chain.submit(modules);
  chain.finish(first);
  chain.approve(first);
  chain.finish(first, 'verify');
  assert.doesNotThrow(() => chain.resume(first, modules, [0, 1, 2, 3]));
});

test('a run in progress is refused by the check itself, because it may end before the request is applied', () => {
  const chain = new Chain();
  const modules = [effect('deploy', [])];
  const run = chain.submit(modules);
  const request = { type: 'rerun', requestKey: 'k', run, failedOnly: true, modules: [] } as const;
  const verdict = runToCompletion((slice) => decide(chain.cell.state, request, undefined, slice));
  assert.ok(verdict.type === 'error' && verdict.code === 'RUN_LIVE');
  assert.throws(() => chain.resume(run, modules, []), /RUN_LIVE/);
});

/** Returns a copy of a cell that has taken over on another side of a partition. */
function apart({ cell }: Chain): Chain {
  const other = copyOf(cell);
  goOn(other, ['a'], { yields: true });
  other.open('b');
  return new Chain(other);
}

function merge(source: Chain, target: Chain): void {
  handOver(source.cell.state, target.cell);
  target.cell.state.lineage.divergedCells.clear();
}

test('only one side of a partition continues a finished run, and the merged cell knows it', () => {
  const chain = new Chain();
  const harmless = chain.ended(chain.submit([module('a')]), 'a');
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  const other = apart(chain);
  assert.throws(() => other.failed(first), /other side of a partition/);
  assert.throws(() => other.resume(first, effects, [0]), /other side of a partition/);
  other.finish(other.failed(harmless));
  other.finish(other.failed(other.ended(other.submit(effects), 'a')));
  chain.finish(chain.failed(first), 'c');
  merge(chain, other);
  assert.deepEqual(other.finish(other.failed(first)), ['c']);
});

test("the command that a refusal advises keeps the user's --rerun", () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'b', 'c');
  const resume = (one: Chain) => () => one.resume(first, effects, [], { repeated: [0] });
  assert.throws(resume(apart(chain)), /--rerun a` there/);
  const second = chain.failed(first);
  const advice = RegExp(`--resume ${chain.id(second)} --rerun a\``);
  assert.throws(resume(chain), advice);
  chain.finish(second, 'c');
  assert.throws(resume(chain), advice);
});

test('after a merge, neither branch of a chain repeats the successes of the other', () => {
  const chain = new Chain();
  const first = chain.ended(chain.submit(effects), 'a', 'b', 'c');
  const other = apart(chain);
  other.cell.state.lineage.divergedCells.clear();
  const own = chain.ended(chain.failed(first), 'b', 'c');
  other.cell.now += 10_000;
  other.finish(other.failed(first), 'a', 'c');
  merge(other, chain);
  const imported = [...chain.cell.state.runs.keys()].at(-1)!;
  for (const run of [first, own]) assert.throws(() => chain.failed(run), /b has already succeeded/);
  assert.throws(() => chain.failed(imported), /a has already succeeded.*--module 'a'/);
});

test('a submitted spec is decoded only if it resumes a run', () => {
  const chain = new Chain();
  const run = chain.cell.state.runs.get(chain.submit(effects))!.runId;
  const found = (given: RunSpec): RunSpec | undefined =>
    runToCompletion((slice) => resumingSpec(encodeSpec(given), slice));
  for (const id of [run, run.split('-')[0]!, run.slice(0, 1), 'latest'])
    assert.equal(found({ ...spec(effects), resumes: { run: id, modules: [] } })?.resumes?.run, id);
  assert.equal(found({ ...spec(effects), keepFailed: true }), undefined);
  assert.equal(found({ ...spec(effects), env: { RUN: run } }), undefined);
  assert.equal(found(spec(effects)), undefined);
});
