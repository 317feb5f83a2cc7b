/** A module with `affinity` follows its dependency where it can, and never waits long for it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ModuleSpec, Outcome } from '../../../src/core/cell/spec/types.ts';
import { moduleName } from '../../../src/core/cell/state/accessors.ts';
import type { ModuleRecord } from '../../../src/core/cell/state/state.ts';
import { nodeId, type SessionId } from '../../../src/core/lib/ids.ts';
import { Explainer, type Explanation } from '../../../src/core/plan/explain/explain.ts';
import { failed, module, spec, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { list, over, valueOf } from '../cell/support/foreach-cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';

const WAIT_MS = 10_000;
const follower = (more: ModuleSketch = {}): ModuleSpec =>
  module('test', [0], { affinity: { module: 0, waitMs: WAIT_MS }, ...more });

/** Three nodes. Without a preference, modules go to `a` first. */
class Bed extends PlannedCell {
  readonly sessions = new Map<string, SessionId>();
  run = 0;

  constructor(modules: readonly ModuleSpec[], slots = 1) {
    super();
    for (const name of 'abc')
      this.sessions.set(name, this.open(name, { capabilities: { slots, labels: { [name]: '' } } }));
    this.run = this.submit(modules);
  }

  named(name: string): ModuleRecord {
    return this.state.runs.get(this.run)!.modules.find((one) => moduleName(one) === name)!;
  }

  execute(name: string, node: string, outcome: Outcome = succeeded()): void {
    const { index } = this.named(name);
    const fence = this.claim(this.run, index, this.sessions.get(node)!);
    assert.equal(this.result(this.run, index, fence, outcome), 'accepted');
  }

  occupy(node: string): () => void {
    const run = this.submit([module('other')]);
    const fence = this.claim(run, 0, this.sessions.get(node)!);
    return () => this.result(run, 0, fence, succeeded());
  }

  /** Plans, and returns the node of the module, or '' if it was not claimed. */
  placed(name = 'test'): string {
    this.claimAll();
    const { phase, nodeId } = this.named(name);
    return phase === 'claimed' ? nodeId : '';
  }

  explained(): Explanation {
    const placements = this.planner.placements(this.state, this.now, offers(this.state));
    return new Explainer(this.state, { now: this.now, placements }).module(this.named('test'));
  }

  get why(): string {
    return this.explained().placement!.why;
  }
}

function afterBuild(more: ModuleSketch = {}): Bed {
  const bed = new Bed([module('build'), follower(more)]);
  bed.execute('build', 'c');
  return bed;
}

test("a module with affinity runs on its dependency's node, even after a leader change", () => {
  const bed = afterBuild();
  bed.planner.rebuild(bed.state);
  assert.equal(bed.placed(), 'c');
  assert.equal(bed.why, 'build ran there (`affinity`)');
});

test("affinity applies before the dependency's result is committed", () => {
  const bed = new Bed([module('build'), follower()]);
  const fence = bed.claim(bed.run, 0, bed.sessions.get('c')!);
  bed.plan();
  bed.planner.resultsProposed(bed.state, [
    { run: bed.run, module: 0, generation: 1, fence, inputsHash: '', outcome: succeeded() },
  ]);
  assert.deepEqual(bed.plan(), [{ run: bed.run, module: 1, session: bed.sessions.get('c') }]);
});

test('a module with affinity waits for a busy node, while other modules use the free ones', () => {
  const bed = afterBuild();
  const free = bed.occupy('c');
  assert.equal(bed.placed(), '');
  assert.ok(bed.planner.nextWakeAt(bed.now) < bed.now + WAIT_MS);
  bed.now += 4000;
  assert.equal(
    bed.explained().summary,
    'waiting up to 6.0 s for node-c, which is busy, because build ran there (`affinity`)',
  );
  const other = bed.submit([module('small')]);
  assert.equal(bed.placed(), '');
  assert.equal(bed.module(other, 0).nodeId, 'a');
  free();
  assert.equal(bed.placed(), 'c');
});

