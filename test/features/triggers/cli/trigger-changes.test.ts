/** Tests what `skein trigger add` says about the unfinished runs of a task with a schedule. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { changeNotes } from '../../../../src/features/triggers/cli/trigger-changes.ts';
import type { TriggerJson } from '../../../../src/features/triggers/http/trigger-views.ts';

function notesFor(kind: 'manual' | 'schedule', overlap: 'default' | 'skip'): string {
  const before = {
    version: '1',
    params: {},
    on: { overlap, schedule: [{ cron: '0 3 * * *', timezone: 'UTC' }] },
    liveRuns: ['abcd-cell'],
    history: [{ kind, runId: 'abcd-cell' }],
  } as unknown as TriggerJson;
  const olderJobs = { updated: 1, executing: 0, kept: 0 };
  return changeNotes(before, { ...before, version: '2', olderJobs }).join('\n');
}

test('an update advises cancelling only a run that blocks the schedule', () => {
  assert.equal(notesFor('manual', 'default'), '');
  assert.match(notesFor('manual', 'skip'), /skein runs cancel abcd/);
  assert.match(notesFor('schedule', 'default'), /skein runs cancel abcd/);
});
