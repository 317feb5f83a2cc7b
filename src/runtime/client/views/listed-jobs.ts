/** Adds the stored jobs to a list of runs. Only those on the page get a run, and the others are counted. */
import { runOfJob, taskRunOf } from '../../../core/cell/backlog/job-run.ts';
import { viewOfJob } from '../../../core/cell/job-views/view.ts';
import type { DueTimes, Lane, StoredJob } from '../../../core/cell/state/backlog/lane.ts';
import type { RunPhase } from '../../../core/cell/spec/types.ts';
import {
  findRun,
  findStoredJob,
  runsNewestFirst,
  storedJobsWithPrefix,
} from '../../../core/cell/state/accessors.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { SkeinError } from '../../../errors.ts';
import type { RunList, RunListOptions } from '../../api.ts';
import { RUNS_OF_GROUP_MAX } from '../../limits.ts';
import { newestJobs } from './job-search.ts';
import { filterOf, listOfRuns, recordReader, type Reader } from './run-list.ts';
import { RunSearch } from './run-search.ts';
import { statusOfRun } from './views.ts';

/** Up to this many jobs are collected from their lanes, instead of being looked for among all. */
const FEW_JOBS_MAX = 5000;
/** Filtering one job costs this many `Slice` steps. */
const FILTER_STEPS = 2;

type Options = Omit<RunListOptions, 'consistency' | 'signal'>;

/** The jobs of one lane that pass the filters, apart from the phase and the state. */
interface Matches {
  readonly count: number;
  /** Those jobs, oldest first. It is undefined if the whole lane passes. */
  readonly found?: readonly StoredJob[];
}

export function* listWithJobs(
  state: CellState,
  options: Options,
  times: DueTimes,
  slice: Slice,
): Generator<undefined, RunList | SkeinError> {
  const reader = recordReader(state, times.now);
  if (state.backlog.size === 0) return listOfRuns(runsNewestFirst(state), reader, options);
  const matches = yield* matchesOf(state, reader, options, slice);
  const wanted = wantedOf(matches, options, times);
  const shown = options.byName ? latestOfLanes(state, wanted) : pageOf(state, wanted, options);
  const views = new Set(shown.map((job) => viewOfJob(state, job, job.lane.isDue(job, times))));
  const all = [...state.runs.values(), ...views].sort((a, b) => b.number - a.number);
  const list = listOfRuns(all, reader, options, (run) => views.has(run));
  if (list instanceof SkeinError) return list;

  const phases = { ...list.phases };
  const states = { ...list.states };
  const hiddenByName = new Map<string, number>();
  let { count } = list;
  const shownByLane = Map.groupBy(shown, ({ lane }) => lane);
  for (const [lane, matching] of matches) {
    const listed = shownByLane.get(lane) ?? [];
    const hidden = matching.count - listed.length;
    const ready =
      countDue(lane, matching, times) - listed.filter((job) => job.lane.isDue(job, times)).length;
    phases[phaseOf(lane)] += hidden;
    if (ready > 0) states.ready = (states.ready ?? 0) + ready;
    if (hidden > ready) states.delayed = (states.delayed ?? 0) + hidden - ready;
    const unlisted = (wanted.get(lane)?.count ?? 0) - listed.length;
    count += unlisted;
    const { name } = taskRunOf(lane.template);
    hiddenByName.set(name, (hiddenByName.get(name) ?? 0) + unlisted);
  }
  const groups = list.groups.map((group) => ({
    ...group,
    count: group.count + (hiddenByName.get(group.name) ?? 0),
  }));
  return { ...list, count, phases, states, groups };
}

/** Returns all stored jobs that a list with these filters counts. */
export function* matchingJobs(
  state: CellState,
  options: Options,
  times: DueTimes,
  slice: Slice,
): Generator<undefined, StoredJob[]> {
  const matches = yield* matchesOf(state, recordReader(state, times.now), options, slice);
  const wanted = wantedOf(matches, options, times);
  return [...wanted].flatMap(([{ jobs }, { found }]) => found ?? [...jobs.from()]);
}

function countDue(lane: Lane, { found }: Matches, times: DueTimes): number {
  return found?.filter((job) => job.lane.isDue(job, times)).length ?? lane.countDue(times);
}

/** Applies the filters by phase, status and state. */
function wantedOf(
  matches: ReadonlyMap<Lane, Matches>,
  { phase, status, state }: Options,
  times: DueTimes,
): Map<Lane, Matches> {
  const wanted = new Map<Lane, Matches>();
  if (state !== undefined && state !== 'ready' && state !== 'delayed') return wanted;
  for (const [lane, matching] of matches) {
    if (phase !== undefined && phase !== phaseOf(lane)) continue;
    if (status !== undefined && status !== statusOfRun(phaseOf(lane))) continue;
    const due = countDue(lane, matching, times);
    const count =
      state === undefined ? matching.count : state === 'ready' ? due : matching.count - due;
    if (count === matching.count) wanted.set(lane, matching);
    else if (count > 0) {
      const found = (matching.found ?? [...lane.jobs.from()])
        .filter((job) => job.lane.isDue(job, times) === (state === 'ready'))
        .sort((a, b) => a.number - b.number);
      wanted.set(lane, { count, found });
    }
  }
  return wanted;
}

