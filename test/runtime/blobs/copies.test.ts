/**
 * Tests replication between simulated nodes: copy requests, leaving nodes, lost copies and results
 * that wait for copies.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import test from 'node:test';
import type { ModuleFiles, ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import type { ModuleRecord, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Cid, NodeId } from '../../../src/core/lib/ids.ts';
import { explain } from '../../../src/core/plan/explain/explain.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import type { CopyOutcome } from '../../../src/runtime/blobs/copy-requests.ts';
import {
  COPY_RESPONSE_MS,
  FIND_TIMEOUT_MS,
  HAND_OVER_NOW_MS,
} from '../../../src/runtime/blobs/limits.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../within.ts';

interface File {
  readonly cid: Cid;
  readonly bytes: Uint8Array;
}

function file(text: string): File {
  const bytes = new TextEncoder().encode(text);
  return { cid: cidOf('raw', createHash('sha256').update(bytes).digest()), bytes };
}

function tree(files: readonly File[]): File {
  const bytes = encodeTree(
    files.map(({ cid, bytes: { byteLength } }, at) => ({
      path: `f${at}`,
      cid,
      size: byteLength,
      executable: false,
    })),
  );
  return { cid: cidOf('raw', createHash('sha256').update(bytes).digest()), bytes };
}

class Lab extends Stage {
  constructor(seed: string, nodes: number, slots = 4) {
    super(
      { seed, mutants: new Set() },
      { nodes, slots, network: { cutNoticedMinMs: 200, cutNoticedMaxMs: 400 } },
    );
    this.form();
  }

  put(node: SimNode, { cid, bytes }: File): void {
    node.blobs.put(cid, bytes);
    node.incarnation?.process.run(() => node.runtime?.blobs.added(cid, bytes.byteLength));
  }

  /**
   * Sends a copy request from `from` to `to`, and returns an object that is updated with its
   * outcome.
   */
  ask(
    from: SimNode,
    to: SimNode,
    { cid }: File,
    more: {
      readonly kind?: 'file' | 'tree';
      readonly check?: boolean;
      readonly holders?: readonly NodeId[];
    } = {},
  ): { end: CopyOutcome | undefined } {
    const asked: { end: CopyOutcome | undefined } = { end: undefined };
    const { kind = 'file', check = false, holders = [] } = more;
    const done = (end: CopyOutcome): void => {
      asked.end = end;
    };
    from.incarnation?.process.run(() =>
      from.runtime?.blobs.requests.ask({
        node: to.id,
        refs: [{ cid, tree: kind === 'tree' }],
        holders,
        check,
        urgent: true,
        done,
      }),
    );
    return asked;
  }

  end(asked: { end: CopyOutcome | undefined }, withinMs = 30_000): CopyOutcome | undefined {
    this.until('an answer', () => asked.end !== undefined, withinMs);
    return asked.end;
  }

  get lastRun(): RunRecord {
    return [...this.replica(this.leader).state.runs.values()].at(-1)!;
  }

  /** Returns the nodes that have all files of a module of the last run. */
  having(module: number): SimNode[] {
    const refs = Object.values(this.lastRun.modules[module]!.outcome?.files ?? {});
    return refs.length === 0
      ? []
      : this.cluster.nodes.filter(({ blobs }) => refs.every(({ cid }) => blobs.whole.has(cid)));
  }

  phases(): string {
    return this.lastRun.modules.map(({ phase }) => phase).join(' ');
  }
}

const leaves = (...inputs: ModuleFiles['inputs']): { readonly files: ModuleFiles } => ({
  files: { inputs, outputs: [{ name: 'o', pattern: 'o' }] },
});
const SHORT = { kind: 'ok', durationMs: 50 } as const;

test('a node fetches a file and confirms its replica, even if the request is repeated', () => {
  const lab = new Lab('keep', 3);
  const [a, b, c] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  const one = file('one');
  lab.put(a, one);
  assert.equal(lab.end(lab.ask(c, b, one)), 'whole');
  assert.ok(b.blobs.whole.has(one.cid));
  assert.equal(lab.end(lab.ask(c, b, one)), 'whole');
  assert.equal(lab.end(lab.ask(c, c, one)), 'whole', 'also of itself');
});

