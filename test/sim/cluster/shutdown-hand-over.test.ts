/** When all nodes stop at once, the permanent ones must end up with the files of the temporary ones. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { blobsOfOutcome } from '../../../src/core/cell/spec/files/files.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';

const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
const checkpoint = { folder: 'state', everyMs: 10_000 };

/** Three permanent nodes, and three temporary workers. */
class Site extends Scene {
  readonly permanent = this.cluster.nodes.slice(0, 3);
  readonly workers = this.cluster.nodes.slice(3);

  constructor() {
    super({ seed: 'shutdown', mutants: new Set() }, { nodes: 6, absent: 3 });
    this.form();
    for (const [index, worker] of this.workers.entries()) {
      worker.exitWhenIdleMs = 600_000;
      worker.capabilities = { labels: { [`w${index}`]: '' } };
      this.boot(worker);
    }
    this.run(3000);
  }

  submitTo(worker: number, durationMs: number, more: Partial<ModuleSpec>): string {
    const requires = { cpu: 1, memory: 0, labels: [`w${worker}`], tools: {}, os: [], arch: [] };
    return this.submit(modulesOf(1, { kind: 'ok', durationMs }, { requires, ...more }));
  }

  setPermanentQuota(bytes: number): void {
    for (const { blobs } of this.permanent) blobs.bytesMax = bytes;
  }

  signalAll(): void {
    for (const node of this.cluster.nodes) this.cluster.leaveNode(node, false);
  }

  restartWithoutWorkers(stopWithinMs: number): void {
    const isDown = (): boolean => this.cluster.nodes.every(({ state }) => state === 'down');
    this.until('all nodes have left', isDown, stopWithinMs, 100);
    this.bootAll(this.permanent);
    this.run(6000);
  }

  isKept(cid: Cid): boolean {
    return this.permanent.some(({ blobs }) => blobs.whole.has(cid));
  }

  artifactOf(key: string): Cid {
    return blobsOfOutcome(this.runOf(key)!.modules[0]!.outcome)[0]!.cid;
  }
}

test('idle workers do not wait for each other', () => {
  const site = new Site();
  site.signalAll();
  site.run(5000);
  for (const { state } of site.cluster.nodes) assert.equal(state, 'down');
});

test('keeps the checkpoint of every worker [full]', () => {
  const site = new Site();
  const keys = [0, 1, 2].map((worker) => site.submitTo(worker, 500_000, { checkpoint }));
  site.run(12_000);
  site.signalAll();
  site.restartWithoutWorkers(35_000);
  for (const key of keys)
    assert.ok(site.isKept(site.runOf(key)!.modules[0]!.checkpoint!.files.cid));
});

test('keeps the artifacts of workers that finish one after another [full]', () => {
  const site = new Site();
  const keys = [0, 1, 2].map((worker) => site.submitTo(worker, 4000 * (worker + 1), { files }));
  site.run(1000);
  site.signalAll();
  site.restartWithoutWorkers(20_000);
  for (const key of keys) assert.ok(site.isKept(site.artifactOf(key)));
});

test('keeps an artifact whose copies are both on workers [full]', () => {
  const site = new Site();
  site.setPermanentQuota(0);
  const key = site.submitTo(1, 100, { files });
  site.demandSuccess(key, 60_000);
  assert.equal(site.isKept(site.artifactOf(key)), false);
  site.setPermanentQuota(1e9);
  site.signalAll();
  site.restartWithoutWorkers(10_000);
  assert.ok(site.isKept(site.artifactOf(key)));
});

test('records a result that only another worker has space for [full]', () => {
  const site = new Site();
  site.setPermanentQuota(0);
  const key = site.submitTo(0, 5000, { files });
  site.run(1000);
  site.signalAll();
  site.run(15_000);
  assert.equal(site.runOf(key)!.phase, 'succeeded');
});
