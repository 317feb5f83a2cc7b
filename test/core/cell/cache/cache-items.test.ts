/** From level 5 on, a cache key covers what one item can observe, and nothing else. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { reusable } from '../../../../src/core/cell/lookups/lookups.ts';
import {
  unhashedModuleFields,
  unhashedRunFields,
  visibleParams,
} from '../../../../src/core/cell/cache/scope.ts';
import type { Json, ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { specOf } from '../../../../src/core/cell/state/accessors.ts';
import { itemSource, valuesOfNeed } from '../../../../src/core/cell/state/foreach.ts';
import { valuesForItem } from '../../../../src/runtime/leader/claims/item-values.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { explainCache } from '../../../../src/core/plan/explain/cache.ts';
import { moduleTemplate } from '../../../../src/records/module.ts';
import { runRest } from '../../../../src/records/run.ts';
import type { StructShape, UnionShape } from '../../../../src/records/shape.ts';
import { byTier } from '../../../support/tiers.ts';
import { module, spec, type ModuleSketch } from '../support/cells.ts';
import { cids, list, over, valueOf } from '../support/foreach-cells.ts';
import { Bed, cached, command, hints, tree } from '../support/cache-bed.ts';
import { forgetResult } from '../../../../src/core/cell/rules/reuse/cache.ts';
import { OlderCell } from '../../../upgrade/state/older-cell.ts';

test('every module and run field is either part of the cache key or explicitly excluded', () => {
  // A new field is hashed by default. Add it here after deciding that it can affect a result.
  const hashed =
    'action env files checkpoint caches secrets container serviceContainers sandbox temporaryHome fixedPath failedFiles variableSecrets strictCache invocation packages rows publishes'.split(
      ' ',
    );
  assert.deepEqual(
    Object.keys(moduleTemplate.fields).toSorted(),
    [...hashed, ...unhashedModuleFields].toSorted(),
  );
  assert.deepEqual(Object.keys(runRest.fields).toSorted(), unhashedRunFields.toSorted());
});

test('changing a field in the cache key causes a cache miss, and the explanation names the field', () => {
  const output = { name: 'o', pattern: 'o' };
  const files = { o: { kind: 'file', cid: cids[0]!, name: 'o', size: 1, count: 1 } } as const;
  const base = { files: { inputs: [], outputs: [output] } };
  const table: readonly (readonly [ModuleSketch, Partial<RunSpec>, string])[] = [
    [command('other'), {}, 'the command or function changed'],
    [{ env: { SKEIN_EXPR_1: '1' } }, {}, 'the command or function changed'],
    [{ env: { A: '1' } }, {}, 'environment variable A was added'],
    [{}, { env: { A: '1' } }, 'environment variable A was added'],
    [{}, { params: { a: 1 } }, 'parameter a was added'],
    [{ files: { inputs: [], outputs: [{ ...output, pattern: '*' }] } }, {}, '`outputs` changed'],
    [{ checkpoint: { folder: 'state', everyMs: 1000 } }, {}, '`checkpoint` was added'],
  ];
  for (const [sketch, more, change] of table) {
    const bed = new Bed();
    const run = (own: ModuleSketch, rest = {}): string[] =>
      bed.run([cached('a', [], { ...base, ...own })], rest, () => ({ files }));
    run({});
    assert.deepEqual(bed.explain(0), ['first']);
    const reply = bed.cell.apply({
      type: 'submit',
      requestKey: 'second',
      spec: { ...spec([cached('a', [], { ...base, ...sketch })]), ...more },
    });
    assert.ok(reply.type === 'run');
    bed.last = reply.run;
    assert.deepEqual(reusable(bed.cell.state, [bed.cell.module(reply.run, 0)]), [], change);
    assert.deepEqual(bed.explain(0), ['changed', change]);
  }
});

test('the cache key accounts for every field of a `foreach` source', () => {
  // An item's value or file, `base`, `indexes` and `types` are hashed. The others select or name it.
  const known =
    'base fields indexes loose matrix module names noted offline output param requires types values written';
  const { variants } = (moduleTemplate.fields.foreach.shape as StructShape).fields[
    'source'
  ] as UnionShape;
  const fields = Object.values(variants).flatMap((variant) => Object.keys(variant.fields));
  assert.deepEqual([...new Set(fields)].toSorted(), known.split(' '));
});

test('adding a parameter causes a cache miss for a module that read an empty parameters file', () => {
  const bed = new Bed();
  bed.run([cached('a')]);
  assert.deepEqual(bed.run([cached('a')], { params: { rate: 1 } }), ['a']);
});

test('the item index and module name affect the cache key only if the module uses them', () => {
  const table: readonly (readonly [ModuleSketch, number, number])[] = [
    [{ env: { A: "${{ item.value }} ${{ item['os'] }}" } }, 1, 0],
    [{ env: { A: '${{ item.INDEX }}' } }, 3, 0],
    [{ env: { A: "${{ item['index'] }}" } }, 3, 0],
    [{ env: { A: '${{ item[env.FIELD] }}' } }, 3, 0],
    [command('echo $SKEIN_ITEM_INDEX'), 3, 0],
    [hints({ reads: ['index'] }), 3, 0],
    [command('echo $SKEIN_MODULE'), 3, 3],
  ];
  for (const [sketch, moved, renamed] of table) {
    const bed = new Bed();
    const run = (name: string, ...values: Json[]): number =>
      bed.run([cached(name, [], { ...command('x'), ...over(list(...values)), ...sketch })]).length;
    run('a', 'b', 'c');
    assert.equal(run('a', 'a', 'b', 'c'), moved, JSON.stringify(sketch));
    assert.equal(run('other', 'a', 'b', 'c'), renamed, JSON.stringify(sketch));
  }
});

/** A pipeline over a file parameter. Each number stands for the digest of one file. */
function overFiles(files: readonly number[]): [ModuleSpec[], Partial<RunSpec>] {
  const itemDigests = files.map((file) => String(file).padStart(32, '0')).join('');
  const names = files.map((file) => `f${Math.floor(file / 10)}`).join('\n');
  const each = { ...over({ type: 'param', param: 'clips', names }), ...hints({ itemDigests }) };
  const clips = tree(cids[files.length % 2]!, files.length);
  return [[cached('a', [], each)], { params: { clips } }];
}

