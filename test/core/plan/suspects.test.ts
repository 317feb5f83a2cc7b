/** Modules that were lost with their node twice, in the reducer, the planner and explanations. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { shownError } from '../../../src/core/cell/spec/sentences.ts';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import { EMPTYING_MS_MIN } from '../../../src/core/plan/limits.ts';
import type { RunNumber } from '../../../src/core/lib/ids.ts';
import { module, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { names, offers, PlannedCell } from './planned-cell.ts';

/** A cell with one node of four slots. */
class Cell extends PlannedCell {
  readonly session;

  constructor() {
    super();
    this.apply({ type: 'level', level: LEVEL });
    this.session = this.open('a', { capabilities: { slots: 4 } });
  }

  lose(run: RunNumber, capabilities = {}): void {
    const session = this.open('pod', { capabilities });
    assert.notEqual(this.claim(run, 0, session), 0);
    this.apply({ type: 'sessionExpire', session, reason: 'silent' });
  }

  suspect(sketch: ModuleSketch = {}): RunNumber {
    const run = this.submit([module('suspect', [], sketch)]);
    this.lose(run);
    this.lose(run);
    // The planner has not seen these claims, so it first moves the module to its new bucket.
    this.plan();
    return run;
  }

  start(name: string, sketch: ModuleSketch = {}): RunNumber {
    const run = this.submit([module(name, [], sketch)]);
    assert.notEqual(this.claim(run, 0, this.session), 0);
    return run;
  }

  end(run: RunNumber): void {
    this.result(run, 0, this.module(run, 0).fence, succeeded());
  }

  next(): string[] {
    return names(this, this.claimAll());
  }

  explain(run: RunNumber) {
    const placements = this.planner.placements(this.state, this.now, offers(this.state));
    return new Explainer(this.state, { placements, now: this.now }).module(this.module(run, 0));
  }
}

test('a node is emptied for a suspect, and takes nothing else until it has ended', () => {
  const cell = new Cell();
  const first = cell.start('first');
  const suspect = cell.suspect();
  const later = cell.submit([module('later', [], { requires: { cpu: 0.1 } })]);
  assert.deepEqual(cell.next(), []);
  assert.equal(cell.claim(suspect, 0, cell.session), 0);
  assert.equal(
    cell.explain(suspect).summary,
    'the only node, node-a, is occupied; it runs alone because it was lost with its node twice',
  );
  assert.match(cell.explain(later).summary, /^node-a is being emptied for suspect of run /);
  cell.end(first);
  assert.deepEqual(cell.next(), ['suspect']);
  assert.deepEqual(cell.next(), []);
  assert.match(cell.explain(suspect).summary, /^running .* runs alone/);
  assert.match(cell.explain(later).nodes[0]!.text, /^reserved for suspect of run /);
  const claims = [{ run: later, module: 0, session: cell.session }];
  for (const ahead of [false, true])
    assert.deepEqual(cell.apply({ type: 'claimBatch', claims, ahead }), {
      type: 'claims',
      fences: [0],
    });
  cell.end(suspect);
  assert.deepEqual(cell.next(), ['later']);
});

test('claims that are only proposed keep a suspect and other modules apart too', () => {
  for (const isSuspectFirst of [true, false]) {
    const cell = new Cell();
    const steps = [() => cell.suspect(), () => cell.submit([module('other')])];
    const counts = (isSuspectFirst ? steps : steps.toReversed()).map((step) => {
      step();
      const items = cell.plan();
      cell.planner.proposed(items);
      return items.length;
    });
    assert.deepEqual(counts, [1, 0]);
  }
});

test('a module that never ends does not keep its node idle for a suspect', () => {
  const cell = new Cell();
  cell.start('server');
  cell.suspect();
  cell.submit([module('later')]);
  assert.deepEqual(cell.next(), []);
  assert.ok(cell.planner.nextWakeAt(cell.now) < Infinity);
  cell.now += EMPTYING_MS_MIN;
  assert.deepEqual(cell.next(), ['later']);
});

