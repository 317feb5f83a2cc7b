/** Tests how simulated nodes report their disk usage, and free the files of deleted runs. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { HOLDINGS_MAX } from '../../../src/protocol/limits.ts';
import { SWEEP_EVERY_MS } from '../../../src/runtime/blobs/limits.ts';
import { summarise } from '../../../src/runtime/disk-usage/holdings.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { within } from '../within.ts';
import { file, Lab } from './blob-lab.ts';

const GRACE_MS = 10_000;

class DiskLab extends Lab {
  constructor(seed: string, nodes: number, more: Partial<StageSetup> = {}) {
    super(seed, nodes, { storage: { blobRecentMs: GRACE_MS }, ...more });
  }

  /** Completes a run with one artifact. */
  produce(name: string, node = this.leader): { runId: string; cid: Cid } {
    const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
    const key = this.submit(modulesOf(1, { kind: 'ok', durationMs: 50 }, { name, files }), {
      node,
    });
    const find = (): RunRecord | undefined =>
      [...(node.replica?.state.finished.values() ?? [])].find((run) => run.requestKey === key);
    this.until('the end of the run', () => find() !== undefined, 120_000, 10);
    this.run(2000);
    return { runId: find()!.runId, cid: find()!.modules[0]!.outcome!.files!['o']!.cid };
  }

  async remove(runId: string, node = this.leader): Promise<void> {
    await within(this.cluster, createNodeApi(node.runtime!).remove(runId));
  }

  survey(sweep: boolean, node = this.leader) {
    return within(this.cluster, createNodeApi(node.runtime!).diskUsage({ allNodes: true, sweep }));
  }

  /** Collects on all nodes, and returns the reasons for which files of this run stay. */
  async collect(runId: string, node = this.leader): Promise<string[]> {
    const holdings = (await this.survey(true, node)).flatMap((usage) => usage.holdings);
    return [...new Set(holdings.filter((one) => one.runId === runId).map(({ reason }) => reason))];
  }

  holders(cid: Cid): SimNode[] {
    return this.cluster.nodes.filter(({ blobs }) => blobs.whole.has(cid));
  }

  get bytes(): number {
    return sum(this.cluster.nodes.map(({ runtime }) => runtime!.blobs.bytes));
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}

test("a deleted run's files stay until a collection is requested [full]", async () => {
  const lab = new DiskLab('unasked', 2, { storage: {} });
  const [deleted, other] = [lab.produce('a'), lab.produce('b')];
  await lab.remove(deleted.runId);
  lab.run(2 * SWEEP_EVERY_MS + 30_000);
  assert.equal(lab.holders(deleted.cid).length, 2);
  await lab.survey(true);
  assert.equal(lab.holders(deleted.cid).length, 0);
  assert.equal(lab.holders(other.cid).length, 2);
});

test('a collection at the reported time frees the reported amount, despite earlier ones', async () => {
  const lab = new DiskLab('reported', 2);
  const { runId, cid } = lab.produce('a');
  await lab.remove(runId);
  const holdings = (await lab.survey(true)).flatMap((node) => node.holdings);
  const waiting = holdings.filter(({ reason }) => reason === 'deleted-run');
  const expiresAt = Math.max(...waiting.map(({ until }) => until!));
  lab.run(GRACE_MS / 2);
  assert.deepEqual(await lab.collect(runId), ['deleted-run']);
  lab.run(expiresAt - lab.leader.runtime!.context.ports.clock.wall());
  const freed = sum((await lab.survey(true)).map(({ freedBytes }) => freedBytes));
  assert.equal(freed, sum(waiting.map(({ bytes }) => bytes)));
  assert.equal(lab.holders(cid).length, 0);
});

test('frees a deleted run on all nodes, although messages are lost and duplicated', async () => {
  const network = { nastyChannels: ['blob'], lossRate: 0.2, duplicateRate: 0.5 } as const;
  const lab = new DiskLab('duplicates', 3, { network });
  const [other, deleted] = [lab.produce('a'), lab.produce('b')];
  await lab.remove(deleted.runId);
  lab.run(3 * GRACE_MS);
  const before = lab.bytes;
  const listed = (await lab.survey(false)).flatMap(({ holdings }) => holdings);
  assert.equal(sum(listed.map(({ bytes }) => bytes)), before);
  assert.ok(lab.holders(deleted.cid).length >= 2);

  const nodes = await lab.survey(true);
  assert.equal(sum(nodes.map(({ freedBytes }) => freedBytes)), before - lab.bytes);
  assert.equal(lab.holders(deleted.cid).length, 0);
  assert.deepEqual(await lab.collect(other.runId), ['retained-run']);
  assert.ok(lab.holders(other.cid).length >= 2);
});

