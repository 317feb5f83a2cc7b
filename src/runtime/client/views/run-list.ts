/**
 * Filters runs and returns them one page at a time or grouped by pipeline. Counting does not build
 * a view for each run.
 */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { SkeinError } from '../../../errors.ts';
import type { RunGroup, RunList, RunListOptions, RunSummary } from '../../api.ts';
import { RUNS_OF_GROUP_MAX } from '../../limits.ts';
import { runSummary, statusOfRun } from './views.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { shownState, type RunState } from '../../../core/text/run-states.ts';
import { RunSearch } from './run-search.ts';
import { stateOfRun } from './run-state.ts';

/** The fields shared by run records and run views. */
type Listed = Pick<
  RunRecord,
  'runId' | 'shortId' | 'phase' | 'submittedAt' | 'startedAt' | 'finishedAt'
>;

export interface Reader<R> {
  readonly nameOf: (run: R) => string;
  readonly stateOf: (run: R) => RunState;
  readonly isJob: (run: R) => boolean;
  readonly matches: (run: R, search: RunSearch) => boolean;
  readonly triggerKindOf: (run: R) => string | undefined;
  readonly triggerNameOf: (run: R) => string | undefined;
  readonly summaryOf: (run: R) => RunSummary;
}

/** @param now The current log time in Unix milliseconds. */
export function recordReader(state: CellState, now: number): Reader<RunRecord> {
  return {
    nameOf: ({ spec }) => spec.name,
    stateOf: (run) => stateOfRun(state, run, now),
    isJob: ({ spec }) => spec.job !== undefined,
    matches: (run, search) => search.matchesRun(state, run),
    triggerKindOf: ({ spec }) => spec.trigger?.kind,
    triggerNameOf: ({ spec }) => spec.trigger?.name,
    summaryOf: (run) => runSummary(state, run, now),
  };
}

/**
 * Filters runs, and returns one page of them or their groups by pipeline name.
 * @param runs All runs, newest first.
 * @param isChosen Whether a run has passed the filters already, apart from its phase and state.
 */
export function listOfRuns<R extends Listed>(
  runs: Iterable<R>,
  reader: Reader<R>,
  options: Omit<RunListOptions, 'consistency' | 'signal'>,
  isChosen?: (run: R) => boolean,
): RunList | SkeinError {
  const { phase, state, status, after = '', limit, byName = false, jobsOnly = false } = options;
  const { nameOf, stateOf, isJob, summaryOf } = reader;
  const fits = filterOf(options, reader);
  const phases = { queued: 0, running: 0, paused: 0, succeeded: 0, failed: 0, cancelled: 0 };
  const states: Partial<Record<RunState, number>> = {};
  const page: R[] = [];
  const groups = new Map<string, Group>();
  let count = 0;
  let isReached = after === '';
  let hasMore = false;
  for (const run of runs) {
    const name = nameOf(run);
    if (isChosen?.(run) !== true && (!fits(run, name) || (jobsOnly && !isJob(run)))) continue;
    const own = stateOf(run);
    phases[run.phase] += 1;
    states[own] = (states[own] ?? 0) + 1;
    if (state !== undefined && own !== state) continue;
    if (phase !== undefined && run.phase !== phase) continue;
    if (status !== undefined && statusOfRun(run.phase) !== status) continue;
    count += 1;
    if (byName) addTo(groups, name, run, own);
    else if (!isReached) isReached = run.runId === after;
    else if (page.length < limit) page.push(run);
    else hasMore = true;
  }
  if (!isReached)
    return new SkeinError(
      'REQUEST_INVALID',
      'The cursor refers to a run that is no longer in this list; repeat the request without the cursor',
    );
  return {
    count,
    phases,
    states,
    runs: page.map(summaryOf),
    next: hasMore ? (page.at(-1)?.runId ?? '') : '',
    groupsCount: groups.size,
    groups: [...groups.values()].slice(0, limit),
  };
}

/** Filters and paginates run summaries that were received from another node. */
export function listOfViews(runs: Iterable<RunSummary>, options: RunListOptions): RunList {
  const reader: Reader<RunSummary> = {
    nameOf: ({ name }) => name,
    stateOf: shownState,
    isJob: ({ job }) => job !== undefined,
    matches: (run, search) => search.matchesSummary(run),
    triggerKindOf: ({ trigger }) => trigger?.kind,
    triggerNameOf: ({ trigger }) => trigger?.name,
    summaryOf: (run) => run,
  };
  const found = listOfRuns(runs, reader, options);
  if (found instanceof SkeinError) throw found;
  return found;
}

export function filterOf<R extends Listed>(
  {
    name = '*',
    find = '',
    findGit = false,
    trigger,
    triggers,
    submittedMin = 0,
  }: Pick<RunListOptions, 'name' | 'find' | 'findGit' | 'trigger' | 'triggers' | 'submittedMin'>,
  { matches, triggerKindOf, triggerNameOf }: Reader<R>,
): (run: R, name: string) => boolean {
  const search = new RunSearch(find, findGit);
  return (run, own) =>
    run.submittedAt >= submittedMin &&
    (name === '*' || fitsPattern(own, name)) &&
    (trigger === undefined || (triggerKindOf(run) ?? 'manual') === trigger) &&
    (triggers === undefined || triggers.includes(triggerNameOf(run) ?? '')) &&
    (find === '' || matches(run, search));
}

/** Matches a `*` pattern without a regular expression, which could backtrack for a long time. */
export function fitsPattern(text: string, pattern: string): boolean {
  const [first = '', ...parts] = pattern.split('*');
  const last = parts.pop();
  if (last === undefined) return text === first;
  if (!text.startsWith(first) || text.length < first.length + last.length) return false;
  let from = first.length;
  for (const part of parts) {
    const at = text.indexOf(part, from);
    if (at === -1) return false;
    from = at + part.length;
  }
  return from + last.length <= text.length && text.endsWith(last);
}

type Group = { -readonly [K in keyof RunGroup]: RunGroup[K] } & {
  readonly runs: RunGroup['runs'][number][];
};

function addTo(groups: Map<string, Group>, name: string, run: Listed, state: RunState): void {
  const group = getOrCreate(groups, name, () => ({
    name,
    count: 0,
    succeeded: 0,
    failed: 0,
    cancelled: 0,
    succeededMs: 0,
    runs: [],
  }));
  group.count += 1;
  const { runId, shortId, phase, submittedAt, startedAt, finishedAt } = run;
  if (phase === 'succeeded' || phase === 'failed' || phase === 'cancelled') group[phase] += 1;
  if (phase === 'succeeded') group.succeededMs += Math.max(0, finishedAt - submittedAt);
  if (group.runs.length < RUNS_OF_GROUP_MAX)
    group.runs.push({
      runId,
      shortId,
      phase,
      ...(state !== phase && { state }),
      submittedAt,
      startedAt,
      finishedAt,
    });
}
