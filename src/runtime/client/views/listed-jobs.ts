/** Adds the stored jobs to a list of runs. Only those on the page get a run, and the others are counted. */
import { runOfJob, taskRunOf } from '../../../core/cell/backlog/job-run.ts';
import { viewOfJob } from '../../../core/cell/job-views/view.ts';
import type { Lane, StoredJob } from '../../../core/cell/state/backlog/lane.ts';
import { paramSummary } from '../../../core/cell/spec/param-text.ts';
import type { RunPhase } from '../../../core/cell/spec/types.ts';
import {
  findRun,
  findStoredJob,
  runsNewestFirst,
  storedJobsWithPrefix,
} from '../../../core/cell/state/accessors.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { SkeinError } from '../../../errors.ts';
import type { RunList, RunListOptions } from '../../api.ts';
import { RUNS_OF_GROUP_MAX } from '../../limits.ts';
import { filterOf, listOfRuns, type Reader } from './run-list.ts';
import { statusOfRun } from './views.ts';

/** Up to this many jobs are collected from their lanes, instead of being looked for among all. */
const FEW_JOBS_MAX = 5000;

type Options = Omit<RunListOptions, 'consistency' | 'signal'>;

/** The jobs of one lane that pass the filters, apart from the phase. */
interface Matches {
  readonly count: number;
  /** It is undefined if all of them pass. */
  readonly fits?: (job: StoredJob) => boolean;
}

export function listWithJobs(
  state: CellState,
  reader: Reader<RunRecord>,
  options: Options,
): RunList | SkeinError {
  if (state.backlog.size === 0) return listOfRuns(runsNewestFirst(state), reader, options);
  const { phase, status, byName = false } = options;
  const matches = matchesOf(state, reader, options);
  const hasPhase = (lane: Lane): boolean =>
    (phase ?? phaseOf(lane)) === phaseOf(lane) &&
    (status === undefined || status === statusOfRun(phaseOf(lane)));
  const wanted = new Map([...matches].filter(([lane]) => hasPhase(lane)));
  const shown = byName ? latestOfLanes(wanted) : pageOf(state, wanted, options);
  const views = new Set(shown.map((job) => viewOfJob(state, job)));
  const all = [...state.runs.values(), ...views].sort((a, b) => b.number - a.number);
  const list = listOfRuns(all, reader, options, (run) => views.has(run));
  if (list instanceof SkeinError) return list;

  const phases = { ...list.phases };
  const hiddenByName = new Map<string, number>();
  let { count } = list;
  const shownByLane = Map.groupBy(shown, ({ lane }) => lane);
  for (const [lane, { count: matching }] of matches) {
    const hidden = matching - (shownByLane.get(lane)?.length ?? 0);
    phases[phaseOf(lane)] += hidden;
    if (!wanted.has(lane)) continue;
    count += hidden;
    const { name } = taskRunOf(lane.template);
    hiddenByName.set(name, (hiddenByName.get(name) ?? 0) + hidden);
  }
  const groups = list.groups.map((group) => ({
    ...group,
    count: group.count + (hiddenByName.get(group.name) ?? 0),
  }));
  return { ...list, count, phases, groups };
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
  return template.hasDelay ? 'running' : 'queued';
}

/** Only a filter by time or a search in the inputs visits every job. */
function matchesOf(
  state: CellState,
  reader: Reader<RunRecord>,
  options: Options,
): Map<Lane, Matches> {
  const { submittedMin = 0, find = '', jobsOnly = false } = options;
  const matches = new Map<Lane, Matches>();
  if (jobsOnly) return matches;
  const text = find.toLowerCase();
  const withId = new Set(text === '' ? [] : storedJobsWithPrefix(state, text, FEW_JOBS_MAX));
  const ofLane = filterOf({ ...options, submittedMin: 0, find: '' }, reader);
  const hasText = filterOf({ ...options, submittedMin: 0 }, { ...reader, paramsOf: () => '' });
  for (const lane of state.backlog.lanes.values()) {
    // Without its ID and parameters, the run of any job stands for the whole lane.
    const sample = { ...runOfJob(state, lane.jobs.first!), runId: '' } as RunRecord;
    if (!ofLane(sample, sample.spec.name)) continue;
    const isFound = hasText(sample, sample.spec.name);
    if (isFound && submittedMin === 0) {
      matches.set(lane, { count: lane.jobs.size });
      continue;
    }
    const fits = (job: StoredJob): boolean =>
      job.at >= submittedMin && (isFound || withId.has(job) || hasInput(job, text));
    const candidates = isFound || text.includes('=') ? lane.jobs.from() : withId;
    let count = 0;
    for (const job of candidates) if (job.lane === lane && fits(job)) count++;
    if (count > 0) matches.set(lane, { count, fits });
  }
  return matches;
}

/** The summary of the parameters is costly, so the input must first contain the text's letters and digits. */
function hasInput({ input, lane }: StoredJob, text: string): boolean {
  if (!text.includes('=')) return false;
  const word = /[a-z\d]+/.exec(text.slice(text.indexOf('=') + 1))?.[0] ?? '';
  if (input?.toLowerCase().includes(word) === false) return false;
  const run = taskRunOf(lane.template);
  const params = input === undefined ? run.params : { ...run.params, input };
  return paramSummary({ ...run, params })
    .toLowerCase()
    .includes(text);
}

/** Returns the job that the cursor names, and enough jobs after it to fill a page and begin the next. */
function pageOf(
  state: CellState,
  wanted: ReadonlyMap<Lane, Matches>,
  { after = '', limit }: Pick<Options, 'after' | 'limit'>,
): StoredJob[] {
  const cursor = after === '' ? undefined : (findStoredJob(state, after) ?? findRun(state, after));
  const isReached = ({ number }: StoredJob): boolean => number <= (cursor?.number ?? Infinity);
  const lanes = [...wanted.keys()];
  const candidates =
    lanes.reduce((sum, { jobs }) => sum + jobs.size, 0) > FEW_JOBS_MAX
      ? state.backlog.jobs.backwards(isReached)
      : lanes
          .flatMap(({ jobs }) => [...jobs.from()])
          .filter(isReached)
          .sort((a, b) => b.number - a.number);
  const page: StoredJob[] = [];
  for (const job of candidates) {
    const matches = wanted.get(job.lane);
    if (matches !== undefined && matches.fits?.(job) !== false) page.push(job);
    if (page.length === limit + 2) break;
  }
  return page;
}

/** Returns a few jobs of each lane for the groups. Those that are due last are usually the newest. */
function latestOfLanes(wanted: ReadonlyMap<Lane, Matches>): StoredJob[] {
  return [...wanted].flatMap(([{ jobs }, { fits }]) => {
    const latest: StoredJob[] = [];
    for (const job of jobs.backwards())
      if (fits?.(job) !== false && latest.push(job) === RUNS_OF_GROUP_MAX) break;
    return latest;
  });
}
