/** The copies of a batch's inputs and results on unequal links, in the simulator. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { BatchCluster } from '../../../../sim/batches/batch-cluster.ts';
import { hasDurably } from '../../../../sim/checkers/files/copies.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { blobsOfList } from '../../../../sim/workload/files.ts';
import { blobsOfOutcome, filesOfParam } from '../../../../src/core/cell/spec/files/files.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import type { ModuleRecord, RunRecord } from '../../../../src/core/cell/state/state.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { AUDIT_SETTLE_MS } from '../../../../src/runtime/blobs/limits.ts';

const ITEMS = Array.from({ length: 24 }, () => ({
  bytes: 600_000,
  resultBytes: 300_000,
  workMs: 1600,
}));
/** Any node can run these items, because they have no inputs. The last outlasts a node's timeout. */
const VALUES = [...ITEMS, { ...ITEMS[0]!, workMs: 50_000 }].map((item) => ({ ...item, bytes: 0 }));
const EQUAL = [150, 150, 150];
const FAR_NODE = [150, 150, 1.5];
const WIFI = [2, 150, 150];
const WAIT_MS = 90_000;
/** The client is on another machine than its node, as with `--api`. */
const REMOTE = { isReaderLocal: false };

/** A batch that has just been submitted on the first node. */
class Batch extends BatchCluster {
  readonly nodes = this.scene.cluster.nodes;
  /** The node whose state the test reads. */
  witness = this.nodes[0]!;
  readonly inputs: readonly Cid[];
  readonly #key: string;

  constructor(
    mbits: readonly number[],
    change: Partial<RunSpec> = {},
    takeover?: 'always',
    items = ITEMS,
  ) {
    super(
      'copies',
      mbits.map((mbit) => ({ slots: 2, slowness: 1, upMbit: mbit, downMbit: mbit })),
      takeover,
    );
    this.#key = this.submit(items, change).key;
    this.until('the run', () => this.isOn(this.witness));
    this.inputs = blobsOfList(filesOfParam(this.record.spec.params, 'files')?.cid).map(
      ({ cid }) => cid,
    );
    assert.ok(items === VALUES || this.inputs.length >= items.length);
  }

