/** Tests the fate of a shared run for chosen histories, in every order and grouping of merges. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { shownNote, warningIn } from '../../../../src/core/cell/spec/sentences.ts';
import type { ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { pauseStale } from '../../../../src/core/cell/rules/partitions/removed-copies.ts';
import { failRun } from '../../../../src/core/cell/rules/endings/stop-run.ts';
import { invalidateOne } from '../../../../src/core/cell/rules/invalidate.ts';
import { fullSpecOf } from '../../../../src/core/cell/rules/reopen.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { awaitsCondition } from '../../../../src/core/cell/state/waves.ts';
import { cellId, nodeId, type Cid } from '../../../../src/core/lib/ids.ts';
import { cellName, failed, module, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver } from '../support/halves.ts';
import { testRule, type ReducerMutant } from '../support/mutation.ts';

const FILE = {
  cid: `bafkrei${'a'.repeat(52)}` as Cid,
  kind: 'file',
  name: 'out',
  size: 1,
  count: 1,
} as const;

const runOf = ({ state }: TestCell): RunRecord => [...state.runs.values()][0]!;
const newestOf = ({ state }: TestCell): RunRecord => [...state.runs.values()].at(-1)!;

const firstOutputOf = ({ modules }: RunRecord): string =>
  JSON.stringify(modules[0]!.outcome?.values['list'] ?? null);

/**
 * @param steps Each is `VERB MODULE LENGTH ITEM`, where the last two describe the list that a success
 * returns. A module that depends on the first one also returns its input.
 */
function play(cell: TestCell, steps: string): TestCell {
  for (const step of steps.split(', ').filter(Boolean)) {
    const [verb, position, length = 1, item = 0] = step.split(' ');
    const [record, at] = [newestOf(cell), Number(position)];
    const run = record.number;
    const requestKey = `${record.requestKey}+`;
    cell.now += 60_000;
    if (verb === 'cancel') cell.apply({ type: 'cancel', run, reason: '' });
    else if (verb === 'remove') cell.apply({ type: 'remove', run, write: requestKey });
    else if (verb === 'rerun')
      cell.apply({ type: 'rerun', run, requestKey, failedOnly: true, modules: [] });
    else if (verb === 'submit' || verb === 'resume') {
      const link = verb === 'resume' && { resumes: { run: record.runId, modules: [] } };
      cell.apply({
        type: 'submit',
        requestKey,
        spec: { ...fullSpecOf(cell.state, record)!, ...link },
      });
    } else if (verb === 'evict') Object.assign(record, { source: null });
    else if (verb === 'lose') invalidateOne(cell.state, record.modules[at]!, [], 'lost');
    else if (verb === 'true' || verb === 'false') {
      const decision = { under: Number(verb === 'true'), items: new Uint8Array(), problem: '' };
      const inputsHash = inputsHashOf(cell.state, run, at);
      cell.apply({ type: 'decide', items: [{ run, module: at, inputsHash, ...decision }] });
    } else {
      const { session, fence, generation, template } = record.modules[at]!;
      const claim =
        session === 0 ? cell.claim(run, at, [...cell.state.sessions.keys()][0]!) : fence;
      assert.notEqual(claim, 0, step);
      const values =
        length === 'none' ? {} : { list: Array<number>(Number(length)).fill(Number(item)) };
      const input = record.spec.modules[template]!.needs.includes(0) && {
        input: firstOutputOf(record),
      };
      const outcome = verb === 'fail' ? failed() : succeeded({ ...values, ...input });
      const files = record.spec.modules[at]?.files && { files: { out: FILE } };
      if (verb !== 'start')
        cell.result(
          run,
          at,
          claim,
          { ...outcome, ...files },
          { generation, holders: [nodeId('a')] },
        );
    }
  }
  return cell;
}

function merge(target: TestCell, source: TestCell): TestCell {
  const cell = copyOf(target);
  handOver(source.state, cell);
  assert.equal(runOf(cell).runId, runOf(target).runId);
  return cell;
}

