/**
 * Merges short histories in every order and grouping, and compares the fate of the request. The
 * full tier tries all pairs and a sample of triples. `MERGE_TRIPLES=Infinity` tries all triples.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { waitModule } from '../../../../sim/workload/waits.ts';
import { ALL_STATUSES_MASK } from '../../../../src/core/cell/spec/limits.ts';
import { isRunFinal } from '../../../../src/core/cell/state/state.ts';
import { cellId } from '../../../../src/core/lib/ids.ts';
import { byTier } from '../../../support/tiers.ts';
import { module, succeeded, type TestCell } from '../support/cells.ts';
import { chunksOf, copyOf, importChunks } from '../support/halves.ts';
import { perform, sidesOf, type Family, type Side } from './merge-histories.ts';

const PAIRS_MAX = byTier(3, Infinity);
const TRIPLES_MAX = Number(process.env['MERGE_TRIPLES'] ?? byTier(1, 12));

const always = { condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } };
const source = { type: 'value', module: 0, output: 'list' } as const;
const build = module('build');
const cleanupSteps = ['succeed 0', 'fail 0', 'start 1', 'succeed 1', 'cancel'];

const families: Record<string, Family> = {
  'a chain': {
    modules: [build, module('test', [0])],
    steps: ['start 0', 'succeed 0', 'fail 0', 'succeed 1', 'fail 1', 'cancel', 'remove'],
    stepsMax: 3,
  },
  'parallel modules': {
    modules: [build, module('lint')],
    steps: ['succeed 0', 'fail 0', 'start 1', 'succeed 1', 'fail 1'],
    stepsMax: 2,
  },
  retries: {
    modules: [module('build', [], { retry: { attempts: 2, backoffMs: 0 } })],
    steps: ['start 0', 'succeed 0', 'fail 0'],
    stepsMax: 2,
  },
  effects: {
    modules: [build, module('deploy', [0], { effectful: true })],
    steps: ['succeed 0', 'differ 0', 'fail 0', 'start 1', 'succeed 1', 'fail 1', 'cancel'],
    stepsMax: 2,
  },
  approvals: {
    modules: [build, waitModule('gate', [0]), module('deploy', [1], { effectful: true })],
    steps: ['succeed 0', 'fail 0', 'approve 1', 'reject 1', 'start 2', 'succeed 2', 'cancel'],
    stepsMax: 3,
  },
  cleanups: { modules: [build, module('tidy', [0], always)], steps: cleanupSteps, stepsMax: 2 },
  'effectful cleanups': {
    modules: [build, module('undo', [0], { ...always, effectful: true })],
    steps: cleanupSteps,
    stepsMax: 2,
  },
  resumes: {
    modules: [build],
    before: ['pause'],
    steps: ['resume', 'pause', 'start 0', 'fail 0', 'cancel'],
    stepsMax: 3,
  },
  lists: {
    modules: [build, module('each', [0], { foreach: { source, failFast: true, parallelMax: 0 } })],
    steps: ['succeed 0', 'differ 0', 'start 2', 'succeed 2', 'fail 2'],
    stepsMax: 2,
  },
};

/** @param chunks The number of chunks that arrive before the merge is interrupted. */
function merge(target: TestCell, from: TestCell, chunks = Infinity): TestCell {
  const cell = copyOf(target);
  importChunks(cell, cellId(from.state.cellId), chunksOf(from.state).slice(0, chunks));
  return cell;
}

/**
 * Returns how a request ends if everything that can still run succeeds, and the effects that start
 * until then. Which duplicate or which result won is ignored. This changes the cell.
 */
function fateOf(cell: TestCell): { fate: string; effects: string[] } {
  const { state } = cell;
  const effects: string[] = [];
  const live = () => [...state.runs.values()].filter((run) => !isRunFinal(run.phase));
  for (const other of Array.from(state.lineage.divergedCells.keys()))
    for (const to of ['over', 'gone'] as const) cell.apply({ type: 'rival', cell: other, to });
  for (let round = 0; round < 4; round++) {
    for (const run of live())
      for (const { index, fence, generation } of run.modules)
        if (fence !== 0)
          cell.result(run.number, index, fence, succeeded({ list: ['x'] }), { generation });
    cell.now += 60_000;
    for (const run of live())
      for (const { index, template } of run.modules) {
        const { wait, effectful } = run.spec.modules[template]!;
        const step = `${wait === undefined ? 'succeed' : 'approve'} ${index}`;
        if (perform(cell, run, 'a', step) && effectful) effects.push(String(index));
      }
  }
  const phases = new Set<string>();
  for (const run of state.runs.values())
    phases.add(isRunFinal(run.phase) ? run.phase : run.paused === null ? 'stuck' : 'paused');
  const order = ['stuck', 'paused', 'succeeded', 'failed', 'cancelled'];
  return { fate: order.find((phase) => phases.has(phase)) ?? 'removed', effects };
}

