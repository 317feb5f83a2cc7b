/** Stops or pauses a live run whose copy or duplicate has been removed in another cell. */
import { runsOnOneSide } from '../../state/lineage/triggered-work.ts';
import { mutant } from '../../../lib/mutants.ts';
import { hasCachedResults } from '../../retention/cached-results.ts';
import { keepLastOf } from '../../retention/series.ts';
import { hasCacheAge, hasLongRetention } from '../../retention/settings.ts';
import { FINISHED_AGE_MAX_MS, FINISHED_RUNS_MAX } from '../../spec/limits.ts';
import { sentence } from '../../spec/sentences.ts';
import type { CellEvent } from '../../spec/types.ts';
import { specOf } from '../../state/accessors.ts';
import { originsOf } from '../../state/lineage/lineage.ts';
import { findTombstone, hasRemovedDuplicate } from '../../state/lineage/tombstones.ts';
import { isWanted } from '../../state/requests/duplicates.ts';
import { FAILURE_STAGE } from '../../state/requests/facts.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import { cancelRun } from '../endings/stop-run.ts';
import { pauseOnce } from '../pause.ts';
import { awaitsRepair } from '../../retention/failed-jobs.ts';

/**
 * Whether retention would have removed a run by now, had it finished at its last activity. Whether
 * an unfinished run is stale does not depend on the settings.
 */
export function isPastRetention(state: CellState, run: RunRecord): boolean {
  const { now, finished, failedJobs } = state;
  if (awaitsRepair(state, run) && !mutant(state.hooks, 'merge-removes-failed-job')) return false;
  // The leader decides about these once it has all runs of their series.
  if (isRunFinal(run.phase) && (keepLastOf(state, run) > 0 || hasLongRetention(state, run)))
    return false;
  if (isRunFinal(run.phase) && hasCacheAge(state, run) && hasCachedResults(run)) return false;
  const activeAt = run.modules.reduce(
    (latest, { startedAt, finishedAt }) => Math.max(latest, startedAt, finishedAt),
    Math.max(run.submittedAt, run.finishedAt),
  );
  if (now - activeAt > FINISHED_AGE_MAX_MS) return true;
  if (finished.size - failedJobs.size < FINISHED_RUNS_MAX) return false;
  for (const { finishedAt } of finished.values()) if (finishedAt < activeAt) return false;
  return true;
}

/** Keeps a live run from repeating the effects of a removed copy or duplicate. */
export function guardEffects(state: CellState, run: RunRecord, events: CellEvent[]): void {
  endIfDuplicateRemoved(state, run, events);
  if (isRunFinal(run.phase) || mutant(state.hooks, 'expired-effect-repeats')) return;
  const removal = findTombstone(state, run.requestKey, originsOf(state, run.number));
  const mayRepeat = (module: ModuleRecord): boolean =>
    !isFinal(module.phase) && (specOf(module).effectful || runsOnOneSide(state, module));
  if (!removal || !run.modules.some(mayRepeat)) return;
  if (removal.isConclusive) cancelRun(state, run, sentence('removedElsewhere'), events, false);
  // Only a user can tell which effects the failed copy reached, or whether they are still wanted.
  else if (removal.endsDuplicates || isPastRetention(state, run)) pauseStale(state, run, events);
}

export function endIfDuplicateRemoved(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (isWanted(run) && hasRemovedDuplicate(state, run))
    cancelRun(state, run, sentence('duplicateRemoved'), events, false, 'duplicate');
}

export function pauseStale(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (!mutant(state.hooks, 'stale-run-continues'))
    pauseOnce(state, run, `stale ${run.runId}`, sentence('mayBeRemoved'), events, FAILURE_STAGE);
}
