/** Tests the copies of a long list's files and the placement of its items, on simulated nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { decodeBlob } from '../../../../src/protocol/blobs/blob-codec.ts';
import { PACK_FILE_BYTES_MAX } from '../../../../src/runtime/blobs/limits.ts';
import { createNodeApi } from '../../../../src/runtime/node-api.ts';
import { demandRepair } from '../../../../sim/checkers/files/repair.ts';
import type { StageSetup } from '../../../../sim/runner/stage.ts';
import { modulesOf } from '../../../../sim/workload/modules.ts';
import { send } from '../../../../sim/scenarios/apart.ts';
import { Scene } from '../../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { listOf, simBlobOf, storeSimBlob, type SimBlob } from '../../../../sim/workload/files.ts';

const KEY = 'films';
const COUNT = 60;
const FILE_BYTES = 8;
const files = Array.from({ length: COUNT }, (_, at) =>
  simBlobOf(new TextEncoder().encode(`film ${100 + at}`)),
);
const list = listOf(files);

function specOf(): RunSpec {
  const [each] = modulesOf(1, { kind: 'ok', durationMs: 200 });
  const source = { type: 'param', param: 'films' } as const;
  const size = COUNT * FILE_BYTES;
  return {
    name: 'films',
    params: { films: { kind: 'tree', cid: list.cid, name: '', size, count: COUNT } },
    env: {},
    modules: [{ ...each!, foreach: { source, failFast: false, parallelMax: 0 } }],
    bundles: {},
  };
}

function hasSynced({ blobs }: SimNode, { cid }: SimBlob): boolean {
  return blobs.whole.has(cid) && blobs.whole.get(cid)!.loose !== true;
}

class Lab extends Scene {
  /** The node that receives the files. Neither it nor `keeper` is the first leader. */
  readonly origin: SimNode;
  readonly keeper: SimNode;

  constructor(setup: Partial<StageSetup> = {}, seed = 1) {
    super({ seed: String(seed), mutants: new Set() }, { nodes: 3, slots: 2, ...setup });
    this.form();
    [this.origin, this.keeper] = this.others(this.leader) as [SimNode, SimNode];
  }

  override run(ms: number): void {
    assert.ok(this.cluster.run(ms), this.cluster.violation?.message);
  }

  put(blobs: readonly SimBlob[]): void {
    const { incarnation, runtime, blobs: disk } = this.origin;
    const added = runtime!.blobs.added.bind(runtime!.blobs);
    incarnation!.process.run(() => {
      for (const blob of blobs) storeSimBlob(disk, blob, incarnation!.process.wall(), added);
    });
  }

  begin(key = KEY): void {
    this.put([list, ...files]);
    this.submitRun(specOf(), { key, node: this.origin });
  }

  upload(sent: number): void {
    this.put([list, ...files.slice(0, sent)]);
    const lists = [{ cid: list.cid, sent, failed: [] }];
    const report = { requestKey: KEY, sequence: sent, lists, problem: '' };
    const { incarnation, runtime } = this.origin;
    incarnation!.process.run(() => runtime!.uploads.report(report, assert.ifError));
    this.run(300);
  }

  pauseQueue(on: boolean): void {
    const { incarnation, runtime } = this.leader;
    incarnation!.process.run(() =>
      runtime!.write({ type: 'pauseQueue', on, reason: '' }, () => undefined),
    );
    this.run(100);
  }

  /** Returns how many of the files each node has, synced or not, in ascending order. */
  counts(): number[] {
    return this.cluster.nodes
      .map(({ blobs }) => files.filter(({ cid }) => blobs.whole.has(cid)).length)
      .toSorted((a, b) => a - b);
  }

  /** Third copies arise when a node has run out of its own items, and takes others. */
  demandThirdCopiesAtMost(most: number): void {
    const transfers = this.counts().reduce((sum, count) => sum + count) - COUNT;
    assert.ok(transfers <= COUNT + most, `${transfers} transfers for ${COUNT} files`);
  }

  untilTwoCopies(withinMs: number): void {
    const isSafe = (file: SimBlob): boolean =>
      this.cluster.up().filter((node) => hasSynced(node, file)).length >= 2;
    this.until('two synced copies', () => [list, ...files].every(isSafe), withinMs, 10);
  }

  /** Waits until the files, the leader's audit and the checker all show two copies. */
  demandRepaired(): void {
    this.untilTwoCopies(90_000);
    const isReported = (): boolean => {
      const { replication } = createNodeApi(this.cluster.up()[0]!.runtime!).status();
      return (
        replication?.checking === false &&
        replication.singleCopyFiles + replication.offlineFiles === 0
      );
    };
    this.until('an audit without findings', isReported, 90_000, 200);
    demandRepair(this.cluster, { nodes: this.cluster.up(), broken: new Map() });
    assert.equal(this.cluster.violation?.message, undefined);
  }
}