test('foreach items generated from a file list are cached independently', () => {
  const bed = new Bed();
  bed.run(...overFiles([20, 30, 40]));
  assert.deepEqual(bed.run(...overFiles([10, 20, 31, 40])), ['a[0]', 'a[2]']);
  assert.deepEqual(
    [0, 1, 2, 3].map((index) => bed.explain(index)),
    [['new-item'], ['new-item'], ['hit'], ['changed', "the item's file changed"]],
  );
  const [modules, more] = overFiles([1]);
  assert.deepEqual(visibleParams({ ...spec(modules), ...more }, 0), {});
});

test('the cache lookup time for an item does not grow with the length of its list [full]', () => {
  const perItem = (count: number): number => {
    const bed = new Bed();
    bed.run(...overFiles([0]));
    const [modules, more] = overFiles(Array.from({ length: count }, (_, at) => at));
    const whole = { ...spec(modules), ...more };
    const reply = bed.cell.apply({ type: 'submit', requestKey: 'long', spec: whole });
    assert.ok(reply.type === 'run');
    const before = process.cpuUsage();
    const { state } = bed.cell;
    assert.equal(reusable(state, state.runs.get(reply.run)!.modules).length, 1);
    return process.cpuUsage(before).user / count;
  };
  // Work that is linear for each item would make the ratio 20.
  assert.ok(perItem(10_000) < 8 * Math.max(perItem(500), 20));
});

test('results cached at earlier levels are reused unless their key omitted an input', () => {
  const cell = new OlderCell(4);
  const bed = new Bed(cell);
  const named = (name: string): ModuleSpec => cached(name, [], command('echo $SKEIN_MODULE'));
  const modules = [cached('a', [], over(list(1, 2))), cached('b', [0]), named('c')];
  bed.run(modules, { params: { rate: 1 } });
  assert.ok([...bed.cell.state.cache.keys()].every((key) => key.length === 32));
  assert.deepEqual(bed.run([named('d')], { params: { rate: 1 } }), [], 'as level 4 did');
  cell.upgrade();
  assert.deepEqual(bed.run([named('e')], { params: { rate: 1 } }), ['e']);
  // The old key of `b` left out the work of its dependency, which has no outputs.
  assert.deepEqual(bed.run(modules.slice(0, 2), { params: { rate: 1 } }), ['b']);
});

