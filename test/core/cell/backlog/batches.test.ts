/** A batch does what its jobs would have done one by one, and numbers survive what the log does. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { firesOf, submitsOf, type Batch } from '../../../../src/core/cell/batches/commands.ts';
import {
  entryOfNumber,
  firstNumberAt,
  lastNumber,
  lastNumberAt,
  raiseShift,
  SHIFT_MARKS_MAX,
} from '../../../../src/core/cell/state/lineage/run-numbers.ts';
import { skip } from '../../../../src/core/cell/cell.ts';
import { findRunOrJob } from '../../../../src/core/cell/job-views/view.ts';
import { auditEntries } from '../../../../src/core/cell/state/audit.ts';
import { originsOf, publicIdOf } from '../../../../src/core/cell/state/lineage/lineage.ts';
import { cellId } from '../../../../src/core/lib/ids.ts';
import { progressOf } from '../../../../src/features/triggers/core/occasions/progress.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { isWhole } from '../support/halves.ts';
import type { Command, Reply } from '../../../../src/core/cell/spec/types.ts';
import type { JobSettings } from '../../../../src/records/automation/job-settings.ts';

type Accepted = Extract<Reply, { type: 'run' }>;

const by = { name: 'shop', address: '10.0.0.7', node: 'a' };
const settings = fc.record(
  {
    input: fc.constantFrom('1', '"é"', '\ud800'),
    delayMs: fc.constantFrom(0, 1000, 1000, 2 ** 52),
    dueAt: fc.constant(1_900_000_000_000),
    debounce: fc.constantFrom('a', 'b'),
    unique: fc.constantFrom('a', 'b', '\ud800'),
    limits: fc.constantFrom([{ key: 'user', max: 1 }], [{ key: '\0own', max: 1 }]),
  },
  { requiredKeys: [] },
);
const sketches = fc.array(
  fc.record({ key: fc.nat(30).map(String), job: settings, storeFrom: fc.constantFrom(0, 0, 99) }),
  { minLength: 1, maxLength: 40 },
);

interface Sketch {
  readonly key: string;
  readonly job?: JobSettings;
  readonly storeFrom?: number;
}

function commandsIn(batch: Batch): Command[] {
  return batch.type === 'fireJobs' ? firesOf(batch) : submitsOf(batch);
}

function repliesTo(cell: BacklogCell, batch: Batch): Accepted[] {
  return (cell.apply(batch) as Extract<Reply, { type: 'jobs' }>).replies as Accepted[];
}

function fireJobs(cell: BacklogCell, jobs: Sketch[]): Batch {
  const { id: row, versions } = cell.state.tables.triggers.rows.get('mail')![0]!;
  const times = { now: cell.now, wall: cell.now, agreedWall: cell.now };
  const items = jobs.map(({ key, job = {}, storeFrom = 0 }) => ({ occasion: key, job, storeFrom }));
  return {
    type: 'fireJobs',
    ...times,
    name: 'mail',
    row,
    version: versions[0].id,
    jobs: items,
    by,
  };
}

function submitJobs(cell: BacklogCell, jobs: Sketch[]): Batch {
  const items = jobs.map(({ key, job = {} }) => ({ requestKey: key, job }));
  const times = { now: cell.now, agreedWall: cell.now };
  return { type: 'submitJobs', ...times, spec: taskRun('resize'), jobs: items, by };
}

function shown({ state }: BacklogCell, replies: Accepted[]) {
  const { id } = state.tables.triggers.rows.get('mail')![0]!;
  const runs = replies.map(({ runId }) => runId && findRunOrJob(state, runId));
  return {
    replies,
    runs: runs.map((run) => run && [run.spec, run.phase, run.reason, run.startedBy]),
    stored: Array.from(state.backlog.jobs.from(), ({ number }) => number),
    history: progressOf(state, id).history,
    audit: auditEntries(state.audit),
  };
}

for (const batchOf of [fireJobs, submitJobs])
  test(`${batchOf.name} gives each job the ID, run and refusal that it would get alone`, () =>
    fc.assert(
      fc.property(sketches, (jobs) => {
        const [together, alone] = [new BacklogCell(), new BacklogCell()];
        const batch = batchOf(together, jobs);
        const replies = repliesTo(together, batch);
        const expected = commandsIn(batch).map((command) => alone.apply(command) as Accepted);
        assert.deepEqual(shown(together, replies), shown(alone, expected));
        isWhole(together);

        const again = repliesTo(together, batch);
        for (const [at, { type, runId }] of replies.entries())
          if (type === 'run')
            assert.deepEqual([again[at]!.runId, again[at]!.duplicate], [runId, true]);
      }),
      { numRuns: 40 },
    ));

const keys = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => ({ key: prefix + at }));

test('a run after a batch has a new number, also after a restart', () => {
  const cell = new BacklogCell();
  const replies = repliesTo(cell, fireJobs(cell, keys('a', 5)));
  assert.equal(cell.restarted().start().run, replies.at(-1)!.run + 1);
});

test('a log that has lost a batch gives later runs the numbers that they had', () => {
  const [whole, damaged] = [new BacklogCell(), new BacklogCell()];
  whole.apply(fireJobs(whole, keys('a', 5)));
  skip(damaged.state, ++damaged.index);
  const later = { ...commandsIn(fireJobs(whole, keys('b', 1)))[0]!, shift: 4 };
  assert.deepEqual(damaged.apply(later), whole.apply(later));
});

test('an absurd shift is ignored', () => {
  const cell = new BacklogCell();
  const replies = repliesTo(cell, { ...submitJobs(cell, keys('a', 2)), shift: 2 ** 52 });
  assert.deepEqual([replies[0]!.run, replies[1]!.run], [cell.index, cell.index + 1]);
  isWhole(cell);
});

test('a takeover renames the jobs of an uncommitted batch, and no others', () => {
  const cell = new BacklogCell();
  const committed = repliesTo(cell, fireJobs(cell, keys('a', 5)));
  const agreed = cell.index;
  const uncertain = repliesTo(cell, fireJobs(cell, keys('b', 5)));
  const name = cellId('e'.repeat(32));
  const successor = cell.split(name, { agreed }).restarted();
  const { state } = successor;
  for (const { run, runId } of committed) assert.equal(publicIdOf(state, run), runId);
  for (const { run } of uncertain)
    assert.deepEqual(
      originsOf(state, run).map((origin) => origin.cell),
      [name, cell.state.cellId],
    );
  assert.ok(successor.start().runId.endsWith(name));
});

test('conversions are exact for recent batches, and err to the safe side for older ones', () => {
  const { state } = new BacklogCell();
  const entries = Array.from({ length: 3 * SHIFT_MARKS_MAX }, (_, at) => {
    skip(state, state.appliedIndex + 1);
    const first = lastNumber(state);
    raiseShift(state, first - state.appliedIndex + (at % 3) * 7);
    return { index: state.appliedIndex, first, last: lastNumber(state) };
  });
  const { shifts } = state.lineage;
  assert.ok(shifts.length <= SHIFT_MARKS_MAX);
  for (const { index, first, last } of entries) {
    const isRecent = index > state.appliedIndex - SHIFT_MARKS_MAX / 2;
    const error = last - lastNumberAt(shifts, index);
    assert.ok(isRecent ? error === 0 : error >= 0);
    assert.ok(firstNumberAt(state, index) >= first);
    for (const number of [first, last]) {
      const distance = index - entryOfNumber(state, number);
      assert.ok(distance >= 0 && (!isRecent || distance <= 2));
    }
  }
});
