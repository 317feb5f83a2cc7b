/**
 * Tests the replication of logs, checkpoints and submitted files: target nodes, retries and
 * concurrency.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { nodeId, type Cid, type NodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import type { FilesRef, LogRef, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { CopyOutcome, CopyRequest } from '../../../../src/runtime/blobs/copy-requests.ts';
import {
  UNTRACKED_RETRY_MS,
  UNTRACKED_REQUESTS_MAX,
  UNTRACKED_ATTEMPTS_MAX,
} from '../../../../src/runtime/blobs/limits.ts';
import { UntrackedCopies } from '../../../../src/runtime/leader/copies/untracked-copies.ts';
import { failed, module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { cidOf } from '../../../../src/protocol/blobs/cid.ts';
import { FakeContext } from '../../fake-context.ts';

const cid = (digit: number): Cid => cidOf('raw', new Uint8Array(32).fill(digit));
const log = (digit: number): LogRef => ({ cid: cid(digit), size: 5000, cut: 0, cutAt: 0 });

class Bench {
  readonly cell = new TestCell();
  readonly fake = new FakeContext({ self: 'leader' });
  readonly asked: CopyRequest[] = [];
  /** The number of unanswered requests. */
  open = 0;
  mostOpen = 0;
  /** Decides the outcome of a request. */
  end: (request: CopyRequest) => CopyOutcome = () => 'whole';
  readonly loose: UntrackedCopies;

  constructor() {
    this.loose = new UntrackedCopies({
      context: this.fake.context,
      state: () => this.cell.state,
      requests: {
        recentKeepers: () => [],
        ask: (request) => {
          this.asked.push(request);
          this.mostOpen = Math.max(this.mostOpen, ++this.open);
          let over = false;
          this.fake.context.after(50, () => {
            if (over) return;
            this.open--;
            request.done(this.end(request));
          });
          return () => {
            over = true;
          };
        },
      },
    });
  }

  goes(name: string): void {
    this.cell.apply({
      type: 'sessionExpire',
      session: this.cell.state.sessionOfNode.get(nodeId(name))!,
      reason: 'silent',
    });
    this.loose.nodeWent(nodeId(name));
  }

  told(ms = 2000): { to: NodeId; cid: Cid }[] {
    this.asked.length = 0;
    this.fake.pass(ms);
    return this.asked.flatMap(({ node, refs }) => refs.map((ref) => ({ to: node, cid: ref.cid })));
  }
}

/**
 * A module on node a has failed once and then succeeded, and both executions left a log.
 * @param others The other modules, which keep the run unfinished.
 */
function ended(...others: ModuleSpec[]): Bench {
  const bench = new Bench();
  const { cell } = bench;
  const session = cell.open('a');
  for (const name of ['b', 'c']) cell.open(name);
  const run = cell.submit([
    { ...module('m'), retry: { attempts: 2, backoffMs: 0, factor: 1, jitter: false, capMs: 0 } },
    ...others,
  ]);
  cell.result(run, 0, cell.claim(run, 0, session), { ...failed(), log: log(1) });
  cell.now += 1000;
  cell.result(run, 0, cell.claim(run, 0, session), { ...succeeded(), log: log(2) });
  assert.equal(cell.state.runs.get(run)!.modules[0]!.phase, 'succeeded');
  return bench;
}

test('re-replicates the logs of all attempts if a node is lost during the run', () => {
  const bench = ended(module('last'));
  bench.goes('a');
  const told = bench.told();
  assert.deepEqual(new Set(told.map(({ to }) => to)), new Set([nodeId('b'), nodeId('c')]));
  for (const each of [log(1), log(2)])
    assert.equal(told.filter((one) => one.cid === each.cid).length, 2);
  assert.deepEqual(bench.told(), [], 'once');
});

test('a new leader repeats replication requests for unfinished runs only', () => {
  const unfinished = ended(module('last'));
  unfinished.loose.rebuild();
  assert.equal(unfinished.told().length, 4);
  const bench = ended();
  bench.loose.rebuild();
  assert.deepEqual(bench.told(), []);
});