/** Returns how the run ends if everything that can still run succeeds. */
function finish(cell: TestCell): string {
  for (const other of Array.from(cell.state.lineage.divergedCells.keys()))
    for (const to of ['over', 'gone'] as const) cell.apply({ type: 'rival', cell: other, to });
  for (let round = 0; round < 3; round++)
    for (const one of runOf(cell).modules)
      if (awaitsCondition(one)) play(cell, `true ${one.index}`);
      else if (one.phase === 'ready' || one.phase === 'claimed') play(cell, `ok ${one.index}`);
  return runOf(copyOf(cell)).phase;
}

const source = { type: 'value', module: 0, output: 'list' } as const;
const when = (under: number, open = false) => ({ condition: { text: 'x', under, open } });
const first = module('first');
const pair = [first, module('second')];
const fanIn = [...pair, module('last', [0, 1])];
const chain = [first, module('next', [0])];
const list = [first, module('each', [0], { foreach: { source, failFast: true, parallelMax: 2 } })];
const branch = [first, module('maybe', [0], when(1, true)), module('other')];
const undo = (effectful: boolean) => [
  first,
  module('undo', [0], { ...when(2), effectful }),
  module('other'),
];
const retried = (attempts: number) => [module('flaky', [], { retry: { attempts, backoffMs: 0 } })];

/** The history is what preceded the partition, and then what each of three sides did. */
const cases: Record<
  string,
  [modules: ModuleSpec[], history: string, fate: string, ...catches: ReducerMutant[]]
> = {
  'a running execution overrules a failure': [chain, '|fail 0|start 0|', 'succeeded'],
  'a failure propagates to an idle side': [chain, '|fail 0||', 'failed'],
  'an execution with other inputs overrules a failure': [
    chain,
    '|ok 0, fail 1|ok 0 2, start 1|ok 0',
    'succeeded',
  ],
  'an execution does not overrule its own failure': [chain, 'start 0|fail 0||', 'failed'],
  'a stale copy adds no attempt': [
    retried(12),
    `start 0|${'fail 0, '.repeat(12)}||`,
    'failed',
    'dropped-execution-revived',
  ],
  'a running execution overrules many failed attempts': [
    retried(12),
    `|start 0|${'fail 0, '.repeat(12)}|`,
    'succeeded',
  ],
  'the attempts of all sides add up': [retried(3), '|fail 0|fail 0|fail 0', 'failed'],
  'a shared attempt counts once': [retried(3), 'fail 0|fail 0||', 'succeeded'],
  'a run that failed on every side continues from the combined results': [
    fanIn,
    '|ok 0, fail 1|fail 0, ok 1|fail 0, fail 1',
    'succeeded',
  ],
  'a third side supplies an evicted spec': [
    fanIn,
    '|ok 0, fail 1, evict|fail 0, ok 1, evict|',
    'succeeded',
    'foreign-spec-dropped',
  ],
  'a run fails if only one of its two failures is overruled': [
    fanIn,
    '|fail 0, fail 1|ok 0|',
    'failed',
  ],
  'two sides overrule one failure each': [fanIn, '|fail 0, fail 1|ok 0|start 1', 'succeeded'],
  'a cancel outranks a failure': [chain, '|fail 0|cancel|start 0', 'cancelled'],
  'a joint success outranks a cancel': [pair, '|ok 0|ok 1|cancel', 'succeeded'],
  'items that succeeded on different sides outrank a cancel': [
    list,
    'ok 0 2|ok 2|ok 3|cancel',
    'succeeded',
  ],
  'an empty list completes a cancelled run': [
    [...list, module('other')],
    '|ok 0 2, ok 2, cancel|ok 0 0, cancel|ok 0',
    'succeeded',
  ],
  'the result with more progress completes a cancelled run': [
    [...chain, module('other')],
    '|ok 0 2, ok 2, cancel|ok 0, ok 1|',
    'succeeded',
    'further-result-dropped',
  ],
  'a merge reverts fail-fast': [
    list,
    'ok 0 3|fail 2|ok 2, fail 3|start 3',
    'succeeded',
    'stopped-execution-forgotten',
  ],
  'a valid list overrules one that cannot be evaluated': [
    [...list, module('other')],
    '|start 2, ok 0 none|ok 0 2|',
    'succeeded',
    'unevaluable-inputs-kept',
  ],
  'progress on another list overrules a failed item': [
    list,
    '|ok 0, fail 2|ok 0 2, start 2|ok 0',
    'succeeded',
  ],
  'an item failure propagates to an idle side that has a different list': [
    list,
    '|ok 0, fail 2|ok 0 2|',
    'failed',
  ],
  'a false condition overrules a failure': [
    branch,
    '|ok 0, true 1, fail 1|ok 0 2, false 1|ok 0',
    'succeeded',
  ],
  'an ordinary cleanup does not make a failure final': [
    undo(false),
    '|fail 0, ok 1|ok 0|fail 0, start 1',
    'succeeded',
  ],
  'an effectful cleanup makes a failure final': [
    undo(true),
    '|fail 0, start 1|ok 0|start 0',
    'failed',
  ],
};

