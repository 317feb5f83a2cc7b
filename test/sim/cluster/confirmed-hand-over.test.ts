/** A temporary node may delete its files after a confirmed hand-over, so that must never be wrong. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { blobsOfOutcome } from '../../../src/core/cell/spec/files/files.ts';

/** Two permanent nodes, and a temporary one that runs all modules. */
class Site extends Scene {
  readonly temporary = this.cluster.nodes.at(-1)!;
  readonly permanent = this.cluster.nodes.slice(0, -1);

  constructor() {
    super({ seed: 'hand-over', mutants: new Set() }, { nodes: 3, absent: 1, takeover: 'two' });
    this.form();
    this.temporary.exitWhenIdleMs = 600_000;
    this.temporary.capabilities = { labels: { batch: '' } };
    this.boot(this.temporary);
    this.run(3000);
  }

  submitModule(durationMs: number, more: Partial<ModuleSpec>): string {
    const requires = { cpu: 1, memory: 0, labels: ['batch'], tools: {}, os: [], arch: [] };
    return this.submit(modulesOf(1, { kind: 'ok', durationMs }, { requires, ...more }));
  }

  fillDisks(): void {
    for (const { blobs } of this.permanent) blobs.bytesMax = 0;
  }

  freeDisks(): void {
    for (const { blobs } of this.permanent) blobs.bytesMax = 1e9;
  }

  /** Starts a training whose checkpoints no other node can store, and returns its run's key. */
  trainWithFullDisks(): string {
    this.fillDisks();
    const key = this.submitModule(500_000, { checkpoint: { folder: 'state', everyMs: 10_000 } });
    this.run(12_000);
    return key;
  }

  /** Kills the temporary node, which thus leaves no log, and starts it unable to get the module. */
  restartWithoutWork(): void {
    this.crash(this.temporary, 'process');
    this.run(15_000);
    this.temporary.capabilities = { labels: {} };
    this.boot(this.temporary);
    this.run(3000);
  }

  /** Stops the temporary node, and returns whether its hand-over was confirmed. */
  handsOver(): boolean {
    const { runtime } = this.temporary;
    this.until('the node has left', this.leave(this.temporary), 20 * 60_000, 100);
    return runtime!.isHandedOver;
  }
}

for (const hasSpace of [true, false]) {
  const verb = hasSpace ? 'confirms' : 'with full disks, does not confirm';

  test(`${verb} the hand-over of an artifact [full]`, () => {
    const site = new Site();
    if (!hasSpace) site.fillDisks();
    const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
    const { modules } = site.demandSuccess(site.submitModule(100, { files }), 60_000);
    assert.equal(site.handsOver(), hasSpace);
    const { cid } = blobsOfOutcome(modules[0]!.outcome)[0]!;
    assert.equal(
      site.permanent.some(({ blobs }) => blobs.whole.has(cid)),
      hasSpace,
    );
  });

  test(`${verb} the hand-over of a checkpoint [full]`, () => {
    const site = new Site();
    if (!hasSpace) site.fillDisks();
    const key = site.submitModule(500_000, { checkpoint: { folder: 'state', everyMs: 10_000 } });
    site.run(12_000);
    assert.equal(site.handsOver(), hasSpace);
    const trace = site.cluster.trace.last(200).join('\n');
    assert.equal(/hand-over-unconfirmed|copies-not-handed-over/.test(trace), !hasSpace);
    const { cid } = site.runOf(key)!.modules[0]!.checkpoint!.files;
    assert.equal(
      site.permanent.some(({ blobs }) => blobs.whole.has(cid)),
      hasSpace,
    );
  });
}

test('retries the hand-over of a checkpoint until another node has space [full]', () => {
  const site = new Site();
  const key = site.trainWithFullDisks();
  site.restartWithoutWork();
  const { runtime } = site.temporary;
  site.cluster.leaveNode(site.temporary, false);
  site.run(20_000);
  site.freeDisks();
  site.until('the node has left', () => site.temporary.state === 'down', 20_000, 100);
  const { cid } = site.runOf(key)!.modules[0]!.checkpoint!.files;
  assert.ok(site.permanent.some(({ blobs }) => blobs.whole.has(cid)));
  assert.ok(runtime!.isHandedOver);
});

test('a node does not wait for a checkpoint that it does not have [full]', () => {
  const site = new Site();
  const key = site.trainWithFullDisks();
  site.temporary.blobs.lose(site.runOf(key)!.modules[0]!.checkpoint!.files.cid);
  site.restartWithoutWork();
  site.cluster.leaveNode(site.temporary, false);
  site.until('the node has left', () => site.temporary.state === 'down', 30_000, 100);
});

test('a node that was restarted to hand over its files warns if that fails again [full]', () => {
  const site = new Site();
  site.trainWithFullDisks();
  site.restartWithoutWork();
  assert.equal(site.handsOver(), false);
  assert.match(site.cluster.trace.last(200).join('\n'), /hand-over-unconfirmed/);
});

test('does not confirm the hand-over of a node that has lost its session [full]', () => {
  const site = new Site();
  site.isolate(site.temporary);
  site.run(8000);
  site.healAll();
  assert.equal(site.handsOver(), false);
});

test('ignores a confirmation after the node has changed sides in a partition [full]', () => {
  const site = new Site();
  const runtime = site.temporary.runtime!;
  const { cell } = runtime;
  site.isolate(site.leader);
  const hasMoved = (): boolean => runtime.cell !== cell && runtime.worker.sessionId !== 0;
  site.until('the node follows a takeover', hasMoved, 60_000, 100);
  site.run(10_000);
  assert.equal(site.handsOver(), false);
});

test('hands over the last checkpoint without delay when the permanent nodes stop too [full]', () => {
  const site = new Site();
  const { nodes } = site.cluster;
  const { runtime } = site.temporary;
  const key = site.submitModule(500_000, { checkpoint: { folder: 'state', everyMs: 10_000 } });
  site.run(12_000);
  for (const node of nodes) site.cluster.leaveNode(node, false);
  site.until('all have left', () => nodes.every(({ state }) => state === 'down'), 35_000, 100);
  assert.equal(runtime!.isHandedOver, false);
  site.bootAll(site.permanent);
  site.run(6000);
  const { cid } = site.runOf(key)!.modules[0]!.checkpoint!.files;
  assert.ok(site.permanent.some(({ blobs }) => blobs.whole.has(cid)));
});
