/** Stored jobs through partitions and merges. Each case is merged in both directions. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { findRunOrJob } from '../../../../src/core/cell/job-views/view.ts';
import { dropJob } from '../../../../src/core/cell/rules/backlog/drop.ts';
import { isWanted } from '../../../../src/core/cell/state/requests/duplicates.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import { cellId } from '../../../../src/core/lib/ids.ts';
import { senderOf } from '../../../../src/core/cell/merge/chunks.ts';
import { jobChunk, remainingChunks } from '../../../../src/core/cell/merge/stored-jobs.ts';
import { stateHash } from '../../../../src/core/cell/snapshot/snapshot.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { isWhole, successor } from '../support/halves.ts';

const third = cellId('0123456789abcdef0123456789abcdef');

type Merge = (a: BacklogCell, b: BacklogCell) => BacklogCell;

function inBothDirections(name: string, check: (merge: Merge) => void): void {
  for (const isReversed of [false, true])
    test(`${name}${isReversed ? ', merged the other way' : ''}`, () =>
      check((a, b) => {
        const [target, source] = isReversed ? [b, a] : [a, b];
        target.mergeFrom(source);
        isWhole(target);
        return target;
      }));
}

const phaseOf = ({ state }: BacklogCell, { runId }: { runId: string }): string =>
  findRunOrJob(state, runId)?.phase ?? 'gone';

/** Removes every trace of the finished runs, as enough later jobs would. */
function forgetFinished(cell: BacklogCell): void {
  cell.apply({ type: 'retire', runs: [...cell.state.finished.keys()] });
  cell.state.tables.removedRuns.rows.clear();
  cell.state.requests.clear();
}

inBothDirections('shared and new jobs are kept once, under their IDs and keys', (merge) => {
  const a = new BacklogCell();
  const shared = a.start({ key: 'shared' });
  const b = a.split(successor);
  const [ofA, ofB] = [a.start({ key: 'a' }), b.start({ key: 'b', input: '2' })];
  const merged = merge(a, b);
  assert.equal(merged.state.backlog.size, 3);
  for (const [key, job] of Object.entries({ shared, a: ofA, b: ofB }))
    assert.equal(merged.start({ key }).runId, job.runId);
  merged.promote(...Array.from(merged.state.backlog.jobs.from(), ({ number }) => number));
  assert.equal(findRunOrJob(merged.state, ofB.runId)!.spec.params['input'], '2');
  isWhole(merged);
});

inBothDirections('a record loses to its own run', (merge) => {
  const a = new BacklogCell();
  const job = a.start();
  const b = a.split(successor);
  a.finish(job.run);
  const merged = merge(a, b);
  assert.deepEqual([phaseOf(merged, job), merged.state.backlog.size], ['succeeded', 0]);
});

inBothDirections('a job that has run and left no trace does not come back', (merge) => {
  const a = new BacklogCell();
  const [stored, promoted, waiting] = [a.start(), a.start(), a.start()];
  const b = a.split(successor, { yields: true });
  for (const { run } of [stored, promoted]) a.finish(run);
  forgetFinished(a);
  b.promote(promoted.run);
  const merged = merge(a, b);
  assert.deepEqual([phaseOf(merged, stored), phaseOf(merged, waiting)], ['gone', 'queued']);
  assert.match(phaseOf(merged, promoted), /gone|cancelled/);
});

inBothDirections('a third side learns what a cell that has merged had dropped', (merge) => {
  const a = new BacklogCell();
  const b = a.split(successor);
  const job = b.start();
  const c = b.split(third);
  dropJob(b.state, b.state.backlog.get(job.run)!, 'cancelled', []);
  a.mergeFrom(b);
  assert.equal(phaseOf(merge(a, c), job), 'gone');
});