test('a module with affinity waits for a node that is reserved for a newly submitted run', () => {
  const bed = new Bed([module('build'), follower()]);
  const fence = bed.claim(bed.run, 0, bed.sessions.get('c')!);
  bed.apply({ type: 'runPause', run: bed.run, on: true, reason: '' });
  bed.result(bed.run, 0, fence, succeeded());
  const other = spec([module('other', [], { requires: { labels: ['c'] } })]);
  const submit = { type: 'submit', now: bed.now, requestKey: 'other', spec: other } as const;
  bed.plan([]);
  const first = bed.planner.planFirst(bed.state, submit, bed.index + 1, offers(bed.state), 10);
  assert.equal(first.length, 1);
  bed.apply({ type: 'runPause', run: bed.run, on: false, reason: '' });
  assert.equal(bed.placed(), '');
});

test('a module with affinity runs elsewhere once its wait times out', () => {
  const bed = afterBuild();
  bed.occupy('c');
  assert.equal(bed.placed(), '');
  bed.now += WAIT_MS - 1;
  assert.equal(bed.placed(), '');
  bed.now += 1;
  assert.equal(bed.placed(), 'a');
  assert.match(bed.why, /`affinity` is not met, because the node where build ran stayed busy$/);
});

test('a module with affinity does not wait for a node that is drained, unsuitable or offline', () => {
  const drained = afterBuild();
  drained.apply({ type: 'nodeDrain', node: nodeId('c'), on: true });
  assert.equal(drained.placed(), 'a');
  assert.match(drained.why, /is offline, takes no work or does not meet the requirements$/);
  assert.equal(afterBuild({ requires: { labels: ['b'] } }).placed(), 'b');
  const offline = afterBuild();
  offline.claimAll(offers(offline.state).slice(0, 2));
  assert.equal(offline.named('test').nodeId, 'a');
});

test('a retry avoids the preferred node after a failure there', () => {
  const bed = afterBuild({ retry: { attempts: 2, backoffMs: 0 } });
  bed.execute('test', 'c', failed());
  assert.equal(bed.placed(), 'a');
  assert.match(bed.why, /the module failed or was lost on the node where build ran$/);
});

test('affinity prefers the node that ran the dependency, even if the dependency failed or was cached', () => {
  const cleanup = new Bed([module('build', [], { continueOnError: true }), follower()]);
  cleanup.execute('build', 'b', failed());
  assert.equal(cleanup.placed(), 'b');
  const modules = [module('build', [], { cache: true }), follower()];
  const bed = new Bed(modules);
  bed.execute('build', 'c');
  bed.execute('test', 'a');
  bed.run = bed.submit(modules);
  bed.claim(bed.run, 0, bed.sessions.get('a')!);
  assert.notEqual(bed.named('build').reusedFrom, 0);
  assert.equal(bed.placed(), 'c');
});

test('affinity prefers the node of the matching upstream item, falling back to any upstream item', () => {
  const bed = new Bed(
    [module('build', [], over(list('x', 'y'))), follower(over(list('y', 'x', 'z')))],
    4,
  );
  bed.execute('build[0]', 'b');
  bed.execute('build[1]', 'c');
  assert.deepEqual([bed.placed('test[0]'), bed.placed('test[1]')], ['c', 'b']);
  assert.match(bed.placed('test[2]'), /^[bc]$/);
});

test('an item with affinity runs on the node that produced its value', () => {
  const bed = new Bed([module('build', [], over(list(1, 2))), follower(over(valueOf(0, 'n')))], 4);
  bed.execute('build[0]', 'c', succeeded({ n: 2 }));
  bed.execute('build[1]', 'b', succeeded({ n: 1 }));
  assert.deepEqual([bed.placed('test[0]'), bed.placed('test[1]')], ['c', 'b']);
});

test('a module with affinity is placed immediately if its dependency has no items', () => {
  const bed = new Bed([module('build', [], over(list())), follower()]);
  assert.equal(bed.placed(), 'a');
  assert.match(bed.why, /because build did not run on a node$/);
});
