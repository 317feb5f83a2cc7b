/**
 * Tests the leader's replication of artifacts: which nodes it asks, how it handles late responses,
 * and when it stops.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId, type Cid, type NodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import type { Command, ModuleFiles, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { Copies } from '../../../../src/runtime/leader/copies/copies.ts';
import type { CopyRequest } from '../../../../src/runtime/blobs/copy-requests.ts';
import {
  CONFIRMATION_REQUESTS_MAX,
  COPY_BACKOFF_MS,
  COPY_WAIT_MS,
  LEAVE_REQUEST_TTL_MS,
} from '../../../../src/runtime/blobs/limits.ts';
import { failed, module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../fake-context.ts';

const leaves: { files: ModuleFiles } = {
  files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] },
};
const takes: { files: ModuleFiles } = {
  files: { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] },
};

class Bench {
  readonly cell = new TestCell();
  readonly fake = new FakeContext({ self: 'leader' });
  readonly asked: CopyRequest[] = [];
  readonly proposed: Command[] = [];
  readonly copies: Copies;

  constructor(...nodes: readonly string[]) {
    for (const name of nodes) this.cell.open(name);
    this.copies = new Copies({
      inCopyOrder: (nodes) => [...nodes],
      inventory: { ask: () => assert.fail('no temporary node leaves in these tests') },
      context: this.fake.context,
      requests: {
        ask: (request) => {
          this.asked.push(request);
          return () => undefined;
        },
      },
      state: () => this.cell.state,
      propose: (command) => void this.proposed.push(command),
      stamp: () => this.cell.now,
    });
  }

  made(run: RunNumber, cid: string, holder: string, generation = 1, durationMs = 10): void {
    const files: Outcome['files'] = {
      o: { kind: 'file', cid: cid as Cid, name: 'o', size: 1, count: 1 },
    };
    const session = this.cell.state.sessionOfNode.get(nodeId(holder))!;
    const others = [...this.cell.state.sessionOfNode.keys()].filter((node) => node !== holder);
    assert.equal(
      this.cell.result(
        run,
        0,
        this.cell.claim(run, 0, session),
        { ...succeeded({}, durationMs), files },
        { generation, holders: [nodeId(holder)], unable: others },
      ),
      'accepted',
    );
    this.copies.made(run, 0);
  }

  goes(node: string): void {
    this.cell.apply({
      type: 'sessionExpire',
      session: this.cell.state.sessionOfNode.get(nodeId(node))!,
      reason: 'silent',
    });
    this.copies.nodeWent(nodeId(node));
  }

  /** Advances time, and returns the copy requests made meanwhile. */
  during(ms: number): CopyRequest[] {
    this.asked.length = 0;
    this.fake.pass(ms);
    return this.asked.splice(0);
  }

  askedNodes(ms: number): NodeId[] {
    return this.during(ms).map(({ node }) => node);
  }
}

test('the leader stops requesting files that were lost when a node left', () => {
  const bench = new Bench('a', 'b', 'c');
  const over = bench.cell.submit([module('m', [], leaves)]);
  bench.made(over, 'x', 'a');
  assert.equal(bench.cell.state.runs.get(over)!.phase, 'succeeded');
  assert.equal(bench.copies.handOver(nodeId('a')), 1);
  const urgent = bench.during(1000);
  assert.ok(urgent.length > 0 && urgent.every((request) => request.urgent && request.node !== 'a'));
  for (const { done } of urgent) done('full');
  // No node can store the files. The node is released anyway, and repeats its request until it
  // learns that.
  bench.goes('a');
  bench.copies.handOver(nodeId('a'));
  bench.fake.pass(LEAVE_REQUEST_TTL_MS + 1000);
  for (const { done } of bench.asked) done('missing');
  assert.deepEqual(bench.askedNodes(10 * COPY_BACKOFF_MS), []);
  const live = bench.cell.submit([module('m', [], leaves), module('n', [0], takes)]);
  bench.made(live, 'y', 'b');
  const [background] = bench.during(1000);
  assert.equal(background?.urgent, false);
});

test('when a node leaves, its files are copied urgently, and other files in the background', () => {
  const bench = new Bench('a', 'b', 'c');
  const over = bench.cell.submit([module('m', [], leaves)]);
  bench.made(over, 'x', 'a');
  const live = bench.cell.submit([module('m', [], leaves), module('n', [0], takes)]);
  bench.made(live, 'y', 'b');
  bench.copies.handOver(nodeId('a'));
  const urgent = new Map(
    bench.during(1000).map(({ refs, urgent: isUrgent }) => [refs[0]!.cid, isUrgent]),
  );
  assert.deepEqual(Object.fromEntries(urgent), { x: true, y: false });
});

