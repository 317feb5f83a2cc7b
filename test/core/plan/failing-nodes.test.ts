/**
 * Goal: a faulty node gets little work until it recovers, and a broken pipeline excludes no node.
 */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import type { RunNumber } from '../../../src/core/lib/ids.ts';
import { AVOIDED_MS_MAX, AVOIDED_MS_MIN } from '../../../src/core/plan/limits.ts';
import { failed, module, succeeded } from '../cell/support/cells.ts';
import { PlannedCell } from './planned-cell.ts';

/** What becomes of a module there, and after how many ms. */
type Machine = (pipeline: string) => { readonly ok: boolean; readonly ms: number };

const well: Machine = () => ({ ok: true, ms: 1_000 });
const broken: Machine = () => ({ ok: false, ms: 50 });

/** Nodes that execute what they are given, on a clock that goes in steps of 50 ms. */
class Flock extends PlannedCell {
  readonly machines: Map<string, Machine>;
  /** Modules that ended, by node and pipeline. */
  readonly ended = new Map<string, number>();

  constructor(machines: Readonly<Record<string, Machine>>, slots = 2) {
    super();
    this.machines = new Map(Object.entries(machines));
    for (const name of this.machines.keys()) this.open(name, { capabilities: { slots } });
  }

  add(pipeline: string, count: number, attempts = 1): RunNumber {
    return this.submit(
      Array.from({ length: count }, (_, i) =>
        module(`m${i}`, [], { retry: { attempts, backoffMs: 50, jitter: false } }),
      ),
      undefined,
      pipeline,
    );
  }

  run(ms: number): void {
    for (const end = this.now + ms; this.now < end; this.now += 50) {
      for (const session of this.state.sessions.values())
        for (const record of session.claims.values()) {
          const pipeline = record.run.spec.name;
          const { ok, ms: lasts } = this.machines.get(session.nodeId)!(pipeline);
          if (this.now - record.startedAt < lasts) continue;
          const outcome = ok ? succeeded({}, lasts) : { ...failed(), durationMs: lasts };
          const key = `${session.nodeId} ${pipeline}`;
          this.ended.set(key, (this.ended.get(key) ?? 0) + 1);
          this.result(record.run.number, record.index, record.fence, outcome);
        }
      this.claimAll();
    }
  }

  on(node: string, pipeline = 'work'): number {
    return this.ended.get(`${node} ${pipeline}`) ?? 0;
  }

  get failing(): string[] {
    return this.planner.failingNodes(this.now).map(({ nodeId }) => nodeId);
  }
}

test('a broken node fails only a few modules before the planner avoids it', () => {
  const flock = new Flock({ a: broken, b: well, c: well });
  const run = flock.add('work', 200);
  flock.run(60_000);
  const { modules } = flock.state.runs.get(run)!;
  assert.ok(modules.every(({ phase }) => phase === 'succeeded' || phase === 'failed'));
  assert.ok(flock.on('a') <= 12, `${flock.on('a')} of 200 failed`);
  assert.deepEqual(flock.failing, ['a']);
});

test('the planner probes a failing node occasionally, and uses it again once it recovers [full]', () => {
  const flock = new Flock({ a: broken, b: well, c: well }, 1);
  flock.add('work', 5_000, 3);
  flock.run(30_000);
  const soon = flock.on('a');
  flock.run(AVOIDED_MS_MAX);
  const later = flock.on('a') - soon;
  assert.ok(later >= 2 && later <= 7, `${later} tries`);
  flock.machines.set('a', well);
  flock.run(2 * AVOIDED_MS_MAX);
  assert.deepEqual(flock.failing, []);
  const before = flock.on('a');
  flock.run(10_000);
  assert.ok(flock.on('a') - before >= 8, 'it works as the others do');
});

test('a broken pipeline does not cause any node to be excluded', () => {
  const wrong: Machine = (pipeline) => (pipeline === 'wrong' ? broken(pipeline) : well(pipeline));
  const flock = new Flock({ a: wrong, b: wrong, c: wrong });
  flock.add('wrong', 300);
  flock.run(5_000);
  assert.deepEqual(flock.failing, []);
  assert.equal(flock.on('a', 'wrong') + flock.on('b', 'wrong') + flock.on('c', 'wrong'), 300);
  flock.add('wrong', 5_000);
  flock.add('good', 60);
  flock.run(20_000);
  assert.equal(flock.on('a', 'good') + flock.on('b', 'good') + flock.on('c', 'good'), 60);
});

test('a node on which one kind of module fails still receives other kinds', () => {
  const half: Machine = (pipeline) => (pipeline === 'python' ? broken(pipeline) : well(pipeline));
  const flock = new Flock({ a: half, b: well, c: well });
  flock.add('python', 400);
  flock.add('shell', 400);
  flock.run(60_000);
  assert.ok(flock.on('a', 'python') <= 12, `${flock.on('a', 'python')} failed`);
  assert.ok(flock.on('a', 'shell') >= 60, `${flock.on('a', 'shell')} of 120 that it could do`);
  const [found] = flock.planner.failingNodes(flock.now);
  assert.deepEqual([found?.isWhole, [...(found?.failures.keys() ?? [])]], [false, ['python']]);
});

test('the planner avoids a node entirely after several different pipelines fail on it', () => {
  const flock = new Flock({ a: broken, b: well, c: well });
  for (let i = 0; i < 100; i++) {
    flock.add(`job-${i}`, 1);
    flock.run(500);
  }
  const onA = Array.from({ length: 100 }, (_, i) => flock.on('a', `job-${i}`)).reduce(
    (x, y) => x + y,
  );
  assert.ok(onA <= 10, `${onA} of 100 failed`);
  assert.equal(flock.planner.failingNodes(flock.now)[0]?.isWhole, true);
});

test('the planner still uses a failing node if it is the only eligible one', () => {
  const flock = new Flock({ a: broken });
  flock.add('work', 100);
  flock.run(5_000);
  assert.equal(flock.on('a'), 100);
  assert.equal(flock.planner.failingNodes(flock.now)[0]?.succeedsElsewhere, false);
});

test('the planner tries a failing node again as soon as the node restarts', () => {
  const flock = new Flock({ a: broken, b: well }, 1);
  flock.add('work', 1_000);
  flock.run(2 * AVOIDED_MS_MIN);
  assert.deepEqual(flock.failing, ['a']);
  flock.machines.set('a', well);
  flock.open('a', { capabilities: { slots: 1 }, bootId: 'another' });
  flock.run(1_200);
  assert.ok(flock.on('a') > 0);
  assert.deepEqual(flock.failing, []);
});