/** Yields the merged cell for each order and grouping of a history's two or three sides. */
function* mergesOf(
  spec: RunSpec,
  history: string,
  origin = new TestCell(),
): Generator<[TestCell, string]> {
  const [before, ...steps] = history.split('|');
  origin.apply({ type: 'level', level: LEVEL });
  origin.open('a');
  origin.apply({ type: 'submit', requestKey: 'first', spec });
  play(origin, before!);
  const sides = steps.map((own, at) => {
    const cell = copyOf(origin);
    if (at === 0) return play(cell, own);
    goOn(cell, [], { agreed: origin.index, name: cellId(String(at).repeat(32)) });
    cell.apply({ type: 'rival', cell: cellName, to: 'gone' });
    return play(copyOf(cell), own);
  });
  if (sides.length === 2) {
    yield [merge(sides[0]!, sides[1]!), '01'];
    yield [merge(sides[1]!, sides[0]!), '10'];
    return;
  }
  for (const order of ['012', '021', '102', '120', '201', '210']) {
    const [a, b, c] = Array.from(order, (at) => sides[Number(at)]!);
    const both = merge(a!, b!);
    yield [merge(both, c!), order];
    yield [merge(c!, both), order];
  }
}

const specOf = (modules: ModuleSpec[]): RunSpec => ({
  name: 'test',
  params: {},
  env: {},
  bundles: {},
  modules,
});

for (const [title, [modules, history, fate, ...mutants]] of Object.entries(cases))
  testRule(title, mutants, () => {
    for (const [cell, order] of mergesOf(specOf(modules), history))
      assert.equal(finish(cell), fate, order);
  });

const fanOut = (effectful: boolean) => [
  first,
  module('left', [0], { effectful }),
  module('right', [0]),
];

/** The first module has two results here, and the order of merges decides which one is kept. */
const differing: Record<string, [modules: ModuleSpec[], history: string, fates: string[]]> = {
  'lists of two lengths': [list, '|ok 0 2, ok 2|ok 0 2, fail 3|ok 0 3', ['failed', 'succeeded']],
  'half of each list': [list, '|ok 0 2, ok 2|ok 0 2 1, ok 3|', ['succeeded']],
  'half of each list, and a cancel': [list, '|ok 0 2, ok 2|ok 0 2 1, ok 3|cancel', ['cancelled']],
  'two halves that match': [
    fanOut(false),
    '|ok 0, ok 1|ok 0, ok 2|ok 0 2, ok 1, cancel',
    ['cancelled', 'succeeded'],
  ],
  'two halves that do not match': [fanOut(false), '|ok 0, ok 1|ok 0 2, ok 2|cancel', ['cancelled']],
  'two failed halves': [
    fanOut(false),
    '|ok 0, ok 1, fail 2|ok 0 2, ok 2, fail 1|ok 0',
    ['succeeded'],
  ],
};

for (const [title, [modules, history, fates]] of Object.entries(differing))
  test(`a successful run never mixes results from different inputs: ${title}`, () => {
    const seen = new Set<string>();
    for (const [cell, order] of mergesOf(specOf(modules), history)) {
      seen.add(finish(cell));
      const run = runOf(cell);
      if (run.phase !== 'succeeded') continue;
      for (const { index, outcome } of run.modules.slice(1))
        if (!run.expansions.has(index))
          assert.equal(outcome?.values['input'], firstOutputOf(run), order);
    }
    assert.deepEqual([...seen].sort(), fates);
  });

