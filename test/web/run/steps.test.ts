/** Tests the grouping of modules into steps. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { around, groupName, stepsOf, sumOf } from '../../../src/web/run/steps.ts';
import { runOf, type TestModule } from '../support/run.ts';

function told(modules: readonly TestModule[]): string[] {
  const model = runOf(modules);
  const { list, stepOf } = stepsOf(model);
  for (const [position, { members }] of list.entries())
    for (const member of members) assert.equal(stepOf[member], position);
  return list.map(
    ({ name, members, needs }) =>
      `${name} × ${members.length} ← ${needs.map((need) => list[need]!.name).join(', ')}`,
  );
}

test('the run graph groups modules if their names differ only in numbers and their dependencies match', () => {
  const chains = [1, 2, 3].flatMap((i): TestModule[] => [
    { name: `encode-${i}`, needs: ['split'] },
    { name: `check-${i}`, needs: [`encode-${i}`] },
  ]);
  assert.deepEqual(
    told([
      { name: 'merge', needs: ['check-1', 'check-2', 'check-3'] },
      ...chains,
      { name: 'split' },
    ]),
    ['split × 1 ← ', 'encode × 3 ← split', 'check × 3 ← encode', 'merge × 1 ← check'],
  );
});

test('the run graph does not group modules that have different dependencies', () => {
  const rows = [1, 2].flatMap((i): TestModule[] => [{ name: `left-${i}` }, { name: `right-${i}` }]);
  assert.deepEqual(
    told([
      ...rows,
      { name: 'join-1-of-3', needs: ['left-1', 'right-1'] },
      { name: 'join-2-of-3', needs: ['right-2', 'left-2', 'right-1'] },
      { name: 'join-3-of-3', needs: ['left-1', 'left-2'] },
    ]),
    ['left × 2 ← ', 'right × 2 ← ', 'join-…-of × 2 ← left, right', 'join-3-of-3 × 1 ← left'],
  );
});

test('the run graph replaces a foreach module with a group of its items', () => {
  const modules: TestModule[] = [
    { name: 'list' },
    { name: 'shrink', needs: ['list'] },
    { name: 'publish', needs: ['shrink'] },
  ];
  assert.deepEqual(told(modules), ['list × 1 ← ', 'shrink × 1 ← list', 'publish × 1 ← shrink']);
  const items = [0, 1].map((i) => ({ name: `shrink[${i}]`, itemOf: 'shrink' }));
  assert.deepEqual(told([...modules, ...items]), [
    'list × 1 ← ',
    'shrink × 2 ← list',
    'publish × 1 ← shrink',
  ]);
  assert.deepEqual(told([...modules, items[0]!])[1], 'shrink × 1 ← list');
});

test('module groups with colliding names are named after their first and last modules', () => {
  assert.deepEqual(
    told([
      { name: 'm0' },
      { name: 'm1' },
      { name: 'm2', needs: ['m0'] },
      { name: 'm3', needs: ['m1'] },
      { name: 'm4', needs: ['m3'] },
    ]),
    ['m0 … m1 × 2 ← ', 'm2 … m3 × 2 ← m0 … m1', 'm4 × 1 ← m2 … m3'],
  );
});

test("the name of a module group omits the numbers in its modules' names", () => {
  assert.deepEqual(
    ['encode-0412', 'left-3-of-9', 'shrink[7]', '17', 'merge', 'v1.2-build'].map(groupName),
    ['encode', 'left-…-of', 'shrink', '17', 'merge', 'v….…-build'],
  );
});

test('the run graph groups 100,000 modules in parallel chains by their position in the chain [full]', () => {
  const modules = Array.from({ length: 25_000 }, (_, i) =>
    ['get', 'cut', 'draw', 'put'].map((step, at, steps) => ({
      name: `${step}-${i}`,
      needs: at === 0 ? [] : [`${steps[at - 1]}-${i}`],
    })),
  ).flat();
  const model = runOf(modules);
  assert.deepEqual(
    stepsOf(model).list.map(({ name, members }) => [name, members.length]),
    ['get', 'cut', 'draw', 'put'].map((name) => [name, 25_000]),
  );
});

test('a module group reports the number of modules in each state and the median and longest durations', () => {
  const model = runOf([
    { name: 'a-1', from: 0, to: 10 },
    { name: 'a-2', from: 0, to: 500 },
    { name: 'a-3', from: 0, to: 30, phase: 'failed' },
    { name: 'a-4', from: 5, phase: 'running' },
    { name: 'a-5' },
  ]);
  const { counts, typicalMs, slowestMs } = sumOf(stepsOf(model).list[0]!, model);
  assert.deepEqual([typicalMs, slowestMs], [30, 500]);
  assert.deepEqual([counts.done, counts.failed, counts.running, counts.waiting], [2, 1, 1, 1]);
});

test('around() returns a limited number of dependencies and dependents, nearest first', () => {
  const names = ['one', 'two', 'three', 'four', 'five', 'six', 'seven'];
  const model = runOf(
    names.map((name, i) => ({ name, needs: names.slice(Math.max(0, i - 1), i) })),
  );
  const { list } = stepsOf(model);
  const shown = (max: number): string[] => around(list, 3, 2, max).map((step) => list[step]!.name);
  assert.deepEqual(shown(100), ['four', 'three', 'five', 'two', 'six']);
  assert.deepEqual(shown(2), ['four', 'three']);
});

test('the run graph groups corresponding modules from all instances of a reusable pipeline', () => {
  const copies = ['eu', 'us, west'].flatMap((item): TestModule[] => [
    { name: `deploy (${item})/push` },
    { name: `deploy (${item})/check`, needs: [`deploy (${item})/push`] },
  ]);
  assert.deepEqual(told(copies), ['deploy/push × 2 ← ', 'deploy/check × 2 ← deploy/push']);
});
