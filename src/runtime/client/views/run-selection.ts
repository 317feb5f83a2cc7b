/**
 * A selection names the runs that a list has counted, one by one, so that an action on it can reach
 * no other run. The client holds it, so it outlasts the node that made it.
 *
 * Its text is `CELL_TIME`, followed by `_STATE_GAPS` for each state. GAPS are the differences between
 * ascending run numbers in base 36, each with a dot after it. A gap of 1 is only the dot.
 */
import { isCancelled } from '../../../core/cell/rules/backlog/cancel-runs.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { findRun, findStoredJob } from '../../../core/cell/state/accessors.ts';
import { publicIdOf } from '../../../core/cell/state/lineage/lineage.ts';
import { isWanted } from '../../../core/cell/state/requests/duplicates.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { RunNumber } from '../../../core/lib/ids.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import {
  bulkActionOf,
  isActiveState,
  runStates,
  shownState,
  type BulkAction,
  type RunState,
} from '../../../core/text/run-states.ts';
import { SkeinError } from '../../../errors.ts';
import type { RunListOptions, RunSummary } from '../../api.ts';
import { matchingJobs } from './listed-jobs.ts';
import { filterOf, recordReader } from './run-list.ts';
import { stateOfRun } from './run-state.ts';
import { statusOfRun } from './views.ts';
import type { DueTimes } from '../../../core/cell/state/backlog/lane.ts';

/** Deriving the ID of a run costs this many `Slice` steps. */
const ID_STEPS = 10;
const GAP_RADIX = 36;

/** The runs that a user has confirmed. */
export interface RunSelection {
  /** The `selection` of a list. */
  readonly selection: string;
  /** Narrows it to the runs with these whole IDs. */
  readonly runs?: readonly string[];
}

/** The IDs are in order, newest first. */
export interface SelectedRuns {
  /** The runs that may be executing a module. */
  readonly active: readonly string[];
  readonly idle: readonly string[];
  /** How many of the others are cancelled already, or were rerun with the given request key. */
  readonly done: number;
  /** The log time up to which the list knew what has started. */
  readonly countedAt: number;
  /** How many runs the user has confirmed. The rest of them have changed since. */
  readonly confirmed: number;
}

/** A run with the state in which it was listed. */
interface Listed {
  readonly number: RunNumber;
  readonly was: RunState;
}

export function selectionOfPage(state: CellState, runs: readonly RunSummary[]): string {
  const listed = runs.flatMap((run) => {
    const was = shownState(run);
    const found =
      bulkActionOf[was] && (findRun(state, run.runId) ?? findStoredJob(state, run.runId));
    return found ? { number: found.number, was } : [];
  });
  return formatSelection(state.cellId, state.now, listed);
}

/** Selects the runs on all pages of a list, which must be filtered by the state `was`. */
export function* selectionOfList(
  state: CellState,
  options: RunListOptions,
  was: RunState,
  time: DueTimes,
  slice: Slice,
): Generator<undefined, { readonly selection: string; readonly count: number }> {
  const countedAt = state.now;
  const jobs = yield* matchingJobs(state, options, time, slice);
  // A job that was promoted during the search is found twice.
  const numbers = new Set(jobs.map(({ number }) => number));
  const reader = recordReader(state, time.now);
  const fits = filterOf(options, reader);
  for (const run of state.runs.values()) {
    const { phase = run.phase, status = statusOfRun(run.phase) } = options;
    if (phase !== run.phase || status !== statusOfRun(run.phase)) continue;
    if (reader.stateOf(run) === was && fits(run, run.spec.name)) numbers.add(run.number);
  }
  const listed = Array.from(numbers, (number) => ({ number, was }));
  return { selection: formatSelection(state.cellId, countedAt, listed), count: numbers.size };
}

