/** Tests temporary nodes that are stopped by a signal, as when a pool of workers is scaled down. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import type { ModuleRecord } from '../../../src/core/cell/state/state.ts';
import { retainedBy } from '../../../src/runtime/blobs/retained.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';

/** Longer than any permanent node takes to stop. */
const SLOW_MS = 80_000;
const ENDLESS_MS = 600_000;

class Pool extends Scene {
  readonly permanent = this.cluster.nodes.slice(0, 3);
  readonly workers = this.cluster.nodes.slice(3);

  constructor(size: number) {
    super({ seed: 'scale down', mutants: new Set() }, { nodes: 3 + size, absent: size, slots: 1 });
    this.form();
    for (const worker of this.workers) {
      worker.exitWhenIdleMs = ENDLESS_MS;
      worker.capabilities = { labels: { worker: '' } };
      this.boot(worker);
    }
    this.run(3000);
  }

  /** Submits one module for each worker. */
  work(key: string, durationMs: number, more: Partial<ModuleSpec> = {}): void {
    const requires = { cpu: 1, memory: 0, labels: ['worker'], tools: {}, os: [], arch: [] };
    const spec = { requires, timeoutMs: 2 * ENDLESS_MS, ...more };
    this.submit(modulesOf(this.workers.length, { kind: 'ok', durationMs }, spec), { key });
    this.run(3000);
  }

  setPermanentDiskSpace(bytes: number): void {
    for (const { blobs } of this.permanent) blobs.bytesMax = bytes;
  }

  /** The modules run long enough to leave logs as well as artifacts. */
  makeOnlyCopies(): void {
    this.setPermanentDiskSpace(0);
    this.work('make', 6000, { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } });
    this.demandSuccess('make', 60_000);
  }

  /** Stops a training whose first checkpoint is recorded, and whose last one takes long to copy. */
  interruptTraining(): void {
    this.work('train', ENDLESS_MS, { checkpoint: { folder: 'state', everyMs: 20_000 } });
    this.until('the first checkpoint', () => this.training.checkpoint !== null, 30_000);
    const { blobs, context } = this.leader.runtime!;
    const ask = blobs.requests.ask.bind(blobs.requests);
    blobs.requests.ask = (request) => {
      if (this.training.checkpoint?.files.cid === request.refs[0]?.cid) return ask(request);
      const timer = context.after(SLOW_MS, () => void ask(request));
      return () => timer.cancel();
    };
    this.signal();
  }

  get training(): ModuleRecord {
    return this.runOf('train')!.modules[0]!;
  }

  signal(now = false): void {
    for (const worker of this.workers) this.cluster.leaveNode(worker, now);
  }

  untilGone(withinMs: number): void {
    const areGone = (): boolean => this.workers.every(({ state }) => state === 'down');
    this.until('the workers to exit', areGone, withinMs);
  }

  assertHandedOver(key: string): void {
    const run = this.runOf(key)!;
    const retained = run.modules.flatMap(({ index }) => retainedBy(run, index));
    assert.ok(retained.length >= 2 * this.workers.length);
    for (const { cid } of retained) {
      const hasCopy = ({ blobs }: SimNode): boolean => blobs.whole.has(cid);
      assert.ok(this.permanent.some(hasCopy), `no permanent node has ${cid}`);
    }
  }
}

for (const losesLeader of [false, true])
  test(`busy workers that stop together hand over all their files${losesLeader ? ', even if the leader is partitioned' : ''} [full]`, () => {
    const pool = new Pool(4);
    pool.makeOnlyCopies();
    pool.work('busy', ENDLESS_MS);
    pool.signal();
    pool.run(SLOW_MS);
    if (losesLeader) pool.isolate(pool.leader);
    pool.run(12_000);
    pool.healAll();
    pool.setPermanentDiskSpace(1e9);
    pool.untilGone(60_000);
    pool.assertHandedOver('make');
    assert.ok(pool.runOf('busy')!.modules.every(({ losses }) => losses === 0));
  });

test('a hand-over continues after the permanent nodes have restarted [full]', () => {
  const pool = new Pool(1);
  pool.makeOnlyCopies();
  pool.signal();
  pool.run(1000);
  for (const node of pool.permanent) pool.crash(node, 'process');
  pool.run(20_000);
  pool.setPermanentDiskSpace(1e9);
  for (const node of pool.permanent) pool.boot(node);
  pool.untilGone(60_000);
  pool.assertHandedOver('make');
});

test('a hand-over continues after the worker has lost its session [full]', () => {
  const pool = new Pool(1);
  const worker = pool.workers[0]!;
  pool.makeOnlyCopies();
  pool.signal();
  pool.run(1000);
  pool.isolate(worker);
  const hasExpired = (): boolean => !pool.leader.replica!.state.sessionOfNode.has(worker.id);
  pool.until('its session to expire', hasExpired, 40_000);
  pool.healAll();
  pool.run(20_000);
  pool.setPermanentDiskSpace(1e9);
  pool.untilGone(60_000);
  pool.assertHandedOver('make');
});

test('a second signal ends the hand-over of a temporary node [full]', () => {
  const pool = new Pool(1);
  pool.makeOnlyCopies();
  pool.signal();
  pool.run(1000);
  pool.signal(true);
  pool.untilGone(10_000);
});

test('a stopping temporary node does not wait long for a cluster that is gone [full]', () => {
  const pool = new Pool(1);
  pool.makeOnlyCopies();
  pool.signal();
  for (const node of pool.permanent) pool.crash(node, 'process');
  pool.untilGone(15_000);
});

test('a temporary node stays until its last checkpoint is copied [full]', () => {
  const pool = new Pool(1);
  pool.interruptTraining();
  const first = pool.training.checkpoint!.files.cid;
  pool.untilGone(2 * SLOW_MS);
  const last = pool.training.checkpoint!.files.cid;
  assert.notEqual(last, first);
  assert.ok(pool.permanent.some(({ blobs }) => blobs.whole.has(last)));
});

test('a stopped module is not counted as lost if its node is killed during that copy [full]', () => {
  const pool = new Pool(1);
  pool.interruptTraining();
  const first = pool.training.checkpoint!.files.cid;
  pool.run(34_000);
  assert.equal(pool.training.phase, 'claimed');
  pool.crash(pool.workers[0]!, 'process');
  pool.run(15_000);
  const { phase, losses, checkpoint } = pool.training;
  assert.deepEqual([phase, losses, checkpoint?.files.cid], ['ready', 0, first]);
});
