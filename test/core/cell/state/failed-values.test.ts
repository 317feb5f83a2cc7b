/** Goal: the output values of a failed module reach the dependants that run anyway. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL, LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import { ALL_STATUSES_MASK, VALUE_BYTES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import type { ModuleSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { itemSource, valuesOfNeed } from '../../../../src/core/cell/state/foreach.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { awaitsStop } from '../../../../src/core/cell/state/scheduling/permits.ts';
import { warningIn } from '../../../../src/core/cell/spec/sentences.ts';
import { itemName } from '../../../../src/core/cell/state/names/item-names.ts';
import type { RunNumber } from '../../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { runResults } from '../../../../src/runtime/client/views/results.ts';
import { assignItemOf } from '../../../../src/runtime/leader/claims/assigner.ts';
import { failed, module, succeeded, TestCell } from '../support/cells.ts';
import { cids, end as endWith, list, over, valueOf } from '../support/foreach-cells.ts';
import { copyOf } from '../support/halves.ts';
import { plainValue } from '../../../../src/core/lib/values/output-values.ts';
import { OlderCell } from '../../../upgrade/state/older-cell.ts';

const always = { condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } };
const once = { retry: { attempts: 1 } };
const failedWith = (values: Outcome['values']): Outcome => ({ ...failed(), values });

function started(modules: readonly ModuleSpec[], level = LEVEL) {
  const cell = new TestCell();
  cell.apply({ type: 'level', level });
  const session = cell.open('a', { capabilities: { slots: 8 } });
  const run = cell.submit(modules);
  const end = (index: number, outcome: Outcome): void => {
    cell.now += 3_600_000;
    assert.equal(cell.result(run, index, cell.claim(run, index, session), outcome), 'accepted');
  };
  const values = (from = cell): Outcome['values'] => valuesOfNeed(from.state.runs.get(run)!, 0);
  return { cell, run, session, end, values };
}

const rentAndTidy = [module('rent', [], { ...once, cache: true }), module('tidy', [0], always)];

test("a failed module's output values survive a snapshot but are not cached", () => {
  const { cell, run, end, values } = started(rentAndTidy);
  end(0, failedWith({ machine: 'vm-7' }));
  const copy = copyOf(cell);
  assert.deepEqual([values(), values(copy)], [{ machine: 'vm-7' }, { machine: 'vm-7' }]);
  assert.equal(copy.state.runs.get(run)!.valuesBytes, cell.state.runs.get(run)!.valuesBytes);
  assert.equal(cell.state.cache.size, 0);
});

test("a clean-up module's input hash depends on the output values of its failed dependency", () => {
  const hashes = [{}, { machine: 'vm-7' }, { machine: 'vm-8' }].map((values) => {
    const { cell, run, end } = started(rentAndTidy);
    end(0, failedWith(values));
    return inputsHashOf(cell.state, run, 1);
  });
  assert.equal(new Set(hashes).size, 3);
});

test('a failed module keeps only the output values of the last attempt', () => {
  for (const last of [failedWith({ b: 2 }), succeeded({ b: 2 }), undefined]) {
    const { cell, run, end, values } = started([
      module('rent', [], { retry: { attempts: 2 } }),
      module('tidy', [0], always),
    ]);
    end(0, failedWith({ a: 1 }));
    if (last === undefined) cell.apply({ type: 'cancel', run, reason: '' });
    else end(0, last);
    assert.deepEqual(values(), last?.values ?? {});
  }
});

test("a failed module's oversized output value is dropped and named in the error", () => {
  const { cell, run, end, values } = started(rentAndTidy);
  end(0, failedWith({ big: 'x'.repeat(VALUE_BYTES_MAX) }));
  assert.deepEqual(values(), {});
  assert.match(cell.module(run, 0).outcome!.error!.message, /^it failed; .*big/);
});

test('lists of item outputs stay aligned when items fail, and a dependent foreach skips missing values', () => {
  const { cell, run, end, values } = started([
    module('rent', [], {
      ...once,
      ...over({ type: 'list', values: [0, 1, 2, 3] }, { failFast: false }),
    }),
    module('tidy', [0], { ...always, ...over({ type: 'value', module: 0, output: 'machine' }) }),
  ]);
  end(2, failedWith({ machine: 'a' }));
  end(3, failed());
  end(4, failedWith({ score: 1 }));
  end(5, succeeded({ machine: 'd', score: 2 }));
  assert.deepEqual(values(), { machine: ['a', null, 'd'], score: [null, 1, 2] });
  assert.deepEqual(cell.state.runs.get(run)!.modules.slice(6).map(itemSource), [
    { type: 'value', value: 'a' },
    { type: 'value', value: 'd' },
  ]);
});

const awaiting = { condition: { ...always.condition, awaitsStop: true } };

test('a clean-up module waits for a cancelled dependency to stop, and receives its output values', () => {
  const { cell, run, session, values } = started([module('rent'), module('tidy', [0], awaiting)]);
  const fence = cell.claim(run, 0, session);
  cell.apply({ type: 'cancel', run, reason: '' });
  const before = inputsHashOf(cell.state, run, 1);
  for (const each of [copyOf(cell), cell]) {
    const tidy = each.module(run, 1);
    assert.deepEqual([tidy.phase, awaitsStop(each.state, tidy)], ['waiting', true]);
    const stopped = { ...failed('MODULE_CANCELLED'), values: { machine: 'vm-7' } };
    each.result(run, 0, fence, stopped);
    each.result(run, 0, fence, stopped);
    assert.deepEqual([values(each), awaitsStop(each.state, tidy)], [{ machine: 'vm-7' }, false]);
    assert.notEqual(inputsHashOf(each.state, run, 1), before);
    assert.equal(
      each.state.runs.get(run)!.valuesBytes,
      copyOf(each).state.runs.get(run)!.valuesBytes,
    );
  }
});

test('a cancelled module ignores output values that are resent from an earlier attempt', () => {
  const { cell, run, session, values } = started([
    module('rent', [], { retry: { attempts: 2 } }),
    module('tidy', [0], awaiting),
  ]);
  const fence = cell.claim(run, 0, session);
  cell.result(run, 0, fence, failedWith({ a: 1 }));
  cell.apply({ type: 'cancel', run, reason: '' });
  cell.result(run, 0, fence, failedWith({ a: 1 }));
  assert.deepEqual([values(), awaitsStop(cell.state, cell.module(run, 1))], [{}, false]);
});

const check = module('check', [], {
  ...once,
  ...over(list('harbour', 'broken', 'lake'), { failFast: false }),
  continueOnError: true,
  files: { inputs: [], outputs: [{ name: 'small', pattern: 'small' }] },
});
const readsNames = { env: { NAMES: '${{ join(needs.check.outputs.name) }}' } };
const takesFiles = {
  files: { inputs: [{ variable: 'F', module: 0, output: 'small' }], outputs: [] },
};
const eachName = over(valueOf(0, 'name'));
const GOOD = ['harbour', 'lake'];
const ALL = ['harbour', 'broken', 'lake'];

/** Runs the items of `check`, of which the second fails after it has set its name. */
function checkAll(cell: TestCell, run: RunNumber, session: number): void {
  for (const [at, name] of ALL.entries()) {
    const small = { kind: 'file', cid: cids[0]!, name: 'small', size: 1, count: 1 } as const;
    const success = { ...succeeded({ name }), files: { small } };
    endWith(cell, run, 2 + at, session, name === 'broken' ? failedWith({ name }) : success);
  }
}

