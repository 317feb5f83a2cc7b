import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runChunk, senderOf, WITH_VALUES } from '../../../../src/core/cell/merge/chunks.ts';
import { draftPack } from '../../../../src/core/cell/packs/drafts.ts';
import { sectionOf } from '../../../../src/core/cell/snapshot/snapshot.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { VALUE_BYTES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { blobRefs } from '../../../../src/core/cell/state/files/blob-refs.ts';
import { originsOf } from '../../../../src/core/cell/state/lineage/lineage.ts';
import { filledRun, packText, type Pack } from '../../../../src/core/cell/state/packs/contents.ts';
import type { PackKind } from '../../../../src/core/cell/state/packs/refs.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { isSkeinError } from '../../../../src/errors.ts';
import { partsOf } from '../../../../src/protocol/command-codec.ts';
import { encodeSnapshotValue } from '../../../../src/protocol/snapshot-value-codec.ts';
import { answerNeeds, readNeeds } from '../../../../src/runtime/blobs/needs.ts';
import { retainedBy } from '../../../../src/runtime/blobs/retained.ts';
import { SUBMITTED } from '../../../../src/core/cell/state/files/blob-refs.ts';
import { answerInSlices } from '../../../../src/runtime/client/queries.ts';
import { cellName, failed, module, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn, isWhole } from '../support/halves.ts';
import type { Json } from '../../../../src/core/cell/spec/types.ts';
import type { RunView } from '../../../../src/runtime/api.ts';
import { VIEW_TAILS_BYTES_MAX } from '../../../../src/runtime/limits.ts';
import { PacksNeeded } from '../../../../src/runtime/packs/filled.ts';
import { heldValues } from '../../../../src/core/lib/values/output-values.ts';

const values = { curve: 'é'.repeat(150_000), best: { z: 1, a: [null] } };
const held = heldValues(values);
const cid = 'values' as Cid;

/** Starts a run in which `fit` succeeds at its second attempt, and `report` can then fail. */
function started() {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const modules = [
    module('fit', [], { retry: { attempts: 2 } }),
    module('report', [0], { retry: { attempts: 1 } }),
  ];
  const run = cell.submit(modules);
  const record = cell.state.runs.get(run)!;
  const packs = new Map<Cid, Pack>();
  const end = (at: number, outcome = failed()): void => {
    cell.now += 3_600_000;
    cell.result(run, at, cell.claim(run, at, session), outcome);
  };
  const fit = (): void => {
    end(0, { ...failed(), tail: 'first\n'.repeat(99) });
    end(0, { ...succeeded(values), tail: 'second\n'.repeat(99), logIndex: 'index' });
  };
  const pack = (kind: PackKind, size = 1): string => {
    const draft = runToCompletion((slice) => draftPack(record, kind, 0, slice));
    packs.set(kind as Cid, draft.entries);
    const entries = { modules: draft.modules, keys: [...draft.entries.keys()] };
    return cell.refusal({ type: 'pack', run, kind, cid: kind as Cid, size, ...entries });
  };
  const finishAndPack = (): void => {
    fit();
    end(1);
    pack('values');
  };
  return { cell, run, record, packs, end, fit, pack, finishAndPack };
}

test('limits an output value to 1 MiB', () => {
  const max = VALUE_BYTES_MAX;
  for (const bytes of [max, max + 1]) {
    const { cell, run, end } = started();
    end(0, succeeded({ list: 'x'.repeat(bytes - 2) }));
    assert.equal(
      cell.module(run, 0).outcome?.error?.code,
      bytes > max ? 'MODULE_OUTPUT' : undefined,
    );
  }
});

test('moving run data to blobs and restarting does not change query results, unless the blobs are missing', () => {
  const { cell, record, packs, end, fit, pack } = started();
  fit();
  end(1);
  const one = { run: record.runId, module: 'fit' };
  const queries = Object.entries({ run: one.run, results: one.run, module: one, moduleLogs: one });
  const answers = ({ state }: TestCell): unknown[] =>
    queries.map(([query, argument]) =>
      runToCompletion((slice) => answerInSlices(state, () => ({}), query, argument, slice, packs)),
    );
  const before = answers(cell);
  assert.deepEqual([pack('values'), pack('logs')], ['', '']);
  assert.ok(cell.state.finishedBytes < 100);
  isWhole(cell);
  assert.deepEqual(answers(copyOf(cell)), before);
  packs.clear();
  assert.ok(answers(cell).every((answer) => isSkeinError(answer, 'BLOB_NOT_FOUND')));
});

