/** Tests the critical path of a run and the summary derived from it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { moduleOf, timesOf } from '../../../src/web/run/timeline/executions.ts';
import { criticalPath, summaryOf } from '../../../src/web/run/timeline/critical-path.ts';
import { runOf, submittedAt, type TestModule } from '../support/run.ts';

function told(modules: readonly TestModule[], nowMs = 0): readonly [path: string, words: string] {
  const model = runOf(modules);
  const times = timesOf(model, 0);
  const path = criticalPath(model, times);
  const words = summaryOf(model, times, path, submittedAt + nowMs);
  return [
    path.map((execution) => model.names[moduleOf(model, execution)]).join(' '),
    words === undefined ? '' : `${words.headline} ${words.detail}`,
  ];
}

test('the critical path summary names the module that took most of the time', () => {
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
      '75% of the critical path was spent running merge. That is 75ms of 100ms.',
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

test('the critical path summary groups a chain of short modules', () => {
  const chain = Array.from({ length: 50 }, (_, i) => ({
    name: `step-${i}`,
    needs: i === 0 ? [] : [`step-${i - 1}`],
    from: 10 * i,
    to: 10 * i + 10,
  }));
  assert.equal(
    told(chain)[1],
    '100% of the critical path was spent running 50 step modules in sequence. That is 500ms of 500ms.',
  );
});

test('the critical path summary reports the length of a wait without guessing its cause', () => {
  // Three modules share one slot. Start times alone cannot tell this from a paused queue.
  assert.equal(
    told([0, 1, 2].map((i) => ({ name: `train-${i}`, from: 100 * i, to: 100 * i + 100 })))[1],
    '67% of the critical path was spent waiting to start. That is 200ms of 300ms. The longest wait, 200ms, was before train-2.',
  );
});

test('the critical path summary of an unfinished run describes the path so far', () => {
  assert.equal(
    told([
      { name: 'lint', from: 0, to: 99 },
      { name: 'test', from: 0, to: 100 },
      { name: 'ship', needs: ['test'] },
    ])[1],
    '100% of the critical path so far was spent running test. That is 100ms of 100ms.',
  );
});

test('the critical path omits a dependency that reran after its dependent started', () => {
  const [path] = told([
    { name: 'build', from: 50, to: 60 },
    { name: 'test', needs: ['build'], from: 10, to: 100 },
  ]);
  assert.equal(path, 'test');
});

test('a run that has not started has no critical path and no summary', () => {
  assert.deepEqual(told([{ name: 'a' }]), ['', '']);
});

test('the critical path summary mentions retries and file transfers when they take most of the time', () => {
  const last = { name: 'last', needs: ['first'], from: 80, to: 100 };
  assert.deepEqual(
    told([
      { name: 'first', from: 0, to: 10 },
      { ...last, earlier: [{ from: 12, to: 70 }] },
    ]),
    [
      'first last last',
      '58% of the critical path was spent on executions of last that were repeated. That is 58ms of 100ms.',
    ],
  );
  assert.deepEqual(
    told([
      { name: 'first', from: 0, to: 10 },
      { ...last, from: 10, fetchedMs: 60 },
    ]),
    ['first last', '60% of the critical path was spent fetching inputs. That is 60ms of 100ms.'],
  );
});

test('the critical path counts the time that a run was stalled as waiting time', () => {
  const modules = [
    { name: 'build', from: 0, to: 2000 },
    { name: 'deploy', needs: ['build'] },
  ];
  assert.deepEqual(told(modules, 20_000), [
    'build',
    '90% of the critical path so far was spent waiting to start. That is 18s of 20s. The longest wait, 18s, is still in progress.',
  ]);
});

test('the critical path search terminates on simultaneous zero-length executions', () => {
  const instant = { from: 5, to: 5 };
  const [path] = told([{ name: 'a', from: 10, to: 20, earlier: [instant, instant] }]);
  assert.match(path, /^a a/);
});
