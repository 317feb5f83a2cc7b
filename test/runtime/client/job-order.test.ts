/** The order of the jobs of one request, when their batches are resent or refused. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Reply } from '../../../src/core/cell/spec/types.ts';
import { liveRunsWith } from '../../../src/core/cell/state/accessors.ts';
import { SkeinError } from '../../../src/errors.ts';
import type { JobSettings } from '../../../src/records/automation/job-settings.ts';
import { sendInBatches } from '../../../src/runtime/client/job-batches.ts';
import type { NodeRuntime } from '../../../src/runtime/node-runtime.ts';
import { BacklogCell } from '../../core/cell/support/backlog-cell.ts';

const nextTurn = (): Promise<void> => Promise.resolve();
const runtime = { cellLevel: LEVEL, batchSize: () => 1 } as NodeRuntime;

/** Sends a batch for each input. The first one reaches the cell only after `delay`. */
function sendAll(
  cell: BacklogCell,
  options: JobSettings,
  delay: () => Promise<unknown>,
): Promise<unknown> {
  const jobs = ['old', 'new'].map((input) => ({ occasion: input, job: { ...options, input } }));
  return sendInBatches(runtime, jobs, async ([one]) => {
    if (one === jobs[0]) await delay();
    const reply = cell.start({ ...one!.job, key: one!.occasion, storeFrom: 100 });
    return { type: 'jobs', replies: [reply] } satisfies Reply;
  });
}

function waitingInputs({ state }: BacklogCell): unknown[] {
  const { id } = state.tables.triggers.rows.get('mail')![0]!;
  return liveRunsWith(state, `trigger ${id}`).map(({ spec }) => spec.params['input']);
}

const debounced = { delayMs: 60_000, debounce: 'd' };

for (const [name, options, inputs] of [
  ['`debounce` keeps the newer input', debounced, ['new']],
  ['`unique` keeps the older input', { unique: 'u' }, ['old']],
  ['other jobs do not wait', {}, ['new', 'old']],
] as const)
  test(`${name} if the first batch has to be resent`, async () => {
    const cell = new BacklogCell();
    await sendAll(cell, options, nextTurn);
    assert.deepEqual(waitingInputs(cell), inputs);
  });

test('`debounce` keeps the newer input if the client repeats a request whose first batch has failed', async () => {
  const cell = new BacklogCell();
  const error = new SkeinError('NO_LEADER', 'no leader');
  assert.deepEqual(await sendAll(cell, debounced, () => Promise.reject(error)), [error, error]);
  await sendAll(cell, debounced, nextTurn);
  assert.deepEqual(waitingInputs(cell), ['new']);
});
