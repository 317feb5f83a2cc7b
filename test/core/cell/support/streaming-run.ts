/** A streaming run on a cell without nodes or files, for tests of the reducer and the leader's choices. */
import assert from 'node:assert/strict';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { shareTool } from '../../../../src/core/cell/spec/shares/share-path.ts';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import type { ModuleRecord, RunRecord } from '../../../../src/core/cell/state/state.ts';
import { ROUND_OUTPUT } from '../../../../src/core/cell/streams/round-report.ts';
import {
  nodeId,
  type Cid,
  type Fence,
  type RunNumber,
  type SessionId,
} from '../../../../src/core/lib/ids.ts';
import { sentence } from '../../../../src/core/cell/spec/sentences.ts';
import { module, spec, succeeded, TestCell } from './cells.ts';

export const MIB = 1024 * 1024;
export const PUBLISHER = 1;

export const NO_SPACE: Outcome = {
  ...succeeded(),
  ok: false,
  exitCode: 1,
  tail: 'No space left on device\n',
  error: { code: 'NODE_EXHAUSTED', message: sentence('noSpace', { why: 'the disk is full' }) },
};

const publish = module('publish', [0], {
  action: { type: 'run', command: 'false' },
  files: { inputs: [{ variable: 'FILMS', module: 0, output: 'film' }], outputs: [] },
  requires: { tools: { [shareTool('nas')]: '*' } },
  policy: { limits: [{ key: 'films', max: 1 }] },
  publishes: { name: 'nas', path: 'films', others: [] },
});

export interface StreamingSetup {
  readonly receiver: 'client' | 'publisher';
  readonly items: number;
  /** The slots of the only node. */
  readonly slots: number;
}

export class StreamingRun {
  readonly cell = new TestCell();
  readonly session: SessionId;
  readonly run: RunNumber;
  /** The position of the first item in the run. */
  readonly first: number;

  constructor({ receiver, items, slots }: StreamingSetup) {
    const { cell } = this;
    const values = Array.from({ length: items }, (_, item) => `film-${item}`);
    const encode = module('encode', [], {
      foreach: { source: { type: 'list', values }, failFast: false, parallelMax: 0 },
      files: { inputs: [], outputs: [{ name: 'film', pattern: 'film' }] },
    });
    const whole =
      receiver === 'client' ? { ...spec([encode]), delivers: true } : spec([encode, publish]);
    cell.apply({ type: 'level', level: LEVEL });
    this.session = cell.open('a', {
      capabilities: { slots, tools: { [shareTool('nas')]: '1.0.0' } },
    });
    const reply = cell.apply({ type: 'submit', requestKey: 'key', spec: whole });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    this.run = reply.run;
    this.first = whole.modules.length;
    this.stream();
  }

  get record(): RunRecord {
    return this.cell.state.runs.get(this.run)!;
  }

  item(item: number): ModuleRecord {
    return this.cell.module(this.run, this.first + item);
  }

  stream(itemsMax = 0): void {
    this.cell.apply({ type: 'stream', run: this.run, itemsMax });
  }

  start(item: number): Fence {
    return this.#claim(this.first + item);
  }

  finish(item: number, size: number, fence = this.start(item)): void {
    const film = {
      kind: 'file',
      cid: `film-${item}` as Cid,
      name: 'film',
      size,
      count: 1,
    } as const;
    const outcome = { ...succeeded(), files: { film } };
    this.cell.result(this.run, this.first + item, fence, outcome, { holders: [nodeId('a')] });
  }

  /** Lets a module run out of disk space this many times. */
  exhaust(index: number, times: number, outcome = NO_SPACE): void {
    for (let time = 0; time < times; time++)
      this.cell.result(this.run, index, this.#claim(index), outcome);
  }

  confirm(item: number): void {
    const items = [{ module: this.first + item, hasSucceeded: true }];
    this.cell.apply({ type: 'delivered', run: this.run, items });
  }

  /** Runs a round that publishes these items. */
  publish(items: readonly number[], isShareFull = false): void {
    const published = items.map((item) => [this.first + item, 'film', `film-${item}`]);
    const report = { isLast: false, published, missing: [], isShareFull };
    const outcome = succeeded({ [ROUND_OUTPUT]: report });
    this.cell.result(this.run, PUBLISHER, this.#claim(PUBLISHER), outcome);
  }

  #claim(index: number): Fence {
    // A requeued publisher waits until its next round is due.
    this.stream(this.record.itemsMax);
    this.cell.now = Math.max(this.cell.now, this.cell.module(this.run, index).notBefore);
    const fence = this.cell.claim(this.run, index, this.session);
    assert.notEqual(fence, 0);
    return fence;
  }
}
