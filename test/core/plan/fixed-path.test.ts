/** Goal: a module with `fixed-path` runs without it only if it must, and then visibly. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { reusable } from '../../../src/core/cell/lookups/lookups.ts';
import { FIXED_PATH_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { warningIn } from '../../../src/core/cell/spec/sentences.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import { module, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { PlannedCell } from './planned-cell.ts';

const ABLE = { capabilities: { slots: 1, tools: { [FIXED_PATH_TOOL]: '' } } };
const UNABLE = { capabilities: { slots: 8 } };

class Cluster extends PlannedCell {
  constructor() {
    super();
    this.apply({ type: 'level', level: LEVEL });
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

test('a node without the fixed path is used, with a warning, if no other could run the module', () => {
  const cluster = new Cluster();
  cluster.open('mac', UNABLE);
  cluster.open('linux', ABLE);
  const large = cluster.start(1, { requires: { ...module('any').requires, cpu: 2 } });
  assert.deepEqual(cluster.nodesOf(large), ['mac']);
  assert.match(cluster.finish(large) ?? '', /^despite `fixed-path`.* on node-mac$/);
  cluster.drain('linux');
  assert.deepEqual(cluster.nodesOf(cluster.start(2)), ['mac', 'mac']);
});

test('a result that was made without the fixed path is reused only without it, and warns again', () => {
  const cluster = new Cluster();
  cluster.open('old', UNABLE);
  assert.equal(cluster.runCached(), 'ran on old, warned');
  assert.equal(cluster.runCached(), 'reused from old, warned');
  assert.equal(cluster.runCached(), 'reused from old, warned');
  cluster.open('new', ABLE);
  assert.equal(cluster.runCached(), 'ran on new');
  assert.equal(cluster.runCached(), 'reused from new');
});
