/**
 * Goal: the predicted effect of a node loss matches the reducer, and takes time linear in the
 * number of modules.
 */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import { nodeId, type Cid, type RunNumber, type SessionId } from '../../../src/core/lib/ids.ts';
import { runToCompletion, Slice } from '../../../src/core/lib/slice.ts';
import { leadLoss, lossText } from '../../../src/core/plan/explain/loss-text.ts';
import { workLoss, type WorkLoss } from '../../../src/core/plan/explain/loss.ts';
import { module, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { PlannedCell } from './planned-cell.ts';

const makes: ModuleSketch = { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } };
const chained = (from: number): ModuleSketch => ({
  files: {
    inputs: [{ variable: 'IN', module: from, output: 'o' }],
    outputs: [{ name: 'o', pattern: 'o' }],
  },
});
const files: NonNullable<Outcome['files']> = {
  o: { kind: 'file', cid: 'x' as Cid, name: 'o', size: 1024, count: 1 },
};

class Cluster extends PlannedCell {
  readonly sessions: readonly SessionId[];

  constructor(names: readonly string[], more: Parameters<PlannedCell['open']>[1] = {}) {
    super();
    this.sessions = names.map((name) =>
      this.open(name, { capabilities: { slots: 100 }, ...(name === 'a' ? more : {}) }),
    );
  }

  /** Executed on one node, whose files lie there and wherever else is said. */
  done(run: RunNumber, at: number, session: number, ...holders: string[]): void {
    const fence = this.claim(run, at, this.sessions[session]!);
    const left = holders.length === 0 ? succeeded() : { ...succeeded(), files };
    const answer = this.result(run, at, fence, left, { holders: holders.map(nodeId) });
    assert.equal(answer, 'accepted');
  }

  loss(node: string): WorkLoss {
    return runToCompletion((slice) => workLoss(this.state, nodeId(node), slice));
  }
}

/** Counts that are not 0. */
function counts(loss: WorkLoss): Record<string, number> {
  return Object.fromEntries(
    Object.entries(loss).flatMap(([what, { count }]) => (count === 0 ? [] : [[what, count]])),
  );
}

test('predicts that losing a node restarts only its own modules and delays effectful ones', () => {
  const cell = new Cluster(['a', 'b']);
  const run = cell.submit([module('one'), module('pay', [], { effectful: true }), module('two')]);
  cell.claim(run, 0, cell.sessions[0]!);
  cell.claim(run, 1, cell.sessions[0]!);
  cell.claim(run, 2, cell.sessions[1]!);
  assert.deepEqual(counts(cell.loss('a')), { restarted: 1, effectful: 1 });
  assert.match(cell.loss('a').effectful.modules[0]!, /\/pay$/);
  assert.deepEqual(counts(cell.loss('b')), { restarted: 1 });
  assert.deepEqual(counts(cell.loss('nobody')), {});
});

test('correctly predicts which artifacts are rebuilt after a node is lost', () => {
  const cell = new Cluster(['a', 'b']);
  const run = cell.submit([
    module('first', [], makes),
    module('second', [0], chained(0)),
    module('third', [1], chained(1)),
    module('apart', [], makes),
    module('last', [2, 3], chained(3)),
  ]);
  cell.done(run, 0, 0, 'a');
  cell.done(run, 1, 0, 'a');
  cell.done(run, 3, 0, 'a', 'b');
  const loss = cell.loss('a');
  assert.deepEqual(counts(loss), { remade: 2 });
  assert.equal(loss.remade.bytes, 2048);
  assert.deepEqual(counts(cell.loss('b')), {});
  // The third is executed on a, and begins again: it takes what the second left.
  cell.claim(run, 2, cell.sessions[0]!);
  assert.deepEqual(counts(cell.loss('a')), { restarted: 1, remade: 2 });
  cell.apply({ type: 'sessionExpire', session: cell.sessions[0]!, reason: 'silent' });
  for (const at of [1, 0])
    cell.apply({ type: 'invalidate', items: [{ run, module: at, generation: 1 }] });
  const { modules } = cell.state.runs.get(run)!;
  assert.deepEqual(
    modules.map(({ generation }) => generation),
    [2, 2, 1, 1, 1],
  );
});

