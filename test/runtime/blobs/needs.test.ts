/** Tests the `blobNeeds` query, which reports the blobs that a cell's runs refer to. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { apply } from '../../../src/core/cell/cell.ts';
import { blobRefs, logRefs } from '../../../src/core/cell/state/files/blob-refs.ts';
import type { CellState } from '../../../src/core/cell/state/state.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Outcome, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { nodeId, type Cid } from '../../../src/core/lib/ids.ts';
import { isSkeinError } from '../../../src/errors.ts';
import {
  answerNeeds,
  mergeNeeds,
  noteRemoved,
  readNeeds,
  type Need,
  type NeedsClock,
} from '../../../src/runtime/blobs/needs.ts';
import { NEEDS_PER_QUERY_MAX } from '../../../src/runtime/blobs/limits.ts';
import { expiredRoots } from '../../../src/runtime/blobs/roots.ts';
import {
  cellName,
  module,
  spec,
  start,
  succeeded,
  TestCell,
} from '../../core/cell/support/cells.ts';
import { RandomLog, steps } from '../../core/cell/support/random-log.ts';

const tree = 'tree' as Cid;
const file = 'file' as Cid;
const other = 'other' as Cid;

/** Returns a clock whose log time has never jumped. */
function clockOf({ now }: CellState): NeedsClock {
  return { now, ageOf: (finishedAt) => now - finishedAt, leaptMs: 0 };
}

test("tracks a blob's status throughout the lifecycle of its run", () => {
  const cell = new TestCell();
  const source = module('a', [], {
    files: {
      inputs: [],
      outputs: [
        { name: 'o', pattern: '*' },
        { name: 'p', pattern: 'p' },
      ],
    },
  });
  const run = cell.submit([source, module('b')]);
  const asked = [other, file, tree];
  const needs = (): unknown => {
    const answer = answerNeeds(cell.state, asked, clockOf(cell.state));
    assert.ok(!(answer instanceof Error));
    const { cell: of, founded, needs: found } = readNeeds(asked, answer);
    assert.deepEqual([of, founded], [cellName, start]);
    return Object.fromEntries(found);
  };
  assert.deepEqual(needs(), {});
  const session = cell.open('a');
  const files: Outcome['files'] = {
    o: { kind: 'tree', cid: tree, name: '', size: 1, count: 1 },
    p: { kind: 'file', cid: file, name: 'p', size: 1, count: 1 },
  };
  cell.result(
    run,
    0,
    cell.claim(run, 0, session),
    { ...succeeded(), files },
    { holders: [nodeId('a')] },
  );
  const live = { live: true, finishedAt: 0 };
  assert.deepEqual(needs(), { tree: { ...live, tree: true }, file: { ...live, tree: false } });
  cell.result(run, 1, cell.claim(run, 1, session), succeeded());
  const { finishedAt } = cell.state.runs.get(run)!;
  assert.ok(finishedAt > 0);
  assert.deepEqual(needs(), {
    tree: { live: false, finishedAt, tree: true },
    file: { live: false, finishedAt, tree: false },
  });
  // Another unfinished run refers to one of the blobs.
  const second = cell.submit([source, module('b')]);
  cell.result(
    second,
    0,
    cell.claim(second, 0, session),
    { ...succeeded(), files: { ...files, o: { ...files['o']!, cid: other } } },
    { holders: [nodeId('a')] },
  );
  assert.deepEqual(needs(), {
    tree: { live: false, finishedAt, tree: true },
    file: { live: true, finishedAt, tree: false },
    other: { ...live, tree: true },
  });
});

