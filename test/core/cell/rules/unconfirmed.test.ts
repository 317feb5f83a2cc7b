/** A run does not end before it is known that the files are there that it took over from earlier results. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { failed, module, succeeded } from '../support/cells.ts';
import { Files, left, makes, takes } from '../support/files-cells.ts';
import { list, over } from '../support/foreach-cells.ts';

const work = module('a', [], { ...makes([], 'o'), cache: true });
/** a makes o, b takes it and gives p. */
const both = [work, module('b', [0], { ...makes([takes(0)], 'p'), cache: true })];

class Cached extends Files {
  /** The first run executes all modules on node a, which alone has what they left. */
  first(modules: readonly ModuleSpec[] = both): number {
    const run = this.submit(modules);
    for (const [index, { files }] of modules.entries())
      this.done(run, index, 'a', left(...(files?.outputs ?? []).map(({ name }) => name)), 'a');
    assert.equal(this.phase(run), 'succeeded');
    return run;
  }

  /** The modules that are ready are answered from the cache, as far as that is possible. */
  reuse(run: number, ...modules: number[]): void {
    for (const index of modules)
      this.apply({ type: 'reuse', claims: [{ run, module: index, session: this.sessions['a']! }] });
  }

  again(
    modules: readonly ModuleSpec[] = both,
    ...more: [key?: string, name?: string, policy?: { parallelMax?: number; barrier?: 'wave' }]
  ): number {
    const run = this.submit(modules, ...more);
    this.reuse(run, ...modules.keys());
    return run;
  }

  says(run: number, index: number, on: boolean, node = 'a'): void {
    this.apply({
      type: 'holders',
      items: [
        {
          run,
          module: index,
          generation: this.module(run, index).generation,
          node: nodeId(node),
          on,
        },
      ],
    });
  }
}

test("a fully cached run finishes once every module's artifacts are confirmed to exist", () => {
  const cell = new Cached('a');
  cell.first();
  const run = cell.again();
  assert.deepEqual([cell.phases(run), cell.phase(run)], ['succeeded succeeded', 'running']);
  cell.says(run, 0, true);
  assert.equal(cell.restored().phase(run), 'running');
  cell.says(run, 1, true);
  assert.equal(cell.phase(run), 'succeeded');
  assert.deepEqual(
    cell.events.map(({ type }) => type),
    ['runFinal'],
  );
  cell.says(run, 1, true);
  assert.deepEqual(cell.events, []);
  assert.equal(cell.restored().phase(run), 'succeeded');
});

test('a run finishes immediately if its cached result has no artifacts to verify', () => {
  const cell = new Cached('a');
  const plain = [module('a', [], { cache: true })];
  const run = cell.submit(plain);
  cell.result(run, 0, cell.claim(run, 0, cell.sessions['a']!), succeeded());
  assert.equal(cell.phase(cell.again(plain)), 'succeeded');
});

test('rebuilds missing cached artifacts in the same run, even if their consumers have finished', () => {
  const cell = new Cached('a');
  cell.first();
  const run = cell.again();
  cell.says(run, 1, true);
  cell.lose(run, 0);
  assert.equal(cell.phases(run), 'succeeded succeeded', 'somebody may have it');
  cell.says(run, 0, false);
  assert.equal(cell.phase(run), 'running', 'nobody has it, and that is no end either');
  cell.lose(run, 0);
  assert.deepEqual(
    [cell.restored().phases(run), cell.module(run, 0).generation],
    ['ready succeeded', 2],
  );
  cell.reuse(run, 0);
  assert.equal(cell.module(run, 0).phase, 'ready', 'it was nobody else’s result');
  cell.done(run, 0, 'a', left('o'));
  assert.deepEqual([cell.phases(run), cell.phase(run)], ['succeeded succeeded', 'succeeded']);
});

test('a result with lost artifacts is not reused until another run confirms that they exist', () => {
  const cell = new Cached('a');
  cell.first([work]);
  const [one, other] = [cell.again([work]), cell.again([work])];
  cell.says(one, 0, false);
  cell.lose(one, 0);
  cell.reuse(one, 0);
  assert.equal(cell.module(one, 0).phase, 'ready');
  cell.says(other, 0, true);
  cell.reuse(one, 0);
  assert.deepEqual(
    [cell.phases(one), cell.phase(other)],
    ['succeeded', 'succeeded'],
    'now it does',
  );
});

