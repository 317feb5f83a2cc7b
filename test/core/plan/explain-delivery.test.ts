/** Tests the explanations of a streaming run whose items wait for the receiver of their results. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { shareTool } from '../../../src/core/cell/spec/shares/share-path.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { ROUND_OUTPUT } from '../../../src/core/cell/streams/round-report.ts';
import { nodeId, type Cid, type RunNumber, type SessionId } from '../../../src/core/lib/ids.ts';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import { module, spec, succeeded, TestCell } from '../cell/support/cells.ts';

const MIB = 1024 * 1024;

const encode = module('encode', [], {
  foreach: { source: { type: 'list', values: ['a', 'b'] }, failFast: false, parallelMax: 0 },
  files: { inputs: [], outputs: [{ name: 'film', pattern: 'film' }] },
});
const publish = module('publish', [0], {
  action: { type: 'run', command: 'false' },
  files: { inputs: [{ variable: 'FILMS', module: 0, output: 'film' }], outputs: [] },
  requires: { tools: { [shareTool('nas')]: '*' } },
  policy: { limits: [{ key: 'films', max: 1 }] },
  publishes: { name: 'nas', path: 'films', others: [] },
});
const PUBLISHER = 1;

/** A streaming run on one slot, whose first item has ended and whose second item is ready. */
class StreamingRun {
  readonly cell = new TestCell();
  readonly session: SessionId;
  readonly run: RunNumber;
  readonly first: number;
  readonly second: number;

  constructor(whole: RunSpec, resultBytes: number) {
    const { cell } = this;
    cell.apply({ type: 'level', level: LEVEL });
    this.session = cell.open('a', {
      capabilities: { slots: 1, tools: { [shareTool('nas')]: '1.0.0' } },
    });
    const reply = cell.apply({ type: 'submit', requestKey: 'key', spec: whole });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    this.run = reply.run;
    this.first = whole.modules.length;
    this.second = this.first + 1;
    const cid = 'film' as Cid;
    const film = { kind: 'file', cid, name: 'film', size: resultBytes, count: 1 } as const;
    const fence = cell.claim(this.run, this.first, this.session);
    const outcome = { ...succeeded(), files: { film } };
    cell.result(this.run, this.first, fence, outcome, { holders: [nodeId('a')] });
    cell.apply({ type: 'stream', run: this.run });
  }

  deliveryTexts(index: number): string[] {
    const { cell, run } = this;
    const { reasons } = new Explainer(cell.state, { now: cell.now }).module(
      cell.module(run, index),
    );
    return reasons.filter(({ code }) => code === 'delivery').map(({ text }) => text);
  }
}

const batch: RunSpec = { ...spec([encode]), delivers: true };

test('explains that an item waits until `skein exec` has saved earlier results', () => {
  const stream = new StreamingRun(batch, 20 * MIB);
  assert.deepEqual(stream.deliveryTexts(stream.second), [
    'waiting for `skein exec` to save the results of 1 item (20 MiB)',
  ]);
  const items = [{ module: stream.first, hasSucceeded: true }];
  stream.cell.apply({ type: 'delivered', run: stream.run, items });
  assert.deepEqual(stream.deliveryTexts(stream.second), []);
});

test('does not report a wait for the receiver while the unsaved results are small', () => {
  const stream = new StreamingRun(batch, MIB);
  assert.deepEqual(stream.deliveryTexts(stream.second), []);
});

test('explains that an item waits until earlier results are published', () => {
  const stream = new StreamingRun(spec([encode, publish]), 20 * MIB);
  assert.deepEqual(stream.deliveryTexts(stream.second), [
    'waiting for the results of 1 item (20 MiB) to be published to share:nas/films',
  ]);
});

test('explains that a publisher and its items wait for space on a full share', () => {
  const stream = new StreamingRun(spec([encode, publish]), 20 * MIB);
  const { cell, run, session } = stream;
  const report = { isLast: false, published: [], missing: [], isShareFull: true };
  const fence = cell.claim(run, PUBLISHER, session);
  cell.result(run, PUBLISHER, fence, succeeded({ [ROUND_OUTPUT]: report }));
  cell.apply({ type: 'stream', run });
  for (const index of [PUBLISHER, stream.second])
    assert.deepEqual(stream.deliveryTexts(index), [
      'waiting for space on share:nas/films, which is full',
    ]);
});