test('the artifacts of a single-node cluster are replicated when a second node joins', () => {
  const bench = new Bench('a');
  const run = bench.cell.submit([module('m', [], leaves), module('n', [0], takes)]);
  bench.made(run, 'x', 'a');
  assert.deepEqual(bench.askedNodes(1000), []);
  bench.cell.open('b');
  bench.copies.nodeCame(nodeId('b'));
  const [asked] = bench.during(1000);
  assert.deepEqual(
    [asked?.node, asked?.refs.map(({ cid }) => cid), asked?.urgent],
    ['b', ['x'], false],
  );
});

test('ignores a stale replica confirmation after the files are rebuilt', () => {
  const bench = new Bench('a', 'b');
  const run = bench.cell.submit([module('m', [], leaves), module('n', [0], takes)]);
  bench.made(run, 'x', 'a');
  const [late] = bench.during(1000);
  assert.deepEqual([late?.node, late?.refs.map(({ cid }) => cid)], ['b', ['x']]);
  bench.goes('a');
  assert.equal(
    bench.cell.apply({ type: 'invalidate', items: [{ run, module: 0, generation: 1 }] }).type,
    'ok',
  );
  assert.equal(bench.cell.state.runs.get(run)!.modules[0]!.generation, 2);
  bench.cell.open('c');
  bench.copies.nodeCame(nodeId('c'));
  bench.made(run, 'z', 'c', 2);
  late!.done('whole');
  bench.fake.pass(1000);
  assert.deepEqual(
    bench.proposed.filter(({ type }) => type === 'holders'),
    [],
  );
  assert.ok(
    bench.asked.some(({ node, refs }) => node === 'b' && refs[0]!.cid === 'z'),
    'it is asked for those',
  );
});

test('replication pauses while a replica is being recorded in the log, and retries if the entry is lost', () => {
  const bench = new Bench('a', 'b', 'c', 'd');
  const run = bench.cell.submit([module('m', [], leaves), module('n', [0], takes)]);
  bench.made(run, 'x', 'a');
  const [first] = bench.during(1000);
  first!.done('whole');
  assert.deepEqual(bench.askedNodes(COPY_BACKOFF_MS - 1000), []);
  assert.deepEqual(
    bench.proposed.map(({ type }) => type),
    ['holders'],
  );
  // The proposal was lost, so the node is asked again like any other.
  const [again] = bench.during(2000);
  again!.done('whole');
  bench.fake.pass(1000);
  for (const command of bench.proposed.splice(0).slice(-1)) bench.cell.apply(command);
  assert.equal(bench.cell.state.runs.get(run)!.modules[0]!.holders.length, 2);
  assert.deepEqual(bench.askedNodes(10 * COPY_BACKOFF_MS), []);
});

const cached = [module('m', [], { ...leaves, cache: true })];

/** Submits a run whose only module reuses a cached result. */
function reuse(bench: Bench): RunNumber {
  const run = bench.cell.submit(cached);
  const [session] = bench.cell.state.sessions.keys();
  bench.cell.apply({ type: 'reuse', claims: [{ run, module: 0, session: session! }] });
  assert.deepEqual(
    [bench.cell.module(run, 0).phase, bench.cell.phase(run)],
    ['succeeded', 'running'],
  );
  return run;
}

function told(bench: Bench): string[] {
  return bench.proposed.flatMap((command) =>
    command.type === 'holders'
      ? command.items.map(({ node, on }) => `${node} ${on}`)
      : [command.type],
  );
}

test('the leader confirms in batches that reused artifacts exist, without rereading them', () => {
  const bench = new Bench('a', 'b');
  bench.made(bench.cell.submit(cached), 'x', 'a');
  const runs = Array.from({ length: CONFIRMATION_REQUESTS_MAX + 10 }, () => reuse(bench));
  for (const run of runs) bench.copies.made(run, 0);
  const first = bench.during(0);
  assert.deepEqual(
    [first.length, new Set(first.map(({ node, check, urgent }) => `${node} ${check} ${urgent}`))],
    [CONFIRMATION_REQUESTS_MAX, new Set(['a false true'])],
  );
  for (const { done } of first) done('whole');
  const rest = bench.during(0);
  assert.equal(rest.length, 10);
  for (const { done } of rest) done('whole');
  bench.fake.pass();
  assert.deepEqual(
    told(bench),
    runs.map(() => 'a true'),
  );
  for (const command of bench.proposed.splice(0)) bench.cell.apply(command);
  assert.deepEqual(new Set(runs.map((run) => bench.cell.phase(run))), new Set(['succeeded']));
  assert.deepEqual(bench.askedNodes(10 * COPY_BACKOFF_MS), []);
});