test('cache miss explanations distinguish disabled caching, evicted results and new work', () => {
  const bed = new Bed();
  bed.run([module('a')]);
  assert.deepEqual(bed.explain(0), ['off']);
  const modules = [cached('a')];
  bed.run(modules);
  assert.deepEqual(bed.explain(0), ['first']);
  forgetResult(bed.cell.state, bed.cell.module(bed.last, 0));
  assert.deepEqual(bed.run(modules), ['a']);
  assert.deepEqual(bed.explain(0), ['evicted']);
});

test('a cached module runs exactly once for each distinct set of inputs that it reads [both]', () => {
  const round = fc.record({
    values: fc.uniqueArray(fc.integer({ min: 0, max: 5 }), { minLength: 1, maxLength: 4 }),
    tool: fc.integer({ min: 0, max: 1 }),
    unused: fc.integer({ min: 0, max: 1 }),
  });
  const habits = fc.record({ index: fc.boolean(), count: fc.boolean() });
  const property = fc.property(habits, fc.array(round, { maxLength: 6 }), (uses, rounds) => {
    const env = {
      ...(uses.index && { INDEX: '${{ item.index }}' }),
      ...(uses.count && { COUNT: '${{ needs.plan.outputs.count }}' }),
    };
    const modules = [
      module('plan'),
      module('tool'),
      cached('first', [0, 1], { ...over(valueOf(0)), env, ...hints({}) }),
      cached('second', [0, 2], { ...over(valueOf(2, 'made')), ...hints({}) }),
      cached('gather', [3], hints({})),
    ];
    const bed = new Bed();
    const seen = new Set<string>();
    for (const { values, tool, unused } of rounds) {
      // The slow oracle: each result spells out everything that its execution looked at.
      const first = values.map(
        (value, at) =>
          `first ${value} ${tool} ${uses.index && at} ${uses.count && values.length} ${unused}`,
      );
      const second = first.map((made) => `second (${made})`);
      const all = [...first, ...second, `gather (${second.join()})`];
      const executed: string[] = [];
      bed.run(modules, { params: { unused } }, (record) => {
        const { name } = specOf(record);
        if (name === 'plan') return { values: { list: values, count: values.length } };
        if (name === 'tool') return { values: { tool } };
        const source = record.item === -1 ? undefined : itemSource(record);
        const item = source?.type === 'value' ? JSON.stringify(source.value) : '';
        const made =
          name === 'first'
            ? first[record.item]!
            : name === 'second'
              ? `second (${JSON.parse(item) as string})`
              : `gather (${(valuesOfNeed(record.run, 3)['made'] as string[]).join()})`;
        if (name === 'second') assert.deepEqual(valuesForItem(record, 2), {});
        executed.push(made);
        return { values: { made } };
      });
      assert.deepEqual(executed.toSorted(), all.filter((made) => !seen.has(made)).toSorted());
      assert.equal(bed.cell.module(bed.last, 4).outcome?.values['made'], all.at(-1));
      for (const made of all) seen.add(made);
    }
  });
  fc.assert(property, { numRuns: byTier(40, 600), seed: 1 });
});

test('a result that is reused on resume is not added to the cache', () => {
  const bed = new Bed();
  const [before, after] = [{ env: { A: '1' } }, { env: { A: '2' } }];
  bed.run([cached('a')], before);
  const { runId } = bed.cell.state.runs.get(bed.last)!;
  const resumes = { run: runId, modules: [{ module: 0, earlier: 0, forced: false }] };
  assert.deepEqual(bed.run([cached('a')], { ...after, resumes }), []);
  assert.deepEqual(bed.run([cached('a')], after), ['a']);
  assert.deepEqual(bed.explain(0), ['changed', 'environment variable A changed']);
});

test('the cache explanation for a changed command lists the git fields that differ', () => {
  const bed = new Bed();
  for (const branch of ['main', 'topic'])
    bed.run([cached('a', [], command(`echo ${branch}`))], {
      git: { branch, tag: '', commit: 'abc', dirty: false },
    });
  const record = bed.cell.module(bed.last, 0);
  const { changes } = runToCompletion((slice) => explainCache(bed.cell.state, record, slice))!;
  assert.deepEqual(
    changes.map(({ text }) => text),
    ['the command or function changed (it may use `git.branch`, which changed)'],
  );
});