  get record(): RunRecord {
    return this.scene.runOf(this.#key, this.witness)!;
  }

  get recorded(): ModuleRecord[] {
    return this.record.modules.filter(({ item, phase }) => item !== -1 && phase === 'succeeded');
  }

  get results(): Cid[] {
    return this.recorded.flatMap(({ outcome }) => blobsOfOutcome(outcome)).map(({ cid }) => cid);
  }

  /** Returns how many of the blobs have fewer than two synced copies on these nodes. */
  uncopied(cids: readonly Cid[], nodes: readonly SimNode[] = this.nodes): number {
    return cids.filter((cid) => nodes.filter(({ blobs }) => hasDurably(blobs, cid)).length < 2)
      .length;
  }

  isOn(node: SimNode): boolean {
    return this.scene.runOf(this.#key, node) !== undefined;
  }

  until(what: string, isDone: () => boolean): void {
    this.scene.until(what, isDone, WAIT_MS, 50);
  }

  finish(): void {
    this.until('the end of the run', () => this.record.phase === 'succeeded');
  }

  copyEverything(): void {
    this.until('all copies', () => this.uncopied([...this.inputs, ...this.results]) === 0);
  }
}

test('an attached exec gets the copies of its inputs when it has ended [full]', () => {
  const batch = new Batch(EQUAL);
  batch.finish();
  assert.ok(batch.uncopied(batch.inputs) >= ITEMS.length / 4);
  batch.copyEverything();
});

test('a run without an attached client gets the copies of its inputs at once [full]', () => {
  const batch = new Batch(EQUAL, { readerNode: undefined as never });
  batch.copyEverything();
  assert.ok(batch.recorded.length < ITEMS.length / 2);
});

test('a node that leaves during an exec hands its inputs over first [full]', () => {
  const batch = new Batch(EQUAL);
  batch.witness = batch.nodes[1]!;
  batch.until('the node has left', batch.scene.leave(batch.nodes[0]!));
  batch.finish();
});

test('second copies avoid a far node [full]', () => {
  const batch = new Batch(FAR_NODE, REMOTE);
  const [desk, tower, far] = batch.nodes;
  batch.finish();
  const late = batch.recorded.filter(({ nodeId }) => nodeId === desk!.id).slice(2);
  assert.ok(late.length >= 6);
  for (const { holders } of late) assert.deepEqual(holders, [desk!.id, tower!.id]);
  const countOnFar = (): number => batch.inputs.filter((cid) => far!.blobs.whole.has(cid)).length;
  const before = countOnFar();
  batch.copyEverything();
  assert.equal(countOnFar(), before);
});

for (const [at, name] of ['the node of a remote client', 'the near node', 'the far node'].entries())
  test(`no recorded result is lost if ${name} loses power during a batch [full]`, () => {
    const batch = new Batch(FAR_NODE, at === 0 ? REMOTE : {});
    const victim = batch.nodes[at]!;
    const survivors = batch.scene.others(victim);
    batch.until('half of the results', () => batch.recorded.length >= ITEMS.length / 2);
    const { results } = batch;
    const fences = batch.recorded.map(
      ({ index, acceptedFence }) => [index, acceptedFence] as const,
    );
    batch.scene.crash(victim, 'power');
    batch.witness = survivors[0]!;
    batch.until('two copies on the other nodes', () => batch.uncopied(results, survivors) === 0);
    // The remaining inputs were only on the user's node.
    if (at > 0) batch.finish();
    for (const [index, fence] of fences)
      assert.equal(batch.record.modules[index]!.acceptedFence, fence);
  });

for (const [name, change, isEarly] of [
  ['before its copies', {}, true],
  ['after its copies if its client is remote', REMOTE, false],
  ['before its copies with oneCopy', { ...REMOTE, oneCopy: true }, true],
] as const)
  test(`a batch on a slow link ends ${name} [full]`, () => {
    const batch = new Batch(WIFI, change);
    batch.finish();
    assert.equal(batch.uncopied(batch.results) > 0, isEarly);
    const remote = batch.recorded.filter(({ nodeId }) => nodeId !== batch.witness.id);
    if (!('oneCopy' in change)) assert.ok(remote.every(({ holders }) => holders.length >= 2));
    batch.copyEverything();
  });

/** Returns the recorded items whose results only the first node has. */
function onlyAtHome({ recorded, nodes: [, ...others] }: Batch): ModuleRecord[] {
  return recorded.filter(({ outcome }) =>
    blobsOfOutcome(outcome).some(({ cid }) => !others.some(({ blobs }) => hasDurably(blobs, cid))),
  );
}

test("the loss of the client's machine repeats only its own results that had no copy [full]", () => {
  const batch = new Batch(WIFI, {}, undefined, VALUES);
  const [home, other] = batch.nodes;
  const hasBoth = (): boolean =>
    onlyAtHome(batch).length >= 2 && batch.recorded.some(({ nodeId }) => nodeId !== home!.id);
  batch.until('results with and without copies', hasBoth);
  const lost = onlyAtHome(batch).map(({ index }) => index);
  assert.ok(onlyAtHome(batch).every(({ nodeId }) => nodeId === home!.id));
  const kept = batch.recorded.filter(({ index }) => !lost.includes(index));
  const fences = kept.map(({ index, acceptedFence }) => [index, acceptedFence] as const);
  batch.scene.crash(home!, 'power');
  batch.witness = other!;
  batch.finish();
  for (const index of lost) assert.notEqual(batch.record.modules[index]!.nodeId, home!.id);
  for (const [index, fence] of fences)
    assert.equal(batch.record.modules[index]!.acceptedFence, fence);
  assert.equal(batch.uncopied(batch.results, batch.scene.others(home!)), 0);
});

test("the client's machine keeps its results through a power loss, and then copies them [full]", () => {
  const batch = new Batch(WIFI);
  const [home, other] = batch.nodes;
  batch.finish();
  assert.ok(onlyAtHome(batch).length > 0);
  batch.scene.crash(home!, 'power');
  batch.witness = other!;
  batch.scene.run(30_000);
  assert.equal(batch.record.phase, 'succeeded');
  batch.scene.boot(home!);
  batch.until('the copies', () => batch.uncopied(batch.results) === 0);
});

test("a streaming run copies the results of its client's machine only if they stay undelivered [full]", () => {
  const batch = new Batch(EQUAL, { delivers: true }, undefined, VALUES);
  const { process, runtime } = batch.witness.incarnation!;
  const request = { type: 'delivered', run: batch.record.number, items: [] } as const;
  process.run(() => runtime.request(request, () => undefined));
  const madeAtHome = (): ModuleRecord[] =>
    batch.recorded.filter(({ nodeId }) => nodeId === batch.witness.id);
  batch.until('a result at home', () => madeAtHome().length > 0);
  assert.ok(batch.record.streams);
  const first = madeAtHome();
  batch.scene.run(AUDIT_SETTLE_MS);
  assert.ok(first.every((module) => onlyAtHome(batch).includes(module)));
  batch.scene.run(2 * AUDIT_SETTLE_MS);
  assert.ok(first.every((module) => !onlyAtHome(batch).includes(module)));
});

test('results with oneCopy go to the reader before it requests them [full]', () => {
  const batch = new Batch(EQUAL, { oneCopy: true });
  batch.finish();
  batch.scene.run(200);
  assert.ok(batch.recorded.some(({ nodeId }) => nodeId !== batch.witness.id));
  assert.equal(batch.results.filter((cid) => !batch.witness.blobs.whole.has(cid)).length, 0);
});

test('a batch with oneCopy gets all its copies after a partition [full]', () => {
  const batch = new Batch(FAR_NODE, { oneCopy: true });
  batch.until('some results', () => batch.recorded.length >= ITEMS.length / 4);
  batch.scene.isolate(batch.nodes[1]!);
  batch.scene.run(30_000);
  batch.scene.healAll();
  batch.finish();
  batch.copyEverything();
});

for (const hasEnded of [false, true])
  test(`a batch with oneCopy gets all its copies after a takeover and a merge ${hasEnded ? 'after' : 'before'} its end [full]`, () => {
    const batch = new Batch(EQUAL, { oneCopy: true }, 'always');
    const { scene, nodes, witness: home } = batch;
    const countCells = (): number => new Set(nodes.map(({ runtime }) => runtime?.cell)).size;
    batch.until('the first result', () => batch.recorded.length > 0);
    scene.isolate(home);
    scene.writeTo(home);
    batch.until('the takeover', () => countCells() === 2 && home.replica?.leads === true);
    if (hasEnded) batch.finish();
    else batch.until('half of the results', () => batch.recorded.length >= ITEMS.length / 2);
    assert.ok(batch.uncopied(batch.inputs) > 0 && batch.uncopied(batch.results) > 0);
    scene.healAll();
    batch.until('the merge', () => countCells() === 1 && nodes.every((node) => batch.isOn(node)));
    assert.equal(batch.record.phase === 'succeeded', hasEnded);
    batch.finish();
    assert.equal(batch.recorded.length, ITEMS.length);
    batch.copyEverything();
  });