test('files stay during the grace period, and while a client is submitting them', async () => {
  const lab = new DiskLab('offered', 2);
  const { runId, cid } = lab.produce('a');
  await lab.remove(runId);
  assert.deepEqual(await lab.collect(runId), ['deleted-run']);
  lab.leader.runtime!.blobs.offer([cid]);
  lab.run(3 * GRACE_MS);
  await lab.survey(true);
  assert.deepEqual(
    lab.holders(cid).map(({ name }) => name),
    [lab.leader.name],
  );
});

test("an upload that equals a deleted run's output outlives a restart and a collection", async () => {
  const lab = new DiskLab('restart', 1);
  const node = lab.leader;
  const [uploaded, other] = [lab.produce('a'), lab.produce('b')];
  for (const { runId } of [uploaded, other]) await lab.remove(runId);
  lab.run(100);
  node.runtime!.blobs.offer([uploaded.cid]);
  lab.crash(node);
  lab.run(GRACE_MS);
  lab.boot(node);
  lab.run(3 * GRACE_MS);
  await lab.survey(true);
  assert.equal(lab.holders(uploaded.cid).length, 1);
  assert.equal(lab.holders(other.cid).length, 0);
});

test('keeps a copy that only the other side of a partition may have recorded [full]', async () => {
  const lab = new DiskLab('unrecorded', 3, { takeover: 'always', blobRetentionMs: 0 });
  const alone = lab.cluster.nodes.find((node) => node !== lab.leader)!;
  const [before, after] = [file(100), file(200)];
  lab.put(alone, before);
  lab.produce('a');
  lab.isolate(alone);
  lab.run(60_000);
  lab.produce('b', alone);
  lab.put(alone, after);
  lab.run(3 * GRACE_MS);
  await lab.survey(true, alone);
  assert.deepEqual([lab.holders(before.cid).length, lab.holders(after.cid).length], [1, 0]);
});

test('keeps the files of a deleted run that the other side of a partition has [full]', async () => {
  const lab = new DiskLab('partition', 3, { takeover: 'always' });
  const shared = lab.produce('a');
  const { leader } = lab;
  const alone = lab.holders(shared.cid).find((node) => node !== leader)!;
  lab.isolate(alone);
  const unreached = (await lab.survey(true)).filter(({ status }) => status === 'offline');
  assert.deepEqual(
    unreached.map(({ name }) => name),
    [alone.name],
  );
  lab.run(60_000);
  const own = lab.produce('b', alone);
  for (const { runId } of [shared, own]) await lab.remove(runId, alone);
  lab.run(2 * GRACE_MS);
  assert.deepEqual(await lab.collect(shared.runId, alone), ['partition']);
  assert.ok(alone.blobs.whole.has(shared.cid));
  assert.equal(lab.holders(own.cid).length, 0);

  lab.heal(alone, ...lab.others(alone));
  lab.until('the merge', () => alone.runtime!.cell === leader.runtime!.cell, 120_000, 5);
  lab.run(3 * GRACE_MS);
  await lab.survey(true);
  assert.equal(lab.holders(shared.cid).length, 0);
});

test('a report on very many runs names the largest and keeps the total', () => {
  const sizes = Array.from({ length: 10 * HOLDINGS_MAX }, (_, at) => at + 1);
  const groups = summarise(
    sizes.map((bytes) => ({
      reason: 'retained-run',
      runId: `${bytes}`,
      name: '',
      bytes,
      leftMs: 1,
    })),
  );
  assert.ok(groups.length <= HOLDINGS_MAX);
  assert.equal(sum(groups.map(({ bytes }) => bytes)), sum(sizes));
  assert.ok(groups.some(({ runId }) => runId === `${sizes.length}`));
});
