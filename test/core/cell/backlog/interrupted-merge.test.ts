/** A merge brings stored jobs and is interrupted, and its source is then restored from an image. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { findRunOrJob } from '../../../../src/core/cell/job-views/view.ts';
import { provisionalTermsChunk, senderOf } from '../../../../src/core/cell/merge/chunks.ts';
import { findFork, type Fork } from '../../../../src/core/cell/merge/fork.ts';
import { jobChunk } from '../../../../src/core/cell/merge/stored-jobs.ts';
import { LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import { knownTerms } from '../../../../src/core/cell/state/lineage/lineage.ts';
import { recordEntry } from '../../../../src/core/cell/state/lineage/term-history.ts';
import { cellId, memberId, nodeId, type CellId } from '../../../../src/core/lib/ids.ts';
import { EMPTY_CONFIG } from '../../../../src/core/raft/config.ts';
import { encodeSnapshotValue } from '../../../../src/protocol/snapshot-value-codec.ts';
import { hasLostImport } from '../../../../src/runtime/forks/lost-import.ts';
import { BacklogCell } from '../support/backlog-cell.ts';
import { goOn, isWhole, successor } from '../support/halves.ts';

const [voter, peer] = [nodeId('voter'), nodeId('peer')];
const [third, afterFork] = [cellId('3'.repeat(32)), cellId('4'.repeat(32))];

/** Stores jobs in a term of the only voter, and returns their IDs. */
function startInTerm(cell: BacklogCell, term: number, count: number): string[] {
  const config = { ...EMPTY_CONFIG, voters: [memberId(voter, 'disk')] };
  return Array.from({ length: count }, (_, at) => {
    const { runId } = cell.start({ key: `${term} ${at}` });
    const { lineage, cellId: id, appliedIndex: index } = cell.state;
    recordEntry(lineage.terms, id as CellId, { index, term }, config);
    return runId;
  });
}

function sendJobsOnly({ state }: BacklogCell, target: BacklogCell): void {
  const [from, sender] = [state.cellId as CellId, senderOf(state, state.now)];
  target.adopt(from, provisionalTermsChunk(sender, state));
  for (const job of state.backlog.jobs.from())
    target.adopt(from, jobChunk(state, sender, job, true));
}

function forkBetween(restored: BacklogCell, other: BacklogCell): Fork | undefined {
  return findFork(
    { node: voter, history: knownTerms(restored.state) },
    { node: peer, history: knownTerms(other.state) },
  );
}

interface Sides {
  readonly target: BacklogCell;
  readonly source: BacklogCell;
  readonly restored: BacklogCell;
  /** A cell that has taken no part in the merge. */
  readonly bystander: BacklogCell;
  /** The jobs that the restored source lacks. */
  readonly forgotten: readonly string[];
}

function interruptAndRestore(): Sides {
  const target = new BacklogCell();
  const [source, bystander] = [target.split(successor), target.split(third)];
  startInTerm(source, 2, 1);
  const restored = source.restarted();
  const forgotten = startInTerm(source, 5, 2);
  sendJobsOnly(source, target);
  for (const job of startInTerm(restored, 7, 3))
    restored.finish(findRunOrJob(restored.state, job)!.number);
  // With nothing left of its new jobs, the source claims to have dropped every job at their numbers.
  restored.apply({ type: 'retire', runs: [...restored.state.finished.keys()] });
  restored.state.tables.removedRuns.rows.clear();
  restored.state.requests.clear();
  return { target: target.restarted(), source, restored, bystander, forgotten };
}

function assertQueued(cell: BacklogCell, jobs: readonly string[]): void {
  for (const job of jobs) assert.equal(findRunOrJob(cell.state, job)?.phase, 'queued');
  isWhole(cell);
}

for (const isReversed of [false, true])
  test(`the jobs that only the target has are kept${isReversed ? ', merged the other way' : ''}`, () => {
    const { target, restored, forgotten } = interruptAndRestore();
    const fork = forkBetween(restored, target);
    if (fork?.later === voter)
      goOn(restored, [], { name: afterFork, agreed: restored.index, fork });
    const [into, from] = isReversed ? [restored, target] : [target, restored];
    into.mergeFrom(from);
    assertQueued(into, forgotten);
  });

test('a cell that gets the jobs from the target notices the fork too', () => {
  const { target, restored, bystander } = interruptAndRestore();
  sendJobsOnly(target, bystander);
  assert.equal(forkBetween(restored, bystander)?.cell, successor);
});

test('a target that is taken for the later branch ends the fork', () => {
  const { target, restored } = interruptAndRestore();
  goOn(target, [], { name: afterFork, agreed: target.index, fork: forkBetween(restored, target)! });
  assert.equal(forkBetween(restored, target), undefined);
});

test('a cell that has imported the restored source forgets what that had seen', () => {
  const { target, restored, bystander, forgotten } = interruptAndRestore();
  bystander.mergeFrom(restored);
  const fork = forkBetween(bystander, target)!;
  goOn(bystander, [], { name: afterFork, agreed: bystander.index, fork });
  target.mergeFrom(bystander);
  assertQueued(target, forgotten);
});

test('provisional terms do not certify an import', () => {
  const { target, source } = interruptAndRestore();
  const previous = { cell: successor, target: target.state.cellId as CellId, targetNodes: [] };
  const { index } = source;
  assert.equal(hasLostImport(target.state, { ...previous, agreed: index, imported: index }), true);
});

test('a cell at the previous level refuses provisional terms', () => {
  const { target, source } = interruptAndRestore();
  target.state.level = LEVEL_MIN;
  const chunk = provisionalTermsChunk(senderOf(source.state, source.now), source.state);
  const bytes = encodeSnapshotValue(chunk);
  const reply = target.apply({
    type: 'adopt',
    cell: successor,
    key: 'k',
    part: 0,
    parts: 1,
    bytes,
  });
  assert.equal(reply.type === 'error' && reply.code, 'REQUEST_INVALID');
});
