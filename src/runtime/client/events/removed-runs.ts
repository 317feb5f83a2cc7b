/** Tells a removed run from one that this state does not have yet. */
import { parseRunId, runNumberOfShort } from '../../../core/cell/spec/run-id.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import { findRunOrJob } from '../../../core/cell/job-views/view.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { findTombstone } from '../../../core/cell/state/lineage/tombstones.ts';
import type { CellId, RunId, RunNumber } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { SkeinError } from '../../../errors.ts';
import { lastNumber } from '../../../core/cell/state/lineage/run-numbers.ts';

/** A run, and the place where a client last saw it. */
export type SeenRun = readonly [runId: RunId, requestKey: string, cell: string, number: RunNumber];

export const SEEN_RUNS_PER_QUERY_MAX = 200;

/** Answers a `removedRuns` query with one flag for each `SeenRun`. */
export function answerRemovedRuns(state: CellState, argument: Json): Json | SkeinError {
  if (
    Array.isArray(argument) &&
    argument.length <= SEEN_RUNS_PER_QUERY_MAX &&
    argument.every(isSeenRun)
  )
    return argument.map((seen) => isRemoved(state, seen));
  return new SkeinError(
    'REQUEST_INVALID',
    `a removedRuns query must be a list of at most ${SEEN_RUNS_PER_QUERY_MAX} runs`,
  );
}

function isSeenRun(value: unknown): value is SeenRun {
  return (
    Array.isArray(value) && value.map((one) => typeof one).join() === 'string,string,string,number'
  );
}

function isRemoved(state: CellState, [runId, requestKey, cell, number]: SeenRun): boolean {
  if (findRunOrJob(state, runId) !== undefined || mutant(state.hooks, 'removed-run-awaited'))
    return false;
  if (mutant(state.hooks, 'unmerged-run-removed')) return true;
  if (cell === state.cellId) return number <= lastNumber(state);
  const { former, divergedCells } = state.lineage;
  if (divergedCells.size === 0 && former.some(({ id }) => id === cell)) return true;
  const id = parseRunId(runId);
  const origin = runNumberOfShort(id.cell as CellId, id.short);
  if (origin === undefined) return false;
  return (
    findTombstone(state, requestKey, [{ cell: id.cell as CellId, number: origin }]) !== undefined
  );
}
