/** Decides how long finished runs are retained, and removes them. */
import type { RunNumber } from '../../lib/ids.ts';
import { supports } from '../spec/level.ts';
import { forgetResultsOf } from './cache.ts';
import {
  FINISHED_AGE_MAX_MS,
  FINISHED_BYTES_MAX,
  FINISHED_MODULES_MAX,
  FINISHED_RUNS_MAX,
} from '../spec/limits.ts';
import { producedBlobRefs } from '../state/blob-refs.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import { forgetOrigin, originsOf } from '../state/lineage.ts';
import { dropSource } from '../state/stored-specs.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import type { CellEvent } from '../spec/types.ts';
import { endsDuplicates, unindexRun } from '../state/requests/duplicates.ts';
import { mutant } from '../../lib/mutants.ts';
import { addTombstones, type Tombstone } from '../state/tombstones.ts';
import { isRejected, specOf } from '../state/accessors.ts';
import { FAILURE } from '../state/conditions.ts';
import { rememberIfDuplicate } from '../state/requests/legacy-markers.ts';
import { deleteSummaryOf } from '../history/deletions.ts';

/**
 * Returns the finished runs that exceed the retention limits on count, age, modules or bytes,
 * oldest first. The leader proposes a `retire` command for them.
 * @param ageOf Returns the age in ms of a run that finished at the given log time, allowing for
 * clock jumps since.
 * @param pendingBytes The bytes that do not count, because they are about to move to blobs.
 */
export function retirable(
  state: CellState,
  ageOf: (finishedAt: number) => number,
  pendingBytes = 0,
): RunNumber[] {
  const list: RunNumber[] = [];
  let runs = state.finished.size;
  let modules = state.finishedModules;
  let bytes = state.finishedBytes - pendingBytes;
  // A merge appends the runs that it imports, however old they are.
  for (const run of [...state.finished.values()].sort((a, b) => a.finishedAt - b.finishedAt)) {
    const old = ageOf(run.finishedAt) > FINISHED_AGE_MAX_MS;
    if (
      !old &&
      runs <= FINISHED_RUNS_MAX &&
      modules <= FINISHED_MODULES_MAX &&
      bytes <= FINISHED_BYTES_MAX
    )
      break;
    list.push(run.number);
    runs--;
    modules -= run.modules.length;
    bytes -= run.valuesBytes + run.tailsLength;
  }
  return list;
}

/** Removes finished runs. Live and unknown runs are ignored. */
export function retire(state: CellState, numbers: readonly RunNumber[], events: CellEvent[]): void {
  for (const number of numbers) {
    const run = state.finished.get(number);
    if (run !== undefined) events.push(forgetRun(state, run, false));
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
  return { reply: ok, events: [forgetRun(state, run, true)] };
}

/** @param asked Whether a user deleted the run. */
export function forgetRun(state: CellState, run: RunRecord, asked: boolean): CellEvent {
  const blobs = asked ? [...producedBlobRefs(run)] : [];
  if (!supports(state.level, 'mergeFacts')) rememberIfDuplicate(state, run);
  else if (!mutant(state.hooks, 'removal-forgotten'))
    addTombstones(state, [
      tombstoneOf(state, run, originsOf(state, run.number), asked ? 'deleted' : 'expired'),
    ]);
  if (asked) deleteSummaryOf(state, run);
  dropRecord(state, run);
  return { type: 'runRetired', run: run.number, runId: run.runId, asked, blobs };
}

export function tombstoneOf(
  state: CellState,
  run: RunRecord,
  origins: Tombstone['origins'],
  cause: Tombstone['cause'],
): Tombstone {
  const at = Math.max(run.submittedAt, run.finishedAt || state.now);
  return {
    requestKey: run.requestKey,
    origins,
    at,
    cause,
    isConclusive: isConclusive(run),
    endsDuplicates: endsDuplicates(run),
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
  state.finishedModules -= run.modules.length;
  state.finishedBytes -= run.valuesBytes + run.tailsLength;
}
