/**
 * Goal: a failed module is retried on another node if one is free soon, and never waits forever.
 */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import type { SessionId } from '../../../src/core/lib/ids.ts';
import { ELSEWHERE_WAIT_MS_MAX } from '../../../src/core/plan/limits.ts';
import { Explainer, type Explanation } from '../../../src/core/plan/explain/explain.ts';
import { failed, module, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';

const patient: ModuleSketch = {
  retry: { attempts: 5, backoffMs: 100, jitter: false, factor: 1 },
  durationMs: 1_000,
};

class Flock extends PlannedCell {
  readonly nodes: Readonly<Record<string, SessionId>>;
  readonly run: number;

  constructor(names: string, sketch: ModuleSketch = patient, slots = 4) {
    super();
    this.nodes = Object.fromEntries(
      names.split('').map((name) => [name, this.open(name, { capabilities: { slots } })]),
    );
    this.run = this.submit([module('x', [], sketch)]);
  }

  /** Claims what can be claimed. @returns the node of the module, '' = it was not claimed. */
  goes(): string {
    this.claimAll();
    const { phase, nodeId } = this.module(this.run, 0);
    return phase === 'claimed' ? nodeId : '';
  }

  /** It fails, and its retry is due. */
  fails(): void {
    const { fence } = this.module(this.run, 0);
    assert.equal(this.result(this.run, 0, fence, failed()), 'accepted');
    this.now += 100;
  }

  explained(): Explanation {
    const placements = this.planner.placements(this.state, this.now, offers(this.state));
    return new Explainer(this.state, { now: this.now, placements }).module(
      this.module(this.run, 0),
    );
  }
}

test('a retry prefers the node where the module has failed least often', () => {
  const flock = new Flock('abc');
  const seen: string[] = [];
  for (let attempt = 0; attempt < 4; attempt++) {
    seen.push(flock.goes());
    flock.fails();
  }
  assert.deepEqual(seen, ['a', 'b', 'c', 'a']);
  assert.match(
    flock.explained().nodes.map(({ text }) => text)[0]!,
    /^has capacity \(4 of 4 cpu free\); the module failed or was lost there 2 times$/,
  );
  assert.equal(flock.goes(), 'b');
  assert.equal(
    flock.explained().summary,
    'running on node-b for 0 s (attempt 5 of 5); previously failed or was lost on node-a, node-b and node-c',
  );
});

test("a module's failure on a node does not make similar modules avoid that node", () => {
  const flock = new Flock('ab');
  assert.equal(flock.goes(), 'a');
  const other = flock.submit([module('y', [], patient), module('z', [], patient)]);
  flock.fails();
  flock.claimAll();
  assert.deepEqual([flock.module(flock.run, 0).nodeId, flock.module(other, 0).nodeId], ['b', 'a']);
});

test('requeues a lost module on another node', () => {
  const flock = new Flock('ab');
  assert.equal(flock.goes(), 'a');
  const { fence } = flock.module(flock.run, 0);
  flock.apply({
    type: 'release',
    claims: [{ run: flock.run, module: 0, fence }],
    reason: 'lost',
  });
  assert.equal(flock.goes(), 'b');
});

test('a retry waits a bounded time for another node without blocking other modules', () => {
  const flock = new Flock('ab', patient, 1);
  assert.equal(flock.goes(), 'a');
  const long = flock.submit([module('long', [], { durationMs: 2_000 })]);
  flock.claimAll();
  assert.equal(flock.module(long, 0).nodeId, 'b');
  flock.fails();
  assert.equal(flock.goes(), '');
  assert.ok(flock.planner.nextWakeAt(flock.now) < Infinity);
  assert.equal(
    flock.explained().summary,
    'waiting up to 10 s for node-b, which should be free in about 1.9 s, because the module has failed on every node that is free now',
  );
  const little = flock.submit([module('little')]);
  assert.equal(flock.goes(), '');
  assert.equal(flock.module(little, 0).nodeId, 'a', 'nothing stands idle for it');
  flock.result(little, 0, flock.module(little, 0).fence, succeeded());
  // What takes longer than predicted is taken to go on for as long as it is late.
  flock.now += ELSEWHERE_WAIT_MS_MAX - 1;
  assert.equal(flock.goes(), 'a', 'nobody knows when there is room elsewhere');
});

test('a retry does not wait for a node that is ineligible or will be busy for a long time', () => {
  const flock = new Flock('ab', patient, 1);
  assert.equal(flock.goes(), 'a');
  flock.submit([module('long', [], { durationMs: 60_000 })]);
  flock.claimAll();
  flock.fails();
  assert.equal(flock.goes(), 'a');
  const only = new Flock('a', { ...patient, requires: { labels: ['gpu'] } });
  const gpu = only.open('g', { capabilities: { slots: 1, labels: { gpu: '' } } });
  assert.ok(gpu > 0);
  assert.equal(only.goes(), 'g');
  only.fails();
  assert.equal(only.goes(), 'g');
});

test('a hedge avoids nodes where the module has failed', () => {
  const flock = new Flock('abc', { ...patient, policy: { hedgeFactor: 2 } });
  assert.equal(flock.goes(), 'a');
  flock.fails();
  assert.equal(flock.goes(), 'b');
  flock.now += 60_000;
  assert.deepEqual(
    flock.planner
      .planHedges(flock.state, flock.now, offers(flock.state), 10)
      .map(({ session }) => session),
    [flock.nodes['c']],
  );
});