function formatSelection(cell: string, countedAt: number, listed: readonly Listed[]): string {
  const groups = Array.from(
    Map.groupBy(listed, ({ was }) => was),
    ([was, runs]) => {
      const numbers = runs.map(({ number }) => number).sort((a, b) => a - b);
      const gaps = numbers.map((number, at) => number - (numbers[at - 1] ?? 0));
      return `${was}_${gaps.map((gap) => (gap === 1 ? '' : gap.toString(GAP_RADIX))).join('.')}.`;
    },
  );
  return [cell, Math.ceil(countedAt), ...groups].join('_');
}

function parseSelection(
  text: string,
): { readonly cell: string; readonly countedAt: number; readonly listed: Listed[] } | undefined {
  const [cell = '', time = '', ...groups] = text.split('_');
  if (!/^[1-9]\d{0,14}$/.test(time) || groups.length % 2 !== 0) return undefined;
  const listed: Listed[] = [];
  for (let at = 0; at < groups.length; at += 2) {
    const was = runStates.find((one) => one === groups[at]);
    const gaps = groups[at + 1]!.split('.');
    if (was === undefined || gaps.pop() !== '') return undefined;
    let number = 0;
    for (const gap of gaps) {
      if (!/^(?:[1-9a-z][\da-z]{0,8})?$/.test(gap)) return undefined;
      number += gap === '' ? 1 : Number.parseInt(gap, GAP_RADIX);
      listed.push({ number, was });
    }
  }
  return { cell, countedAt: Number(time), listed };
}

/** The request key of one run's write, within a request about many runs. */
export function requestKeyOfRun(requestKey: string, run: string): string {
  return `${requestKey}.${run}`;
}

export interface SelectionRequest extends RunSelection {
  readonly action: BulkAction;
  readonly requestKey: string;
}

/**
 * Returns the runs of a selection that the action still applies to.
 * @param now The current log time in Unix milliseconds.
 */
export function* selectRuns(
  state: CellState,
  { action, requestKey, selection, runs }: SelectionRequest,
  now: number,
  slice: Slice,
): Generator<undefined, SelectedRuns | SkeinError> {
  if (!supports(state.level, 'selectedRuns'))
    return new SkeinError(
      'VERSION_MISMATCH',
      'acting on a list of runs requires all nodes to be upgraded',
    );
  const parsed = parseSelection(selection);
  if (parsed === undefined)
    return new SkeinError('REQUEST_INVALID', '`selection` must be that of a list of runs');
  const { cell, countedAt, listed } = parsed;
  // Run numbers are valid only within one cell.
  if (cell !== state.cellId)
    return new SkeinError(
      'REQUEST_INVALID',
      'the cluster has split or merged since the runs were counted; list them again',
    );
  const named = runs && new Set(runs);
  const [active, idle]: [string[], string[]] = [[], []];
  let done = 0;
  for (const { number, was } of listed.sort((a, b) => b.number - a.number)) {
    if (slice.spent(ID_STEPS)) yield undefined;
    const runId = publicIdOf(state, number);
    if (bulkActionOf[was] !== action || named?.has(runId) === false) continue;
    if (isUnchanged(state, { number, was }, now)) (isActiveState(was) ? active : idle).push(runId);
    else if (action === 'cancel') done += Number(isCancelled(state, runId));
    else done += Number(state.requests.has(requestKeyOfRun(requestKey, runId)));
  }
  return { active, idle, done, countedAt, confirmed: named?.size ?? listed.length };
}

/** A delayed job that has fallen due counts as unchanged, because it is still waiting. */
function isUnchanged(state: CellState, { number, was }: Listed, now: number): boolean {
  const run = state.runs.get(number);
  if (run === undefined) return isWaitingJob(was) && state.backlog.get(number) !== undefined;
  // A second cancel would stop the clean-up of the first.
  if (bulkActionOf[was] === 'cancel' && !isWanted(run)) return false;
  const own = stateOfRun(state, run, now);
  return own === was || (isWaitingJob(own) && isWaitingJob(was));
}

function isWaitingJob(state: RunState): boolean {
  return state === 'ready' || state === 'delayed';
}