inBothDirections('a key that both sides have stored runs once, and both IDs resolve', (merge) => {
  const a = new BacklogCell();
  const b = a.split(successor);
  const jobs = [a.start({ key: 'k' }), b.start({ key: 'k' })];
  const merged = merge(a, b);
  merged.promote(merged.state.backlog.jobs.first!.number);
  const runs = jobs.map(({ runId }) => findRunOrJob(merged.state, runId)!);
  assert.equal(merged.state.backlog.size, 0);
  assert.equal(runs.filter((run) => isWanted(run) && !merged.state.held.has(run.number)).length, 1);
});

inBothDirections('a stored duplicate of a job that has succeeded is cancelled', (merge) => {
  const a = new BacklogCell();
  const b = a.split(successor);
  const [done, again] = [a.start({ key: 'k' }), b.start({ key: 'k' })];
  a.finish(done.run);
  const merged = merge(a, b);
  assert.deepEqual([phaseOf(merged, done), phaseOf(merged, again)], ['succeeded', 'cancelled']);
});

for (const storeFrom of [0, 100])
  inBothDirections(`a newer stored job replaces a ${storeFrom ? 'run' : 'record'}`, (merge) => {
    const a = new BacklogCell();
    const b = a.split(successor);
    const older = a.start({ delayMs: 3_600_000, debounce: 'd', storeFrom });
    a.now = b.now += 5000;
    const newer = b.start({ delayMs: 3_600_000, debounce: 'd' });
    const merged = merge(a, b);
    assert.deepEqual([phaseOf(merged, older), phaseOf(merged, newer)], ['cancelled', 'running']);
  });

inBothDirections('a job whose entry may not have been committed keeps both IDs', (merge) => {
  const a = new BacklogCell();
  const job = a.start();
  const b = a.split(successor, { agreed: job.run - 1 });
  const renamed = findRunOrJob(b.state, job.runId)!;
  assert.notEqual(renamed.runId, job.runId);
  const merged = merge(a, b);
  assert.equal(merged.state.backlog.size, 1);
  assert.deepEqual([phaseOf(merged, job), phaseOf(merged, renamed)], ['queued', 'queued']);
});

test('a merge drops more jobs than fit in one entry, and importing twice changes nothing', () => {
  const a = new BacklogCell();
  for (let count = 0; count < 2500; count++) a.start();
  const b = a.split(successor);
  for (const job of Array.from(b.state.backlog.jobs.from()).slice(10))
    dropJob(b.state, job, 'cancelled', []);
  b.start();
  a.mergeFrom(b);
  a.mergeFrom(b);
  assert.equal(a.state.backlog.size, 11);
});

inBothDirections('a job that succeeded on one side outlasts its cancel on the other', (merge) => {
  const a = new BacklogCell();
  const [done, promoted] = [a.start(), a.start()];
  const b = a.split(successor);
  a.finish(done.run);
  a.promote(promoted.run);
  b.cancelWaiting();
  const merged = merge(a, b);
  assert.deepEqual([phaseOf(merged, done), phaseOf(merged, promoted)], ['succeeded', 'cancelled']);
});

inBothDirections('a renamed record gives its ID to the run on the other side', (merge) => {
  const a = new BacklogCell();
  const job = a.start();
  const b = a.split(successor, { agreed: job.run - 1 });
  const renamed = findRunOrJob(b.state, job.runId)!;
  a.finish(job.run);
  const merged = merge(a, b);
  assert.deepEqual([phaseOf(merged, job), phaseOf(merged, renamed)], ['succeeded', 'succeeded']);
});

