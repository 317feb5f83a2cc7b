/**
 * Tests restoring second copies of retained files on simulated nodes, and what `status` and
 * downloads report meanwhile.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { SkeinError } from '../../../../src/errors.ts';
import type { ClusterStatus } from '../../../../src/runtime/api.ts';
import { REPAIR_BYTES_PER_SECOND } from '../../../../src/runtime/blobs/limits.ts';
import { LARGE_BYTES, LARGE_OUTPUT } from '../../../../sim/workload/files.ts';
import { Scene } from '../../../../sim/scenarios/scene.ts';
import { Library } from '../../../../sim/scenarios/streams/library.ts';
import { complete, DISK_BYTES, limitDisks } from '../../../../sim/scenarios/streams/play.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import type { StageSetup } from '../../../../sim/runner/stage.ts';
import { modulesOf } from '../../../../sim/workload/modules.ts';
import { createNodeApi } from '../../../../src/runtime/node-api.ts';

class Lab extends Scene {
  readonly first: SimNode;
  readonly second: SimNode;

  constructor(scenery: StageSetup = { nodes: 2, absent: 1 }) {
    super({ seed: '1', mutants: new Set() }, scenery);
    this.form();
    this.first = this.cluster.nodes[0]!;
    this.second = this.cluster.nodes[1]!;
  }

  /** Runs modules that each produce an artifact and a stored log. */
  produce(count = 4, output = 'o'): void {
    const files = { inputs: [], outputs: [{ name: output, pattern: output }] };
    const modules = modulesOf(count, { kind: 'ok', durationMs: 4000 }, { files });
    this.demandSuccess(this.submit(modules), 60_000);
    this.run(3000);
  }

  status(node = this.leader): ClusterStatus {
    return createNodeApi(node.runtime!).status();
  }

  get cids(): Cid[] {
    return [...new Set(this.cluster.nodes.flatMap(({ blobs }) => [...blobs.whole.keys()]))];
  }

  copiesOf(cid: Cid): SimNode[] {
    return this.cluster.up().filter(({ blobs }) => blobs.whole.has(cid));
  }

  untilRepaired(cids = this.cids, withinMs = 90_000): void {
    const isRepaired = (): boolean => cids.every((cid) => this.copiesOf(cid).length >= 2);
    this.until('two copies of everything', isRepaired, withinMs, 20);
    this.run(3000);
  }
}

test('files in a single-node cluster are reported as safe only after they are copied to a new node', () => {
  const lab = new Lab({ nodes: 2, absent: 1, takeover: 'two' });
  const { first, second, cluster } = lab;
  lab.produce();
  const { cids } = lab;
  const alone = lab.status().replication!;
  assert.ok(alone.singleCopyFiles >= 8 && alone.singleCopyBytes > 0);
  lab.boot(second);
  const isSafe = (): boolean => {
    if (cids.every((cid) => second.blobs.whole.has(cid))) return true;
    for (const node of cluster.up()) assert.doesNotMatch(lab.status(node).advice, /can fail/);
    return false;
  };
  lab.until('the copies', isSafe, 15_000, 5);
  lab.run(4000);
  for (const node of [first, second]) {
    const { advice, replication } = lab.status(node);
    assert.match(advice, /^either node can fail/);
    assert.deepEqual([replication?.singleCopyFiles, replication?.checking], [0, false]);
  }
  const [run] = lab.replica(first).state.runs.values();
  for (const { holders } of run!.modules) assert.deepEqual(holders, [first.id, second.id]);
});

test('a new leader re-replicates the files that the failed leader held', () => {
  const lab = new Lab({ nodes: 3 });
  lab.produce(12);
  const { cids, leader } = lab;
  assert.ok(cids.some((cid) => lab.copiesOf(cid).includes(leader)));
  lab.crash(leader, 'power');
  lab.untilRepaired(cids);
});

test('a node restart does not trigger re-replication', () => {
  const lab = new Lab({ nodes: 3 });
  lab.produce(12);
  const counts = (): number[] => lab.cluster.nodes.map(({ blobs }) => blobs.whole.size);
  const before = counts();
  const [node] = lab.others(lab.leader);
  lab.crash(node!);
  lab.run(3000);
  lab.boot(node!);
  lab.run(20_000);
  assert.deepEqual(counts(), before);
});

test('a deleted replica is restored, even if it is one file of a multi-file artifact', () => {
  const lab = new Lab({ nodes: 2 });
  lab.produce(8);
  const { second } = lab;
  const [run] = lab.replica(lab.leader).state.runs.values();
  const named = new Set(
    run!.modules.flatMap(({ outcome }) => [outcome?.files?.['o']?.cid, outcome?.log?.cid]),
  );
  const listed = lab.cids.find((cid) => !named.has(cid))!;
  for (const cid of [listed, run!.modules[0]!.outcome!.log!.cid]) {
    second.incarnation!.process.run(() => second.runtime!.blobs.remove(cid, () => undefined));
    lab.run(50);
    assert.equal(lab.copiesOf(cid).length, 1);
    lab.untilRepaired();
  }
});