test('the leader asks holders to confirm their replicas again after an election or a failed commit', () => {
  const bench = new Bench('a', 'b');
  bench.made(bench.cell.submit(cached), 'x', 'a');
  const run = reuse(bench);
  bench.copies.rebuild();
  const of = (asked: readonly CopyRequest[]): CopyRequest | undefined =>
    asked.find(({ node }) => node === 'a');
  of(bench.during(0))!.done('whole');
  assert.equal(of(bench.during(COPY_BACKOFF_MS / 2)), undefined);
  assert.deepEqual(told(bench), ['a true']);
  bench.proposed.length = 0;
  of(bench.during(COPY_BACKOFF_MS))!.done('whole');
  bench.fake.pass();
  for (const command of bench.proposed.splice(0)) bench.cell.apply(command);
  assert.equal(bench.cell.phase(run), 'succeeded');
});

test('rebuilds an artifact as soon as the loss of its only replica is committed', () => {
  const bench = new Bench('a', 'b');
  bench.made(bench.cell.submit(cached), 'x', 'a');
  const run = reuse(bench);
  bench.copies.made(run, 0);
  for (const { node, done } of bench.during(0)) if (node === 'a') done('missing');
  for (let i = 0; i < 5; i++) {
    bench.fake.pass(1000);
    for (const command of bench.proposed.splice(0)) bench.cell.apply(command);
  }
  assert.deepEqual(
    [bench.cell.module(run, 0).phase, bench.cell.module(run, 0).generation],
    ['ready', 2],
  );
});

test('rebuilds an artifact after a minute if no node can finish copying it', () => {
  const bench = new Bench('a', 'b', 'c');
  bench.made(bench.cell.submit(cached), 'x', 'a');
  const run = reuse(bench);
  bench.copies.made(run, 0);
  const passes = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += 1000) {
      for (const { done } of bench.during(1000)) done('full');
      for (const command of bench.proposed.splice(0)) bench.cell.apply(command);
    }
  };
  passes(COPY_WAIT_MS - 5000);
  assert.deepEqual(
    [bench.cell.module(run, 0).phase, bench.cell.module(run, 0).holders],
    ['succeeded', []],
  );
  passes(10_000);
  assert.equal(bench.cell.module(run, 0).phase, 'ready');
});

test('a holder that does not confirm its replica is dropped, unless it is disconnected', () => {
  const bench = new Bench('a', 'b');
  bench.made(bench.cell.submit(cached), 'x', 'a');
  const run = reuse(bench);
  bench.copies.made(run, 0);
  const others: CopyRequest[] = [];
  const silent = (ms: number): string[] => {
    for (const request of bench.during(ms)) {
      if (request.node === 'a') request.done('silent');
      else others.push(request);
    }
    bench.fake.pass();
    return told(bench);
  };
  assert.deepEqual(silent(0), []);
  bench.fake.connected.add(nodeId('a'));
  assert.deepEqual(silent(COPY_BACKOFF_MS + 1000), ['a false']);
  for (const command of bench.proposed.splice(0)) bench.cell.apply(command);
  // A node that fetches the files from that holder becomes a holder too.
  for (const { done } of others) done('whole');
  bench.fake.pass(1000);
  for (const command of bench.proposed.splice(0)) bench.cell.apply(command);
  assert.equal(bench.cell.phase(run), 'succeeded');
});

test('a node stops sending replication requests after losing leadership', () => {
  const bench = new Bench('a', 'b');
  const run = bench.cell.submit([module('m', [], leaves), module('n', [0], takes)]);
  bench.made(run, 'x', 'a');
  bench.copies.stop();
  bench.copies.missed(run, 1);
  assert.deepEqual(bench.askedNodes(10_000), []);
});

for (const [how, takeOver] of [
  [
    'run again',
    (bench: Bench, before: RunNumber) => {
      const reply = bench.cell.apply({
        type: 'rerun',
        requestKey: 'again',
        run: before,
        failedOnly: true,
        modules: [],
      });
      return reply.type === 'run' ? reply.run : 0;
    },
  ],
  ['cached', reuse],
] as const) {
  test(`the leader waits for an offline holder for as long as the artifact took to build: ${how}`, () => {
    const bench = new Bench('a', 'b');
    const before = bench.cell.submit([...cached, module('bad')]);
    bench.made(before, 'x', 'a', 1, 4 * COPY_WAIT_MS);
    bench.cell.result(
      before,
      1,
      bench.cell.claim(before, 1, bench.cell.state.sessionOfNode.get(nodeId('b'))!),
      failed(),
    );
    const run = takeOver(bench, before);
    bench.copies.submitted(run);
    bench.goes('a');
    const isLost = (ms: number): boolean => {
      for (let passed = 0; passed < ms; passed += 1000)
        for (const { done } of bench.during(1000)) done('missing');
      return bench.proposed.some(({ type }) => type === 'invalidate');
    };
    assert.equal(isLost(3 * COPY_WAIT_MS), false);
    assert.equal(isLost(2 * COPY_WAIT_MS), true);
  });
}