/** Returns the newest runs and stored jobs, without counting the others. */
export function newestWithJobs(state: CellState, limit: number, phase?: RunPhase): RunRecord[] {
  const lanes = [...state.backlog.lanes.values()].filter(
    (lane) => (phase ?? phaseOf(lane)) === phaseOf(lane),
  );
  const wanted = new Map(lanes.map((lane) => [lane, { count: lane.jobs.size }]));
  const views = pageOf(state, wanted, { limit }).map((job) => viewOfJob(state, job));
  const runs = [...runsNewestFirst(state)].filter((run) => (phase ?? run.phase) === run.phase);
  return [...runs, ...views].sort((a, b) => b.number - a.number).slice(0, limit);
}

function phaseOf({ template }: Lane): RunPhase {
  return template.hasDelay || template.isPostponed ? 'running' : 'queued';
}

/** Only a filter by time or a search visits every job. */
function* matchesOf(
  state: CellState,
  reader: Reader<RunRecord>,
  options: Options,
  slice: Slice,
): Generator<undefined, Map<Lane, Matches>> {
  const { submittedMin = 0, find = '', jobsOnly = false } = options;
  const matches = new Map<Lane, Matches>();
  if (jobsOnly) return matches;
  const text = find.toLowerCase();
  const withId = new Set(text === '' ? [] : storedJobsWithPrefix(state, text, FEW_JOBS_MAX));
  const ofLane = filterOf({ ...options, submittedMin: 0, find: '' }, reader);
  const search = new RunSearch(find, options.findGit);
  const filters = new Map<Lane, (job: StoredJob) => boolean>();
  for (const lane of state.backlog.lanes.values()) {
    // Apart from the time and the search, the run of any job stands for the whole lane.
    const sample = runOfJob(state, lane.jobs.first!);
    if (!ofLane(sample, sample.spec.name)) continue;
    const test = find === '' || search.testForLane(state, lane);
    if (test === true && submittedMin === 0) matches.set(lane, { count: lane.jobs.size });
    else
      filters.set(
        lane,
        (job) => job.at >= submittedMin && (test === true || withId.has(job) || test(job)),
      );
  }
  if (filters.size === 0) return matches;
  // The pages are copied, because entries are applied between the slices.
  const pages = state.backlog.jobs.blocks.map(({ items }) => items.slice());
  const found = new Map<Lane, StoredJob[]>();
  for (const page of pages) {
    for (const job of page)
      if (filters.get(job.lane)?.(job)) getOrCreate(found, job.lane, () => []).push(job);
    if (slice.spent(FILTER_STEPS * page.length)) yield undefined;
  }
  for (const [lane, jobs] of found) matches.set(lane, { count: jobs.length, found: jobs });
  return matches;
}

/** Returns the job that the cursor names, and enough jobs after it to fill a page and begin the next. */
function pageOf(
  state: CellState,
  wanted: ReadonlyMap<Lane, Matches>,
  { after = '', limit }: Pick<Options, 'after' | 'limit'>,
): StoredJob[] {
  const cursor = after === '' ? undefined : (findStoredJob(state, after) ?? findRun(state, after));
  const numberMax = cursor?.number ?? Infinity;
  const isReached = ({ number }: StoredJob): boolean => number <= numberMax;
  const size = limit + 2;
  const whole = new Set([...wanted.keys()].filter((lane) => wanted.get(lane)!.found === undefined));
  const ofWholeLanes =
    [...whole].reduce((sum, { jobs }) => sum + jobs.size, 0) > FEW_JOBS_MAX
      ? newestJobs(state.backlog, { lanes: whole, numberMax, countMax: size })
      : [...whole].flatMap(({ jobs }) => [...jobs.from()]).filter(isReached);
  const ofOthers = [...wanted.values()].flatMap(({ found = [] }) =>
    firstOf(found.toReversed(), size, (job) => isReached(job) && isStored(state, job)),
  );
  return [...ofWholeLanes, ...ofOthers].sort((a, b) => b.number - a.number).slice(0, size);
}

/** Returns a few jobs of each lane for the groups. Those that are due last are usually the newest. */
function latestOfLanes(state: CellState, wanted: ReadonlyMap<Lane, Matches>): StoredJob[] {
  return [...wanted].flatMap(([{ jobs }, { found }]) =>
    firstOf(found?.toReversed() ?? jobs.backwards(), RUNS_OF_GROUP_MAX, (job) =>
      isStored(state, job),
    ),
  );
}

/** A job may have become a run since it was found. */
function isStored({ backlog }: CellState, { number }: StoredJob): boolean {
  return backlog.get(number) !== undefined;
}

function firstOf(
  jobs: Iterable<StoredJob>,
  countMax: number,
  isWanted: (job: StoredJob) => boolean,
): StoredJob[] {
  const first: StoredJob[] = [];
  for (const job of jobs) if (isWanted(job) && first.push(job) === countMax) break;
  return first;
}
