/** Tests batches where the forecast meets GPUs, limits, and very small or large clusters. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Capabilities } from '../../../src/records/capabilities.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { NodeForecast } from '../../../src/core/plan/batches/node-forecast.ts';
import { FORECAST_SLOTS_MAX } from '../../../src/core/plan/limits.ts';
import { listOf } from '../../../sim/workload/files.ts';
import { gpusOfSizes, SMALL_GPU } from '../../../sim/workload/gpus.ts';
import { module, spec, succeeded } from '../cell/support/cells.ts';
import { over } from '../cell/support/foreach-cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';

const MB = 1_000_000;
const RATE = 10 * MB;
const { cid } = listOf([]);
const { requires: ONE_SLOT } = module('any');

/** The first node has the files. */
class Bed extends PlannedCell {
  private readonly sizes: readonly number[];

  constructor(nodes: readonly Partial<Capabilities>[], sizes: readonly number[]) {
    super({
      originOf: () => nodeId('n0'),
      ratesOf: () => ({ send: RATE, receive: RATE }),
      readSizes: (_list, _holders, done) => done(Float64Array.from(sizes)),
    });
    this.sizes = sizes;
    this.apply({ type: 'level', level: LEVEL });
    for (const [at, capabilities] of nodes.entries()) this.open(`n${at}`, { capabilities });
  }

  begin(parallelMax = 0, requires = ONE_SLOT): void {
    const foreach = over({ type: 'param', param: 'films' }, { parallelMax });
    const each = module('each', [], { ...foreach, requires });
    const size = this.sizes.reduce((sum, one) => sum + one);
    const films = { kind: 'tree', cid, name: '', size, count: this.sizes.length };
    this.apply({
      type: 'submit',
      requestKey: 'films',
      spec: { ...spec([each]), params: { films } },
    });
  }

  /** Plans, and returns each new claim as node and item. */
  fill(): string[] {
    return this.claimAll()
      .map((claim) => this.module(claim.run, claim.module))
      .map((item) => `${item.nodeId}:${item.item}`);
  }

  /** Ends one item quickly, so that the others may be claimed ahead, and fills the slots again. */
  measure(): void {
    const { run, module: index } = this.claimAll()[0]!;
    this.result(run, index, this.module(run, index).fence, succeeded({}, 100));
    this.claimAll();
  }

  countClaimsAhead(): number {
    const sessions = offers(this.state).map((offer) => ({ ...offer, canQueue: true }));
    return this.planner.planAhead(this.state, this.now, sessions, 1000).claims.length;
  }
}

function repeated<T>(count: number, value: T): T[] {
  return Array.from({ length: count }, () => value);
}

test('a batch does not wait for a node whose GPU another module will hold for long', () => {
  const bed = new Bed(
    repeated(2, { slots: 4, ...gpusOfSizes([SMALL_GPU]) }),
    repeated(3, 200 * MB),
  );
  const requires = { ...ONE_SLOT, gpu: { count: 1, memory: 0 } };
  bed.submit([module('train', [], { requires, durationMs: 3_600_000 })]);
  assert.deepEqual(bed.fill(), ['n0:-1']);
  bed.begin(0, requires);
  assert.deepEqual(bed.fill(), ['n1:0']);
});

test('items under max-parallel keep their order in a cluster that is too large for a forecast', () => {
  const large = repeated(16, { slots: FORECAST_SLOTS_MAX / 16 });
  const bed = new Bed([{ slots: 1 }, ...large], [200 * MB, 200 * MB, 1000]);
  bed.begin(2);
  assert.deepEqual(bed.fill(), ['n0:0']);
  assert.ok(bed.planner.nextWakeAt(bed.now) < Infinity);
  bed.now += 60_000;
  assert.deepEqual(bed.fill(), ['n1:1']);
});

test('the only worker gets claims ahead although another node has the files', () => {
  const bed = new Bed([{ slots: 0 }, { slots: 1 }], repeated(8, 10 * MB));
  bed.begin();
  bed.measure();
  assert.ok(bed.countClaimsAhead() > 0);
});

test('offering an item to the queue of every node takes linear time', (t) => {
  const nodes = 60;
  const bed = new Bed([{ slots: 0 }, ...repeated(nodes, { slots: 1 })], repeated(200, 10 * MB));
  bed.begin();
  bed.measure();
  const { mock } = t.mock.method(NodeForecast.prototype, 'estimate');
  assert.equal(bed.countClaimsAhead(), 0);
  assert.ok(mock.callCount() >= nodes && mock.callCount() <= 4 * nodes, `${mock.callCount()}`);
});
