/** Tests how the items of a spread list are matched with the nodes that keep their files. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { STRIPES } from '../../../src/core/cell/spec/limits.ts';
import type { RunPolicy } from '../../../src/core/cell/spec/types.ts';
import type { ModuleRecord, RunRecord } from '../../../src/core/cell/state/state.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import type { PlannableSession } from '../../../src/core/plan/planner.ts';
import { OVERTAKING_ITEMS_MAX } from '../../../src/core/plan/spread/local-items.ts';
import { dealStripes } from '../../../src/core/plan/spread/spreads.ts';
import { partOfStripe } from '../../../src/core/plan/spread/stripes.ts';
import type { ForeachSpec } from '../../../src/records/module.ts';
import { listOf } from '../../../sim/workload/files.ts';
import { module, spec, succeeded } from '../cell/support/cells.ts';
import { over } from '../cell/support/foreach-cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';

const COUNT = 200;
const { cid } = listOf([]);
const inOrder = Array.from({ length: COUNT }, (_, item) => item);

function keepersOf(slots: Record<string, number>): ReturnType<typeof dealStripes> {
  return dealStripes(new Map(Object.entries(slots).map(([name, count]) => [nodeId(name), count])));
}

interface Setup {
  readonly fileBytes?: number;
  readonly foreach?: Partial<ForeachSpec>;
  readonly policy?: Partial<RunPolicy>;
}

/** The origin is `a`. Node `b` keeps the even items and `c` the odd ones. */
class Bed extends PlannedCell {
  readonly run: RunRecord;

  constructor({ fileBytes = 1, foreach, policy }: Setup = {}) {
    super();
    this.apply({ type: 'level', level: LEVEL });
    for (const name of 'abc') this.open(name, { capabilities: { slots: 2 } });
    const each = module('each', [], over({ type: 'param', param: 'films' }, foreach));
    const films = { kind: 'tree', cid, name: '', size: COUNT * fileBytes, count: COUNT };
    const submitted = { ...spec([each], 'films', policy), params: { films } };
    const reply = this.apply({ type: 'submit', requestKey: 'films', spec: submitted });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    this.run = this.state.runs.get(reply.run)!;
    this.planner.spreads.set(this.run, cid, {
      origin: nodeId('a'),
      keepers: keepersOf({ b: 2, c: 2 }),
    });
  }

  offersOf(name: string): PlannableSession[] {
    const own = this.state.sessionOfNode.get(nodeId(name));
    return offers(this.state).filter(({ session }) => session === own);
  }

  /** Fills the slots of a node, and returns the items that it got. */
  fill(name: string): ModuleRecord[] {
    return this.claimAll(this.offersOf(name)).map((claim) => this.run.modules[claim.module]!);
  }

  /** Fills the queue of a node, and returns the items whose claims were refused. */
  queueOn(name: string): number[] {
    const sessions = this.offersOf(name).map((offer) => ({ ...offer, canQueue: true }));
    const { claims } = this.planner.planAhead(this.state, this.now, sessions, COUNT);
    assert.ok(claims.length > 0);
    this.planner.proposed(claims);
    this.apply({ type: 'claimBatch', claims, ahead: true });
    this.planner.settled(this.state, claims);
    const items = claims.map((claim) => this.run.modules[claim.module]!);
    return items.filter(({ phase }) => phase !== 'claimed').map(({ item }) => item);
  }

  /** Runs all items on one node, and returns the items of each plan. */
  plansOn(name: string): number[][] {
    const plans: number[][] = [];
    for (;;) {
      const claimed = this.fill(name);
      if (claimed.length === 0) return plans;
      plans.push(claimed.map(({ item }) => item));
      for (const { index, fence } of claimed)
        this.result(this.run.number, index, fence, succeeded());
    }
  }
}

test('stripes are dealt in turns, in proportion to the slots', () => {
  assert.equal(keepersOf({ b: 4, c: 4 }).join(''), 'bc'.repeat(12));
  assert.equal(keepersOf({ b: 8, c: 4 }).join(''), 'bcb'.repeat(8));
});

test('the parts of the stripes add up to the total', () => {
  for (const total of [0, 24, 25, 47, 2 ** 40]) {
    const parts = Array.from({ length: STRIPES }, (_, stripe) => partOfStripe(total, stripe));
    assert.equal(
      parts.reduce((sum, part) => sum + part),
      total,
    );
  }
});

for (const fileBytes of [1, 2 ** 30])
  test(`a keeper runs its own items of ${fileBytes} B first, but never idles or starves the others`, () => {
    const plans = new Bed({ fileBytes }).plansOn('c');
    const items = plans.flat();
    assert.deepEqual(items.slice(0, 4), [1, 3, 5, 7]);
    assert.equal(plans.length, COUNT / 2, 'each plan fills both slots');
    assert.deepEqual(
      items.toSorted((a, b) => a - b),
      inOrder,
    );
    assert.ok(items.every((item, turn) => turn - item <= OVERTAKING_ITEMS_MAX));
  });

test('the origin runs the items in order', () => {
  assert.deepEqual(new Bed().plansOn('a').flat(), inOrder);
});

test('items keep their order under the max-parallel of their module or run', () => {
  for (const setup of [{ foreach: { parallelMax: 1 } }, { policy: { parallelMax: 1 } }])
    assert.deepEqual(new Bed(setup).plansOn('c').flat(), inOrder);
});

test('an item whose queued claim was lost is not claimed ahead by its keeper', () => {
  const bed = new Bed();
  for (const { index, fence } of bed.fill('c'))
    bed.result(bed.run.number, index, fence, succeeded({}, 25));
  bed.fill('c');
  assert.deepEqual(bed.queueOn('c'), []);
  const session = bed.state.sessionOfNode.get(nodeId('c'))!;
  bed.apply({ type: 'sessionExpire', session, reason: 'silent' });
  bed.now += 5000;
  bed.open('c', { capabilities: { slots: 2 } });
  bed.fill('c');
  assert.deepEqual(bed.queueOn('c'), []);
});