test('re-replication reports a full disk and waits for space instead of evicting files', () => {
  const lab = new Lab({ nodes: 2, absent: 1, storage: { blobRecentMs: 1000 } });
  const { second } = lab;
  lab.produce();
  const { cids } = lab;
  const other = 'other' as Cid;
  second.blobs.put(other, new Uint8Array(8000), undefined, Number.MAX_SAFE_INTEGER / 8);
  second.blobs.bytesReported = 10_100;
  lab.boot(second);
  lab.run(20_000);
  assert.deepEqual([...second.blobs.whole.keys()], [other]);
  assert.equal(lab.cluster.checkers.housekeeping.sweeps, 0);
  const { advice, safer, replication } = lab.status(second);
  assert.match(advice, /^losing a node now could lose data: \d+ files \(.+\) have only one copy$/);
  assert.match(safer, /--blob-quota/);
  assert.equal(replication?.outOfSpace, true);
  second.blobs.bytesReported = Infinity;
  lab.untilRepaired(cids);
});

test('re-replication preserves the last-used time of files', () => {
  const lab = new Lab({ nodes: 2, absent: 1, storage: { blobRecentMs: 1000 } });
  const { first, second } = lab;
  lab.produce();
  lab.run(20_000);
  const times = ({ blobs }: SimNode): number[] =>
    lab.cids.map((cid) => blobs.whole.get(cid)!.usedAt);
  const before = times(first);
  lab.boot(second);
  lab.untilRepaired();
  assert.deepEqual(times(first), before);
  for (const [at, usedAt] of times(second).entries()) assert.ok(usedAt - before[at]! < 3000);
});

test('files whose retention period has expired are not re-replicated', () => {
  const lab = new Lab({ nodes: 2, absent: 1, blobRetentionMs: 2000 });
  lab.produce();
  lab.boot(lab.second);
  lab.run(15_000);
  assert.ok(lab.first.blobs.whole.size > 0);
  assert.equal(lab.second.blobs.whole.size, 0);
  assert.equal(lab.status().replication?.singleCopyFiles, 0);
});

test('re-replication respects its rate limit', () => {
  const lab = new Lab({ nodes: 2, absent: 1, slots: 8 });
  const { second, cluster } = lab;
  lab.produce(6, LARGE_OUTPUT);
  lab.boot(second);
  lab.until('the first large copy', () => second.blobs.bytes >= LARGE_BYTES, 15_000, 5);
  const startedAt = cluster.kernel.now;
  lab.until('all copies', () => second.blobs.bytes >= 6 * LARGE_BYTES, 15_000, 5);
  // The first quarter of a second is a burst.
  const leastMs = (1000 * 4 * LARGE_BYTES) / REPAIR_BYTES_PER_SECOND - 250;
  assert.ok(cluster.kernel.now - startedAt >= leastMs, `${cluster.kernel.now - startedAt} ms`);
});

test('a departing node transfers its module logs to a node that has just joined', () => {
  const lab = new Lab();
  const { first, second } = lab;
  lab.produce();
  const { cids } = lab;
  lab.boot(second);
  lab.until('its session', () => lab.replica(first).state.sessions.size === 2, 15_000, 5);
  lab.until('that it has left', lab.leave(first), 30_000, 5);
  assert.deepEqual(
    cids.filter((cid) => !second.blobs.whole.has(cid)),
    [],
  );
});

test('the cluster stays healthy when an offline roaming node has the only copy of a file', () => {
  const lab = new Lab({ nodes: 2, absent: 1, takeover: 'two' });
  const { first: laptop, second: server } = lab;
  lab.produce();
  lab.crash(laptop, 'process');
  laptop.capabilities = { roaming: true };
  lab.boot(laptop);
  server.blobs.bytesReported = 1;
  lab.boot(server);
  lab.run(15_000);
  lab.crash(laptop, 'power');
  lab.run(30_000);
  const { replication, health, safer } = lab.status(server);
  assert.deepEqual([replication?.offlineFiles, health?.summary, safer], [0, '1 node online', '']);
  assert.ok(replication!.awayFiles! >= 8);
});

test('files held only by an offline node are reported, and the download error names that node', () => {
  const lab = new Lab({ nodes: 2, absent: 1, takeover: 'two' });
  const { first, second } = lab;
  lab.produce();
  second.blobs.bytesReported = 1;
  lab.boot(second);
  lab.run(10_000);
  lab.crash(first, 'power');
  lab.demandTakeover(second);
  lab.run(15_000);
  assert.ok(lab.status().replication!.offlineFiles >= 8);
  const messageFor = (cid: Cid): string => {
    let message = '';
    const error = new SkeinError('BLOB_NOT_FOUND', 'Not found', { cid });
    second.incarnation!.process.run(() =>
      second.runtime!.blobs.explain(error, (explained) => (message = explained.message)),
    );
    lab.until('the explanation', () => message !== '');
    return message;
  };
  const [run] = lab.replica(second).state.runs.values();
  const { files, log } = run!.modules[0]!.outcome!;
  for (const { cid } of [files!['o']!, log!])
    assert.equal(messageFor(cid), 'Not found. It is stored on node n1, which is offline');
  assert.equal(messageFor('unknown' as Cid), 'Not found. The offline node n1 may have a copy');
});

test('files that a streaming run has published are no longer reported as having one copy', () => {
  const lab = new Lab({ nodes: 1, slots: 2 });
  limitDisks(lab, DISK_BYTES);
  const library = new Library(lab);
  let reportedBytes = 0;
  const step = (): void => {
    library.step();
    reportedBytes = Math.max(reportedBytes, lab.status().replication?.singleCopyBytes ?? 0);
  };
  step();
  complete(lab, library.submit(60, DISK_BYTES / 16), { step }, () => library.share.size);
  assert.ok(reportedBytes > 0 && reportedBytes <= DISK_BYTES, `${reportedBytes} bytes`);
});