test('a merge with conflicting inputs never reruns an effectful module', () => {
  for (const third of ['ok 0 3', 'ok 0 2, fail 2'])
    for (const [cell, order] of mergesOf(
      specOf(fanOut(true)),
      `|ok 0, ok 1 5|ok 0 2, start 2|${third}`,
    )) {
      assert.equal(finish(cell), 'succeeded', order);
      // A second execution would return a list of one item.
      assert.deepEqual(runOf(cell).modules[1]!.outcome?.values['list'], [0, 0, 0, 0, 0], order);
    }
});

const warningsOf = (cell: TestCell): string[] =>
  runOf(copyOf(cell)).modules.flatMap(({ note }) => warningIn(shownNote(note)) ?? []);
const warningAbout = (effect: string): string =>
  `${effect} may have used another result of first, which differed between the sides of a partition`;
const effect = (name: string, needs: number[]) => module(name, needs, { effectful: true });

/** In each history, an effect has used the result `[0]` of the first module. */
const used: Record<string, [modules: ModuleSpec[], history: string, fate?: string]> = {
  'a finished effect': [fanOut(true), '|ok 0, ok 1|ok 0 2, ok 2'],
  'a running effect': [fanOut(true), '|ok 0, start 1|ok 0 2, start 2'],
  'an indirect dependency': [[...chain, effect('deploy', [1])], '|ok 0, ok 1, start 2|ok 0 2'],
  'a run that is reopened': [fanOut(true), '|ok 0, ok 1, fail 2|ok 0 2, start 2'],
  'a failed effect': [fanOut(true), '|ok 0, fail 1|ok 0 2', 'failed'],
  'a cancelled run': [fanOut(true), '|ok 0, start 1, cancel|ok 0 2', 'cancelled'],
  'an effectful item': [[first, { ...list[1]!, effectful: true }], '|ok 0, start 2|ok 0 2'],
  'three sides': [fanOut(true), '|ok 0, ok 1|ok 0 2, start 2|ok 0 3'],
};

for (const [title, [modules, history, fate = 'succeeded']] of Object.entries(used))
  testRule(
    `a merge keeps the result that an effectful module has used: ${title}`,
    ['used-result-dropped'],
    () => {
      for (const [cell, order] of mergesOf(specOf(modules), history)) {
        assert.equal(finish(cell), fate, order);
        assert.deepEqual([firstOutputOf(runOf(cell)), warningsOf(cell)], ['[0]', []], order);
        for (const { outcome } of fate === 'succeeded' ? runOf(cell).modules : [])
          assert.equal(outcome?.values['input'] ?? '[0]', '[0]', order);
      }
    },
  );

testRule(
  'a merge warns if effectful modules have used results from both sides of a partition',
  ['used-result-unreported'],
  () => {
    const spec = specOf([first, effect('left', [0]), effect('right', [0]), module('other')]);
    for (const third of ['', '|', '|ok 0', '|ok 0 2', '|ok 0 3'])
      for (const [cell, order] of mergesOf(spec, `|ok 0, ok 1|ok 0 2, start 2${third}`)) {
        assert.equal(finish(cell), 'succeeded', order);
        const misled = firstOutputOf(runOf(cell)) === '[0]' ? 'right' : 'left';
        assert.deepEqual(warningsOf(cell), [warningAbout(misled)], `${third} ${order}`);
      }
  },
);

test('a merge keeps the inputs of a running or successful effect, not those of a failed attempt', () => {
  const deploy = module('deploy', [0], { effectful: true, retry: { attempts: 3, backoffMs: 0 } });
  const spec = specOf([first, deploy, module('other', [0])]);
  for (const step of ['start 1', 'ok 1'])
    for (const third of ['', '|', '|ok 0 3'])
      for (const [cell, order] of mergesOf(spec, `|ok 0, ${step}|ok 0 2, fail 1${third}`)) {
        assert.equal(finish(cell), 'succeeded', order);
        assert.equal(firstOutputOf(runOf(cell)), '[0]', `${step}${third} ${order}`);
        if (third === '') assert.deepEqual(warningsOf(cell), [warningAbout('deploy')], order);
      }
  // The failed attempt precedes the partition, and one side has rebuilt its input since.
  for (const [cell, order] of mergesOf(spec, 'ok 0 2, fail 1|lose 0, ok 0, start 1|'))
    assert.equal(firstOutputOf(runOf(cell)), '[0]', order);
});

