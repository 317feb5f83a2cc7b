/** A job that starts another with its own `unique` value. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { BacklogCell } from '../support/backlog-cell.ts';
import { successor } from '../support/halves.ts';

for (const [form, storeFrom] of Object.entries({ run: 100, 'stored job': 0 }))
  test(`a successor that is a ${form} takes over the value from all its predecessors`, () => {
    const cell = new BacklogCell();
    const session = cell.open('b', { capabilities: { slots: 3 } });
    const start = (parent?: string) =>
      cell.start({ unique: 'u', storeFrom, ...(parent && { parent }) });
    let job = start();
    for (let round = 0; round < 3; round++) {
      cell.promote(job.run);
      assert.notEqual(cell.claim(job.run, 0, session), 0);
      const next = start(job.runId);
      assert.equal(next.duplicate, false);
      assert.equal(start(job.runId).runId, next.runId, 'a second call must not fork the chain');
      assert.equal(start().runId, next.runId);
      job = next;
    }
  });

test('a task with another value gets the unfinished job', () => {
  const cell = new BacklogCell();
  const first = cell.start({ unique: 'u', storeFrom: 100 });
  cell.claim(first.run, 0, cell.session);
  const parent = cell.start({ unique: 'other', storeFrom: 100 }).runId;
  assert.equal(cell.start({ unique: 'u', parent }).runId, first.runId);
});

test('the chains of both sides of a partition become one after the merge', () => {
  const cell = new BacklogCell();
  const other = cell.split(successor);
  const [own, theirs] = [cell, other].map((side) => side.start({ unique: 'u', storeFrom: 100 }));
  cell.claim(own!.run, 0, cell.session);
  other.claim(theirs!.run, 0, other.open('b'));
  cell.mergeFrom(other);
  const next = [own!, theirs!].map(({ runId }) => cell.start({ unique: 'u', parent: runId }));
  assert.equal(next.filter(({ duplicate }) => !duplicate).length, 1);
});