test('a file list counts as replicated only after all its files are copied', () => {
  const lab = new Lab('tree', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const files = Array.from({ length: 50 }, (_, at) => file(`file ${at}`));
  const list = tree(files);
  for (const each of [...files.slice(1), list]) lab.put(a, each);
  assert.equal(lab.end(lab.ask(a, b, list, { kind: 'tree' })), 'missing', 'one of them is nowhere');
  lab.put(a, files[0]!);
  assert.equal(lab.end(lab.ask(a, b, list, { kind: 'tree' })), 'whole');
  for (const { cid } of files) assert.ok(b.blobs.whole.has(cid));
});

test('replication handles a full disk, a missing blob and an unresponsive node', () => {
  const lab = new Lab('no', 3);
  const [a, b, c] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  const one = file('one');
  lab.put(a, one);
  b.blobs.bytesMax = 0;
  assert.equal(lab.end(lab.ask(a, b, one)), 'full');
  assert.equal(lab.end(lab.ask(a, c, file('other')), 2 * FIND_TIMEOUT_MS), 'missing');
  lab.cluster.pauseNode(c);
  const begun = lab.cluster.kernel.now;
  assert.equal(lab.end(lab.ask(a, c, one)), 'silent');
  assert.ok(lab.cluster.kernel.now - begun < 2 * COPY_RESPONSE_MS);
  lab.crash(b);
  lab.run(1000);
  assert.equal(lab.end(lab.ask(a, b, one), 1000), 'silent', 'not connected');
});

test('a verification request detects a missing or corrupt replica and refetches it', () => {
  const lab = new Lab('check', 3);
  const [a, b, c] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
  const [gone, rotten] = [file('gone'), file('rotten')];
  for (const one of [gone, rotten]) for (const node of [a, b]) lab.put(node, one);
  b.blobs.lose(gone.cid);
  b.blobs.flip(rotten.cid, 1);
  for (const one of [gone, rotten])
    assert.equal(lab.end(lab.ask(c, b, one, { check: true })), 'whole');
  assert.deepEqual(Buffer.from(b.blobs.whole.get(rotten.cid)!.bytes), Buffer.from(rotten.bytes));
  assert.ok(b.blobs.whole.has(gone.cid));
  for (const node of [a, b]) node.blobs.lose(gone.cid);
  assert.equal(lab.end(lab.ask(c, b, gone, { check: true })), 'missing');
});

test('verification detects corruption despite a concurrent request for the same file', () => {
  for (const gapMs of [0, 0.3, 1]) {
    const lab = new Lab(`both ${gapMs}`, 3);
    const [, b, c] = lab.cluster.nodes as [SimNode, SimNode, SimNode];
    const one = file('one');
    lab.put(b, one);
    b.blobs.flip(one.cid, 1);
    const plain = lab.ask(c, b, one);
    lab.run(gapMs);
    const check = lab.ask(c, b, one, { check: true });
    assert.equal(lab.end(check), 'missing');
    assert.notEqual(lab.end(plain), 'silent');
  }
});

test('a node fetches a replica from the specified holder without querying other nodes', () => {
  const lab = new Lab('hint', 5);
  const [a, b, ...others] = lab.cluster.nodes as [SimNode, SimNode, ...SimNode[]];
  const one = file('one');
  lab.put(a, one);
  let asked = 0;
  for (const other of others) {
    const { context } = other.runtime!;
    const send = context.sendBlob.bind(context);
    context.sendBlob = (to, message) => {
      if (message.type === 'haveNot') asked += 1;
      return send(to, message);
    };
  }
  assert.equal(lab.end(lab.ask(a, b, one, { holders: [a.id] })), 'whole');
  assert.equal(asked, 0);
  const two = file('two');
  lab.put(a, two);
  assert.equal(
    lab.end(lab.ask(a, b, two, { holders: [others[0]!.id] })),
    'whole',
    'a hint may be wrong',
  );
  assert.ok(asked > 0);
});

test('final artifacts have two recorded replicas when their module succeeds', () => {
  const lab = new Lab('two', 3);
  lab.submit(modulesOf(6, SHORT, leaves()));
  lab.until('the end', () => lab.lastRun?.phase === 'succeeded', 20_000);
  for (const module of lab.lastRun.modules) {
    assert.ok(module.holders.length >= 2);
    for (const holder of module.holders)
      assert.ok(lab.having(module.index).some(({ id }) => id === holder));
  }
  assert.equal(lab.cluster.checkers.copies.sentBack, 0, 'the worker knows how many it needs');
});

test("a node starts its next module while the previous module's artifacts are being replicated", async () => {
  const lab = new Lab('next', 3, 1);
  const { leader } = lab;
  const [one, other] = lab.others(leader);
  // No reachable node has space for the outputs of these two nodes.
  leader.blobs.bytesMax = 0;
  lab.cut(one!, other!);
  lab.submit(modulesOf(6, { kind: 'ok', durationMs: 3000 }, leaves()));
  const { state } = lab.replica(leader);
  const waiting = (): ModuleRecord | undefined =>
    lab.lastRun?.modules.find(
      ({ fence, nodeId }) => nodeId === one!.id && state.awaitingCopies.has(fence),
    );
  lab.until('a module that waits for copies', () => waiting() !== undefined);
  const { index } = waiting()!;
  lab.until(
    'the next one on the same node',
    () => one!.incarnation!.executor.running().length === 1,
    1000,
  );
  const { modules } = await within(
    lab.cluster,
    createNodeApi(leader.runtime!).progress(lab.lastRun.runId),
  );
  const { filesAt, beganAt, ...told } = modules.find(({ module }) => module === `m${index}`)!;
  assert.deepEqual(told, {
    module: `m${index}`,
    fraction: 1,
    message: 'its files are being copied',
    etaMs: null,
  });
  assert.ok(filesAt > 0 && beganAt >= filesAt);
  assert.match(
    explain(state, lab.lastRun.number, index),
    /^finished on n\d; waiting for its artifacts to be replicated to another node$/,
  );
  lab.heal(one!, other!);
  lab.until('the end', () => lab.lastRun.phase === 'succeeded', 60_000);
  assert.deepEqual(
    [
      state.awaitingCopies.size,
      ...Array.from(state.sessions.values(), ({ milliCpuUsed }) => milliCpuUsed),
    ],
    [0, 0, 0, 0],
  );
});

test('a run succeeds with one replica of its artifacts if no other node can store them', () => {
  const alone = new Lab('alone', 1);
  alone.submit(modulesOf(2, SHORT, leaves()));
  alone.until('the end', () => alone.lastRun?.phase === 'succeeded', 10_000);
  const full = new Lab('full', 3);
  for (const node of full.others(full.leader)) node.blobs.bytesMax = 0;
  full.submit(
    modulesOf(1, SHORT, {
      ...leaves(),
      requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    }),
  );
  full.until('the end', () => full.lastRun?.phase === 'succeeded', 60_000);
  assert.deepEqual(full.lastRun.modules[0]!.holders, [full.leader.id]);
});

test('intermediate artifacts are replicated in the background, and again after a node is lost', () => {
  const lab = new Lab('second', 4);
  const [a, b, c] = modulesOf(3, SHORT);
  lab.submit([
    { ...a!, ...leaves() },
    { ...b!, action: { type: 'run', command: 'ok 60000' } },
    {
      ...c!,
      needs: [0, 1],
      files: { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] },
    },
  ]);
  lab.until('two holders', () => lab.lastRun?.modules[0]?.holders.length === 2, 10_000);
  const victim = lab.having(0).find((node) => node !== lab.leader) ?? lab.having(0)[0]!;
  lab.crash(victim, 'power');
  lab.until(
    'another one',
    () =>
      lab.having(0).filter((node) => node.state === 'up').length === 2 &&
      lab.lastRun.modules[0]!.holders.length >= 3,
    30_000,
  );
  assert.equal(lab.lastRun.modules[0]!.generation, 1);
});

