/** Shows the pack checker results that are lost or have too few copies (S24). */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Applied } from '../../../sim/checkers/checker.ts';
import { PackChecker } from '../../../sim/checkers/files/packs.ts';
import { module, spec, succeeded } from '../../core/cell/support/cells.ts';
import { fileOf } from '../../runtime/blobs/blob-lab.ts';
import { CELL, config, entry, FakeNode, Reports } from './fakes.ts';

const reported: Outcome = { ...succeeded(), values: { text: 'long' }, tail: 'printed' };
const entries = { own: reported.values, other: { text: 'wrong' }, log: { tail: reported.tail } };
const { cid, bytes } = fileOf(new TextEncoder().encode(JSON.stringify(entries)));
const blob = { cid, size: bytes.length };
const dropped: Outcome = { ...reported, values: {}, tail: '' };
const packedValues = { ...blob, key: 'own' };
const packed: Outcome = { ...dropped, packedValues, packedLog: { ...blob, key: 'log' } };

/** Returns the violations of a result that is accepted, packed and then imported as `merged`. */
function violations({ copies = 2, merged = packed, isDeleted = false }): string {
  const reports = new Reports();
  const checker = new PackChecker(reports.report);
  const nodes = [new FakeNode('a'), new FakeNode('b')] as const;
  const [{ state, raft }] = nodes;
  const run = { spec: spec([module('m', [])]), requestKey: 'k', runId: 'r' } as RunRecord;
  state.runs.set(1, run);
  raft.log = [entry(1, 1, 'config', '', config(['a', 'b']))];
  const apply = (outcome: Outcome, rest: Partial<Applied>): void => {
    Object.assign(run, { modules: [{ run, template: 0, item: -1, phase: 'succeeded', outcome }] });
    const base = { cell: CELL, entry: entry(2, 1), command: undefined, events: [] };
    for (const node of nodes)
      checker.applied({ ...base, node, first: node === nodes[0], reply: { type: 'ok' }, ...rest });
  };
  const item = { run: 1, module: 0, generation: 1, fence: 1, inputsHash: '', outcome: reported };
  apply(reported, {
    command: { type: 'results', now: 0, jitter: 0, items: [item] },
    reply: { type: 'results', verdicts: ['accepted'] },
  });
  for (const { blobs } of nodes.slice(0, copies)) blobs.put(cid, bytes);
  apply(packed, {
    command: { type: 'pack', now: 0, run: 1, kind: 'values', ...blob, modules: [0], keys: ['own'] },
  });
  if (isDeleted) for (const { blobs } of nodes) blobs.whole.delete(cid);
  apply(merged, { inherited: [run] });
  return reports.all.join('\n');
}

test('S24: a merged result may store its output values either inline or in a blob', () => {
  assert.equal(violations({}), '');
  assert.equal(violations({ merged: reported, isDeleted: true }), '');
});

test('S24: reports a blob of output values that has too few replicas', () => {
  assert.match(violations({ copies: 1 }), /recorded with 1 of 2 copies/);
  assert.match(violations({ isDeleted: true }), /which no node has/);
});

test("S24: reports a merge that drops or replaces a module's output values or log", () => {
  const replaced = { ...packed, packedValues: { ...blob, key: 'other' } };
  assert.match(violations({ merged: replaced }), /lost its values/);
  assert.match(violations({ merged: dropped }), /lost its values/);
  assert.match(violations({ merged: { ...dropped, packedValues } }), /lost its log/);
});
