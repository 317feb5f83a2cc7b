/** Goal: a module with `failed-files: include` gets what its failed dependencies have kept. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { ALL_STATUSES_MASK } from '../../../../src/core/cell/spec/limits.ts';
import { warningIn } from '../../../../src/core/cell/spec/sentences.ts';
import type { ModuleSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { areFilesWanted } from '../../../../src/core/cell/state/files/copies.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { nodeId, type NodeId } from '../../../../src/core/lib/ids.ts';
import { lostFilesRemarks } from '../../../../src/executor/node/execution-message.ts';
import type { AssignItem } from '../../../../src/protocol/messages.ts';
import { assignItemOf } from '../../../../src/runtime/leader/claims/assigner.ts';
import { resultOf } from '../../../../src/runtime/worker/execution-result.ts';
import { failed, module, succeeded, TestCell, type ModuleSketch } from '../support/cells.ts';
import { cids, list, over } from '../support/foreach-cells.ts';
import { copyOf, isWhole } from '../support/halves.ts';

const always = { condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } };
const keeps: ModuleSketch = {
  retry: { attempts: 1 },
  outputsOnFailure: true,
  files: { inputs: [], outputs: [{ name: 'report', pattern: 'report' }] },
};
const shards = over(list(1, 2), { failFast: false });
const takes = { files: { inputs: [{ variable: 'IN', module: 0, output: 'report' }], outputs: [] } };
const include = { failedFiles: 'include' } as const;
const [a, b] = [nodeId('a'), nodeId('b')];

function withReport(outcome: Outcome, name: string, cid = cids[0]!): Outcome {
  return { ...outcome, files: { report: { kind: 'file', cid, name, size: 1, count: 1 } } };
}

function started(producer: ModuleSketch, reader: ModuleSketch) {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a', { capabilities: { slots: 8 } });
  cell.open('b');
  const modules: ModuleSpec[] = [
    module('test', [], { ...keeps, ...producer }),
    module('merge', [0], { ...takes, ...reader }),
  ];
  const run = cell.submit(modules);
  const end = (index: number, outcome: Outcome, of = run): void => {
    const fence = cell.claim(of, index, session);
    assert.equal(cell.result(of, index, fence, outcome, { holders: [a, b] }), 'accepted');
  };
  const assigned = (index = 1, from = cell) => assignItemOf(from.state, from.module(run, index), 1);
  const given = (index = 1, from = cell): string[] =>
    assigned(index, from).inputs[0]!.map(({ name }) => name);
  return { cell, session, run, end, assigned, given };
}

test('a module gets the files of a failed dependency only with `include`', () => {
  const given = [{}, include].map((choice) => {
    const bed = started({}, { ...always, ...choice });
    bed.end(0, withReport(failed(), 'bad'));
    return bed.given();
  });
  assert.deepEqual(given, [[], ['bad']]);
});

test('the files of failed items keep their place among the others, also in a snapshot', () => {
  const { cell, end, given, assigned } = started(shards, { ...always, ...include });
  end(2, withReport(failed(), 'bad'));
  end(3, withReport(succeeded(), 'good'));
  assert.deepEqual([given(), given(1, copyOf(cell))].map(String), ['bad,good', 'bad,good']);
  assert.deepEqual(assigned().inputHolders, [[a, b]]);
  isWhole(cell);
});

test('a row gets the file of the same row that has failed, instead of being skipped', () => {
  const rows = { ...over(list({ id: 1 }, { id: 2 }), { failFast: false }), rows: { param: 't' } };
  const { cell, run, end, given } = started(
    { ...rows, continueOnError: true },
    { ...rows, ...include },
  );
  end(2, withReport(failed(), 'bad'));
  end(3, withReport(succeeded(), 'good'));
  assert.equal(cell.module(run, 4).phase, 'ready');
  assert.deepEqual([given(4), given(5)], [['bad'], ['good']]);
});

test('a failure whose files are needed counts only once two nodes have them', () => {
  const verdicts = [{}, include].map((choice) => {
    const { cell, run, session } = started({}, { ...always, ...choice });
    const fence = cell.claim(run, 0, session);
    return cell.result(run, 0, fence, withReport(failed(), 'bad'), { holders: [a] });
  });
  assert.deepEqual(verdicts, ['accepted', 'needCopies']);
});

test('a failure without holders counts at once, and its files are copied afterwards', () => {
  const { cell, run, session } = started({}, { ...always, ...include });
  const fence = cell.claim(run, 0, session);
  assert.equal(cell.result(run, 0, fence, withReport(failed(), 'bad')), 'accepted');
  assert.ok(areFilesWanted(cell.module(run, 0)));
  cell.apply({ type: 'holders', items: [{ run, module: 0, generation: 1, node: b, on: true }] });
  assert.deepEqual(cell.module(run, 0).holders, [a, b]);
});

test('the files of a failure are in the inputs hash and in the cache key', () => {
  const seen = [cids[0]!, cids[1]!, cids[1]!].map((cid) => {
    const { cell, run, end } = started({}, { ...always, ...include, cache: true });
    end(0, withReport(failed(), 'bad', cid));
    const hash = inputsHashOf(cell.state, run, 1);
    end(1, succeeded());
    return { hash, key: [...cell.state.cache.keys()].join() };
  });
  assert.equal(new Set(seen.map(({ hash }) => hash)).size, 2);
  assert.equal(new Set(seen.map(({ key }) => key)).size, 2);
});

test('a module runs without lost files, warns, and is not cached', () => {
  const { cell, run, end, given, assigned } = started({}, { ...always, ...include, cache: true });
  end(0, withReport(failed(), 'bad'));
  const items = [a, b].map((node) => ({ run, module: 0, generation: 1, node, on: false }));
  cell.apply({ type: 'holders', items });
  assert.deepEqual(given(), []);
  const spec = cell.state.runs.get(run)!.spec.modules[1]!;
  const [remark] = lostFilesRemarks({ spec, needEnds: { test: assigned().needEnds![0]! } });
  assert.equal(warningIn(remark!), 'its inputs are incomplete: the files of test are lost');
  end(1, succeeded());
  assert.equal(cell.state.cache.size, 0);
});

test('a result that lacks lost files is not cached, even if they are back when it arrives', () => {
  const reports = {
    'this version': (item: AssignItem) => resultOf(item, succeeded()).outcome,
    '0.6.0': () => ({ ...succeeded(), remark: 'the files of test are lost' }),
  };
  for (const [version, report] of Object.entries(reports)) {
    const { cell, run, session, end, assigned } = started(
      {},
      { ...always, ...include, cache: true },
    );
    const setHolder = (node: NodeId, on: boolean) =>
      cell.apply({ type: 'holders', items: [{ run, module: 0, generation: 1, node, on }] });
    end(0, withReport(failed(), 'bad'));
    for (const node of [a, b]) setHolder(node, false);
    const fence = cell.claim(run, 1, session);
    const item = assigned();
    setHolder(b, true);
    assert.equal(cell.result(run, 1, fence, report(item)), 'accepted');
    assert.deepEqual([item.inputs, cell.state.cache.size], [[[]], 0], version);
  }
});

test('a cleanup module that lacks lost files reports that, and one that has them does not', () => {
  const flags = [[], [a, b]].map((gone) => {
    const { cell, run, assigned, end } = started({}, { ...always, cache: true });
    end(0, withReport(succeeded(), 'good'));
    cell.apply({ type: 'cancel', run, reason: '' });
    const items = gone.map((node) => ({ run, module: 0, generation: 1, node, on: false }));
    cell.apply({ type: 'holders', items });
    return resultOf(assigned(), succeeded()).outcome.inputsDiffered;
  });
  assert.deepEqual(flags, [undefined, true]);
});

test('the note warns if a failed item has kept nothing, also if the module fails', () => {
  for (const outcome of [succeeded(), failed()]) {
    const { cell, run, end } = started(shards, { ...always, ...include, retry: { attempts: 1 } });
    end(2, failed());
    end(3, withReport(failed(), 'bad'));
    end(1, outcome);
    assert.equal(
      warningIn(cell.module(run, 1).note),
      'its inputs lack the files of test (1), which kept none',
    );
  }
});

test('a rerun of the failed item runs the module again', () => {
  const { cell, run, end } = started(shards, { ...always, ...include });
  end(2, withReport(failed(), 'bad'));
  end(3, withReport(succeeded(), 'good'));
  end(1, succeeded());
  const reply = cell.apply({ type: 'rerun', requestKey: 'r', run, failedOnly: true, modules: [] });
  assert.ok(reply.type === 'run');
  end(2, withReport(succeeded(), 'fixed'), reply.run);
  const merge = cell.module(reply.run, 1);
  assert.equal(merge.phase, 'ready');
  const names = assignItemOf(cell.state, merge, 1).inputs[0]!.map(({ name }) => name);
  assert.deepEqual(names, ['fixed', 'good']);
});