test('the files of a list cross the network once, and their items run where they are', () => {
  const lab = new Lab();
  lab.begin();
  lab.untilTwoCopies(500);
  lab.demandSuccess(KEY, 3000);
  lab.run(3000);
  lab.demandThirdCopiesAtMost(3);
});

test('a node does not read the list again for each item [full]', (t) => {
  const lab = new Lab();
  const { mock } = t.mock.method(lab.keeper.runtime!.blobs, 'readWhole');
  lab.begin();
  lab.demandSuccess(KEY, 3000);
  assert.ok(mock.callCount() <= 5, `${mock.callCount()} reads for about 20 items`);
});

for (const [step, thirdCopies] of [
  [1, 0],
  [10, 12],
] as const)
  test(`most files that arrive ${step} at a time during the run cross the network once [full]`, () => {
    const lab = new Lab();
    lab.upload(0);
    lab.submitRun(specOf(), { key: KEY, node: lab.origin });
    for (let sent = step; sent <= COUNT; sent += step) lab.upload(sent);
    lab.demandSuccess(KEY, 3000);
    lab.demandRepaired();
    lab.demandThirdCopiesAtMost(thirdCopies);
  });

test('a resent request, a second run and the audits add no copies [full]', () => {
  const lab = new Lab({ nodes: 4 });
  lab.pauseQueue(true);
  for (const key of [KEY, KEY, 'second']) {
    lab.begin(key);
    lab.run(5000);
    assert.deepEqual(lab.counts(), [20, 20, 20, 60]);
  }
  lab.demandRepaired();
});

test('the stripes of a full node go to the others at once [full]', () => {
  const lab = new Lab({ nodes: 4 });
  lab.pauseQueue(true);
  lab.keeper.blobs.bytesMax = 0;
  lab.begin();
  lab.untilTwoCopies(900);
  assert.deepEqual(lab.counts(), [0, 30, 30, 60]);
});

for (const role of ['origin', 'keeper', 'leader'] as const) {
  for (const when of ['during', 'after'])
    for (const how of ['loses power', 'leaves'])
      test(`two copies return if the ${role} ${how} ${when} the run [full]`, () => {
        const lab = new Lab();
        const node = lab[role];
        lab.begin();
        lab.untilTwoCopies(500);
        if (when === 'after') lab.demandSuccess(KEY, 3000);
        if (how === 'leaves') lab.until('that it has left', lab.leave(node), 60_000, 10);
        if (lab.cluster.up().includes(node)) lab.crash(node, 'power');
        lab.newLeader(lab.others(node));
        lab.demandSuccess(KEY, 60_000);
        lab.demandRepaired();
      });

  for (const fault of ['restarts', 'is partitioned and merged'])
    test(`the copies are completed if the ${role} ${fault} while they are made [full]`, () => {
      for (const seed of [1, 2, 3]) {
        const lab = new Lab({ takeover: 'always' }, seed);
        const node = lab[role];
        lab.begin();
        lab.until('the run', () => lab.runOf(KEY) !== undefined);
        lab.pause(10);
        if (fault === 'restarts') {
          lab.crash(node, 'power');
          lab.run(1000);
          lab.boot(node);
        } else {
          lab.split([node]);
          lab.demandCell(node);
          lab.healAll();
        }
        lab.run(15_000);
        lab.demandSuccess(KEY, 120_000);
        lab.demandRepaired();
      }
    });
}

test('temporary and drained nodes keep no stripe [full]', () => {
  const lab = new Lab({ nodes: 5, absent: 1 });
  const temporary = lab.cluster.nodes[4]!;
  temporary.exitWhenIdleMs = 600_000;
  lab.boot(temporary);
  lab.until('its session', () => lab.leader.replica!.state.sessionOfNode.has(temporary.id));
  send(lab, lab.leader, { type: 'drain', node: lab.keeper.id, on: true });
  lab.pauseQueue(true);
  lab.begin();
  lab.demandRepaired();
  assert.deepEqual(lab.counts(), [0, 0, 30, 30, 60]);
});