test('a suspect behind long modules on every node is explained with a remedy', () => {
  const cell = new Cell();
  cell.start('server');
  const suspect = cell.suspect();
  const remedy = /add a node, or wait for or cancel server of run /;
  assert.doesNotMatch(cell.explain(suspect).summary, remedy);
  cell.now += EMPTYING_MS_MIN;
  assert.match(cell.explain(suspect).summary, remedy);
  cell.open('b');
  assert.doesNotMatch(cell.explain(suspect).summary, remedy);
});

test('modules that were lost together take turns on one node while the other stays in use', () => {
  const cell = new Cell();
  cell.start('first');
  cell.start('second');
  const run = cell.submit(Array.from({ length: 64 }, (_, at) => module(`m${at}`)));
  const openLarge = () => cell.open('large', { capabilities: { slots: 64 } });
  for (let losses = 0; losses < 2; losses++) {
    const session = openLarge();
    for (let at = 0; at < 64; at++) assert.notEqual(cell.claim(run, at, session), 0);
    cell.apply({ type: 'sessionExpire', session, reason: 'silent' });
  }
  cell.plan();
  openLarge();
  for (let at = 0; at < 64; at++) {
    assert.deepEqual(cell.next(), [`m${at}`]);
    const other = cell.submit([module('other')]);
    assert.deepEqual(cell.next(), ['other']);
    cell.end(other);
    cell.result(run, at, cell.module(run, at).fence, succeeded());
  }
});

test('a suspect does not starve behind overlapping long modules of a higher priority', () => {
  const cell = new Cell();
  const durationMs = 3 * EMPTYING_MS_MIN;
  const runs = [cell.start('long')];
  const suspect = cell.module(cell.suspect(), 0);
  for (
    const until = cell.now + 4 * durationMs;
    suspect.phase === 'ready';
    cell.now += EMPTYING_MS_MIN
  ) {
    assert.ok(cell.now < until);
    for (const run of runs) {
      const { phase, startedAt } = cell.module(run, 0);
      if (phase === 'claimed' && cell.now - startedAt >= durationMs) cell.end(run);
    }
    runs.push(cell.submit([module('long', [], { policy: { priority: 10 } })]));
    cell.next();
  }
});

test('a waiting suspect holds one node and its mutex, and leaves the other nodes to others', () => {
  const cell = new Cell();
  const policy = { limits: [{ key: 'database', max: 1 }] };
  cell.start('first');
  cell.open('b', { capabilities: { slots: 4 } });
  cell.submit([module('second')]);
  cell.next();
  cell.suspect({ policy });
  const run = cell.submit([module('free'), module('locking', [], { policy })]);
  assert.deepEqual(cell.next(), ['free']);
  assert.equal(cell.module(run, 0).nodeId, 'b');
});

test('a module whose second loss is undone is no suspect any more', () => {
  const cell = new Cell();
  cell.start('first');
  const run = cell.suspect();
  const session = cell.open('pod', {
    running: [{ run, module: 0, fence: cell.module(run, 0).fence }],
  });
  cell.apply({ type: 'sessionExpire', session, reason: 'left' });
  assert.deepEqual([...cell.next(), ...cell.next()], ['suspect']);
});

test('POISON names the memory limit only if that limit kills the whole container', () => {
  const [plain, limited] = [{}, { fatalMemoryLimit: 600 * 2 ** 20 }].map((capabilities) => {
    const cell = new Cell();
    const run = cell.suspect();
    cell.lose(run, capabilities);
    return shownError(cell.module(run, 0).outcome?.error)!;
  });
  assert.equal(plain!.message, '3 nodes were lost while running this module');
  assert.equal(limited!.code, 'POISON');
  assert.match(limited!.message, /probably exceeded the memory limit of 600 MiB on node-pod/);
});
