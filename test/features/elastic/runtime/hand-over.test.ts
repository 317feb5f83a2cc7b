/** Tests when the leader releases a temporary or idle node that holds a module's log. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId, type Cid, type NodeId } from '../../../../src/core/lib/ids.ts';
import { keyOf } from '../../../../src/runtime/blobs/inventory-requests.ts';
import { wait } from '../../../../src/runtime/flow.ts';
import { Origins } from '../../../../src/runtime/leader/repair/origins.ts';
import { Repair } from '../../../../src/runtime/leader/repair/repair.ts';
import { module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../../runtime/fake-context.ts';

const [server, desk, runner] = [nodeId('server'), nodeId('desk'), nodeId('runner')];
const log = { cid: 'log' as Cid, size: 100, cut: 0, cutAt: 0 };

class Bench {
  readonly holders: Set<NodeId>;
  readonly staying = new Set([server, desk, runner]);
  readonly silent = new Set<NodeId>();
  readonly repair: Repair;
  readonly run: number;
  copiesFail = false;
  readonly cell = new TestCell();
  readonly #fake = new FakeContext();
  #idleSince: number | undefined;

  constructor(...holders: NodeId[]) {
    this.holders = new Set(holders);
    const { cell } = this;
    const session = cell.open('server');
    cell.open('desk');
    cell.open('runner', { capabilities: { temporary: true } });
    this.run = cell.submit([module('a'), module('b')]);
    cell.result(this.run, 0, cell.claim(this.run, 0, session), { ...succeeded(), log });
    for (const node of this.staying) this.#fake.connected.add(node);
    const { context } = this.#fake;
    this.repair = new Repair({
      context,
      state: () => cell.state,
      targets: () => this.staying,
      ageOf: () => 0,
      propose: () => undefined,
      stamp: () => cell.now,
      origins: new Origins(() => cell.state),
      spread: { begin: () => undefined, covers: () => false },
      inCopyOrder: (nodes) => [...nodes],
      requests: { ask: () => () => undefined, recentKeepers: () => [] },
      inventory: {
        ask: (node, blobs, source?: string) =>
          wait((done) => {
            if ((source ?? '') !== '' && !this.copiesFail) this.holders.add(node);
            const has = new Set(this.holders.has(node) ? blobs.map(keyOf) : []);
            const stock = { has, spareBytes: 1e9, retentionMs: 1e9 };
            context.after(10, () => done(this.silent.has(node) ? undefined : stock));
          }),
      },
    });
  }

  /** Returns whether `condition` comes true within a minute. */
  comes(condition: () => boolean): boolean {
    for (let step = 0; step < 600; step++) {
      if (condition()) return true;
      this.repair.tick(this.#fake.context.now());
      this.#fake.pass(100);
    }
    return false;
  }

  /** Asks for the release of the temporary node `runner` or the idle node `desk`. */
  mayGo(node: NodeId): boolean {
    this.staying.delete(node);
    const isHandedOver = this.repair.handOver(node) === 0;
    if (node === runner) return isHandedOver;
    this.#idleSince ??= this.#fake.context.now();
    return this.repair.hasCopiedAllOf(node, this.#idleSince) && isHandedOver;
  }
}

for (const node of [runner, desk]) {
  test(`the ${node} cannot leave until it has confirmed which replicas it holds`, () => {
    const bench = new Bench(node);
    bench.silent.add(node);
    assert.ok(!bench.comes(() => bench.mayGo(node)));
    bench.silent.clear();
    assert.ok(bench.comes(() => bench.mayGo(node)));
    assert.equal(bench.holders.size, 2);
  });

  test(`the ${node} does not leave while replication is failing`, () => {
    const bench = new Bench(node);
    bench.copiesFail = true;
    assert.ok(!bench.comes(() => bench.mayGo(node)));
    bench.copiesFail = false;
    assert.ok(bench.comes(() => bench.mayGo(node)));
    assert.equal(bench.holders.size, 2);
  });
}

test('a temporary node cannot leave while no other node can store its log', () => {
  const bench = new Bench(runner);
  bench.staying.clear();
  assert.ok(!bench.comes(() => bench.mayGo(runner)));
});

test('a temporary node still waits for a log after one of two runs that share it is deleted', () => {
  const bench = new Bench(runner);
  const { cell, repair } = bench;
  const session = cell.state.sessionOfNode.get(server)!;
  cell.result(bench.run, 1, cell.claim(bench.run, 1, session), succeeded());
  const run = cell.submit([module('a')]);
  const fence = cell.claim(run, 0, session);
  cell.result(run, 0, fence, { ...succeeded(), log });
  bench.copiesFail = true;
  assert.ok(!bench.comes(() => bench.mayGo(runner)));
  cell.apply({ type: 'retire', runs: [run] });
  repair.applied(cell.events);
  assert.ok(!cell.state.runs.has(run));
  bench.copiesFail = false;
  assert.ok(bench.comes(() => bench.mayGo(runner)));
  assert.equal(bench.holders.size, 2);
});

test('two nodes that leave at the same time copy their files to a remaining node', () => {
  const bench = new Bench(runner, desk);
  bench.comes(() => false);
  const released = (): number => [runner, desk].filter((node) => bench.mayGo(node)).length;
  assert.ok(bench.comes(() => released() === 2));
  assert.ok(bench.holders.has(server));
});

test('a temporary node needs a new audit after it has paused and counted as staying', () => {
  const bench = new Bench(runner, desk);
  bench.staying.delete(desk);
  assert.ok(!bench.mayGo(runner));
  bench.staying.add(runner);
  bench.comes(() => false);
  bench.repair.beganLeaving(runner, false);
  assert.ok(bench.comes(() => bench.mayGo(runner)));
  assert.ok(bench.holders.has(server));
});

test('in a shutdown, a temporary node needs a new audit when another node begins to leave', () => {
  const bench = new Bench(runner, desk);
  assert.ok(bench.comes(() => bench.mayGo(runner)));
  bench.staying.delete(desk);
  bench.repair.beganLeaving(desk, true);
  assert.ok(bench.comes(() => bench.mayGo(runner)));
  assert.ok(bench.holders.has(server));
});

test('an idle node may sleep while other nodes keep producing module logs', () => {
  const bench = new Bench(server, desk);
  const maySleep = (): boolean => {
    bench.repair.changed(bench.run, 0);
    return bench.mayGo(desk);
  };
  assert.ok(bench.comes(maySleep));
});
