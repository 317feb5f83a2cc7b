/** The cluster's placement policy chooses among the nodes that have capacity. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Reply } from '../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import type { PlacementPolicy } from '../../../src/records/placement.ts';
import { module } from '../cell/support/cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';

class Bed extends PlannedCell {
  constructor() {
    super();
    this.apply({ type: 'level', level: LEVEL });
    for (const [name, slots] of Object.entries({ a: 2, b: 8, c: 3 }))
      this.open(name, { capabilities: { slots } });
  }

  choose(policy: PlacementPolicy, key = 'policy'): Reply {
    const value = encodeValue('placement', { policy });
    return this.apply({ type: 'put', table: 'placement', key, row: '', value });
  }

  /** Submits modules, and returns the names of their nodes in order. */
  place(count: number): string {
    this.submit(Array.from({ length: count }, (_, at) => module(`m${at}`)));
    return this.claimAll()
      .map(({ session }) => this.state.sessions.get(session)!.nodeId)
      .join('');
  }
}

for (const [policy, expected] of [
  ['least-loaded', 'abcbbcba'],
  ['round-robin', 'abcabcbc'],
  ['packed', 'aabbbbbb'],
] as const)
  test(`the ${policy} policy places modules identically in a batch and one at a time`, () => {
    const [together, apart] = [new Bed(), new Bed()];
    together.choose(policy);
    apart.choose(policy);
    assert.equal(together.place(8), expected);
    assert.equal(Array.from({ length: 8 }, () => apart.place(1)).join(''), expected);
  });

test('the `packed` placement policy prefers busy nodes and is shown by `skein explain`', () => {
  const bed = new Bed();
  bed.choose('packed');
  bed.claim(bed.submit([module('long')]), 0, offers(bed.state)[2]!.session);
  assert.equal(bed.place(3), 'cca');
  const [next] = bed.state.runs.get(bed.submit([module('next')]))!.modules;
  const placements = bed.planner.placements(bed.state, bed.now, offers(bed.state));
  const { placement } = new Explainer(bed.state, { now: bed.now, placements }).module(next!);
  assert.match(placement!.why, /packed placement/);
});

test('rejects a placement policy that is set under the wrong key', () => {
  assert.match(JSON.stringify(new Bed().choose('packed', 'other')), /must be the word/);
});
