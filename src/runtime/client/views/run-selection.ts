/** Finds the runs that a list has counted, so that an action touches no others. */
import { runsNewestFirst } from '../../../core/cell/state/accessors.ts';
import { publicIdOf } from '../../../core/cell/state/lineage/lineage.ts';
import { isWanted } from '../../../core/cell/state/requests/duplicates.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { dueAt, isDelay } from '../../../core/cell/waits/status.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import {
  bulkActionOf,
  isActiveState,
  type BulkAction,
  type RunState,
} from '../../../core/text/run-states.ts';
import { SkeinError } from '../../../errors.ts';
import type { RunListOptions } from '../../api.ts';
import { isDue, matchingJobs, type ListTime } from './listed-jobs.ts';
import { filterOf, recordReader } from './run-list.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { lastNumber } from '../../../core/cell/state/lineage/run-numbers.ts';

/** Deriving the ID of a run costs this many `Slice` steps. */
const ID_STEPS = 10;

export type RunFilter = Pick<
  RunListOptions,
  'state' | 'name' | 'find' | 'findGit' | 'trigger' | 'submittedMin'
>;

/** The runs of a list that a user has confirmed. */
export interface RunSelection {
  /** The `asOf` of the list. */
  readonly asOf: string;
  readonly filter: RunFilter;
  /** Narrows the selection to the runs with these whole IDs. */
  readonly runs?: readonly string[];
}

/** The IDs are in order, newest first. */
export interface SelectedRuns {
  /** The runs that may be executing a module. */
  readonly active: readonly string[];
  readonly idle: readonly string[];
  /** The log time up to which the list knew what has started. */
  readonly countedAt: number;
  /** How many runs the user has confirmed. Those that are not selected have changed since. */
  readonly confirmed: number;
}

/** What `asOf` encodes. Run numbers, and so these moments, are valid only within one cell. */
interface Moment extends ListTime {
  readonly cell: string;
  readonly numberMax: number;
  /** The log time of the last applied entry, which can be well before `now`. */
  readonly appliedAt: number;
  readonly count: number;
}

/** Call this before the list is made, and its result with the list's count. */
export function momentOfList(state: CellState, { now, wall }: ListTime): (count: number) => string {
  const fields = [state.cellId, lastNumber(state), ...[state.now, now, wall].map(Math.ceil)];
  return (count) => [...fields, count].join('_');
}

function parseMoment(asOf: string): Moment | undefined {
  const [, cell, numbers] = /^(.+)((?:_\d{1,15}){5})$/.exec(asOf) ?? [];
  if (cell === undefined || numbers === undefined) return undefined;
  const [, numberMax = 0, appliedAt = 0, now = 0, wall = 0, count = 0] = numbers
    .split('_')
    .map(Number);
  return { cell, numberMax, appliedAt, now, wall, count };
}

export function* selectRuns(
  state: CellState,
  { action, asOf, filter, runs }: RunSelection & { readonly action: BulkAction },
  time: ListTime,
  slice: Slice,
): Generator<undefined, SelectedRuns | SkeinError> {
  if (!supports(state.level, 'selectedRuns'))
    return new SkeinError(
      'VERSION_MISMATCH',
      'acting on a list of runs requires all nodes to be upgraded',
    );
  const moment = parseMoment(asOf);
  if (moment === undefined)
    return new SkeinError('REQUEST_INVALID', '`asOf` must be the `asOf` of a list of runs');
  if (moment.cell !== state.cellId) return outdated('the cluster has split or merged');
  const options = { ...filter, limit: 0 };
  const jobs = action === 'cancel' ? yield* matchingJobs(state, options, time, slice) : [];
  const reader = recordReader(state, time.now);
  const fits = filterOf(filter, reader);
  const found = jobs
    .filter((job) => isDue(job, time.wall) === isDue(job, moment.wall))
    .map(({ number }) => ({ number, isActive: false }));
  for (const run of runsNewestFirst(state)) {
    const own = reader.stateOf(run);
    if (bulkActionOf[own] !== action || own !== (filter.state ?? own)) continue;
    // A second cancel would stop the clean-up of the first.
    if (action === 'cancel' && !isWanted(run)) continue;
    if (fits(run, run.spec.name) && hadState(run, own, moment))
      found.push({ number: run.number, isActive: isActiveState(own) });
  }
  // A job that was promoted during the search is found twice.
  const counted = new Map(found.map(({ number, isActive }) => [number, isActive]));
  const named = runs && new Set(runs);
  const [active, idle]: [string[], string[]] = [[], []];
  for (const number of [...counted.keys()].sort((a, b) => b - a)) {
    if (number > moment.numberMax) continue;
    const runId = publicIdOf(state, number);
    if (named?.has(runId) !== false) (counted.get(number) ? active : idle).push(runId);
    if (slice.spent(ID_STEPS)) yield undefined;
  }
  const confirmed = named?.size ?? moment.count;
  if (active.length + idle.length > confirmed)
    return outdated('more runs have come to match the filter');
  return { active, idle, countedAt: moment.appliedAt, confirmed };
}

/** Whether a run had entered its current state when the list was made. */
function hadState(run: RunRecord, own: RunState, { appliedAt, now }: Moment): boolean {
  if (bulkActionOf[own] === 'rerun') return run.finishedAt <= appliedAt;
  if (own === 'running') return run.startedAt <= appliedAt;
  if (own === 'paused') return (run.paused?.at ?? 0) <= appliedAt;
  const modules = run.modules.filter((module) => !isDelay(module));
  if (own === 'executing')
    return modules.some(({ startedAt }) => startedAt > 0 && startedAt <= appliedAt);
  if (own === 'ready' && (dueAt(run) > now || modules.some(({ notBefore }) => notBefore > now)))
    return false;
  return modules.every(({ startedAt }) => startedAt <= appliedAt);
}

function outdated(why: string): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `${why} since the runs were counted, so nothing was changed; list them again`,
  );
}
