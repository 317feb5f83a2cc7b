/**
 * Filters runs and returns them one page at a time or grouped by pipeline. Counting does not build
 * a view for each run.
 */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { SkeinError } from '../../../errors.ts';
import type { RunGroup, RunList, RunListOptions, RunSummary } from '../../api.ts';
import { RUNS_OF_GROUP_MAX } from '../../limits.ts';
import { statusOfRun } from './views.ts';
import type { RunRecord } from '../../../core/cell/state/state.ts';

/** The fields shared by run records and run views. */
type Listed = Pick<
  RunRecord,
  'runId' | 'shortId' | 'phase' | 'submittedAt' | 'startedAt' | 'finishedAt'
>;

type GitNames = Readonly<Record<'branch' | 'tag' | 'commit', string>>;

export interface Reader<R> {
  readonly nameOf: (run: R) => string;
  readonly commandOf: (run: R) => string | undefined;
  readonly isJob: (run: R) => boolean;
  readonly paramsOf: (run: R) => string;
  readonly triggerKindOf: (run: R) => string | undefined;
  readonly triggerNameOf: (run: R) => string | undefined;
  readonly gitOf: (run: R) => GitNames | undefined;
  readonly summaryOf: (run: R) => RunSummary;
}

/**
 * Filters runs, and returns one page of them or their groups by pipeline name.
 * @param runs All runs, newest first.
 * @param isChosen Whether a run has passed the filters already, apart from its phase.
 */
export function listOfRuns<R extends Listed>(
  runs: Iterable<R>,
  reader: Reader<R>,
  options: Omit<RunListOptions, 'consistency' | 'signal'>,
  isChosen?: (run: R) => boolean,
): RunList | SkeinError {
  const { phase, status, after = '', limit, byName = false, jobsOnly = false } = options;
  const { nameOf, isJob, summaryOf } = reader;
  const fits = filterOf(options, reader);
  const phases = { queued: 0, running: 0, paused: 0, succeeded: 0, failed: 0, cancelled: 0 };
  const page: R[] = [];
  const groups = new Map<string, Group>();
  let count = 0;
  let isReached = after === '';
  let hasMore = false;
  for (const run of runs) {
    const name = nameOf(run);
    if (isChosen?.(run) !== true && (!fits(run, name) || (jobsOnly && !isJob(run)))) continue;
    phases[run.phase] += 1;
    if (phase !== undefined && run.phase !== phase) continue;
    if (status !== undefined && statusOfRun(run.phase) !== status) continue;
    count += 1;
    if (byName) addTo(groups, name, run);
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
    commandOf: ({ command }) => command,
    isJob: ({ job }) => job !== undefined,
    paramsOf: ({ paramSummary }) => paramSummary ?? '',
    triggerKindOf: ({ trigger }) => trigger?.kind,
    triggerNameOf: ({ trigger }) => trigger?.name,
    gitOf: ({ git }) => git,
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
  { commandOf, paramsOf, triggerKindOf, triggerNameOf, gitOf }: Reader<R>,
): (run: R, name: string) => boolean {
  const wanted = find.toLowerCase();
  const isParam = wanted.includes('=');
  return (run, own) =>
    run.submittedAt >= submittedMin &&
    (name === '*' || fitsPattern(own, name)) &&
    (trigger === undefined || (triggerKindOf(run) ?? 'manual') === trigger) &&
    (triggers === undefined || triggers.includes(triggerNameOf(run) ?? '')) &&
    (wanted === '' ||
      own.toLowerCase().includes(wanted) ||
      commandOf(run)?.toLowerCase().includes(wanted) === true ||
      run.runId.startsWith(wanted) ||
      (findGit && fitsGit(gitOf(run), wanted)) ||
      (isParam && paramsOf(run).toLowerCase().includes(wanted)));
}

function fitsGit(git: GitNames | undefined, wanted: string): boolean {
  if (git === undefined) return false;
  const names = [git.branch, git.tag];
  return git.commit.startsWith(wanted) || names.some((name) => name.toLowerCase().includes(wanted));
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

function addTo(groups: Map<string, Group>, name: string, run: Listed): void {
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
    group.runs.push({ runId, shortId, phase, submittedAt, startedAt, finishedAt });
}