test('a departing node transfers files that have no other replica, even for finished runs', () => {
  const lab = new Lab('leave', 3);
  lab.submit(modulesOf(1, SHORT, leaves()));
  lab.until('the end', () => lab.lastRun?.phase === 'succeeded', 20_000);
  const [keeper, other] = lab.having(0) as [SimNode, SimNode];
  const leaver = keeper === lab.leader ? other : keeper;
  // The other holder is lost, together with its disk.
  const lost = leaver === keeper ? other : keeper;
  for (const cid of lost.blobs.whole.keys()) lost.blobs.lose(cid);
  lab.crash(lost, 'power');
  lab.until(
    'that the cell knows',
    () => lab.cluster.leader()?.replica?.state.sessionOfNode.has(lost.id) === false,
    20_000,
  );
  lab.cluster.leaveNode(leaver, false);
  lab.until(
    'that it has left',
    () => leaver.state === 'down' && lab.cluster.leader() !== undefined,
    60_000,
  );
  const third = lab.cluster.nodes.find((node) => node !== leaver && node !== lost)!;
  assert.ok(lab.having(0).includes(third), 'the third has them now');
  assert.ok(lab.lastRun.modules[0]!.holders.includes(third.id));
});

test('a node leaves even if no peer has disk space, and logs that its files were not transferred', () => {
  const lab = new Lab('leave now', 3);
  lab.submit(modulesOf(1, SHORT, leaves()));
  lab.until('the end', () => lab.lastRun?.phase === 'succeeded', 20_000);
  const [first, second] = lab.having(0) as [SimNode, SimNode];
  const leaver = first === lab.leader ? second : first;
  const lost = leaver === first ? second : first;
  lab.cluster.nodes
    .filter((node) => node !== leaver)
    .forEach(({ blobs }) => {
      for (const cid of blobs.whole.keys()) blobs.lose(cid);
      blobs.bytesMax = 0;
    });
  lab.call(lab.leader, (replica) =>
    replica.propose({
      type: 'holders',
      now: replica.stamp(),
      items: [{ run: lab.lastRun.number, module: 0, generation: 1, node: lost.id, on: false }],
    }),
  );
  lab.run(500);
  const begun = lab.cluster.kernel.now;
  lab.cluster.leaveNode(leaver, true);
  lab.until('that it has left', () => leaver.state === 'down', 30_000);
  assert.ok(lab.cluster.kernel.now - begun >= HAND_OVER_NOW_MS);
  assert.ok(
    lab.cluster.trace.last(200).some((line) => line.includes('copies-not-handed-over')),
    'it is noted',
  );
});