/** Runs the module after `check`, and returns the names that it was given and its note. */
function read(cell: TestCell, run: RunNumber, session: number) {
  const { modules, expansions } = cell.state.runs.get(run)!;
  const readers = expansions.has(1) ? modules.slice(5) : [modules[1]!];
  const names = readers.flatMap((reader) => {
    const { item, needs } = assignItemOf(cell.state, reader, reader.fence);
    return item?.source.type === 'value' ? [item.source.value] : plainValue(needs[0]!['name']);
  });
  for (const { index } of readers) endWith(cell, run, index, session);
  return { names, note: cell.module(run, 1).note };
}

const omitted = /^warning: it did not get the values of the failed items of check \(1 of 3\); /;
const included = /^warning: it got the values of the failed items of check \(1 of 3\); /;

for (const [title, reader, names, note] of [
  ['a foreach gets only the values of successful items', eachName, GOOD, omitted],
  [
    'a module that also reads files gets only the values of successful items',
    { ...readsNames, ...takesFiles },
    GOOD,
    omitted,
  ],
  ['a module that only takes files is not warned', takesFiles, GOOD, /^$/],
  ['an ordinary dependent gets the default of its level', readsNames, ALL, included],
  ['a cleanup gets all values', { ...eachName, ...always }, ALL, included],
  ['`include` gives a foreach all values', { ...eachName, failedValues: 'include' }, ALL, /^$/],
  [
    '`omit` gives a cleanup only the values of successful items',
    { ...readsNames, ...always, failedValues: 'omit' },
    GOOD,
    /^$/,
  ],
] as const)
  for (const level of [LEVEL_MIN, LEVEL])
    test(`after continue-on-error at level ${level}, ${title}`, () => {
      const { cell, run, session } = started([check, module('read', [0], reader)], level);
      checkAll(cell, run, session);
      // From level 11 on, every list omits failed items by default, and nothing warns.
      const isOlder = level < 11;
      for (const each of [copyOf(cell), cell]) {
        const seen = read(each, run, session);
        assert.deepEqual(seen.names, !isOlder && reader === readsNames ? GOOD : names);
        assert.match(seen.note, isOlder ? note : /^$/);
      }
    });