/** Returns the promise to users that a fate breaks, judging only by what the sides did. */
function brokenPromise(
  sides: readonly Side[],
  isShared: boolean,
  { fate, effects }: ReturnType<typeof fateOf>,
): string | undefined {
  const steps = sides.flatMap(({ history }) => history);
  const did = (verb: string): boolean => steps.some((step) => step.startsWith(verb));
  const runs = sides.flatMap(({ cell }) => [...cell.state.runs.values()]);
  if (fate === 'stuck') return 'a run never ends';
  if (effects.length > 1 || effects.some((index) => steps.some((step) => step.endsWith(index))))
    return 'an effect is repeated';
  if (did('remove')) return isShared && fate !== 'removed' ? 'a removed run is back' : undefined;
  if (did('reject')) return isShared && fate !== 'failed' ? 'a rejection is lost' : undefined;
  if (runs.some(({ phase }) => phase === 'succeeded'))
    return fate === 'succeeded' ? undefined : 'a success is lost';
  if (did('cancel')) return ['cancelled', 'failed'].includes(fate) ? undefined : 'a cancel is lost';
  if (fate === 'cancelled' || (fate === 'failed' && !did('fail'))) return 'the request is lost';
  return isShared && fate === 'paused' && did('resume') && !did('pause')
    ? 'a resume is lost'
    : undefined;
}

function* mergesOfTwo([a, b]: readonly TestCell[]): Generator<[string, TestCell]> {
  for (const [x, y, one, other] of [
    ['a', 'b', a!, b!],
    ['b', 'a', b!, a!],
  ] as const) {
    yield [x + y, merge(one, other)];
    for (let sent = 1; sent <= chunksOf(other.state).length; sent++) {
      const interrupted = merge(one, other, sent);
      yield [`(${x}${y}:${sent})${y}`, merge(interrupted, other)];
      yield [`${y}(${x}${y}:${sent})`, merge(other, interrupted)];
    }
  }
  yield ['(ab)(ba)', merge(merge(a!, b!), merge(b!, a!))];
}

function* mergesOfThree(cells: readonly TestCell[]): Generator<[string, TestCell]> {
  for (const [x, y, z] of ['abc', 'acb', 'bac', 'bca', 'cab', 'cba']) {
    const [first, second, third] = [x, y, z].map((name) => cells['abc'.indexOf(name!)]!);
    const both = merge(first!, second!);
    yield [`(${x}${y})${z}`, merge(both, third!)];
    yield [`${z}(${x}${y})`, merge(third!, both)];
    // The source of an interrupted merge joins the third side instead.
    const rest = merge(third!, second!);
    for (let sent = 1; sent <= chunksOf(second!.state).length; sent++)
      yield [`(${x}${y}:${sent})(${z}${y})`, merge(merge(first!, second!, sent), rest)];
  }
}

/** Returns at most `count` evenly spaced items. */
function sample<T>(items: readonly T[], count: number): readonly T[] {
  if (items.length <= count) return items;
  return Array.from(
    { length: count },
    (_, at) => items[Math.floor(((at + 0.5) * items.length) / count)]!,
  );
}

function problemOf(sides: readonly Side[], isShared: boolean): string[] {
  const cells = sides.map(({ cell }) => cell);
  const name = sides.map(({ history }) => `[${history.join(', ')}]`).join(' ');
  let first: { order: string; fate: string } | undefined;
  for (const [order, cell] of (sides.length === 2 ? mergesOfTwo : mergesOfThree)(cells)) {
    const end = fateOf(cell);
    const broken = brokenPromise(sides, isShared, end);
    if (broken !== undefined) return [`${name}: ${broken} in ${order}, which is ${end.fate}`];
    first ??= { order, fate: end.fate };
    if (end.fate !== first.fate)
      return [`${name}: ${first.fate} in ${first.order}, but ${end.fate} in ${order}`];
  }
  return [];
}

for (const [name, family] of Object.entries(families))
  for (const isShared of [true, false])
    test(`every merge order gives the same outcome: ${name}, ${isShared ? 'one run' : 'duplicates'} [both]`, (t) => {
      const [as, bs, cs] = [0, 1, 2].map((place) => sidesOf(family, isShared, place));
      for (const sides of [as!, bs!, cs!])
        assert.deepEqual(new Set(sides.flatMap(({ history }) => history)), new Set(family.steps));
      // Each combination is merged in all orders, so its permutations are left out.
      const pairs = as!.flatMap((a, at) => bs!.slice(at).map((b) => [a, b]));
      const triples = pairs.flatMap((pair) =>
        cs!.slice(bs!.indexOf(pair[1]!)).map((c) => [...pair, c]),
      );
      const tried = [...sample(pairs, PAIRS_MAX), ...sample(triples, TRIPLES_MAX)];
      t.diagnostic(`${tried.length} of ${pairs.length} pairs and ${triples.length} triples`);
      const problems = tried.flatMap((sides) => problemOf(sides, isShared));
      assert.equal(problems.length, 0, problems.slice(0, 12).join('\n'));
    });