test('no stripe of a live run is evicted [full]', () => {
  const lab = new Lab({ blobRetentionMs: 1000, storage: { blobRecentMs: 1000 } });
  lab.pauseQueue(true);
  lab.begin();
  const unused = simBlobOf(new TextEncoder().encode('unused'));
  lab.put([unused]);
  lab.run(10_000);
  for (const { incarnation, runtime } of lab.cluster.nodes)
    incarnation!.process.run(() =>
      runtime!.housekeeper.sweeper.sweep({ dryRun: false, bytes: 1 }, assert.ifError),
    );
  lab.run(200);
  assert.ok(!hasSynced(lab.origin, unused));
  assert.equal(lab.keeper.runtime!.blobs.removals, 0);
  assert.deepEqual(lab.counts(), [30, 30, 60]);
});

test('a rerun succeeds although no node has the whole list [full]', () => {
  const lab = new Lab({ nodes: 4 });
  lab.begin();
  const run = lab.demandSuccess(KEY, 3000).number;
  lab.crash(lab.origin, 'power');
  assert.ok(lab.counts().at(-2)! < COUNT);
  const { process, runtime } = lab.leader.incarnation!;
  process.run(() =>
    runtime.rerun({ run, requestKey: 'again', failedOnly: false, modules: [] }, (error, answer) => {
      assert.ifError(error);
      lab.cluster.checkers.requests.answered('again', answer!.runId);
    }),
  );
  lab.demandSuccess('again', 60_000);
  lab.demandRepaired();
});

test('a run survives the loss of its origin right after the submission [full]', () => {
  const lab = new Lab();
  lab.begin();
  lab.until('the run', () => lab.runOf(KEY) !== undefined);
  lab.run(50);
  lab.crash(lab.origin, 'power');
  lab.demandSuccess(KEY, 60_000);
  lab.demandRepaired();
});

test('a token with one slot starts its items in order [full]', () => {
  const lab = new Lab();
  const cap = { tokenId: 'a'.repeat(16), slots: 1 };
  const by = { name: 'ana', address: 'local', node: lab.origin.name, cap };
  lab.pauseQueue(true);
  lab.put([list, ...files]);
  lab.submitRun(specOf(), { key: KEY, node: lab.origin, by });
  lab.untilTwoCopies(500);
  for (const { id } of [lab.origin, lab.leader])
    send(lab, lab.leader, { type: 'drain', node: id, on: true });
  lab.pauseQueue(false);
  const items = lab.demandSuccess(KEY, 30_000).modules.slice(1);
  const started = items.toSorted((a, b) => a.startedAt - b.startedAt).map(({ item }) => item);
  assert.deepEqual(started, [...files.keys()]);
});

/** Runs a list that is too short to be spread, and returns where each search for a file went. */
function searchesOfShortList(lab: Lab, fileBytes: number): string[] {
  const count = 20;
  const few = Array.from({ length: count }, (_, at) =>
    simBlobOf(new Uint8Array(fileBytes).fill(at)),
  );
  const short = listOf(few);
  const { network } = lab.cluster;
  const { onSend } = network;
  const recipients: string[] = [];
  network.onSend = (from, to, channel, bytes) => {
    onSend?.(from, to, channel, bytes);
    const message = channel === 'blob' ? decodeBlob(bytes) : undefined;
    if (message?.type === 'find' && message.cid !== short.cid) recipients.push(to);
  };
  lab.put([short, ...few]);
  const films = { kind: 'tree', cid: short.cid, name: '', size: count * fileBytes, count };
  lab.submitRun({ ...specOf(), params: { films } }, { key: KEY, node: lab.origin });
  lab.demandSuccess(KEY, 5000);
  return recipients;
}

test('the small files of a short list are fetched without a search [full]', () => {
  assert.deepEqual(searchesOfShortList(new Lab(), FILE_BYTES), []);
});

test('only the origin is asked for the large files of a short list [full]', () => {
  const lab = new Lab();
  const recipients = searchesOfShortList(lab, PACK_FILE_BYTES_MAX + 1);
  assert.deepEqual(new Set(recipients), new Set([lab.origin.id]));
});
