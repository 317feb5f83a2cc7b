/**
 * Tests the copies of a live run's logs, checkpoints and submitted files. No node has spare space,
 * so a copy round copies nothing, and every copy is one that may evict.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { FilesRef, LogRef, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { HOLDERS_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { nodeId, type Cid, type NodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import { cidOf } from '../../../../src/protocol/blobs/cid.ts';
import type { CopyOutcome, CopyRequest } from '../../../../src/runtime/blobs/copy-requests.ts';
import { keyOf } from '../../../../src/runtime/blobs/inventory-requests.ts';
import { COPIES, LIVE_COPIES_MAX, LIVE_RETRY_MS } from '../../../../src/runtime/blobs/limits.ts';
import { wait } from '../../../../src/runtime/flow.ts';
import { Origins } from '../../../../src/runtime/leader/repair/origins.ts';
import { Repair } from '../../../../src/runtime/leader/repair/repair.ts';
import { failed, module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../fake-context.ts';

const cid = (digit: number): Cid => cidOf('raw', new Uint8Array(32).fill(digit));
const log = (digit: number): LogRef => ({ cid: cid(digit), size: 5000, cut: 0, cutAt: 0 });

/** This is too short for an audit of changes, and for the grace period after a loss. */
const AT_ONCE_MS = 500;

class Bench {
  readonly cell = new TestCell();
  readonly asked: CopyRequest[] = [];
  mostOpen = 0;
  /** Decides the outcome of a request. */
  end: (request: CopyRequest) => CopyOutcome = () => 'whole';
  /** Decides how long a request takes. */
  durationMs: (request: CopyRequest) => number = () => 50;
  /** The nodes that get no copies, because they are leaving. */
  readonly leaving = new Set<string>();
  /** The nodes that count as having confirmed any blob a moment ago. */
  recentKeepers: NodeId[] = [];
  repair: Repair;
  readonly #fake = new FakeContext({ self: 'leader' });
  /** Each entry is a node and the CID of a blob that it has. */
  readonly #stored = new Set<string>();
  #open = 0;

  constructor(...nodes: readonly string[]) {
    for (const name of nodes) this.cell.open(name, { capabilities: { slots: 1000 } });
    this.repair = this.#newRepair();
    this.pass(AT_ONCE_MS);
  }

