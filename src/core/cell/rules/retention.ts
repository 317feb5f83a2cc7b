/** Removes finished runs. `../retention` decides which ones. */
import type { RunNumber } from '../../lib/ids.ts';
import { forgetResult, forgetResultsOf } from './reuse/cache.ts';
import { isKept } from '../retention/kept.ts';
import { producedBlobRefs } from '../state/files/blob-refs.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import { forgetOrigin, originsOf } from '../state/lineage/lineage.ts';
import { unindexFinishedRepair } from '../state/finished/repair-index.ts';
import { dropSource } from '../state/finished/stored-specs.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import type { CellEvent } from '../spec/types.ts';
import { endsDuplicates, unindexRun } from '../state/requests/duplicates.ts';
import { mutant } from '../../lib/mutants.ts';
import { addTombstones, type Tombstone } from '../state/lineage/tombstones.ts';
import { isRejected, specOf } from '../state/accessors.ts';
import { FAILURE } from '../state/conditions.ts';
import { deleteSummaryOf } from '../../../features/history/core/deletions.ts';
import { weightOf } from '../retention/load.ts';
import { recordExpiry } from '../retention/expired-results.ts';
import { noteDroppedFailure } from '../retention/dropped-failures.ts';

/** Removes finished runs. Live and unknown runs are ignored, and so are those kept in the meantime. */
export function retire(state: CellState, numbers: readonly RunNumber[], events: CellEvent[]): void {
  for (const number of numbers) {
    const run = state.finished.get(number);
    if (run === undefined || isKept(state, run)) continue;
    noteDroppedFailure(state, run);
    events.push(forgetRun(state, run, false));
  }
}

/** Removes the results of finished runs from the cache. The runs themselves stay. */
export function expireResults(state: CellState, numbers: readonly RunNumber[]): void {
  for (const number of numbers) {
    const run = state.finished.get(number);
    if (run === undefined) continue;
    recordExpiry(state, run);
    for (const module of run.modules) forgetResult(state, module);
  }
}

/** Removes one finished run at a user's request. */
export function removeRun(state: CellState, number: RunNumber): Applied {
  const run = state.runs.get(number);
  if (run === undefined) return rejected('RUN_NOT_FOUND', `run ${number} does not exist`);
  if (!isRunFinal(run.phase))
    return rejected(
      'RUN_LIVE',
      `run ${run.shortId} has not finished yet; only finished runs can be removed`,
    );
  if (isKept(state, run)) return rejected('RUN_KEPT', `run ${run.shortId} is kept`);
  return { reply: ok, events: [forgetRun(state, run, true)] };
}

/** @param asked Whether a user deleted the run. */
export function forgetRun(state: CellState, run: RunRecord, asked: boolean): CellEvent {
  const blobs = asked ? [...producedBlobRefs(run)] : [];
  if (!mutant(state.hooks, 'removal-forgotten'))
    addTombstones(state, [
      tombstoneOf(state, run, originsOf(state, run.number), asked ? 'deleted' : 'expired'),
    ]);
  if (asked && !mutant(state.hooks, 'removal-forgotten')) deleteSummaryOf(state, run);
  if (!asked) recordExpiry(state, run);
  dropRecord(state, run);
  const { number, runId, submittedAt } = run;
  return { type: 'runRetired', run: number, runId, submittedAt, asked, blobs };
}

export function tombstoneOf(
  state: CellState,
  run: RunRecord,
  origins: Tombstone['origins'],
  cause: Tombstone['cause'],
): Tombstone {
  // Only the newest tombstones are stored, and the deletion of an old run must be among them.
  const endedAt = cause === 'deleted' ? state.now : run.finishedAt || state.now;
  const at = Math.max(run.submittedAt, endedAt);
  return {
    requestKey: run.requestKey,
    origins,
    at,
    cause,
    isConclusive: isConclusive(run),
    endsDuplicates: endsDuplicates(state, run),
  };
}

/** Whether a run has ended in a way that a merge would impose on a copy that is still at work. */
function isConclusive({ phase, cancelCode, modules }: RunRecord): boolean {
  if (phase !== 'failed') return isRunFinal(phase) && cancelCode !== 'duplicate';
  return modules.some((module) => {
    const { effectful, condition } = specOf(module);
    const cleansUp = effectful && ((condition?.under ?? 0) & FAILURE) !== 0;
    return isRejected(module) || (cleansUp && module.fence + module.acceptedFence !== 0);
  });
}

/**
 * Deletes the record of a finished run from the state. A merge may then insert another record of
 * the same run.
 */
export function dropRecord(state: CellState, run: RunRecord): void {
  forgetResultsOf(state, run);
  unlistFinished(state, run);
  state.runs.delete(run.number);
  state.held.delete(run.number);
  unindexRun(state, run);
  forgetOrigin(state, run.number, run.requestKey);
}

/** Stops counting a run as finished. */
export function unlistFinished(state: CellState, run: RunRecord): void {
  dropSource(state, run);
  state.finished.delete(run.number);
  unindexFinishedRepair(state, run);
  state.finishedModules -= run.modules.length;
  state.finishedBytes -= weightOf(run, 'bytes');
}