test('predicts the failures, delays and lost artifacts that losing a node would cause', () => {
  const cell = new Cluster(['a', 'b'], { capabilities: { slots: 100, labels: { scanner: '' } } });
  const run = cell.submit([
    module('pay', [], { ...makes, effectful: true }),
    module('book', [0], chained(0)),
    module('scan', [], { requires: { labels: ['scanner'] } }),
  ]);
  const fence = cell.claim(run, 0, cell.sessions[0]!);
  const left = { ...succeeded(), files };
  cell.result(run, 0, fence, left, { holders: [nodeId('a')], unable: [nodeId('b')] });
  cell.claim(run, 2, cell.sessions[0]!);
  assert.deepEqual(counts(cell.loss('a')), { failing: 1, stranded: 1 });
  const over = cell.submit([module('only', [], makes)]);
  const last = cell.claim(over, 0, cell.sessions[0]!);
  cell.result(over, 0, last, left, { holders: [nodeId('a')], unable: [nodeId('b')] });
  assert.deepEqual(counts(cell.loss('a')), { failing: 1, gone: 1, stranded: 1 });
});

test('predicting the impact of a node failure takes a linear number of steps', () => {
  const steps = (width: number): number => {
    const cell = new Cluster(['a', 'b']);
    const inputs = Array.from({ length: width }, (_, at) => at);
    const run = cell.submit([
      ...inputs.map((at) => module(`m${at}`, [], makes)),
      ...inputs.map((at) =>
        module(`n${at}`, at === 0 ? inputs : [at], at === 0 ? chained(0) : chained(at)),
      ),
    ]);
    for (const at of inputs) cell.done(run, at, 0, 'a');
    let pieces = 0;
    const slice = new Slice(100);
    for (const work = workLoss(cell.state, nodeId('a'), slice); work.next().done !== true; pieces++)
      slice.refill(100);
    assert.equal(cell.loss('a').remade.count, width);
    return pieces;
  };
  const [small, large] = [steps(200), steps(2000)];
  assert.ok(small > 10 && large < 12 * small, `${small} pieces, then ${large}`);
});

test('predicts the possible leaders and the remaining fault tolerance after a node failure', () => {
  const seats = (...alive: boolean[]) =>
    alive.map((is, at) => ({ nodeId: nodeId(`n${at}`), name: `n${at}`, alive: is }));
  for (const [voters, leads, successors, lossesTolerated] of [
    [seats(true), true, [], 0],
    [seats(true, true, true), true, ['n1', 'n2'], 0],
    [seats(true, true, false), true, [], 0],
    [seats(true, true, true, true, true), true, ['n1', 'n2', 'n3', 'n4'], 1],
  ] as const)
    assert.deepEqual(leadLoss(voters, nodeId('n0'), nodeId('n0')), {
      leads,
      successors,
      lossesTolerated,
    });
  // A worker has no vote to lose.
  assert.equal(leadLoss(seats(true, true, true), nodeId('w'), nodeId('n0')).lossesTolerated, 1);
});

test('formats the predicted impact of a node failure as text', () => {
  const some = (count: number, ...modules: string[]) => ({ count, modules, bytes: 3 * 1024 ** 3 });
  const none = some(0);
  const quiet: WorkLoss = {
    restarted: none,
    effectful: none,
    remade: none,
    failing: none,
    gone: none,
    stranded: none,
  };
  const lead = { leads: true, successors: ['branta', 'chen'], lossesTolerated: 0 };
  assert.deepEqual(lossText('anser', lead, quiet), [
    'One of branta and chen becomes the leader within moments.',
    'No work is lost.',
    'After that, the cluster cannot tolerate another voter failure.',
  ]);
  assert.deepEqual(
    lossText(
      'anser',
      { leads: false, successors: ['branta', 'chen', 'dora'], lossesTolerated: 1 },
      {
        restarted: some(40, 'a/1', 'a/2', 'a/3', 'a/4'),
        effectful: some(1, 'a/pay'),
        remade: some(2, 'a/x', 'a/y'),
        failing: some(1, 'b/pay'),
        gone: some(1, 'c/z'),
        stranded: some(1, 'a/scan'),
      },
    ),
    [
      'The leader does not change.',
      '40 modules restart on other nodes.',
      'a/pay is effectful and waits until it is known to have stopped on anser.',
      'a/x and a/y already finished but must run again, because only anser has their artifacts (3 GiB).',
      'b/pay is effectful and cannot run again, and only anser has its artifacts, so its run fails.',
      'a/scan waits, because only anser meets its requirements.',
      'The artifacts of c/z from finished runs are lost, because only anser has them (3 GiB).',
      'After that, one more node can fail.',
    ],
  );
  assert.deepEqual(
    lossText('anser', { ...lead, successors: [] }, quiet, { name: 'branta', afterMs: 30_000 }),
    ['branta takes over after 30 s and continues alone.'],
  );
  assert.deepEqual(lossText('anser', { ...lead, successors: [] }, quiet), [
    'The cluster has no leader until anser returns: modules on other nodes keep running, but no new ones start.',
  ]);
});
