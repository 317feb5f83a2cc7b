/** How long finished runs are kept, and how they are forgotten. */
import type { RunNumber } from '../../lib/ids.ts';
import { forgetResultsOf } from './cache.ts';
import {
  FINISHED_AGE_MAX_MS,
  FINISHED_BYTES_MAX,
  FINISHED_MODULES_MAX,
  FINISHED_RUNS_MAX,
} from '../spec/limits.ts';
import { madeBlobRefs } from '../state/blob-refs.ts';
import { ok, refuse, type Applied } from '../spec/reply.ts';
import { forgetHome } from '../state/lineage.ts';
import { rememberIfTwin } from './duplicate-runs.ts';
import { dropSource } from '../state/stored-specs.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import type { CellEvent } from '../spec/types.ts';

/**
 * Finished runs over the limits in number, age, modules or bytes, oldest first: what the leader proposes as Retire.
 * @param ageOf how long a run has been kept that ended at this time of the log, which may have leapt since, ms.
 */
export function retirable(state: CellState, ageOf: (finishedAt: number) => number): RunNumber[] {
  const list: RunNumber[] = [];
  let runs = state.finished.size;
  let modules = state.finishedModules;
  let bytes = state.finishedBytes;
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

/** Removes finished runs; a live or unknown one is left alone. */
export function retire(state: CellState, numbers: readonly RunNumber[], events: CellEvent[]): void {
  for (const number of numbers) {
    const run = state.finished.get(number);
    if (run !== undefined) events.push(forgetRun(state, run, false));
  }
}

/** The same of one run, since somebody asked for it. */
export function removeRun(state: CellState, number: RunNumber): Applied {
  const run = state.runs.get(number);
  if (run === undefined) return { reply: refuse('RUN_NOT_FOUND', `no run ${number}`), events: [] };
  if (!isRunFinal(run.phase))
    return {
      reply: refuse(
        'RUN_LIVE',
        `run ${run.shortId} has not ended yet: only finished runs are removed`,
      ),
      events: [],
    };
  return { reply: ok, events: [forgetRun(state, run, true)] };
}

function forgetRun(state: CellState, run: RunRecord, asked: boolean): CellEvent {
  const blobs = asked ? [...madeBlobRefs(run)] : [];
  rememberIfTwin(state, run);
  dropRecord(state, run);
  return { type: 'runRetired', run: run.number, runId: run.runId, asked, blobs };
}

/** Of a finished run; another record of the same run may take its place. */
export function dropRecord(state: CellState, run: RunRecord): void {
  forgetResultsOf(state, run);
  dropSource(state, run);
  state.finished.delete(run.number);
  state.runs.delete(run.number);
  forgetHome(state, run.number, run.requestKey);
  state.finishedModules -= run.modules.length;
  state.finishedBytes -= run.valuesBytes + run.tailsLength;
}
