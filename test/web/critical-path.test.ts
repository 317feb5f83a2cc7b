/** Tests the critical path of a run and the advice derived from it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { moduleOf, timesOf } from '../../src/web/run/executions.ts';
import { advice, criticalPath } from '../../src/web/run/critical-path.ts';
import { runOf, type TestModule } from './support/run.ts';

function told(modules: readonly TestModule[]): readonly [path: string, words: string] {
  const model = runOf(modules);
  const times = timesOf(model, 0);
  const path = criticalPath(model, times);
  const words = advice(model, times, path);
  return [
    path.map((execution) => model.names[moduleOf(model, execution)]).join(' '),
    words === undefined ? '' : `${words.text}${words.name}${words.rest}`,
  ];
}

test('a module that runs alone dominates the critical path', () => {
  const frames = [1, 2, 3, 4].map((i) => ({
    name: `encode-${i}`,
    needs: ['split'],
    from: 10,
    to: 20 + i,
  }));
  assert.deepEqual(
    told([
      { name: 'split', from: 0, to: 10 },
      ...frames,
      { name: 'merge', needs: frames.map(({ name }) => name), from: 25, to: 100 },
    ]),
    [
      'split encode-4 merge',
      '75 % of the time was spent in merge, which ran alone on one slot. Splitting it up would let it use the other slots.',
    ],
  );
});

test('the critical path passes through items and cached modules', () => {
  const [path] = told([
    { name: 'list', from: 0, to: 10 },
    { name: 'shrink', needs: ['list'], from: 10, to: 90 },
    { name: 'cached', needs: ['shrink'], phase: 'cached' },
    { name: 'publish', needs: ['cached', 'list'], from: 90, to: 100 },
    { name: 'shrink[0]', itemOf: 'shrink', from: 10, to: 40 },
    { name: 'shrink[1]', itemOf: 'shrink', from: 10, to: 89 },
  ]);
  assert.equal(path, 'list shrink[1] publish');
});

test('a chain of short modules is reported as a group', () => {
  const chain = Array.from({ length: 50 }, (_, i) => ({
    name: `step-${i}`,
    needs: i === 0 ? [] : [`step-${i - 1}`],
    from: 10 * i,
    to: 10 * i + 10,
  }));
  assert.equal(
    told(chain)[1],
    '100 % of the time was spent in step, a chain of 50 modules that ran in sequence.',
  );
});

test('waiting for a slot is distinguished from other waits', () => {
  const queue = Array.from({ length: 40 }, (_, i) => ({
    name: `m${i}`,
    from: 10 * Math.floor(i / 2),
    to: 10 * Math.floor(i / 2) + 10,
  }));
  assert.equal(
    told(queue)[1],
    '95 % of the time was spent waiting for a free slot. More slots would shorten the run.',
  );
  assert.match(
    told([
      { name: 'a', from: 0, to: 10 },
      { name: 'b', from: 0, to: 10 },
      { name: 'late', needs: ['a'], from: 90, to: 100 },
    ])[1],
    /^80 % of the time was spent waiting\. Ready modules were held up by other runs, a pause or/,
  );
});

test('a run that has not started has no critical path and no advice', () => {
  assert.deepEqual(told([{ name: 'a' }]), ['', '']);
});

test('retries and file transfers are reported when they dominate', () => {
  const last = { name: 'last', needs: ['first'], from: 80, to: 100 };
  assert.deepEqual(
    told([
      { name: 'first', from: 0, to: 10 },
      { ...last, earlier: [{ from: 12, to: 70 }] },
    ]),
    [
      'first last last',
      '58 % of the time was spent on executions of last that had to be repeated.',
    ],
  );
  assert.deepEqual(
    told([
      { name: 'first', from: 0, to: 10 },
      { ...last, from: 10, fetchedMs: 60 },
    ]),
    [
      'first last',
      '60 % of the time was spent fetching files. Smaller files or a faster network would shorten the run.',
    ],
  );
});
