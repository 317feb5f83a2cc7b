/** Tests how the items of a batch are placed on unequal nodes and links. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { ModuleRecord, RunRecord } from '../../../src/core/cell/state/state.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { outliersOf } from '../../../src/core/plan/batches/outliers.ts';
import { RATING_VALID_MS, Speeds } from '../../../src/core/plan/batches/speeds.ts';
import { holderReason } from '../../../src/core/plan/explain/placement.ts';
import type { PlannableSession } from '../../../src/core/plan/planner.ts';
import { listOf } from '../../../sim/workload/files.ts';
import { module, spec, succeeded } from '../cell/support/cells.ts';
import { over, end } from '../cell/support/foreach-cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';
import { makes } from '../cell/support/files-cells.ts';
import { stage } from '../cell/support/row-cells.ts';

const MB = 1_000_000;
const { cid } = listOf([]);
const repeated = (count: number, size = MB): number[] => Array.from({ length: count }, () => size);

/** Nodes `a` and `b` have one slot each, and `a` has the files. */
class Bed extends PlannedCell {
  run!: RunRecord;
  readonly sessions: PlannableSession[];
  private readonly list: { sizes: number[] };

  constructor(rateOfB = 100 * MB) {
    const list = { sizes: [] };
    const rateOf = (node: string): number => (node === 'b' ? rateOfB : 100 * MB);
    super({
      originOf: () => nodeId('a'),
      ratesOf: (node) => ({ send: rateOf(node), receive: rateOf(node) }),
      readSizes: (_list, _holders, done) => done(Float64Array.from(list.sizes)),
    });
    this.list = list;
    this.apply({ type: 'level', level: LEVEL });
    for (const name of 'ab') this.open(name, { capabilities: { slots: 1 } });
    this.sessions = offers(this.state).map((offer, at) => ({
      ...offer,
      bytesPerSecond: rateOf('ab'[at]!),
    }));
  }

  begin(sizes: number[], parallelMax = 0, requestKey = `batch-${this.state.runs.size}`): this {
    this.list.sizes = sizes;
    const each = module('each', [], over({ type: 'param', param: 'films' }, { parallelMax }));
    const size = sizes.reduce((sum, one) => sum + one);
    const films = { kind: 'tree', cid, name: '', size, count: sizes.length };
    const reply = this.apply({
      type: 'submit',
      requestKey,
      spec: { ...spec([each], 'films'), params: { films } },
    });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    this.run = this.state.runs.get(reply.run)!;
    return this;
  }

  /** Plans, and returns each new claim as node and item. */
  fill(): string[] {
    const items = this.claimAll(this.sessions).map((claim) => this.run.modules[claim.module]!);
    return items.map((item) => `${item.nodeId}${item.item}`);
  }

  /** Runs the batch to its end, and returns how many items `b` got. An item takes 1 s on `a`. */
  itemsOnB(msOnB: number): number {
    const msOf = (item: ModuleRecord): number => (item.nodeId === 'b' ? msOnB : 1000);
    const endOf = (item: ModuleRecord): number => item.startedAt + msOf(item);
    const claims: string[] = [];
    while (this.run.phase !== 'succeeded') {
      claims.push(...this.fill());
      const running = this.run.modules.filter(
        ({ item, phase }) => item >= 0 && phase === 'claimed',
      );
      const next = running.reduce((a, b) => (endOf(b) < endOf(a) ? b : a));
      this.now = endOf(next);
      this.result(this.run.number, next.index, next.fence, succeeded({}, msOf(next)));
    }
    return claims.filter((claim) => claim.startsWith('b')).length;
  }

  whyWaiting(item: number): string {
    const placements = this.planner.placements(this.state, this.now, this.sessions);
    const record = this.run.modules[1 + item]!;
    assert.ok(placements.hasWaited(record));
    return holderReason(placements.of(record)!)[0]!.text;
  }
}

test('a slow node gets work only while the batch is long enough to hide it', () => {
  const bed = new Bed();
  assert.equal(bed.begin(repeated(6)).itemsOnB(10_000), 1);
  assert.equal(bed.begin(repeated(6)).itemsOnB(10_000), 0);
  assert.equal(bed.begin(repeated(26)).itemsOnB(10_000), 2);
  assert.deepEqual(bed.begin(repeated(6)).fill(), ['a0']);
  assert.match(bed.whyWaiting(1), /^waiting for node-a; node-b is free, .* 10\.0 times as long/);
});

test('a slow node gets an independent row while enough others are still to become ready', () => {
  const bed = new Bed();
  const session = bed.open('c', { capabilities: { slots: 32, labels: { first: '' } } });
  /** Ends some rows of the first stage, which runs on a node that the planner is not offered. */
  const begin = (count: number, ended: number): Bed => {
    const first = stage('first', [], count, {
      ...makes([]),
      env: { A: '1' },
      requires: { labels: ['first'] },
    });
    const run = bed.submit([first, stage('second', [0], count, makes([]))]);
    bed.run = bed.state.runs.get(run)!;
    for (let row = 0; row < ended; row++) end(bed, run, 2 + row, session);
    for (let row = ended; row < count; row++) bed.claim(run, 2 + row, session);
    return bed;
  };
  // Without a file, it takes two slow items to rate a node.
  for (let run = 0; run < 2; run++) assert.equal(begin(6, 6).itemsOnB(10_000), 1);
  assert.equal(begin(6, 6).itemsOnB(10_000), 0);
  assert.deepEqual(begin(26, 2).fill(), ['a0', 'b1']);
});