  #newRepair(): Repair {
    const { context } = this.#fake;
    const state = (): TestCell['state'] => this.cell.state;
    return new Repair({
      context,
      state,
      targets: () =>
        new Set([...state().sessionOfNode.keys()].filter((node) => !this.leaving.has(node))),
      ageOf: () => 0,
      propose: () => undefined,
      stamp: () => this.cell.now,
      origins: new Origins(state),
      spread: { begin: () => undefined, covers: () => false },
      inCopyOrder: (nodes) => [...nodes],
      requests: { recentKeepers: () => this.recentKeepers, ask: (request) => this.#ask(request) },
      inventory: {
        ask: (node, blobs) =>
          wait((done) => {
            const has = blobs.filter((blob) => this.#stored.has(`${node} ${blob.cid}`)).map(keyOf);
            context.after(10, () => done({ has: new Set(has), spareBytes: 0, retentionMs: 1e9 }));
          }),
      },
    });
  }

  #ask(request: CopyRequest): () => void {
    this.asked.push(request);
    this.mostOpen = Math.max(this.mostOpen, ++this.#open);
    const timer = this.#fake.context.after(this.durationMs(request), () => {
      this.#open--;
      const outcome = this.end(request);
      if (outcome === 'whole') for (const ref of request.refs) this.store(request.node, ref.cid);
      request.done(outcome);
    });
    return () => timer.cancel();
  }

  store(node: string, blob: Cid): void {
    this.#stored.add(`${node} ${blob}`);
  }

  holdersOf(blob: Cid): NodeId[] {
    const nodes = [...this.cell.state.sessionOfNode.keys()];
    return nodes.filter((node) => this.#stored.has(`${node} ${blob}`));
  }

  /** Advances time, and returns the requests made meanwhile. */
  pass(ms: number): CopyRequest[] {
    for (let passed = 0; passed < ms; passed += 100) {
      this.repair.tick(this.#fake.context.now());
      this.#fake.pass(100);
    }
    return this.asked.splice(0);
  }

  elect(): void {
    this.repair.stop();
    this.repair = this.#newRepair();
  }

  comes(name: string): void {
    const session = this.cell.open(name);
    this.repair.applied([{ type: 'sessionOpened', session, node: nodeId(name) }]);
  }

  goes(name: string): void {
    const node = nodeId(name);
    const session = this.cell.state.sessionOfNode.get(node)!;
    this.cell.apply({ type: 'sessionExpire', session, reason: 'silent' });
    this.repair.applied([{ type: 'sessionClosed', session, node, reason: 'silent' }]);
  }

  /** Runs a module on node a, which stores its log. */
  execute(run: RunNumber, index: number, digit: number, outcome = succeeded()): void {
    const fence = this.cell.claim(run, index, this.cell.state.sessionOfNode.get(nodeId('a'))!);
    this.cell.result(run, index, fence, { ...outcome, log: log(digit) });
    this.store('a', cid(digit));
  }
}

/**
 * Runs a module that fails once and then succeeds. Its logs are the blobs 1 and 2.
 * @param others The other modules, which keep the run unfinished.
 */
function retried(bench: Bench, ...others: ModuleSpec[]): RunNumber {
  const retry = { attempts: 2, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
  const run = bench.cell.submit([{ ...module('m'), retry }, ...others]);
  bench.execute(run, 0, 1, failed());
  bench.cell.now += 1000;
  bench.execute(run, 0, 2);
  return run;
}

function copiesOfLogs(bench: Bench): number[] {
  return [1, 2].map((digit) => bench.holdersOf(cid(digit)).length);
}

test('copies new logs at once and only once, even if their module ends the run', () => {
  const bench = new Bench('a', 'b', 'c');
  bench.repair.changed(retried(bench), 0);
  bench.pass(AT_ONCE_MS);
  assert.deepEqual(copiesOfLogs(bench), [2, 2]);
  assert.deepEqual(bench.pass(2 * LIVE_RETRY_MS), []);
});

test('replaces the copies of all logs at once if a node is lost during the run', () => {
  const bench = new Bench('a', 'b', 'c');
  bench.repair.changed(retried(bench, module('last')), 0);
  bench.pass(5000);
  bench.goes('a');
  bench.pass(AT_ONCE_MS);
  assert.deepEqual(copiesOfLogs(bench), [2, 2]);
  assert.deepEqual(bench.pass(2 * LIVE_RETRY_MS), []);
});

test('a new leader makes missing copies at once, but evicts nothing for a finished run', () => {
  for (const [others, copies] of [
    [[module('last')], 2],
    [[], 1],
  ] as const) {
    const bench = new Bench('a', 'b', 'c');
    retried(bench, ...others);
    bench.elect();
    bench.pass(AT_ONCE_MS);
    assert.deepEqual(copiesOfLogs(bench), [copies, copies]);
    bench.elect();
    assert.deepEqual(bench.pass(LIVE_RETRY_MS), []);
  }
});

test('copies many logs a few at a time, and stops with the leader', () => {
  const bench = new Bench('a', 'b');
  const indexes = Array.from({ length: 250 }, (_, at) => at);
  const run = bench.cell.submit([...indexes.map((at) => module(`m${at}`)), module('last')]);
  for (const at of indexes) bench.execute(run, at, at);
  bench.elect();
  bench.pass(AT_ONCE_MS);
  bench.repair.stop();
  assert.deepEqual(bench.pass(5000), []);
  assert.ok(indexes.some((at) => bench.holdersOf(cid(at)).length === 1));
  bench.elect();
  bench.pass(2000);
  assert.ok(indexes.every((at) => bench.holdersOf(cid(at)).length === 2));
  assert.equal(bench.mostOpen, COPIES * LIVE_COPIES_MAX);
});

test('copies files when a second node joins, but not when a third does', () => {
  const bench = new Bench('a');
  bench.repair.changed(retried(bench, module('last')), 0);
  bench.pass(AT_ONCE_MS);
  assert.deepEqual(bench.pass(5000), []);
  bench.comes('b');
  bench.pass(AT_ONCE_MS);
  assert.deepEqual(copiesOfLogs(bench), [2, 2]);
  bench.comes('c');
  assert.deepEqual(bench.pass(5000), []);
});

/** Starts a module on node a, and returns a function that records a checkpoint of it. */
function checkpointing(bench: Bench): (digit: number) => void {
  const { cell } = bench;
  const run = cell.submit([module('m', [], { checkpoint: { folder: 'state', everyMs: 30_000 } })]);
  const fence = cell.claim(run, 0, cell.state.sessionOfNode.get(nodeId('a'))!);
  return (digit) => {
    const files: FilesRef = { kind: 'tree', cid: cid(digit), name: '', size: 1, count: 1 };
    const inputsHash = inputsHashOf(cell.state, run, 0);
    cell.apply({ type: 'checkpoint', claim: { run, module: 0, fence }, inputsHash, files });
    bench.store('a', cid(digit));
    bench.repair.applied([{ type: 'checkpointed', run, module: 0 }]);
  };
}

test('copies a checkpoint again when a node that stores it is lost', () => {
  const bench = new Bench('a', 'b', 'c');
  checkpointing(bench)(1);
  bench.pass(AT_ONCE_MS);
  const [, keeper] = bench.holdersOf(cid(1));
  bench.goes(keeper!);
  bench.pass(AT_ONCE_MS);
  assert.equal(bench.holdersOf(cid(1)).length, 2);
});

test('retries a failed copy of a checkpoint with the newest one', () => {
  const bench = new Bench('a', 'b', 'c');
  const checkpoint = checkpointing(bench);
  bench.end = ({ node }) => (node === 'a' ? 'whole' : 'full');
  checkpoint(1);
  bench.pass(AT_ONCE_MS);
  checkpoint(2);
  bench.pass(AT_ONCE_MS);
  assert.deepEqual(bench.pass(LIVE_RETRY_MS - 5000), []);
  assert.equal(bench.repair.replication.singleCopyFiles, 0);
  bench.end = () => 'whole';
  bench.pass(10_000);
  assert.deepEqual([bench.holdersOf(cid(1)).length, bench.holdersOf(cid(2)).length], [1, 2]);
});

test('searches once for a log that no node has', () => {
  const bench = new Bench('a', 'b', 'c');
  retried(bench, module('last'));
  bench.end = () => 'missing';
  bench.goes('a');
  assert.equal(bench.pass(AT_ONCE_MS).length, 2 * COPIES);
  assert.deepEqual(bench.pass(3 * LIVE_RETRY_MS), []);
});

test('trusts recent confirmations until an audit contradicts them', () => {
  const bench = new Bench('a', 'b', 'c');
  bench.recentKeepers = [nodeId('b'), nodeId('c')];
  bench.repair.changed(retried(bench, module('last')), 0);
  assert.deepEqual(bench.pass(AT_ONCE_MS), []);
  bench.pass(1500);
  assert.deepEqual(copiesOfLogs(bench), [2, 2]);
});

test('a new log does not wait behind the searches for lost ones', () => {
  const bench = new Bench('a', 'b', 'c');
  const indexes = Array.from({ length: 250 }, (_, at) => at);
  const run = bench.cell.submit([...indexes.map((at) => module(`m${at}`)), module('last')]);
  for (const at of indexes) bench.execute(run, at, at);
  bench.end = ({ holders }) => (holders.length === 0 ? 'missing' : 'whole');
  bench.durationMs = ({ holders }) => (holders.length === 0 ? 10_000 : 50);
  bench.goes('a');
  assert.equal(bench.pass(AT_ONCE_MS).length, COPIES * LIVE_COPIES_MAX);
  const session = bench.cell.state.sessionOfNode.get(nodeId('b'))!;
  const fence = bench.cell.claim(run, 250, session);
  bench.cell.result(run, 250, fence, { ...succeeded(), log: log(250) });
  bench.repair.changed(run, 250);
  bench.pass(AT_ONCE_MS);
  assert.equal(bench.holdersOf(cid(250)).length, 2);
});

test('retries a copy that keeps failing ever more rarely, but at once when a node joins', () => {
  const bench = new Bench('a', 'b');
  bench.end = ({ node }) => (node === 'b' ? 'full' : 'whole');
  bench.repair.changed(retried(bench, module('last')), 0);
  bench.pass(16 * LIVE_RETRY_MS);
  const attempts = bench.pass(16 * LIVE_RETRY_MS).filter(({ node }) => node === 'b');
  assert.equal(attempts.length, 2, 'each of the two logs is tried once');
  bench.end = () => 'whole';
  bench.comes('c');
  bench.pass(AT_ONCE_MS);
  assert.deepEqual(copiesOfLogs(bench), [2, 2]);
});

test('copies a log that only leaving nodes have to one that stays', () => {
  const leaving = ['a', ...Array.from({ length: HOLDERS_MAX + 1 }, (_, at) => `l${at}`)];
  const bench = new Bench(...leaving, 'stays');
  retried(bench, module('last'));
  for (const node of leaving) {
    bench.leaving.add(node);
    for (const digit of [1, 2]) bench.store(node, cid(digit));
  }
  bench.elect();
  assert.ok(bench.pass(AT_ONCE_MS).every(({ holders }) => holders.length <= HOLDERS_MAX));
  assert.ok(bench.holdersOf(cid(1)).includes(nodeId('stays')));
});