for (const ownerForm of ['record', 'run'])
  for (const renamedForm of ['record', 'run'])
    inBothDirections(
      `a ${ownerForm} keeps an ID that another ${renamedForm} has as an alias`,
      (merge) => {
        const a = new BacklogCell();
        const uncommitted = a.restarted();
        const [owner, other] = [a.start({ key: 'owner' }), uncommitted.start({ key: 'other' })];
        assert.equal(owner.runId, other.runId);
        const b = uncommitted.split(successor, { agreed: other.run - 1 });
        const renamed = findRunOrJob(b.state, other.runId)!;
        const { requestKey } = findRunOrJob(a.state, owner.runId)!;
        if (ownerForm === 'run') a.promote(owner.run);
        if (renamedForm === 'run') b.promote(other.run);
        const merged = merge(a, b);
        const keys = (): unknown[] =>
          [owner, renamed].map(({ runId }) => findRunOrJob(merged.state, runId)?.requestKey);
        assert.deepEqual(keys(), [requestKey, renamed.requestKey]);
        merged.promote(
          ...Array.from(merged.state.backlog.jobs.from(), ({ number }) => number).toReversed(),
        );
        assert.deepEqual(keys(), [requestKey, renamed.requestKey]);
      },
    );

inBothDirections('a renamed record stays removed if the other side deleted its run', (merge) => {
  const a = new BacklogCell();
  const job = a.start();
  const b = a.split(successor, { agreed: job.run - 1 });
  a.finish(job.run);
  a.apply({ type: 'remove', run: job.run });
  const merged = merge(a, b);
  merged.fillWindows(10);
  assert.equal(phaseOf(merged, job), 'gone');
});

inBothDirections('the cancel of a renamed record reaches the other side', (merge) => {
  const a = new BacklogCell();
  const job = a.start();
  const b = a.split(successor, { agreed: job.run - 1 });
  b.cancelWaiting();
  assert.equal(phaseOf(merge(a, b), job), 'cancelled');
});

inBothDirections('a stored duplicate does not repeat a success that was deleted', (merge) => {
  const a = new BacklogCell();
  const b = a.split(successor);
  const [done, again] = [b.start({ key: 'k' }), a.start({ key: 'k' })];
  b.finish(done.run);
  b.apply({ type: 'remove', run: done.run });
  const merged = merge(a, b);
  assert.equal(merged.start({ key: 'k' }).duplicate, true);
  merged.fillWindows(10);
  assert.equal(phaseOf(merged, again), 'cancelled');
});

test('the key of an imported job that the source has removed since survives a snapshot', () => {
  const a = new BacklogCell();
  const b = a.split(successor);
  const job = b.start({ key: 'k' });
  a.mergeFrom(b);
  b.finish(job.run);
  b.apply({ type: 'remove', run: job.run });
  a.mergeFrom(b);
  const restored = a.restarted();
  for (const cell of [a, restored]) assert.equal(cell.start({ key: 'k' }).runId, job.runId);
});

test('a member that has read a snapshot drops the same jobs in each entry', () => {
  const a = new BacklogCell();
  const b = a.split(successor);
  const { run: first } = b.start();
  for (let count = 0; count < 2100; count++) b.start();
  const c = b.split(third);
  a.mergeFrom(b);
  // A new alias moves the oldest job to the end of the index.
  const oldest = a.state.backlog.jobs.first!;
  a.state.backlog.setHomes(oldest, [
    ...oldest.extras!.homes!,
    { cell: cellId('f'.repeat(32)), number: first },
  ]);
  c.cancelWaiting();
  const sender = senderOf(c.state, c.now);
  const restored = a.restarted();
  for (const chunk of runToCompletion((slice) => remainingChunks(c.state, sender, slice)))
    for (const cell of [a, restored]) cell.adopt(third, chunk);
  assert.ok(a.state.backlog.size < 100);
  assert.equal(stateHash(restored.state), stateHash(a.state));
});

test('a source that was restored does not get the lane of another task for its jobs', () => {
  const a = new BacklogCell();
  a.deploy(taskRun('resize'));
  const [b, restored] = [a.split(successor), a.split(successor)];
  b.start();
  b.start();
  restored.start({ task: 'resize', key: 'one' });
  restored.start({ task: 'resize', key: 'two' });
  for (const { state } of [b, restored])
    for (const job of state.backlog.jobs.from())
      a.adopt(successor, jobChunk(state, senderOf(state, state.now), job, true));
  assert.equal(a.start({ task: 'resize', key: 'two' }).duplicate, true);
});