test('foreach items keep their names and values after the run finishes', () => {
  const { cell, run, session } = started([check, module('read', [0], eachName)]);
  const record = cell.state.runs.get(run)!;
  const { spec } = record;
  checkAll(cell, run, session);
  read(cell, run, session);
  assert.deepEqual([record.summary, record.modules.slice(5).map(itemName)], [true, GOOD]);
  const { rows } = runToCompletion((slice) => runResults(record, spec, slice));
  assert.deepEqual(
    rows.slice(3).flatMap(({ item }) => Object.values(item ?? {})),
    GOOD,
  );
});

test("changing `failedValues` causes a cache miss when it changes a module's input list", () => {
  const keys = (['include', 'omit', 'omit'] as const).map((failedValues) => {
    const reader = module('read', [0], { ...readsNames, cache: true, failedValues });
    const { cell, run, session } = started([check, reader]);
    checkAll(cell, run, session);
    read(cell, run, session);
    return [...cell.state.cache.keys()].join();
  });
  assert.deepEqual([keys[0] === keys[1], keys[1] === keys[2]], [false, true]);
});

test("passes a failed module's partial output values to dependents, unless `omit` is set", () => {
  const single = module('check', [], { ...once, continueOnError: true });
  const seen = [{}, { failedValues: 'omit' } as const].map((choice) => {
    const { cell, run, session, end } = started([
      single,
      module('read', [0], { ...readsNames, ...choice }),
    ]);
    end(0, failedWith({ name: 'partial' }));
    const { names, note } = read(cell, run, session);
    return [names[0], warningIn(note)?.split(';')[0]];
  });
  assert.deepEqual(seen, [
    ['partial', undefined],
    [undefined, undefined],
  ]);
});

test('a run that was started at level 5 keeps its rule for the values of failed items', () => {
  const cell = new OlderCell(5);
  const session = cell.open('a', { capabilities: { slots: 8 } });
  const run = cell.submit([check, module('read', [0], eachName)]);
  checkAll(cell, run, session);
  cell.upgrade();
  assert.deepEqual(read(cell, run, session).names, ALL);
});
