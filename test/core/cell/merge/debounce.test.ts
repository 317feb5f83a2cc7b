/** Two sides of a partition accept jobs with one `debounce` key, in every order. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { jobSpec } from '../../../../sim/workload/job-spec.ts';
import { senderOf, termsChunk } from '../../../../src/core/cell/merge/chunks.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { isWanted, runsOfKey } from '../../../../src/core/cell/state/requests/duplicates.ts';
import type { CellId, LogIndex, Term } from '../../../../src/core/lib/ids.ts';
import { TestCell } from '../support/cells.ts';
import { chunksOf, copyOf, goOn, importChunks, isWhole } from '../support/halves.ts';

const spec = jobSpec({ delay: '1h', debounce: 'page' });

/** Each step names a job and the side that accepts it, such as `a0`. */
function sidesAfter(steps: readonly string[]): [TestCell, TestCell] {
  const first = new TestCell();
  first.apply({ type: 'level', level: LEVEL });
  first.apply({ type: 'submit', requestKey: 'shared', spec });
  const sides: [TestCell, TestCell] = [first, copyOf(first)];
  goOn(sides[1], ['a'], { agreed: first.index });
  for (const [job, side] of steps) {
    for (const cell of sides) cell.now += 1000;
    sides[Number(side)]!.apply({ type: 'submit', requestKey: job!, spec });
  }
  return sides;
}

function merged({ state: from }: TestCell, target: TestCell): TestCell {
  const to = copyOf(target);
  const [index, term] = [1 as LogIndex, 1 as Term];
  const starts = [{ index, term, soleVoter: '' as const }];
  to.state.lineage.terms.splice(0, Infinity, {
    cell: to.state.cellId as CellId,
    starts,
    upTo: index,
  });
  const terms = termsChunk(senderOf(from, from.now), from, term);
  importChunks(to, from.cellId as CellId, [...chunksOf(from), terms]);
  isWhole(to);
  return to;
}

function jobsToRun({ state }: TestCell): string[] {
  return [...state.runs.values()]
    .filter((run) => isWanted(run) && !state.held.has(run.number))
    .map(({ requestKey }) => requestKey)
    .sort();
}

/** Yields every history of up to three jobs, which are first accepted in alphabetical order. */
function* histories(steps: readonly string[]): Generator<readonly string[]> {
  yield steps;
  const jobCount = new Set(steps.map(([job]) => job)).size;
  for (const job of 'abc'.slice(0, jobCount + 1))
    for (const step of [`${job}0`, `${job}1`])
      if (!steps.includes(step)) yield* histories([...steps, step]);
}

test('a merge leaves the job that was first accepted last, whatever was resent', () => {
  for (const steps of histories(['a0'])) {
    const newest = steps.toSorted().at(-1)![0];
    const [first, second] = sidesAfter(steps);
    const once = merged(first, second);
    for (const cell of [once, merged(first, once), merged(second, first)])
      assert.deepEqual(jobsToRun(cell), [newest], steps.join());
  }
});

test('a merge keeps the newer job if the replaced runs have been removed', () => {
  const sides = sidesAfter(['a0', 'b0', 'b1', 'a1']);
  for (const cell of sides)
    for (const run of [...cell.state.runs.values()].filter((one) => !isWanted(one)))
      cell.apply({ type: 'remove', run: run.number });
  assert.deepEqual(jobsToRun(merged(...sides)), ['a', 'b']);
});

test('a merge does not reopen a job that a user has cancelled', () => {
  const [first, second] = sidesAfter(['a0', 'b0', 'b1', 'a1']);
  first.apply({ type: 'cancel', run: runsOfKey(first.state, 'b')[0]!.number, reason: '' });
  assert.deepEqual(jobsToRun(merged(first, second)), ['a']);
});

test('a merge does not reopen a job whose replacement has been removed', () => {
  const [first, second] = sidesAfter(['a0', 'b0']);
  const run = runsOfKey(first.state, 'b')[0]!.number;
  first.apply({ type: 'cancel', run, reason: '' });
  first.apply({ type: 'remove', run });
  assert.ok(!jobsToRun(merged(first, second)).includes('a'));
});