test('a slow node is used again once it has been fast, or its rating is old', () => {
  const [recovered, forgotten] = [new Bed(), new Bed()];
  for (const bed of [recovered, forgotten]) bed.begin(repeated(6)).itemsOnB(10_000);
  recovered.begin(repeated(20)).itemsOnB(1000);
  forgotten.now += 2 * RATING_VALID_MS;
  for (const bed of [recovered, forgotten]) assert.equal(bed.begin(repeated(2)).fill().length, 2);
});

test('a distant node is passed over until the work proves to be worth the transfer', () => {
  const bed = new Bed(MB / 20).begin(repeated(4));
  assert.deepEqual(bed.fill(), ['a0']);
  assert.match(bed.whyWaiting(1), /node-b is free, .* needs 20(\.0)? s to fetch/);
  assert.ok(bed.planner.nextWakeAt(bed.now) < Infinity);
  bed.now += 15_000;
  assert.deepEqual(bed.fill(), ['b1']);
});

test('a distant node gets no item that a slower transfer would make late', () => {
  const firstClaims = (count: number): string[] => {
    const bed = new Bed(MB / 4);
    bed.begin(repeated(2)).itemsOnB(1000);
    return bed.begin(repeated(count)).fill();
  };
  assert.deepEqual(firstClaims(7), ['a0']);
  assert.deepEqual(firstClaims(9), ['a0', 'b1']);
});

test('an outlier starts first, except under max-parallel', () => {
  const sizes = [...repeated(9), 10 * MB];
  assert.deepEqual(new Bed().begin(sizes).fill(), ['a9', 'b0']);
  assert.deepEqual(new Bed().begin(sizes, 2).fill(), ['a0', 'b1']);
});

test('an outlier that was uploaded early starts early, except under max-parallel', () => {
  for (const [parallelMax, expected] of [
    [0, ['a9']],
    [2, []],
  ] as const) {
    const bed = new Bed().begin([...repeated(9), 10 * MB], parallelMax, 'upload');
    const report = (sequence: number, early: number[]): string[] => {
      const lists = [{ cid, count: 10, arrived: 0, failed: [], early }];
      bed.apply({ type: 'upload', key: 'upload', sequence, node: 'a', lists, problem: '' });
      return bed.fill();
    };
    assert.deepEqual(report(0, []), []);
    assert.deepEqual(report(1, [9]), expected);
  }
});

test('only large files that would end the batch late are outliers', () => {
  const of = (...sizes: number[]): number[] => outliersOf(Float64Array.from(sizes));
  assert.deepEqual(of(...repeated(20), 5 * MB, 1.5 * MB, 9 * MB), [22, 20]);
  assert.deepEqual(of(MB, 5 * MB, ...repeated(1000)), []);
  assert.deepEqual(of(1, 1, 1, 1000), []);
});

test('one slow item rates a node only if its file says how much work it was', () => {
  const [a, b] = [nodeId('a'), nodeId('b')];
  const learn = (speeds: Speeds, bytes: number, onA: number[], onB: number[]): number => {
    const samplesOf = (seconds: number[]) =>
      seconds.map((s) => ({ ms: 1000 * s, bytes, resultBytes: 0 }));
    const samples = new Map([
      [a, samplesOf(onA)],
      [b, samplesOf(onB)],
    ]);
    // The planner learns from a batch again whenever an item ends.
    for (const now of [0, 1]) speeds.learn(samples, now);
    return Math.round(speeds.slownessOf(b));
  };
  const even = [1, 1, 1, 1, 1];
  assert.equal(learn(new Speeds(), 0, even, [30]), 1);
  assert.equal(learn(new Speeds(), 4000, even, [30]), 1);
  assert.equal(learn(new Speeds(), MB, [1, 4, 1, 1, 3], [30]), 1);
  assert.equal(learn(new Speeds(), MB, even, [30]), 30);
  assert.equal(learn(new Speeds(), 0, even, [30, 30]), 30);
  const inTurn = (...batches: number[][]): number[] => {
    const speeds = new Speeds();
    return batches.map((onB) => learn(speeds, 0, even, onB));
  };
  assert.deepEqual(inTurn([10], [10]), [1, 10]);
  assert.deepEqual(inTurn([10], [1], [10]), [1, 1, 1]);
});

test('neither file sizes nor noise make a node look slow', () => {
  const slowness = (seconds: number[], megabytes: number[]): number => {
    const all = seconds.map((s, at) => ({
      ms: 1000 * s,
      bytes: MB * megabytes[at]!,
      resultBytes: 0,
    }));
    const speeds = new Speeds();
    speeds.learn(
      new Map([
        [nodeId('a'), all.slice(0, 3)],
        [nodeId('b'), all.slice(3)],
      ]),
      0,
    );
    return Math.round(speeds.slownessOf(nodeId('b')));
  };
  assert.equal(slowness([1, 2, 3, 20], [1, 2, 3, 20]), 1);
  assert.equal(slowness([5, 5, 5, 5], [10, 20, 30, 1]), 1);
  assert.equal(slowness([1, 2, 9, 10], [1, 1, 1, 1]), 1);
  assert.equal(slowness([1, 2, 3, 4], [1, 2, 3, 1]), 4);
});