test('a run view marks unavailable output values and omitted logs, and still shows the rest', () => {
  for (const [lost, logsBytes, expected] of [
    ['values', 1, [{}, true, 693, undefined]],
    ['logs', 1, [values, undefined, 0, true]],
    ['none', VIEW_TAILS_BYTES_MAX + 1, [values, undefined, 0, true]],
  ] as const) {
    const { cell, record, packs, pack, finishAndPack } = started();
    finishAndPack();
    pack('logs', logsBytes);
    const ask = (query: string, argument: Json): unknown => {
      const loaded = new Map<Cid, Pack>();
      for (;;) {
        const answer = runToCompletion((slice) =>
          answerInSlices(cell.state, () => ({}), query, argument, slice, loaded),
        );
        if (!(answer instanceof PacksNeeded)) return answer;
        for (const one of answer.cids) loaded.set(one, one === lost ? new Map() : packs.get(one)!);
      }
    };
    const fit = (ask('run', record.runId) as RunView).moduleList[0]!;
    assert.deepEqual(
      [fit.values, fit.valuesUnavailable, fit.tail.length, fit.tailOmitted],
      expected,
    );
    if (lost === 'none') continue;
    const logs = ask('moduleLogs', { run: record.runId, module: 'fit' });
    assert.equal(isSkeinError(logs, 'BLOB_NOT_FOUND'), lost === 'logs');
  }
});

test("an active run's module logs can be moved to blobs, but its output values cannot", () => {
  const { record, fit, pack } = started();
  fit();
  assert.deepEqual([pack('values'), pack('logs')], ['RUN_LIVE', '']);
  assert.deepEqual([record.modules[0]!.outcome?.values, record.tailsLength], [held, 0]);
});

test("a rerun is rejected until the original run's output values are loaded from their blobs", () => {
  const { cell, run, packs, finishAndPack } = started();
  finishAndPack();
  const rerun = { type: 'rerun', requestKey: 'again', run, failedOnly: true, modules: [] } as const;
  const content = packText(packs.get(cid)!);
  for (const wrong of ['', '[]', content.replace('é', 'e')])
    assert.equal(cell.refusal({ type: 'unpack', run, cid, content: wrong }), 'BLOB_INVALID');
  assert.equal(cell.refusal(rerun), 'BLOB_NOT_FOUND');
  cell.apply({ type: 'unpack', run, cid, content });
  assert.equal(cell.refusal(rerun), '');
  assert.deepEqual(cell.module(cell.index, 0).outcome?.values, held);
});

test("unpacked outputs have the order that every member's snapshot keeps", () => {
  for (const [marks, names] of [
    [{}, ['best', 'curve']],
    [{ keepsOrder: true }, ['curve', 'best']],
  ] as const) {
    const { cell, run, packs, end, pack } = started();
    end(0, { ...succeeded(values), ...marks });
    end(1);
    pack('values');
    cell.apply({ type: 'unpack', run, cid, content: packText(packs.get(cid)!) });
    assert.deepEqual(Object.keys(cell.module(run, 0).outcome!.values), names);
  }
});

test("a run's data blobs are retained and protected from eviction until the run is removed", () => {
  const { cell, run, record, finishAndPack } = started();
  finishAndPack();
  const isProtected = (): boolean => {
    const answer = answerNeeds(cell.state, [cid], { now: cell.now, ageOf: () => 1e9, leaptMs: 0 });
    assert.ok(!isSkeinError(answer));
    return readNeeds([cid], answer).needs.some(([, { live }]) => live);
  };
  assert.deepEqual([...blobRefs(record)], [{ cid, tree: false }]);
  assert.equal(retainedBy(record, SUBMITTED)[0]?.cid, cid);
  assert.ok(isProtected());
  cell.apply({ type: 'remove', run });
  assert.ok(!isProtected());
});

test('a merge rejects a run without its output values if unfinished modules depend on them', () => {
  const { cell, run, record, packs, finishAndPack } = started();
  const target = copyOf(cell);
  goOn(target, ['a']);
  finishAndPack();
  const send = (key: string, sent: RunRecord): string => {
    const chunk = runChunk(
      senderOf(cell.state, cell.now),
      originsOf(cell.state, run),
      sectionOf(sent).encode(),
    );
    return partsOf(encodeSnapshotValue(chunk))
      .map((part) => target.refusal({ type: 'adopt', cell: cellName, key, ...part }))
      .join('');
  };
  assert.equal(send('run', record), 'BLOB_NOT_FOUND');
  assert.equal(send(`run${WITH_VALUES}`, filledRun(record, packs)), '');
  assert.deepEqual(target.module(run, 0).outcome?.values, held);
  assert.equal(target.module(run, 1).phase, 'failed');
});
