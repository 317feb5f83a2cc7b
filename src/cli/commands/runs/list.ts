/** `skein runs list`, and its shortcut `ps`. */
import { finishedCount } from '../../../core/lib/module-counts.ts';
import { clockDuration, shortSpan } from '../../../core/text/duration.ts';
import { PAGE_LIMIT_MAX } from '../../../http/limits.ts';
import type { RunSummaryJson } from '../../../http/views/runs.ts';
import { localTime, shortLine, oneLine, timeOf } from '../../output/format.ts';
import { line } from '../../io.ts';
import { durationOf } from '../../output/render.ts';
import type { Column } from '../../output/table.ts';
import { pointInTime, readOptions, wholeNumber } from '../../options.ts';
import { defineCommand } from '../../command.ts';
import { isHumanReadable } from '../../output/output.ts';
import { gitColumns, gitOptions } from './git.ts';
import { askWaits } from '../../client/waits/active-runs.ts';
import { runTitle } from '../../../core/text/run-title.ts';
import type { WaitingGroupJson } from '../../../http/views/queue.ts';
import { userParamSummary } from '../../../core/text/generated-runs.ts';
import type { Client, OperationInput } from '../../../client/client.ts';
import type { RunListJson } from '../../../http/views/run-lists.ts';
import { runStates, shownState } from '../../../core/text/run-states.ts';

/** The default of `--limit`. */
const RUNS_LISTED = 20;
/** The highest `--limit`. It covers all failed jobs that a cluster retains. */
const RUNS_LISTED_MAX = 100_000;

/** The width of the PARAMS column without `-o wide`. */
const PARAMS_WIDTH = 48;

const phases = ['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled'] as const;

export const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List runs, newest first',
  examples: [
    ['List the most recent runs', 'skein runs list'],
    ['Find the jobs of one user', 'skein runs list --name mail --find user=ada'],
    ['List the failed runs of the last week', 'skein runs list --phase failed --since 7d'],
  ],
  options: {
    ...readOptions,
    '--limit <n>': {
      help: 'List at most this many runs',
      parse: wholeNumber(1, RUNS_LISTED_MAX),
      default: RUNS_LISTED,
    },
    '--name <name>': 'Filter by pipeline name; `*` matches any characters',
    '--since <time>': {
      help: 'Filter by submission time: a duration such as 7d or 2h, today, yesterday, or a date such as 2026-03-01',
      parse: pointInTime,
    },
    '--phase <phase>': { help: 'Filter by phase', choices: phases },
    '--state <state>': {
      help: 'Filter by the state that the list shows; `failed` omits the failures that were rerun',
      choices: runStates,
    },
    '--find <text>':
      'Search names, errors and inputs up to 32 KiB; also matches a key, a `unique` value, or a whole value as in user=7',
    ...gitOptions,
    '--status <status>': {
      help: 'Filter by a group of phases: pending is queued, running includes paused, failed includes cancelled, and completed is the same as succeeded',
      choices: ['pending', 'running', 'succeeded', 'completed', 'failed'],
    },
  },
  async run({ io, client, flags, printList }) {
    const { limit, phase, state, find, name, branch, tag, commit } = flags;
    const status = flags.status === 'succeeded' ? 'completed' : flags.status;
    const since = flags.since && new Date(flags.since(io.now())).toISOString();
    const query = { phase, state, find, status, name, since, branch, tag, commit };
    const whole = await listRuns(client, query, limit);
    const unfinished = whole.runs.filter((run) => run.finishedAt === null).map((run) => run.runId);
    const waits = await askWaits(client, isHumanReadable(flags.output) ? unfinished : []);
    printList({
      whole,
      rows: whole.runs,
      columns: runColumns(whole.runs, waits, io.now(), flags.output === 'wide'),
      name: (run) => run.runId,
      empty: 'No runs.',
    });
    const blocked = [...waits.values()].find((wait) => wait.blocked);
    if (blocked !== undefined)
      line(io.stderr, `Run ${blocked.runs[0]!.shortId} is blocked. ${oneLine(blocked.advice)}`);
    if (whole.nextCursor !== null && isHumanReadable(flags.output))
      line(io.stderr, `${whole.count} runs in total; use --limit to show more.`);
  },
});

/** Joins as many pages as `limit` needs. */
async function listRuns(
  client: Client,
  filter: NonNullable<OperationInput<'GET /api/v1/runs'>['query']>,
  limit: number,
): Promise<RunListJson> {
  const runs: RunSummaryJson[] = [];
  for (let cursor: string | undefined; ;) {
    const query = { ...filter, cursor, limit: Math.min(limit - runs.length, PAGE_LIMIT_MAX) };
    const page = await client.call('GET /api/v1/runs', { query });
    runs.push(...page.runs);
    if (page.nextCursor === null || runs.length >= limit) return { ...page, runs };
    cursor = page.nextCursor;
  }
}

function runColumns(
  runs: readonly RunSummaryJson[],
  waits: ReadonlyMap<string, WaitingGroupJson>,
  now: number,
  wide: boolean,
): Column<RunSummaryJson>[] {
  return [
    { head: 'RUN', cell: (run) => run.shortId },
    { head: 'NAME', cell: (run) => oneLine(runTitle(run)) },
    { head: 'STATE', cell: shownState },
    {
      head: 'MODULES',
      cell: ({ modules }) => `${finishedCount(modules)}/${modules.total}`,
    },
    {
      head: 'DURATION',
      cell: (run) => (run.startedAt === null ? '' : clockDuration(durationOf(run, now))),
    },
    { head: 'AGE', cell: (run) => shortSpan(now - timeOf(run.submittedAt)) },
    { head: 'PRIORITY', cell: (run) => String(run.priority), wide: true },
    { head: 'SUBMITTED', cell: (run) => run.submittedAt ?? '', wide: true },
    { head: 'ID', cell: (run) => run.runId, wide: true },
    { head: 'STARTED', cell: (run) => localTime(run.startedAt).slice(0, wide ? undefined : -3) },
    {
      head: 'BY',
      cell: (run) => oneLine(run.startedBy ?? ''),
      wide: runs.every((run) => run.startedBy === undefined),
    },
    ...gitColumns(runs),
    {
      head: 'PARAMS',
      cell: (run) => shortLine(userParamSummary(run) ?? '', wide ? Infinity : PARAMS_WIDTH),
      wide: runs.every((run) => userParamSummary(run) === undefined),
    },
    {
      head: 'REASON',
      cell: (run) => oneLine(waits.get(run.runId)?.text ?? run.paused?.reason ?? run.reason),
      wide: waits.size === 0 && !runs.some(isWaiting),
    },
  ];
}

/** Whether the run is waiting for another run in its concurrency group. */
function isWaiting({ concurrency }: RunSummaryJson): boolean {
  return (concurrency?.waitsFor ?? '') !== '';
}
