/** `skipRepaired` starts a rerun only for a failure that still needs one. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunNumber } from '../../../../src/core/lib/ids.ts';
import { newestFailures } from '../../../../src/core/lib/newest-failures.ts';
import { tables } from '../../../../src/records/tables.ts';
import { queueCounts } from '../../../../src/runtime/client/views/task-counts.ts';
import { runSummary } from '../../../../src/runtime/client/views/views.ts';
import { failed, module, spec, succeeded } from '../support/cells.ts';
import { JobCell } from '../support/job-cell.ts';

class Cell extends JobCell {
  failedJob(): RunNumber {
    const run = this.job('mail');
    this.finish(run, failed());
    return run;
  }

  /** Returns the new run, or the code of the refusal. */
  tryRerun(run: RunNumber, skipRepaired = true): RunNumber | string {
    const requestKey = `rerun-${this.state.appliedIndex}`;
    const command = { type: 'rerun', run, requestKey, failedOnly: false, modules: [] } as const;
    const reply = this.apply({ ...command, ...(skipRepaired && { skipRepaired }) });
    return reply.type === 'run' ? reply.run : (reply as { code: string }).code;
  }

  rerun(run: RunNumber, outcome?: ReturnType<typeof failed>, skipRepaired = true): RunNumber {
    const rerun = this.tryRerun(run, skipRepaired);
    assert.ok(typeof rerun === 'number', String(rerun));
    if (outcome !== undefined) this.finish(rerun, outcome);
    return rerun;
  }

  summary(run: RunNumber): ReturnType<typeof runSummary> {
    return runSummary(this.state, this.state.runs.get(run)!);
  }
}

test('a failure is skipped while its rerun is unfinished, and after that has succeeded and expired', () => {
  const cell = new Cell();
  const job = cell.failedJob();
  const rerun = cell.rerun(job);
  const { runId } = cell.summary(rerun);
  assert.equal(cell.tryRerun(job), 'RUN_REPAIRED');
  assert.deepEqual(cell.summary(job).repair, { runId, hasSucceeded: false });
  cell.finish(rerun, succeeded());
  assert.equal(cell.tryRerun(rerun), 'RUN_REPAIRED');
  cell.apply({ type: 'retire', runs: [rerun] });
  assert.equal(cell.tryRerun(job), 'RUN_REPAIRED');
  assert.deepEqual(cell.summary(job).repair, { runId, hasSucceeded: true });
  assert.equal(typeof cell.tryRerun(job, false), 'number', 'without the flag it runs again');
});

test('a job whose rerun has failed too counts once, and is repaired through either run', () => {
  const cell = new Cell();
  const job = cell.failedJob();
  const second = cell.rerun(job, failed());
  const other = cell.failedJob();
  const failedCount = (): number => queueCounts(cell.state, cell.now).tasks[0]!.failed;
  cell.job('mail');
  assert.equal(failedCount(), 2);
  const listed = [job, second, other].map((run) => {
    const { runId, failureId } = cell.summary(run);
    return { runId, failureId, submittedAt: new Date(run).toISOString() };
  });
  assert.deepEqual(newestFailures(listed), listed.slice(1));
  const third = cell.rerun(job);
  cell.apply({ type: 'retire', runs: [job] });
  assert.equal(cell.tryRerun(second), 'RUN_REPAIRED');
  cell.finish(third, succeeded());
  assert.equal(cell.tryRerun(second), 'RUN_REPAIRED');
  assert.equal(failedCount(), 1);
});

test('a cancelled rerun repairs nothing', () => {
  const cell = new Cell();
  const job = cell.failedJob();
  cell.apply({ type: 'cancel', run: cell.rerun(job), reason: '' });
  cell.rerun(job);
});

test('a failed repetition of a success is a new failure', () => {
  const cell = new Cell();
  const repair = cell.rerun(cell.failedJob(), succeeded());
  cell.rerun(cell.rerun(repair, failed(), false));
});

test('a resume repairs a failure, but a submitted `repairs` does not', () => {
  const cell = new Cell();
  const job = cell.failedJob();
  cell.rerun(job, failed());
  const { runId, failureId } = cell.summary(job);
  const submit = (requestKey: string, more: object): void => {
    const given = { ...spec([module('mail')], 'mail'), ...more };
    assert.equal(cell.apply({ type: 'submit', requestKey, spec: given }).type, 'run');
  };
  submit('claimed', { repairs: failureId });
  assert.equal(cell.summary(job).repair, undefined);
  submit('resumed', { resumes: { run: runId, modules: [] } });
  assert.equal(cell.tryRerun(job), 'RUN_REPAIRED');
});

test('a full table forgets only the failures that have expired', () => {
  const cell = new Cell();
  const job = cell.failedJob();
  cell.rerun(job, succeeded());
  const { rows } = cell.state.tables.repairedRuns;
  const [row] = rows.values();
  while (rows.size < tables.repairedRuns.keysMax + 999) rows.set(`expired ${rows.size}`, row!);
  cell.rerun(cell.failedJob(), succeeded());
  assert.equal(rows.size, 2);
  assert.equal(cell.tryRerun(job), 'RUN_REPAIRED');
});
