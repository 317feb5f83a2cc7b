/** Tests that the leader spreads the cache lookups of a large run over event loop turns. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Reuse } from '../../../src/runtime/leader/reuse.ts';
import { module, succeeded, TestCell } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

const COUNT = 600;

/** Starts the lookups of a new leader whose ready modules all have a cached result. */
function elected(count = COUNT) {
  const cell = new TestCell();
  const session = cell.open('a');
  const modules = Array.from({ length: count }, (_, at) =>
    module(`m${at}`, [], { cache: true, action: { type: 'run', command: 'same' } }),
  );
  const first = cell.submit(modules.slice(0, 1));
  cell.result(first, 0, cell.claim(first, 0, session), succeeded());
  cell.submit(modules);
  const fake = new FakeContext();
  const reused: number[] = [];
  const reuse = new Reuse(fake.context, (claims) =>
    reused.push(...claims.map((one) => one.module)),
  );
  reuse.rebuild(cell.state);
  return { fake, reuse, reused };
}

test('the leader looks up cached results incrementally, once per ready module', () => {
  const { fake, reused } = elected();
  assert.ok(reused.length > 0 && reused.length < COUNT / 2, `${reused.length} at once`);
  fake.pass(10);
  assert.deepEqual(
    reused,
    Array.from({ length: COUNT }, (_, at) => at),
  );
});

test('the lookups reach the last module of a run that is too long to check in one turn', () => {
  const { fake, reused } = elected(5100);
  fake.pass(10);
  assert.deepEqual([reused.length, reused.at(-1)], [5100, 5099]);
});

test('result cache lookups stop when the leader steps down', () => {
  const { fake, reuse, reused } = elected();
  const before = reused.length;
  reuse.stop();
  fake.pass(10);
  assert.equal(reused.length, before);
});
