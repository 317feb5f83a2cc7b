/** Ends a run, and records what follows from its result. */
import { assert } from '../../../lib/assert.ts';
import { REASON_LENGTH_MAX } from '../../spec/limits.ts';
import { countUnmet, hasFault, isDone, isFault } from '../../state/conditions.ts';
import { clip, editRun } from '../../state/mutate.ts';
import { leaveGroup } from '../../state/scheduling/groups.ts';
import { notifyRunEnded } from '../../../../features/notifications/core/causes.ts';
import { oweFinalStatus } from '../../../../features/notifications/core/statuses.ts';
import { decideRunResult } from './run-result.ts';
import { recordDeferred } from '../partitions/foreign-results.ts';
import {
  isRunFinal,
  type CellState,
  type RunConditions,
  type RunRecord,
} from '../../state/state.ts';
import { summarise } from '../summary.ts';
import type { CellEvent, RunPhase } from '../../spec/types.ts';
import { announceQueued } from '../../state/trigger-runs.ts';
import { recordResult } from '../../../../features/triggers/core/occasions/results.ts';
import { weightOf } from '../../retention/load.ts';
import { unindexLiveRun } from '../../state/scheduling/live-runs.ts';
import { indexFinishedRepair } from '../../state/finished/repair-index.ts';
import { recordRepair } from '../../state/requests/repairs.ts';
import { forgetStartedJobs } from '../../state/requests/started-jobs.ts';
import { failuresText } from '../lists/items.ts';

/**
 * Finishes a run if it has no work left. Call this after every change that may have completed the
 * run's remaining work.
 */
export function maybeEndRun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  // This check runs after every module, so it allocates nothing.
  if (!isRunFinal(run.phase) && isDone(run)) endDoneRun(state, run, events);
}

function endDoneRun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const ending = run.flow?.ending ?? null;
  switch (decideRunResult({ wasStopped: ending !== null, hasFault: () => hasFault(run) })) {
    case 'stopped':
      return endRun(state, run, ending!.phase, ending!.reason, events);
    case 'failed':
      return endRun(state, run, 'failed', faultsText(run), events);
    case 'succeeded':
      return endRun(state, run, 'succeeded', '', events);
  }
}

/** Describes the failures that have failed a run. */
export function faultsText(run: RunRecord): string {
  // If a `foreach` module has failed items, count only the items and not the module itself.
  const all = run.modules.filter(
    (module) => isFault(module) && (run.expansions.get(module.index)?.failed ?? 0) === 0,
  );
  const [first] = all;
  assert(first !== undefined, 'a failed run must have a failed module or item');
  return failuresText(first, all.length);
}

export function endRun(
  state: CellState,
  run: RunRecord,
  phase: RunPhase,
  reason: string,
  events: CellEvent[],
): void {
  const writable = editRun(state, run);
  writable.phase = phase;
  unindexLiveRun(state, run);
  writable.finishedAt = state.now;
  writable.reason = clip(reason, REASON_LENGTH_MAX);
  Object.assign(writable, { paused: null, pauses: null, legacyKeyPrefix: '', turn: 0 });
  writable.waves = null;
  if (state.merging?.number !== run.number) {
    recordResult(state, run);
    oweFinalStatus(state, run);
    recordRepair(state, run);
    forgetStartedJobs(state, run);
  }
  if (state.merging !== run) notifyRunEnded(state, run);
  if (run.flow !== null) forgetFlow(run);
  run.unconfirmed.clear();
  const hasNewResults = run.deferred !== null && recordDeferred(state, run);
  summarise(state, run);
  state.liveModules -= run.modules.length;
  state.finishedModules += run.modules.length;
  state.finishedBytes += weightOf(run, 'bytes');
  state.finished.set(run.number, run);
  indexFinishedRepair(state, run);
  events.push({ type: 'runFinal', run: run.number, runId: run.runId, phase, at: state.now });
  if (hasNewResults) events.push({ type: 'runAdopted', run: run.number });
  leaveGroup(state, run, events);
  announceQueued(state, run, events);
}

/**
 * Drops the `RunConditions` of a finished run, and recomputes the derived fields as restoring a
 * snapshot would.
 */
function forgetFlow(run: RunRecord): void {
  (run as { flow: RunConditions | null }).flow = null;
  for (const module of run.modules)
    (module as { waitingOn: number }).waitingOn = countUnmet(module);
}