test('a merge warns if the two sides of a partition finished a run with different results', () => {
  const spec = specOf([first, effect('deploy', [0])]);
  for (const length of [1, 2])
    for (const [cell, order] of mergesOf(spec, `|ok 0, ok 1|ok 0 ${length}, ok 1`))
      assert.deepEqual(warningsOf(cell), length === 1 ? [] : [warningAbout('deploy')], order);
});

testRule(
  "a merge does not stop a running effectful module in favour of the other side's result",
  ['effect-stopped-for-result'],
  () => {
    const spec = specOf([first, effect('deploy', [0]), effect('migrate', [])]);
    const [cell] = mergesOf(spec, '|ok 0 2, start 2|ok 0, ok 1').next().value as [TestCell];
    assert.equal(runOf(cell).modules[2]!.phase, 'claimed');
    assert.deepEqual(warningsOf(cell), [warningAbout('deploy')]);
  },
);

const release = specOf([first, module('deploy', [0], { effectful: true })]);

/** Returns the phases of all runs, in the order of their request keys. */
function phasesOf({ state }: TestCell): string {
  const runs = [...state.runs.values()].sort((a, b) => (a.requestKey < b.requestKey ? -1 : 1));
  return runs.map(({ phase }) => phase).join();
}

const reruns: Record<string, [history: string, phases: string, ...catches: ReducerMutant[]]> = {
  'a rerun keeps its original from continuing': [
    '|fail 0, rerun|start 0|ok 0',
    'failed,queued',
    'rerun-original-reopened',
  ],
  'a resumed run keeps its original from continuing': ['|fail 0, resume|ok 0|', 'failed,queued'],
  'a removed rerun still keeps its original from continuing': [
    '|fail 0, rerun, ok 0, ok 1, remove|ok 0|',
    'failed',
  ],
  'both runs are paused if the original has started an effect': [
    '|fail 0, rerun|ok 0, start 1|',
    'paused,paused',
    'rerun-interrupts-effect',
  ],
  'the rerun of a cancelled run is paused if the effect has run': [
    '|cancel, rerun|ok 0, ok 1|',
    'succeeded,paused',
    'cancelled-rerun-not-recorded',
  ],
  'the rerun of a cancelled run continues if no effect has started': [
    '|cancel, rerun|ok 0|',
    'cancelled,queued',
  ],
  'the rerun of a rerun is paused if the original has succeeded': [
    '|fail 0, rerun, fail 0, rerun|ok 0, ok 1|',
    'succeeded,failed,paused',
  ],
  'a rerun is not paused for an effectful module that had already failed on its own side': [
    'ok 0, start 1|fail 1, rerun||',
    'failed,queued',
  ],
};

for (const [title, [history, phases, ...mutants]] of Object.entries(reruns))
  testRule(title, mutants, () => {
    for (const [cell, order] of mergesOf(release, history))
      assert.equal(phasesOf(cell), phases, order);
  });

test('when a merge pauses a run, its running effectful module finishes and the run can be resumed', () => {
  const spec = specOf([...release.modules, module('announce', [1])]);
  const [cell] = mergesOf(spec, '|ok 0, start 1|fail 0, rerun|').next().value as [TestCell];
  const { number: run, modules } = runOf(cell);
  cell.result(run, 1, modules[1]!.fence, succeeded());
  assert.deepEqual([modules[1]!.phase, phasesOf(cell)], ['succeeded', 'paused,paused']);
  const stale = copyOf(cell);
  goOn(stale, [], { agreed: cell.index });
  cell.apply({ type: 'runPause', run, on: false, reason: '', write: 'w' });
  assert.equal(phasesOf(merge(cell, stale)), 'running,paused');
});

