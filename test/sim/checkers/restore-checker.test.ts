import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Applied } from '../../../sim/checkers/checker.ts';
import { RestoreChecker, type StoredLog } from '../../../sim/checkers/merge/restores.ts';
import { runIdOf } from '../../../src/core/cell/spec/run-id.ts';
import { addTombstones } from '../../../src/core/cell/state/lineage/tombstones.ts';
import {
  createCell,
  withoutParts,
  type CellState,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import { createRow, deleteRows } from '../../../src/core/cell/tables/table.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { CELL, FakeNode, Reports } from './fakes.ts';

const UNSTARTED: Partial<RunRecord> = { reason: '', modules: [], earlierRuns: [] };

/** Returns a state with the run of request `key` under this number, or without runs. */
function stateWith(number?: number, phase = 'succeeded'): CellState {
  const state = Object.assign(createCell(withoutParts), { cellId: CELL });
  if (number !== undefined)
    state.runs.set(number, { number, requestKey: 'key', phase, ...UNSTARTED } as RunRecord);
  return state;
}

function withRow(table: 'triggers' | 'secrets' | 'tokens', isRemoved = false): CellState {
  const state = stateWith();
  createRow(state.tables[table], 'name', 'write', '', 0);
  if (isRemoved) deleteRows(state.tables[table], 'name');
  return state;
}

const marked = (state: CellState): StoredLog => ({ whole: state, marked: state });
const unmarked = (state: CellState): StoredLog => ({ whole: state, marked: stateWith() });

class Story {
  readonly #reports = new Reports();
  readonly checker: RestoreChecker;

  /** @param isPromised Whether a client was given run 5 for the request `key`. */
  constructor(isPromised = false) {
    const promised = new Map(isPromised ? [['key', runIdOf(CELL, 5)]] : []);
    this.checker = new RestoreChecker(this.#reports.report, promised);
  }

  /** Restores a disk that had `replaced`, while another disk has `survivor`. */
  restore(survivor: StoredLog, replaced = survivor.whole): this {
    this.checker.restored([survivor], false, [marked(replaced)]);
    return this;
  }

  /** Returns the invariants that the final state violates, and the exemptions that it uses. */
  endsWith(state: CellState): string[] {
    this.checker.finish(state);
    const { all, excused } = this.#reports;
    return [...new Set([...all.map((line) => line.split(':')[0]!), ...excused])];
  }
}

test('S221: a run that some disk still had must be there at the end, with its success', () => {
  // No client is promised the run of a trigger.
  const story = (): Story => new Story().restore(marked(stateWith(5)));
  assert.deepEqual(story().endsWith(stateWith(5)), []);
  assert.deepEqual(story().endsWith(stateWith()), ['S221']);
  assert.deepEqual(story().endsWith(stateWith(5, 'failed')), ['S221']);
  const removed = stateWith();
  const removal = { cause: 'deleted', isConclusive: true, endsDuplicates: false } as const;
  const origins = [{ cell: CELL, number: 5 }];
  addTombstones(removed, [{ ...removal, requestKey: 'key', origins, at: 0 }]);
  assert.deepEqual(story().endsWith(removed), []);
});

test("S221: a user's cancel that some disk still had gives way only to a success", () => {
  const cancelled = stateWith(5, 'cancelled');
  const endOf = (phase: string): string[] =>
    new Story().restore(marked(cancelled)).endsWith(stateWith(5, phase));
  assert.deepEqual(endOf('running'), [], 'a cancel as a duplicate may be taken back');
  const value = encodeValue('runCancels', { reason: '', runId: runIdOf(CELL, 5), stage: 0 });
  createRow(cancelled.tables.runCancels, 'key', 'write', value, 0);
  assert.deepEqual(['cancelled', 'succeeded'].flatMap(endOf), []);
  assert.deepEqual(['running', 'failed'].map(endOf), [['S221'], ['S221']]);
});

test('S221: a restore excuses only what it took from its own disk', () => {
  const [run, none] = [stateWith(5, 'running'), stateWith()];
  const endOf = (survivor: StoredLog, replaced: CellState): string[] =>
    new Story(true).restore(survivor, replaced).endsWith(none);
  assert.deepEqual(endOf(marked(none), run), ['S221/last-copy', 'S222/last-copy']);
  assert.deepEqual(endOf(unmarked(run), run), ['S221/unmarked-commit', 'S222/unmarked-commit']);
  assert.deepEqual(endOf(marked(none), none), ['S221', 'S222']);
});

test("S221: a joining node's copy excuses a run only if it was the last, and is discarded", () => {
  const [run, none] = [stateWith(5), stateWith()];
  const node = new FakeNode('a');
  const joining = { ...marked(run), joiningNode: node.id };
  const endOf = (logs: StoredLog[], replaced: CellState, dropper?: FakeNode): string[] => {
    const story = new Story();
    story.checker.restored(logs, false, [marked(replaced)]);
    if (dropper !== undefined) story.checker.dropping(dropper);
    return story.endsWith(none);
  };
  assert.deepEqual(endOf([joining], run, node), ['S221/joining-copy']);
  assert.deepEqual(endOf([joining], run), ['S221']);
  assert.deepEqual(endOf([joining], run, new FakeNode('b')), ['S221']);
  assert.deepEqual(endOf([joining, marked(run)], run, node), ['S221']);
  assert.deepEqual(endOf([joining], none, node), ['S221']);
});

test('S221: one restore does not excuse a run at a later one', () => {
  const [run, none] = [stateWith(5, 'running'), stateWith()];
  for (const first of [marked(none), unmarked(run)]) {
    const story = new Story(true).restore(first, run).restore(marked(run));
    assert.deepEqual(story.endsWith(none), ['S221', 'S222']);
  }
  const lostInBetween = new Story().restore(marked(run)).restore(marked(none));
  assert.deepEqual(lostInBetween.endsWith(none), ['S221']);
});

test('S222: a run from before the restore must keep its ID', () => {
  assert.deepEqual(new Story(true).restore(marked(stateWith(5))).endsWith(stateWith(6)), ['S222']);
});

test('S222: another run may keep a reused ID only if the branches cannot be ordered', () => {
  const reused = stateWith(6);
  reused.runs.set(5, { ...reused.runs.get(6)!, number: 5, requestKey: 'other' });
  const endOf = (second: object, last = reused, index = 4): string[] => {
    const story = new Story(true).restore(marked(stateWith(5)));
    for (const change of [{}, second]) {
      const node = Object.assign(new FakeNode('a'), { state: stateWith() });
      const starts = [{ index, term: 2, soleVoter: '' as const, ...change }];
      node.state.lineage.terms.push({ cell: CELL, starts, upTo: 5 });
      const events = [{ type: 'runSubmitted', runId: runIdOf(CELL, 5) }];
      story.checker.applied({
        node,
        cell: CELL,
        entry: { index: 5 },
        events,
      } as unknown as Applied);
    }
    return story.endsWith(last);
  };
  assert.deepEqual(endOf({ term: 3 }), ['S222/unordered-fork']);
  assert.deepEqual(endOf({ term: 3 }, stateWith(6)), ['S222']);
  assert.deepEqual(endOf({ term: 3 }, reused, 6), ['S222'], 'the run is from before the fork');
  for (const ordered of [{}, { term: 3, index: 5 }, { term: 3, soleVoter: 'a' }])
    assert.deepEqual(endOf(ordered), ['S222']);
});

test('S225: a row that some disk still had is not lost, and a removed one does not return', () => {
  for (const table of ['triggers', 'secrets', 'tokens'] as const) {
    const [present, removed] = [withRow(table), withRow(table, true)];
    const endOf = (survivor: CellState, last: CellState): string[] =>
      new Story().restore(marked(survivor)).endsWith(last);
    assert.deepEqual(endOf(present, present), []);
    assert.deepEqual(endOf(present, removed), []);
    assert.deepEqual(endOf(present, stateWith()), ['S225']);
    assert.deepEqual(endOf(removed, removed), []);
    assert.deepEqual(endOf(removed, present), ['S225']);
  }
});

test('S225: a row that was written after the restore outlasts the log that had it', () => {
  const story = new Story().restore(marked(stateWith()));
  const node = new FakeNode('a');
  createRow(node.state.tables.tokens, 'name', 'write', '', 0);
  story.checker.dropping(node);
  assert.deepEqual(story.endsWith(stateWith()), ['S225']);
});

test('other invariants are excused only once a restore has broken one of Raft', () => {
  const checker = new RestoreChecker(new Reports().report, new Map());
  assert.equal(checker.excuses('S3'), false);
  checker.restored([], false, []);
  assert.deepEqual(
    ['S44', 'S3', 'S44', 'S221', 'crash', 'S20', 'L13', 'L22'].map((invariant) =>
      checker.excuses(invariant),
    ),
    [false, true, true, false, false, false, false, false],
  );
});