test('replicates a large number of logs in small batches', () => {
  const bench = new Bench();
  const { cell } = bench;
  const session = cell.open('a', { capabilities: { slots: 1000 } });
  cell.open('b');
  const run = cell.submit([
    ...Array.from({ length: 300 }, (_, at) => module(`m${at}`)),
    module('last'),
  ]);
  for (let at = 0; at < 300; at++)
    cell.result(run, at, cell.claim(run, at, session), { ...succeeded(), log: log(at % 250) });
  bench.loose.rebuild();
  bench.fake.pass(20_000);
  assert.ok(bench.mostOpen <= UNTRACKED_REQUESTS_MAX + 1 && bench.mostOpen > 10);
  assert.equal(new Set(bench.asked.map(({ node, refs }) => `${node} ${refs[0]!.cid}`)).size, 500);
  assert.equal(bench.asked.length, 600);
  bench.loose.rebuild();
  bench.fake.pass(250);
  bench.loose.stop();
  assert.deepEqual(bench.told(20_000), [], 'a leader that is none any more');
});

/** Sets up a module that is running on node a and can record checkpoints. */
function checkpointed(bench: Bench): { run: RunNumber; keep: (digit: number) => void } {
  const { cell } = bench;
  const session = cell.open('a');
  for (const name of ['b', 'c']) cell.open(name);
  const run = cell.submit([module('m', [], { checkpoint: { folder: 'state', everyMs: 30_000 } })]);
  const fence = cell.claim(run, 0, session);
  const keep = (digit: number): void => {
    const files: FilesRef = { kind: 'tree', cid: cid(digit), name: '', size: 1, count: 1 };
    cell.apply({
      type: 'checkpoint',
      claim: { run, module: 0, fence },
      inputsHash: inputsHashOf(cell.state, run, 0),
      files,
    });
    bench.loose.checkpointed(cell.state.runs.get(run)!.modules[0]!);
  };
  return { run, keep };
}

test('replicates files when a second node joins, but not when a third joins', () => {
  const bench = new Bench();
  const { cell } = bench;
  const session = cell.open('a');
  const run = cell.submit([module('m'), module('last')]);
  cell.result(run, 0, cell.claim(run, 0, session), { ...succeeded(), log: log(1) });
  bench.loose.ended(cell.state.runs.get(run)!.modules[0]!);
  assert.deepEqual(
    bench.told().map(({ to }) => to),
    ['a'],
  );
  cell.open('b');
  bench.loose.nodeCame();
  assert.deepEqual(
    bench
      .told()
      .map(({ to }) => to)
      .sort(),
    ['a', 'b'],
  );
  cell.open('c');
  bench.loose.nodeCame();
  assert.deepEqual(bench.told(), []);
});

test('replicates a checkpoint again when a node that stores it is lost', () => {
  const bench = new Bench();
  const { keep } = checkpointed(bench);
  keep(1);
  const [first, second] = bench.told();
  assert.deepEqual([first?.to, first?.cid, second?.cid], [nodeId('a'), cid(1), cid(1)]);
  bench.goes(second!.to === nodeId('b') ? 'b' : 'c');
  const again = bench.told().map(({ to }) => to);
  assert.deepEqual(
    again.toSorted(),
    [nodeId('a'), second!.to === nodeId('b') ? nodeId('c') : nodeId('b')].toSorted(),
  );
});

test('failed checkpoint replication is retried a limited number of times, using the newest checkpoint', () => {
  const bench = new Bench();
  const { keep } = checkpointed(bench);
  bench.end = ({ node }) => (node === nodeId('a') ? 'whole' : 'full');
  keep(1);
  assert.equal(bench.told().length, 2);
  assert.deepEqual(bench.told(UNTRACKED_RETRY_MS - 5000), []);
  keep(2);
  bench.end = () => 'whole';
  bench.told();
  assert.deepEqual(
    new Set(bench.told(UNTRACKED_RETRY_MS).map((one) => one.cid)),
    new Set([cid(2)]),
  );
  bench.end = () => 'missing';
  keep(3);
  assert.equal(
    bench.told(3 * UNTRACKED_ATTEMPTS_MAX * UNTRACKED_RETRY_MS).length,
    2 * UNTRACKED_ATTEMPTS_MAX,
  );
});