test('a later merge does not pause a rerun that the user has resumed', () => {
  const [cell] = mergesOf(release, '|fail 0, rerun|ok 0, ok 1|').next().value as [TestCell];
  const stale = copyOf(cell);
  goOn(stale, [], { agreed: cell.index });
  assert.equal(phasesOf(cell), 'succeeded,paused');
  cell.apply({ type: 'runPause', run: newestOf(cell).number, on: false, reason: '', write: 'w' });
  assert.equal(phasesOf(merge(cell, stale)), 'succeeded,queued');
});

for (const [title, history, pick, position] of [
  ['an original run', '|ok 0, start 1|fail 0, ok 2, rerun', runOf, 1],
  ['a rerun', '|fail 0, ok 2, rerun, start 0|ok 0, ok 1', newestOf, 0],
] as const)
  testRule(
    `if a merge pauses ${title}, it does not roll back until it is resumed`,
    ['paused-rerun-cleans-up'],
    () => {
      const spec = specOf([...release.modules, module('rollback', [0, 1], when(2))]);
      const [cell] = mergesOf(spec, history).next().value as [TestCell];
      const { number: run, modules } = pick(cell);
      assert.equal(pick(cell).phase, 'paused');
      cell.apply({ type: 'runPause', run, on: true, reason: '', write: 'again' });
      cell.result(run, position, modules[position]!.fence, failed());
      failRun(cell.state, pick(cell), 'OUTPUT_LOST: a node was lost', []);
      assert.equal(pick(copyOf(cell)).phase, 'paused');
      cell.apply({ type: 'runPause', run, on: false, reason: '', write: 'w' });
      assert.deepEqual([pick(cell).phase, modules[2]!.phase], ['running', 'ready']);
    },
  );

test('a run that the other side may have removed does not roll back while it is paused', () => {
  const spec = specOf([first, module('other'), module('rollback', [0], when(2))]);
  const [cell] = mergesOf(spec, 'start 1, fail 0||').next().value as [TestCell];
  pauseStale(cell.state, runOf(cell), []);
  failRun(cell.state, runOf(cell), 'OUTPUT_LOST: a node was lost', []);
  assert.equal(phasesOf(copyOf(cell)), 'paused');
});

test('a merge pauses a run and its rerun even if their request keys were used before', () => {
  const history = '|ok 0, start 1|fail 0, rerun';
  const [earlier] = mergesOf(release, history).next().value as [TestCell];
  for (const run of earlier.state.runs.keys())
    earlier.apply({ type: 'runPause', run, on: false, reason: '', write: `w${run}` });
  // This cell keeps only the tombstones of those pauses. Its longer log gives the runs new IDs.
  const origin = new TestCell();
  origin.apply({ type: 'level', level: LEVEL });
  Object.assign(origin.state.tables.runPauses, earlier.state.tables.runPauses);
  for (const [cell, order] of mergesOf(release, history, origin))
    assert.equal(phasesOf(cell), 'paused,paused', order);
});

testRule(
  'when a merge reopens a run, its reused artifacts must be verified again',
  ['reopened-files-trusted'],
  () => {
    const made = module('made', [], {
      files: { inputs: [], outputs: [{ name: 'out', pattern: 'out' }] },
    });
    const history = 'ok 3, fail 0, fail 1, rerun|ok 0, fail 1|fail 0, ok 1|fail 0, fail 1';
    for (const [cell, order] of mergesOf(specOf([...fanIn, made]), history))
      assert.deepEqual([...newestOf(copyOf(cell)).unconfirmed], [3], order);
  },
);

const grouped: RunSpec = {
  ...release,
  concurrency: { group: 'production', cancelInProgress: false, queue: 'max' },
};

test('when a merge reopens a run, it is queued ahead of a newer, unstarted run in its concurrency group', () => {
  for (const [cell, order] of mergesOf(grouped, '|fail 0, submit|ok 0|'))
    for (const one of [cell, copyOf(cell)])
      assert.deepEqual(
        Array.from(runOf(one).group!.runs, (run) => run.requestKey),
        ['first', 'first+'],
        order,
      );
});

test('a merge cancels a reopened run if a newer run in its concurrency group has made progress', () => {
  for (const [cell, order] of mergesOf(grouped, '|fail 0, submit, ok 0|ok 0|'))
    assert.equal(phasesOf(cell), 'cancelled,running', order);
});