test('rebuilds an artifact as soon as all its online holders confirm the loss', () => {
  const lab = new Lab('all lost', 3);
  const [source, slow, taker] = modulesOf(3, SHORT);
  const files: ModuleFiles = { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] };
  lab.submit([
    { ...source!, ...leaves() },
    { ...slow!, action: { type: 'run', command: 'ok 2000' } },
    { ...taker!, needs: [0, 1], files },
  ]);
  lab.until('two holders', () => lab.lastRun?.modules[0]?.holders.length === 2);
  for (const { blobs } of lab.cluster.nodes) for (const cid of blobs.whole.keys()) blobs.lose(cid);
  lab.until('that it is claimed', () => lab.lastRun.modules[2]!.phase === 'claimed');
  // The consumer searches for the file, then the former holders do. There is no grace period.
  lab.until('the end', () => lab.lastRun.phase === 'succeeded', 3 * FIND_TIMEOUT_MS);
  assert.deepEqual(
    lab.lastRun.modules.map(({ generation }) => generation),
    [2, 1, 1],
  );
});

test('a module waits without being requeued while its inputs are on offline nodes [full]', () => {
  for (const comesBack of [true, false]) {
    const lab = new Lab(`awayb ${comesBack}`, 7);
    const [source, slow, taker] = modulesOf(3, SHORT);
    const files: ModuleFiles = {
      inputs: [{ variable: 'IN', module: 0, output: 'o' }],
      outputs: [],
    };
    lab.submit([
      { ...source!, ...leaves() },
      { ...slow!, action: { type: 'run', command: 'ok 3000' } },
      { ...taker!, needs: [0, 1], files },
    ]);
    lab.until('two holders', () => lab.lastRun?.modules[0]?.holders.length === 2);
    const pause = (on: boolean): void =>
      lab.call(lab.leader, (replica) =>
        replica.propose({
          type: 'runPause',
          now: replica.stamp(),
          run: lab.lastRun.number,
          on,
          reason: '',
        }),
      );
    pause(true);
    lab.until('that it could begin', () => lab.lastRun.modules[2]!.phase === 'ready');
    const holders = lab.cluster.nodes.filter(({ id }) =>
      lab.lastRun.modules[0]!.holders.includes(id),
    );
    for (const node of lab.others(...holders))
      for (const cid of node.blobs.whole.keys()) node.blobs.lose(cid);
    for (const node of holders) lab.crash(node, 'power');
    lab.until(
      'that the cell knows',
      () =>
        holders.every(
          ({ id }) => lab.cluster.leader()?.replica?.state.sessionOfNode.has(id) === false,
        ),
      30_000,
    );
    pause(false);
    lab.run(5000);
    assert.deepEqual(
      [lab.lastRun.modules[2]!.phase, lab.lastRun.modules[2]!.inputsMissed],
      ['ready', 0],
    );
    if (comesBack) for (const node of holders) lab.boot(node);
    lab.until('the end', () => lab.lastRun.phase === 'succeeded', 60_000);
    assert.equal(lab.lastRun.modules[2]!.inputsMissed, 0);
    assert.equal(lab.lastRun.modules[0]!.generation, comesBack ? 1 : 2);
  }
});

/** Removes blobs, as expiry or eviction would. */
function evict(lab: Lab, nodes: readonly SimNode[]): void {
  let left = 0;
  for (const node of nodes) {
    for (const cid of node.blobs.whole.keys()) {
      left++;
      node.incarnation?.process.run(() => node.runtime?.blobs.remove(cid, () => left--));
    }
  }
  lab.until('that they are gone', () => left === 0);
}

