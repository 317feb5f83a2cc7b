/** Decides how long finished runs are retained, and removes them. */
import type { RunNumber } from '../../lib/ids.ts';
import { forgetResultsOf } from './cache.ts';
import {
  FINISHED_AGE_MAX_MS,
  FINISHED_BYTES_MAX,
  FINISHED_MODULES_MAX,
  FINISHED_RUNS_MAX,
} from '../spec/limits.ts';
import { producedBlobRefs } from '../state/blob-refs.ts';
import { ok, refuse, type Applied } from '../spec/reply.ts';
import { forgetOrigin } from '../state/lineage.ts';
import { rememberIfDuplicate } from './duplicate-runs.ts';
import { dropSource } from '../state/stored-specs.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import type { CellEvent } from '../spec/types.ts';
import { unindexRun } from '../state/requests/duplicates.ts';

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
  for (const run of state.finished.values()) {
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
  if (run === undefined)
    return { reply: refuse('RUN_NOT_FOUND', `run ${number} does not exist`), events: [] };
  if (!isRunFinal(run.phase))
    return {
      reply: refuse(
        'RUN_LIVE',
        `run ${run.shortId} has not finished yet; only finished runs can be removed`,
      ),
      events: [],
    };
  return { reply: ok, events: [forgetRun(state, run, true)] };
}

function forgetRun(state: CellState, run: RunRecord, asked: boolean): CellEvent {
  const blobs = asked ? [...producedBlobRefs(run)] : [];
  rememberIfDuplicate(state, run);
  dropRecord(state, run);
  return { type: 'runRetired', run: run.number, runId: run.runId, asked, blobs };
}

/**
 * Deletes the record of a finished run from the state. A merge may then insert another record of
 * the same run.
 */
export function dropRecord(state: CellState, run: RunRecord): void {
  forgetResultsOf(state, run);
  dropSource(state, run);
  state.finished.delete(run.number);
  state.runs.delete(run.number);
  state.held.delete(run.number);
  unindexRun(state, run);
  forgetOrigin(state, run.number, run.requestKey);
  state.finishedModules -= run.modules.length;
  state.finishedBytes -= run.valuesBytes + run.tailsLength;
}
