/** `skein runs history`. */
import { runPhases } from '../../../core/cell/spec/events.ts';
import { clockDuration } from '../../../core/text/duration.ts';
import type { Input } from '../../../http/operations.ts';
import type { HistoryJson, HistoryRunJson } from '../http/views.ts';
import type { Client } from '../../../client/client.ts';
import { gapLines } from './client.ts';
import { defineCommand } from '../../../cli/command.ts';
import { exitCodes } from '../../../cli/exit-codes.ts';
import { line } from '../../../cli/io.ts';
import { endOfPeriod, pointInTime, readOptions, wholeNumber } from '../../../cli/options.ts';
import { localTime, oneLine, shortLine, timeOf } from '../../../cli/output/format.ts';
import { gitLine } from '../../../cli/output/git-line.ts';
import { isHumanReadable } from '../../../cli/output/output.ts';
import { table, type Column } from '../../../cli/output/table.ts';
import { gitColumns, gitOptions } from '../../../cli/commands/runs/git.ts';
import { userParams } from '../../../core/text/generated-runs.ts';
import { runTitle } from '../../../core/text/run-title.ts';

/** The default and the maximum of `--limit`. */
const RUNS_LISTED = 20;
const RUNS_LISTED_MAX = 100_000;
const RUNS_PER_REQUEST = 250;
/** The width of the columns PARAMS and CAUSE without `-o wide`. */
const TEXT_WIDTH = 48;

export const history = defineCommand({
  usage: 'history',
  summary: 'Search the runs of the last 400 days, including expired ones',
  details: [
    'Only a summary is left of an expired run. The exit code is 1 if a part of the history is on no reachable node.',
  ],
  reference: 'src/features/history/cli/history.md',
  examples: [
    ['List the failures of a trigger', 'skein runs history --trigger nightly --phase failed'],
    ['Find the runs of a commit', 'skein runs history --commit 3f2a9c1'],
    ['Search parameters and errors', 'skein runs history --find region=eu --since 90d'],
  ],
  options: {
    ...readOptions,
    '--limit <n>': {
      help: 'List at most this many runs',
      parse: wholeNumber(1, RUNS_LISTED_MAX),
      default: RUNS_LISTED,
    },
    '--name <name>': 'Filter by pipeline name; `*` matches any characters',
    '--trigger <name>': 'Filter by trigger name',
    '--phase <phase>': { help: 'Filter by phase', choices: runPhases },
    ...gitOptions,
    '--run <id>': 'Filter by run ID; a prefix is enough',
    '--find <text>': 'Filter by text in names, parameters (`key=value`) or the cause of failure',
    '--since <time>': {
      help: 'List runs submitted since: a duration such as 90d, today, yesterday, or a date such as 2026-03-01',
      parse: pointInTime,
    },
    '--until <time>': {
      help: 'List runs submitted until this time, or until the end of a day such as yesterday',
      parse: endOfPeriod,
    },
  },
  async run({ io, client, flags, printList }) {
    const { limit, name, trigger, phase, branch, tag, commit, run, find } = flags;
    const [since, until] = [flags.since, flags.until].map(
      (time) => time && new Date(time(io.now())).toISOString(),
    );
    const filter = { name, trigger, phase, branch, tag, commit, run, find, since, until };
    const whole = await readPages(client, filter, limit);
    printList({
      whole,
      rows: whole.runs,
      columns: columnsOf(whole.runs, flags.output === 'wide'),
      name: ({ runId }) => runId,
      empty: 'No runs.',
    });
    if (whole.nextCursor !== null && isHumanReadable(flags.output))
      line(io.stderr, 'There are older runs; use --limit or --until to show them.');
    for (const text of gapLines(whole.gaps)) line(io.stderr, text);
    const isIncomplete = whole.gaps.some(({ cause }) => cause === 'unavailable');
    return isIncomplete ? exitCodes.runFailed : exitCodes.ok;
  },
});