test("a cancelled run's files are abandoned, unless `skein exec` has yet to collect them", () => {
  for (const delivers of [false, true]) {
    const cell = new TestCell();
    cell.apply({ type: 'level', level: LEVEL });
    const session = cell.open('a');
    const source = module('a', [], {
      files: { inputs: [], outputs: [{ name: 'p', pattern: 'p' }] },
    });
    const whole: RunSpec = { ...spec([source, module('b')]), ...(delivers && { delivers }) };
    const reply = cell.apply({ type: 'submit', requestKey: 'key', spec: whole });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    const { run } = reply;
    const files: Outcome['files'] = {
      p: { kind: 'file', cid: file, name: 'p', size: 1, count: 1 },
    };
    const outcome = { ...succeeded(), files };
    cell.result(run, 0, cell.claim(run, 0, session), outcome, { holders: [nodeId('a')] });
    cell.apply({ type: 'cancel', run, reason: '' });
    const answer = answerNeeds(cell.state, [file], clockOf(cell.state));
    assert.ok(!(answer instanceof Error));
    const need = new Map(readNeeds([file], answer).needs).get(file);
    assert.equal(need?.live, false);
    if (delivers) assert.equal(need.spent, undefined);
    else assert.equal(need.spent?.isAbandoned, true);
  }
});

test('artifacts of a removed run are unreferenced unless another run shares them', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const outputs = ['o', 'p'].map((name) => ({ name, pattern: name }));
  const ended = (p: Cid): number => {
    const run = cell.submit([module('a', [], { files: { inputs: [], outputs } })]);
    const files: Outcome['files'] = {
      o: { kind: 'tree', cid: tree, name: '', size: 1, count: 1 },
      p: { kind: 'file', cid: p, name: 'p', size: 1, count: 1 },
    };
    const outcome = { ...succeeded(), files };
    cell.result(run, 0, cell.claim(run, 0, session), outcome, { holders: [nodeId('a')] });
    return run;
  };
  const [first, second] = [ended(file), ended(other)];
  const remove = (run: number): Record<string, unknown> => {
    cell.apply({ type: 'remove', run });
    for (const event of cell.events)
      if (event.type === 'runRetired') noteRemoved(cell.state, event);
    const asked = [other, file, tree];
    const answer = answerNeeds(cell.state, asked, clockOf(cell.state));
    assert.ok(!(answer instanceof Error));
    return Object.fromEntries(
      readNeeds(asked, answer).needs.map(([cid, { removed = false }]) => [cid, removed]),
    );
  };
  assert.deepEqual(remove(first), { tree: false, file: true, other: false });
  assert.deepEqual(remove(second), { tree: true, file: true, other: true });
});

/** A slow reference implementation that scans all modules of all runs. */
function slowNeeds(state: CellState): Map<Cid, Need> {
  const needs = new Map<Cid, Need>();
  for (const run of state.runs.values()) {
    const logs = new Set(run.modules.flatMap((one) => Array.from(logRefs(one), ({ cid }) => cid)));
    const spent = { at: run.finishedAt, held: [], isRetained: true, isAbandoned: true } as const;
    for (const { cid, tree } of blobRefs(run))
      needs.set(
        cid,
        mergeNeeds(needs.get(cid), {
          live: !state.finished.has(run.number),
          finishedAt: run.finishedAt,
          tree,
          ...(run.phase === 'cancelled' && !logs.has(cid) && { spent }),
        }),
      );
  }
  return needs;
}

test('the blob reference index matches a full scan after any sequence of log commands', () => {
  let needed = 0;
  fc.assert(
    fc.property(steps(60), (list) => {
      const { state } = new TestCell();
      const log = new RandomLog(list.length % 2 === 0, list.length % 4 === 0);
      const seen = new Set<Cid>();
      for (const [at, step] of list.entries()) {
        apply(state, at + 2, log.next(state, step));
        const slow = slowNeeds(state);
        for (const cid of slow.keys()) seen.add(cid);
        const asked = [...seen].slice(0, NEEDS_PER_QUERY_MAX);
        const answer = answerNeeds(state, asked, clockOf(state));
        assert.ok(!(answer instanceof Error));
        assert.deepEqual(
          new Map(readNeeds(asked, answer).needs),
          new Map(asked.flatMap((cid) => (slow.has(cid) ? [[cid, slow.get(cid)!]] : []))),
        );
        needed += slow.size;
      }
    }),
    { numRuns: 60 },
  );
  assert.ok(needed > 100);
});

