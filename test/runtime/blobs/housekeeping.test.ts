/**
 * Tests disk quotas and sweeps on simulated nodes: what is removed, what is kept and what is
 * rejected.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { plainValues } from '../../../src/core/lib/values/output-values.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { run } from '../../../src/runtime/flow.ts';
import { PART_KEPT_MS, RECENT_MS, SWEEP_EVERY_MS } from '../../../src/runtime/blobs/limits.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { ModuleFiles, Outcome } from '../../../src/core/cell/spec/types.ts';
import { sweep } from '../../../sim/scenarios/scheduling/large-results.ts';
import { file, Lab, MIB } from './blob-lab.ts';

const MONTH_MS = 30 * 86_400_000;

test('evicts blobs from a full disk to make space for a new one [full]', () => {
  const lab = new Lab('squeeze', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const old = file(8 * MIB + 1);
  const one = file(12 * MIB);
  lab.put(a, one);
  lab.put(b, old);
  lab.run(RECENT_MS + 1000);
  // The disk reports free space but has none, as with a per-user quota.
  b.blobs.bytesMax = 16 * MIB;
  const fetch = lab.fetch(b, one.cid);
  lab.until('the blob', () => fetch.ended, 20_000, 1);
  assert.equal(fetch.error, undefined);
  assert.equal(b.blobs.whole.has(old.cid), false);
  lab.assertWhole(b, one);
});

test('rejects a blob that cannot fit before transferring or evicting anything [full]', () => {
  const lab = new Lab('room', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const old = file(8 * MIB + 1);
  const one = file(40 * MIB);
  lab.put(a, one);
  lab.put(b, old);
  lab.run(RECENT_MS + 1000);
  b.blobs.bytesReported = 32 * MIB;
  const fetch = lab.fetch(b, one.cid);
  lab.until('the end', () => fetch.ended, 20_000, 1);
  assert.ok(isSkeinError(fetch.error, 'BLOB_DISK_FULL'), String(fetch.error));
  assert.match(
    fetch.error.message,
    /not enough space for 40 MiB: blobs use 8 MiB on this node, the quota is 80 % of the disk, 25.6 MiB/,
  );
  assert.ok(lab.sent(a) < 1000, 'its manifest at most');
  assert.ok(b.blobs.whole.has(old.cid));
  // A blob that fits once the old one is evicted is fetched.
  const smaller = file(20 * MIB);
  lab.put(a, smaller);
  const second = lab.fetch(b, smaller.cid);
  lab.until('the blob', () => second.ended, 30_000, 1);
  assert.equal(second.error, undefined);
  assert.equal(b.blobs.whole.has(old.cid), false);
});

test('reports its capacity in whole bytes, which a client can send back', () => {
  const lab = new Lab('capacity', 1);
  const { process, runtime } = lab.leader.incarnation!;
  lab.leader.blobs.bytesReported = 1001;
  let capacity: unknown;
  process.run(() => run(runtime.housekeeper.capacity(1), { done: (found) => (capacity = found) }));
  lab.run(100);
  assert.deepEqual(capacity, { bytes: 800, quotaBytes: 800 });
});

for (const how of ['deleted', 'expired'] as const)
  test(`blobs that store module results count against the quota until their run is ${how} [full]`, () => {
    const lab = new Lab('packs', 1, { storage: { blobSweepMs: 500, blobRecentMs: 1000 } });
    const node = lab.leader;
    const { process, runtime } = node.incarnation!;
    const replica = lab.replica(node);
    // The quota has space for one pack.
    node.blobs.bytesReported = 500_000;
    for (const length of [300_000, 300_001]) {
      lab.submit(sweep(1, length));
      lab.run(15_000);
    }
    const [older, newer] = [...replica.state.finished.values()] as [RunRecord, RunRecord];
    const outcomeOf = ({ modules }: RunRecord): Outcome => modules[0]!.outcome!;
    assert.deepEqual([...node.blobs.whole.keys()], [outcomeOf(older).packedValues?.cid]);
    assert.equal((plainValues(outcomeOf(newer).values)['text'] as string).length, 300_001);
    assert.match(
      lab.cluster.trace.last(1000).join('\n'),
      /stay in memory.*values and logs of retained runs.*--blob-quota.*skein runs rm/,
    );

    // The test retires the run without waiting for days, which S35 and S136 would report.
    if (how === 'expired') lab.cluster.checkers.ages.expired.add(older.runId);
    process.run(() => {
      if (how === 'deleted')
        runtime.write({ type: 'removeRun', run: older.number }, () => undefined);
      else replica.propose({ type: 'retire', now: replica.stamp(), runs: [older.number] });
    });
    lab.until('the next pack', () => outcomeOf(newer).packedValues !== undefined, 60_000, 100);
    const segments = replica.state.tables.historySegments.rows;
    const packs = [...node.blobs.whole.keys()].filter((cid) => !segments.has(cid));
    assert.deepEqual(packs, [outcomeOf(newer).packedValues!.cid]);
  });

test('a partitioned node evicts nothing, because it cannot check which blobs are needed [full]', () => {
  const lab = new Lab('unasked', 3);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const old = file(8 * MIB + 1);
  const one = file(20 * MIB);
  lab.put(a, one);
  lab.put(b, old);
  lab.run(RECENT_MS + 1000);
  b.blobs.bytesReported = 32 * MIB;
  for (const other of lab.cluster.nodes) if (other !== a && other !== b) lab.crash(other, 'power');
  lab.cut(a, b);
  lab.run(20_000);
  const fetch = { ended: false, error: undefined as Error | undefined };
  b.incarnation?.process.run(() =>
    b.runtime?.housekeeper.makeRoom(20 * MIB, 0, (error) => {
      fetch.ended = true;
      fetch.error = error;
    }),
  );
  lab.until('the end', () => fetch.ended, 60_000, 10);
  assert.ok(isSkeinError(fetch.error, 'BLOB_DISK_FULL'), String(fetch.error));
  assert.match(fetch.error.message, /could not be asked/);
  assert.ok(b.blobs.whole.has(old.cid));
});

test('deletes expired blobs and abandoned downloads, but keeps pinned blobs [full]', () => {
  const lab = new Lab('expired', 3, { blobRetentionMs: SWEEP_EVERY_MS / 2 });
  const [a] = lab.cluster.nodes as [SimNode];
  const [worker] = lab.cluster.nodes.filter((node) => node.runtime?.replica === undefined);
  const holder = worker ?? a;
  const old = file(5000);
  const pinned = file(6000);
  for (const one of [old, pinned]) lab.put(holder, one);
  holder.incarnation?.process.run(() =>
    holder.runtime?.blobs.pin(pinned.cid, true, () => undefined),
  );
  holder.blobs.parts.set(file(9 * MIB).cid, new Uint8Array(4 * MIB));
  holder.blobs.partsAt.set(file(9 * MIB).cid, -PART_KEPT_MS);
  lab.run(2 * SWEEP_EVERY_MS + 5000);
  assert.deepEqual([...holder.blobs.whole.keys()], [pinned.cid]);
  assert.equal(holder.blobs.parts.size, 0);
});

for (const [name, reportedMib, realMib, isKept] of [
  ['removes an abandoned download if no eviction makes space', 40, 40, false],
  ['removes an abandoned download if the disk refuses a write', 80, 40, false],
  ['keeps an abandoned download if an eviction makes space', 50, 50, true],
] as const)
  test(`${name} [full]`, () => {
    const lab = new Lab('abandoned', 2);
    const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
    const one = file(20 * MIB);
    lab.put(a, one);
    lab.put(b, file(8 * MIB));
    lab.run(RECENT_MS + 1000);
    const { cid } = file(30 * MIB);
    b.blobs.parts.set(cid, new Uint8Array(24 * MIB));
    b.blobs.partsAt.set(cid, b.runtime!.context.ports.clock.wall());
    b.blobs.bytesReported = reportedMib * MIB;
    b.blobs.bytesMax = realMib * MIB;
    lab.run(5000);
    const fetch = lab.fetch(b, one.cid);
    lab.until('the blob', () => fetch.ended, 30_000, 1);
    assert.equal(fetch.error, undefined);
    assert.ok(Buffer.from(one.bytes).equals(b.blobs.whole.get(one.cid)!.bytes));
    assert.deepEqual([...b.blobs.parts.keys()], isKept ? [cid] : []);
  });

test('the removal of an abandoned download helps all writes that have failed together [full]', () => {
  const lab = new Lab('together', 2);
  const [node] = lab.cluster.nodes as [SimNode];
  const { process, runtime } = node.incarnation!;
  const { cid } = file(30 * MIB);
  node.blobs.parts.set(cid, new Uint8Array(8 * MIB));
  node.blobs.partsAt.set(cid, runtime.context.ports.clock.wall());
  const answers: boolean[] = [];
  const squeeze = (): void =>
    process.run(() => runtime.blobs.room.squeeze(MIB, (isFreed) => answers.push(isFreed)));
  squeeze();
  squeeze();
  lab.until('both answers', () => answers.length === 2, 5000, 1);
  squeeze();
  lab.until('the third answer', () => answers.length === 3, 5000, 1);
  assert.deepEqual(answers, [true, true, false]);
});

test('a copy for a repair counts as last used when it was requested [full]', () => {
  const lab = new Lab('repaired', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const one = file(20 * MIB);
  lab.put(a, one);
  const { process, runtime } = b.incarnation!;
  const requestedAt = runtime.context.ports.clock.wall();
  let hasEnded = false;
  process.run(() => runtime.blobs.fetchForRepair(one.cid, 0, a.id, () => (hasEnded = true)));
  lab.until('the copy', () => hasEnded, 30_000, 1);
  assert.ok(runtime.context.ports.clock.wall() > requestedAt + 100);
  assert.ok(runtime.blobs.get(one.cid)!.usedAt <= requestedAt);
});

test("files do not expire early when a node's clock is a month ahead [full]", () => {
  const lab = new Lab('ahead', 3);
  const nodes = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  const one = file(5000);
  for (const node of nodes) lab.put(node, one);
  const [restarted, set, all] = nodes;
  lab.crash(restarted, 'power');
  lab.cluster.setWallClock(restarted, MONTH_MS);
  lab.boot(restarted);
  lab.cluster.setWallClock(set, MONTH_MS);
  lab.run(2 * SWEEP_EVERY_MS + 5000);
  for (const node of nodes) assert.ok(node.blobs.whole.has(one.cid), node.name);
  // Now correct all clocks. Blobs used earlier must keep their real age.
  lab.cluster.setWallClock(all, MONTH_MS);
  lab.run(2 * SWEEP_EVERY_MS + 5000);
  for (const node of nodes) assert.ok(node.blobs.whole.has(one.cid), node.name);
});

test('under sustained disk pressure, evicts files of finished runs but not of active runs [full]', () => {
  const lab = new Lab('hour', 3, { blobRetentionMs: 2 * SWEEP_EVERY_MS });
  const leaves = (...inputs: ModuleFiles['inputs']): { readonly files: ModuleFiles } => ({
    files: { inputs, outputs: [{ name: 'o', pattern: 'o' }] },
  });
  const runOf = (key: string): RunRecord | undefined =>
    [...lab.replica(lab.leader).state.runs.values()].find(({ requestKey }) => requestKey === key);
  const [split, wait, join] = modulesOf(3, { kind: 'ok', durationMs: 50 });
  const key = lab.submit([
    { ...split!, name: 'split', ...leaves() },
    {
      ...wait!,
      name: 'wait',
      timeoutMs: 0,
      action: { type: 'run', command: `ok ${4 * SWEEP_EVERY_MS}` },
    },
    {
      ...join!,
      name: 'join',
      needs: [0, 1],
      ...leaves({ variable: 'IN', module: 0, output: 'o' }),
    },
  ]);
  lab.until('two holders', () => runOf(key)?.modules[0]?.holders.length === 2);
  const needed = runOf(key)!.modules[0]!.outcome!.files!['o']!.cid;
  let most = 0;
  let lived = 0;
  for (let round = 0; round < 60; round += 1) {
    const modules = modulesOf(3, { kind: 'ok', durationMs: 50 }).map((module, at) => ({
      ...module,
      name: `${round}-${at}`,
      ...leaves(),
    }));
    const other = lab.submit(modules);
    lab.until('another run', () => runOf(other)?.phase === 'succeeded', 20_000, 10);
    // From here on, every new blob requires an eviction.
    for (const { blobs } of lab.cluster.nodes)
      if (round === 14) blobs.bytesReported = Math.round(1.4 * blobs.bytes);
    most = Math.max(most, ...lab.cluster.nodes.map(({ blobs }) => blobs.bytes));
    if (runOf(key)?.phase === 'running') {
      lived += 1;
      assert.equal(
        lab.cluster.nodes.filter(({ blobs }) => blobs.whole.has(needed)).length,
        2,
        `minute ${round}`,
      );
    }
    lab.run(60_000);
  }
  lab.until('the end', () => runOf(key)?.phase === 'succeeded', SWEEP_EVERY_MS, 100);
  assert.deepEqual(
    runOf(key)!.modules.map(({ generation }) => generation),
    [1, 1, 1],
  );
  assert.ok(lived > 30);
  const removed = lab.cluster.trace
    .last(1e6)
    .filter((line) => line.includes('blobs-removed')).length;
  assert.ok(removed > 3, `${removed} sweeps removed something`);
  assert.ok(lab.cluster.nodes.every(({ blobs }) => blobs.bytes < most));
  lab.run(4 * SWEEP_EVERY_MS);
  assert.deepEqual(
    lab.cluster.nodes.map(({ blobs }) => blobs.whole.size),
    [0, 0, 0],
    'all has expired',
  );
});