async function readPages(
  client: Client,
  filter: Input<'GET /api/v1/history'>['query'],
  wanted: number,
): Promise<HistoryJson> {
  const runs: HistoryRunJson[] = [];
  const gaps = new Map<string, HistoryJson['gaps'][number]>();
  for (let cursor: string | undefined; ;) {
    const limit = Math.min(wanted - runs.length, RUNS_PER_REQUEST);
    const page = await client.call('GET /api/v1/history', { query: { ...filter, limit, cursor } });
    runs.push(...page.runs);
    for (const gap of page.gaps) gaps.set(JSON.stringify(gap), gap);
    if (page.nextCursor === null || runs.length >= wanted)
      return { runs, nextCursor: page.nextCursor, gaps: [...gaps.values()] };
    cursor = page.nextCursor;
  }
}

function columnsOf(runs: readonly HistoryRunJson[], wide: boolean): Column<HistoryRunJson>[] {
  const width = wide ? Infinity : TEXT_WIDTH;
  const optional = (head: string, text: (run: HistoryRunJson) => string) => ({
    head,
    cell: (run: HistoryRunJson) => shortLine(text(run), width),
    wide: runs.every((run) => text(run) === ''),
  });
  return [
    { head: 'RUN', cell: (run) => run.shortId },
    { head: 'NAME', cell: (run) => oneLine(runTitle(run, width)) },
    { head: 'PHASE', cell: (run) => run.phase },
    {
      head: 'SUBMITTED',
      cell: (run) => localTime(run.submittedAt).slice(0, wide ? undefined : -3),
    },
    { head: 'DURATION', cell: durationText },
    { head: 'DETAILS', cell: (run) => (run.hasDetails ? 'retained' : 'expired') },
    { head: 'ID', cell: (run) => run.runId, wide: true },
    optional('BY', (run) => run.startedBy ?? ''),
    ...gitColumns(runs),
    optional('PARAMS', (run) =>
      Object.entries(userParams(run))
        .map(([key, value]) => `${key}=${value}`)
        .join(', '),
    ),
    optional('CAUSE', causeOf),
  ];
}

function durationText({ startedAt, finishedAt }: HistoryRunJson): string {
  if (startedAt === null || finishedAt === null) return '';
  return clockDuration(timeOf(finishedAt) - timeOf(startedAt));
}

function causeOf({ failure, reason }: HistoryRunJson): string {
  return failure === undefined ? reason : `${failure.module}: ${failure.message}`;
}

/** Describes an expired run for `skein runs view`. */
export function describeExpired(run: HistoryRunJson): string {
  const { trigger, git, startedBy, paramsOmitted, modulesOmitted } = run;
  const params = Object.entries(userParams(run));
  const head = [
    `run ${run.shortId} ${run.name} (${run.runId})`,
    `submitted ${localTime(run.submittedAt)}${startedBy === undefined ? '' : ` by ${startedBy}`}`,
    ...(trigger
      ? [`trigger: ${trigger.name} (${git?.event ?? trigger.kind}, ${localTime(trigger.time)})`]
      : []),
    ...(git ? [gitLine(git)] : []),
    ...(run.file === undefined ? [] : [`file: ${run.file}`]),
    ...(params.length === 0 ? [] : ['parameters:']),
  ].map(oneLine);
  for (const [name, value] of params) head.push(`  ${oneLine(name)}: ${oneLine(value)}`);
  if (paramsOmitted > 0) head.push(`  and ${paramsOmitted} more`);
  const columns: Column<HistoryRunJson['moduleList'][number]>[] = [
    { head: 'MODULE', cell: ({ name }) => oneLine(name) },
    { head: 'PHASE', cell: ({ phase }) => phase },
    {
      head: 'DURATION',
      cell: ({ durationMs }) => (durationMs > 0 ? clockDuration(durationMs) : ''),
    },
    {
      head: 'ITEMS',
      cell: ({ items }) => (items ? `${items.succeeded}/${items.total} succeeded` : ''),
      wide: run.moduleList.every(({ items }) => items === undefined),
    },
  ];
  const more = modulesOmitted > 0 ? `\nand ${modulesOmitted} more` : '';
  const [duration, cause] = [durationText(run), causeOf(run)];
  const ending = `${run.phase} ${localTime(run.finishedAt)}${duration && ` after ${duration}`}`;
  return [
    head.join('\n'),
    `${table(run.moduleList, columns, false)}${more}`,
    oneLine(cause === '' ? ending : `${ending}: ${cause}`),
    'This run has expired. Its logs, outputs and artifacts are no longer retained.',
  ].join('\n\n');
}