test('a blob reference query rescans only the runs that changed', () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const looked: number[] = [];
  for (let at = 0; at < 3; at++) {
    const run = cell.state.runs.get(cell.submit([module('a')]))!;
    const { modules } = run;
    Object.defineProperty(run, 'modules', { get: () => (looked.push(at), modules) });
  }
  const runs = [...cell.state.runs.keys()];
  const lookedAt = (): Set<number> => {
    looked.length = 0;
    answerNeeds(cell.state, [file], clockOf(cell.state));
    return new Set(looked);
  };
  assert.deepEqual(lookedAt(), new Set([0, 1, 2]));
  assert.deepEqual(lookedAt(), new Set());
  cell.claim(runs[1]!, 0, session);
  assert.deepEqual(lookedAt(), new Set([1]));
});

test("file retention uses a run's actual age, not its log timestamp", () => {
  const cell = new TestCell();
  const files: Outcome['files'] = {
    o: { kind: 'file', cid: file, name: 'o', size: 1, count: 1 },
  };
  const run = cell.submit([
    module('a', [], { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } }),
  ]);
  const fence = cell.claim(run, 0, cell.open('a'));
  cell.result(run, 0, fence, { ...succeeded(), files }, { holders: [nodeId('a')] });
  assert.equal(cell.phase(run), 'succeeded');
  const now = cell.now + 14 * 86_400_000;
  const answer = answerNeeds(cell.state, [file], { now, ageOf: () => 5000, leaptMs: 7 });
  assert.ok(!(answer instanceof Error));
  const read = readNeeds([file], answer);
  assert.deepEqual([read.now, read.leaptMs], [now, 7]);
  assert.deepEqual(read.needs, [[file, { live: false, finishedAt: now - 5000, tree: false }]]);
});

test('rejects a malformed blob reference query', () => {
  const { state } = new TestCell();
  for (const argument of [
    null,
    'x',
    { 0: 'x' },
    [7],
    Array.from({ length: NEEDS_PER_QUERY_MAX + 1 }, () => 'x'),
  ]) {
    assert.ok(isSkeinError(answerNeeds(state, argument, clockOf(state)), 'REQUEST_INVALID'));
  }
});

test('a backup does not take files for expired because the cluster was off', () => {
  const cell = new TestCell();
  const outputs = [{ name: 'p', pattern: 'p' }];
  const run = cell.submit([module('a', [], { files: { inputs: [], outputs } })]);
  const files = { p: { kind: 'file', cid: file, name: 'p', size: 1, count: 1 } } as const;
  const fence = cell.claim(run, 0, cell.open('a'));
  cell.result(run, 0, fence, { ...succeeded(), files }, { holders: [nodeId('a')] });
  cell.now += 2000;
  cell.apply({ type: 'retire', runs: [] });
  const expiredAt = (ageMs: number): Cid[] => [...expiredRoots(cell.state, 1000, () => ageMs)];
  assert.deepEqual([expiredAt(500), expiredAt(2000)], [[], [file]]);
});

test("an explicit age keeps a run's artifact from expiring, until that age", () => {
  const ageMs = 90 * 86_400_000;
  const cell = new TestCell();
  const source = module('a', [], { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } });
  cell.apply({
    type: 'submit',
    requestKey: 'a',
    spec: { ...spec([source]), retention: { ageMs } },
  });
  const [run, session] = [cell.index, cell.open('a')];
  const files = { o: { kind: 'tree', cid: tree, name: '', size: 1, count: 1 } } as const;
  const stored = { holders: [nodeId('a')] };
  cell.result(run, 0, cell.claim(run, 0, session), { ...succeeded(), files }, stored);
  const isRetainedAfter = (ms: number): boolean => {
    const now = cell.state.now + ms;
    const answer = answerNeeds(cell.state, [tree], clockOf({ ...cell.state, now }));
    assert.ok(!(answer instanceof Error));
    return readNeeds([tree], answer).needs[0]![1].finishedAt > now;
  };
  assert.deepEqual([ageMs - 1, ageMs + 1].map(isRetainedAfter), [true, false]);
});
