/** Goal: a module with `fixed-path` waits for a node that provides it, and says how to get one. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { reusable } from '../../../src/core/cell/lookups/lookups.ts';
import { FIXED_PATH_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import { warningIn } from '../../../src/core/cell/spec/sentences.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import { PlacementCheck } from '../../../src/core/plan/placement-check.ts';
import { module, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { PlannedCell } from './planned-cell.ts';

const ABLE = { capabilities: { slots: 1, tools: { [FIXED_PATH_TOOL]: '' } } };
const UNABLE = { capabilities: { slots: 8 } };

class Cluster extends PlannedCell {
  constructor(level = LEVEL) {
    super();
    this.apply({ type: 'level', level });
  }

  start(count: number, more: ModuleSketch = {}): number {
    const names = Array.from({ length: count }, (_, at) => `m${at}`);
    return this.submit(names.map((name) => module(name, [], { fixedPath: true, ...more })));
  }

  /** Places what can be placed, and returns the node of each module of a run, or ''. */
  nodesOf(run: number): string[] {
    this.claimAll();
    return this.state.runs.get(run)!.modules.map((each) => each.nodeId);
  }

  /** Lets the first module of a run succeed, and returns its warning. */
  finish(run: number): string | undefined {
    this.result(run, 0, this.module(run, 0).fence, succeeded());
    return warningIn(this.module(run, 0).note);
  }

  /** Runs a cached module, and says where its result came from and whether it has a warning. */
  runCached(): string {
    const run = this.start(1, { cache: true });
    this.claims(reusable(this.state, [this.module(run, 0)]));
    const isReused = this.module(run, 0).phase === 'succeeded';
    if (!isReused) {
      this.claimAll();
      this.finish(run);
    }
    const { nodeId: node, note } = this.module(run, 0);
    return `${isReused ? 'reused from' : 'ran on'} ${node}${warningIn(note) ? ', warned' : ''}`;
  }

  drain(node: string): void {
    this.state.drained.add(nodeId(node));
  }
}

test('a module waits for a busy node with the fixed path instead of using an idle one without', () => {
  const cluster = new Cluster();
  const unable = cluster.open('mac', UNABLE);
  cluster.open('linux', ABLE);
  const run = cluster.start(2);
  assert.deepEqual(cluster.nodesOf(run), ['linux', '']);
  assert.equal(cluster.claim(run, 1, unable), 0);
  const { nodes } = new Explainer(cluster.state, { now: cluster.now }).module(
    cluster.module(run, 1),
  );
  assert.match(nodes.map(({ text }) => text).join(), /support for `fixed-path`/);
  assert.deepEqual(cluster.nodesOf(cluster.submit([module('plain')])), ['mac']);
  assert.equal(cluster.finish(run), undefined);
});

test('the items of a matrix with their own requirements wait for the fixed path too', () => {
  const cluster = new Cluster();
  cluster.open('mac', UNABLE);
  cluster.open('linux', ABLE);
  const { requires } = module('any');
  const source = { type: 'list', values: [1, 2], requires: [requires, requires] } as const;
  const run = cluster.start(1, { foreach: { source, parallelMax: 0, failFast: false } });
  assert.deepEqual(cluster.nodesOf(run).slice(1), ['linux', '']);
});

for (const [os, remedy] of [
  ['linux', /Ubuntu 24\.04.*Docker.*Kubernetes/],
  ['darwin', /on a Mac/],
] as const)
  test(`a module waits while no node has the fixed path, and names the remedy for ${os}`, () => {
    const cluster = new Cluster();
    const unable = cluster.open('unable', { capabilities: { slots: 8, os } });
    const run = cluster.start(1);
    assert.deepEqual(cluster.nodesOf(run), ['']);
    assert.equal(cluster.claim(run, 0, unable), 0);
    const check = new PlacementCheck(cluster.state);
    assert.match(check.reasonFor(check.unplaceableOf(cluster.state.runs.get(run)!)!), remedy);
    assert.match(check.reasonFor(cluster.module(run, 0)), /^requires support for `fixed-path`, /);
    assert.match(check.whyNoFixedPath(module('stored', [], { fixedPath: true })), remedy);
    cluster.open('able', ABLE);
    assert.deepEqual(cluster.nodesOf(run), ['able']);
    cluster.drain('able');
    assert.deepEqual(cluster.nodesOf(cluster.start(1)), ['']);
  });

test('at the previous level, only a leader of that release assigns a node without the path', () => {
  const cluster = new Cluster(LEVEL_MIN);
  const unable = cluster.open('mac', UNABLE);
  const run = cluster.start(1);
  assert.deepEqual(cluster.nodesOf(run), ['']);
  assert.notEqual(cluster.claim(run, 0, unable), 0);
  assert.match(cluster.finish(run) ?? '', /^despite `fixed-path`.* on node-mac$/);
});

test('a result that was made with the fixed path is reused', () => {
  const cluster = new Cluster();
  cluster.open('old', UNABLE);
  cluster.open('new', ABLE);
  assert.equal(cluster.runCached(), 'ran on new');
  assert.equal(cluster.runCached(), 'reused from new');
});