test('reuses a cached result only while its artifacts exist, and otherwise rebuilds it [full]', () => {
  const lab = new Lab('evicted', 3);
  const [only] = modulesOf(1, SHORT, { cache: true, ...leaves() });
  const [, slow] = modulesOf(2, { kind: 'ok', durationMs: 3 * FIND_TIMEOUT_MS }, leaves());
  const again = (modules: readonly ModuleSpec[] = [only!]): RunRecord => {
    const before = lab.lastRun;
    lab.submit(modules);
    lab.until(
      'the end',
      () => lab.lastRun !== before && lab.lastRun.phase === 'succeeded',
      5 * FIND_TIMEOUT_MS,
    );
    return lab.lastRun;
  };
  const first = again();
  assert.equal(again().modules[0]!.reusedFrom, first.number);
  const [kept, ...others] = lab.having(0);
  evict(
    lab,
    lab.cluster.nodes.filter((node) => node !== kept),
  );
  assert.ok(others.length > 0 && lab.having(0).length === 1);
  const second = again();
  assert.equal(second.modules[0]!.reusedFrom, first.number, 'one is enough');
  lab.until('the other copy', () => lab.having(0).length === 2);
  evict(lab, lab.cluster.nodes);
  const made = again();
  assert.deepEqual(
    [made.modules[0]!.generation, made.modules[0]!.reusedFrom, lab.having(0).length],
    [2, 0, 2],
  );
  assert.ok(
    made.finishedAt - made.submittedAt < 1.5 * FIND_TIMEOUT_MS,
    'as soon as they have looked for it',
  );
  const cached = again();
  assert.deepEqual(
    [cached.modules[0]!.reusedFrom, cached.finishedAt - cached.submittedAt < 100],
    [made.number, true],
  );
  evict(lab, lab.cluster.nodes);
  const live = again([only!, slow!]);
  assert.deepEqual([live.modules[0]!.generation, live.modules[0]!.reusedFrom], [2, 0]);
  assert.ok(lab.having(0).length >= 2);
});

for (const what of ['the leader', 'all who had them'] as const) {
  test(`a run survives the loss of ${what} while confirming cached artifacts`, () => {
    const lab = new Lab(what, 5);
    const [only] = modulesOf(1, SHORT, { cache: true, ...leaves() });
    lab.submit([only!]);
    lab.until('the end', () => lab.lastRun?.phase === 'succeeded');
    const first = lab.lastRun;
    const holders = lab.having(0);
    if (what === 'the leader') evict(lab, holders);
    lab.submit([only!]);
    lab.until(
      'that it was taken over',
      () =>
        lab.lastRun.number !== first.number && lab.lastRun.modules[0]!.reusedFrom === first.number,
    );
    assert.equal(lab.lastRun.phase, 'running');
    for (const node of what === 'the leader' ? [lab.leader] : holders) lab.crash(node, 'power');
    lab.until('another leader', () => lab.cluster.leader() !== undefined, 10_000);
    lab.until(
      'the end',
      () =>
        lab.cluster.leader() !== undefined &&
        lab.lastRun.number !== first.number &&
        lab.lastRun.phase === 'succeeded',
      6 * FIND_TIMEOUT_MS,
    );
    assert.deepEqual(
      [
        lab.lastRun.modules[0]!.generation,
        lab.having(0).filter(({ state }) => state === 'up').length,
      ],
      [2, 2],
    );
  });
}

test('a rerun rebuilds a reused result if its artifacts are lost [full]', () => {
  const lab = new Lab('taken over', 3);
  const [source, second] = modulesOf(2, SHORT);
  lab.submit([
    { ...source!, ...leaves() },
    {
      ...second!,
      action: { type: 'run', command: `fail ${3 * FIND_TIMEOUT_MS}` },
      timeoutMs: 120_000,
      retry: { ...second!.retry, attempts: 1 },
    },
  ]);
  lab.until('the end', () => lab.lastRun?.phase === 'failed', 4 * FIND_TIMEOUT_MS);
  const before = lab.lastRun;
  evict(lab, lab.cluster.nodes);
  lab.call(lab.leader, (replica) =>
    replica.propose({
      type: 'rerun',
      now: replica.stamp(),
      requestKey: 'again',
      run: before.number,
      failedOnly: true,
      modules: [],
    }),
  );
  lab.until(
    'the end',
    () => lab.lastRun !== before && lab.lastRun.phase === 'failed',
    5 * FIND_TIMEOUT_MS,
  );
  assert.deepEqual(
    lab.lastRun.modules.map(({ generation }) => generation),
    [2, 1],
  );
  assert.equal(lab.having(0).length, 2);
});