test('a failed or cancelled run does not wait for its cached artifacts to be verified', () => {
  const cell = new Cached('a');
  cell.first([work]);
  const broken = cell.again([work, module('bad')]);
  cell.result(broken, 1, cell.claim(broken, 1, cell.sessions['a']!), failed());
  assert.equal(cell.restored().phase(broken), 'failed');
  const unwanted = cell.again([work]);
  cell.apply({ type: 'cancel', run: unwanted, reason: '' });
  assert.equal(cell.restored().phase(unwanted), 'cancelled');
});

test('a paused run finishes once its cached artifacts are verified, but rebuilds none until it is resumed', () => {
  const cell = new Cached('a');
  cell.first([work]);
  const [one, other] = [cell.again([work]), cell.again([work])];
  for (const run of [one, other]) cell.apply({ type: 'runPause', run, on: true, reason: '' });
  cell.says(one, 0, true);
  assert.equal(cell.restored().phase(one), 'succeeded');
  cell.says(other, 0, false);
  cell.lose(other, 0);
  assert.deepEqual([cell.claim(other, 0, cell.sessions['a']!), cell.phase(other)], [0, 'paused']);
  cell.apply({ type: 'runPause', run: other, on: false, reason: '' });
  cell.done(other, 0, 'a', left('o'));
  assert.equal(cell.phase(other), 'succeeded');
});

test('with `barrier: wave`, losing an artifact reopens the wave that produced it', () => {
  const cell = new Cached('a');
  cell.first();
  const run = cell.again(both, undefined, 'waves', { parallelMax: 1, barrier: 'wave' });
  assert.equal(cell.restored().phases(run), 'succeeded succeeded');
  for (const index of [0, 1]) cell.says(run, index, false);
  cell.lose(run, 0, 1);
  assert.equal(cell.restored().phases(run), 'ready waiting');
  for (const index of [0, 1]) cell.done(run, index, 'a', left('op'[index]!));
  assert.equal(cell.phase(run), 'succeeded');
});

test('the cached artifacts of each foreach item are verified separately', () => {
  const cell = new Cached('a');
  const list = module('a', [], {
    ...makes([], 'o'),
    cache: true,
    foreach: { source: { type: 'list', values: [1, 2] }, failFast: true, parallelMax: 1 },
  });
  const before = cell.submit([list]);
  for (const item of [1, 2]) cell.done(before, item, 'a', left('o'));
  const run = cell.submit([list]);
  cell.reuse(run, 1, 2);
  assert.deepEqual(
    [cell.restored().phases(run), cell.phase(run)],
    ['succeeded succeeded succeeded', 'running'],
  );
  cell.says(run, 1, true);
  cell.says(run, 2, false);
  cell.lose(run, 2);
  assert.equal(cell.restored().phases(run), 'expanded succeeded ready');
  cell.done(run, 2, 'a', left('o'));
  assert.equal(cell.phase(run), 'succeeded');
});

test('a rerun waits for reused artifacts to be verified, except those of effectful modules', () => {
  for (const effectful of [false, true]) {
    const cell = new Cached('a');
    const before = cell.submit([module('a', [], { ...makes([], 'o'), effectful }), module('bad')]);
    cell.done(before, 0, 'a', left('o'));
    cell.result(before, 1, cell.claim(before, 1, cell.sessions['a']!), failed());
    const reply = cell.apply({
      type: 'rerun',
      requestKey: 'again',
      run: before,
      failedOnly: true,
      modules: [],
    });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    cell.result(reply.run, 1, cell.claim(reply.run, 1, cell.sessions['a']!), succeeded());
    assert.equal(cell.restored().phase(reply.run), effectful ? 'succeeded' : 'running');
    if (effectful) continue;
    cell.says(reply.run, 0, true);
    assert.equal(cell.phase(reply.run), 'succeeded');
  }
});

test('a run fails instead of waiting forever for the lost cached artifacts of a failed `foreach`', () => {
  const cell = new Cached('a');
  const each = module('a', [], { ...work, ...over(list('x', 'y')), continueOnError: true });
  const first = cell.submit([each]);
  cell.done(first, 1, 'a', left('o'));
  cell.done(first, 2, 'a', failed());
  const run = cell.submit([each]);
  cell.reuse(run, 1);
  assert.equal(cell.phases(run), 'expanded succeeded ready');
  cell.done(run, 2, 'a', failed());
  cell.says(run, 1, false);
  cell.lose(run, 1);
  assert.equal(cell.restored().phase(run), 'failed');
  assert.match(cell.state.runs.get(run)!.reason, /^OUTPUT_LOST: .*a rerun will rebuild/);
});
