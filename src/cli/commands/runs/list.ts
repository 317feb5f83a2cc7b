/** `skein runs list`, and its shortcut `ps`. */
import { Option, type Command } from 'commander';
import { finishedCount } from '../../../core/lib/module-counts.ts';
import { clockDuration, shortSpan } from '../../../core/text/duration.ts';
import { PAGE_LIMIT_MAX } from '../../../http/limits.ts';
import type { RunSummaryJson } from '../../../http/views/runs.ts';
import type { RunListJson } from '../../../http/views/run-lists.ts';
import type { EndpointFlags } from '../../client/endpoints.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { localTime, shortLine, oneLine, timeOf } from '../../output/format.ts';
import { line, type CliIo } from '../../io.ts';
import { outputOption, printList, type Format } from '../../output/output.ts';
import { durationOf } from '../../output/render.ts';
import type { Column } from '../../output/table.ts';
import {
  action,
  clientFor,
  pointInTime,
  wholeNumber,
  withNode,
  type CommandContext,
} from '../../command.ts';

/** The default of `--limit`. */
const RUNS_LISTED = 20;

/** The width of the PARAMS column without `-o wide`. */
const PARAMS_WIDTH = 48;

const phases = ['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled'];

interface ListFlags extends EndpointFlags {
  readonly output: Format;
  readonly limit: number;
  readonly phase?: string;
  readonly status?: string;
  readonly name?: string;
  readonly since?: (now: number) => number;
}

export function addList(command: Command, context: CommandContext): void {
  withNode(command.addOption(outputOption()))
    .addOption(
      new Option('--limit <n>', 'List at most this many runs')
        .argParser(wholeNumber(1, PAGE_LIMIT_MAX))
        .default(RUNS_LISTED),
    )
    .option('--name <name>', 'Filter by pipeline name; `*` matches any characters')
    .addOption(
      new Option(
        '--since <time>',
        'Filter by submission time: a duration such as 7d or 2h, or a date such as 2026-03-01',
      ).argParser(pointInTime),
    )
    .addOption(new Option('--phase <phase>', 'Filter by phase').choices(phases))
    .addOption(
      new Option('--status <status>', 'Filter by status').choices([
        'pending',
        'running',
        'completed',
        'failed',
      ]),
    )
    .action(action(context, (flags: ListFlags) => list(context.io, flags)));
}

function runColumns(
  runs: readonly RunSummaryJson[],
  now: number,
  wide: boolean,
): Column<RunSummaryJson>[] {
  const waits = runs.some(isWaiting);
  return [
    { head: 'RUN', cell: (run) => run.shortId },
    { head: 'NAME', cell: (run) => oneLine(run.name) },
    { head: 'PHASE', cell: (run) => run.phase },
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
    {
      head: 'REASON',
      cell: (run) => oneLine(run.paused?.reason ?? run.reason),
      wide: !waits,
    },
    { head: 'STARTED', cell: (run) => localTime(run.startedAt).slice(0, wide ? undefined : -3) },
    {
      head: 'BY',
      cell: (run) => oneLine(run.startedBy ?? ''),
      wide: runs.every((run) => run.startedBy === undefined),
    },
    {
      head: 'PARAMS',
      cell: (run) => shortLine(run.paramSummary ?? '', wide ? Infinity : PARAMS_WIDTH),
      wide: runs.every((run) => run.paramSummary === undefined),
    },
  ];
}

/** Whether the run is waiting for another run in its concurrency group. */
function isWaiting({ concurrency }: RunSummaryJson): boolean {
  return (concurrency?.waitsFor ?? '') !== '';
}

async function list(io: CliIo, flags: ListFlags): Promise<ExitCode> {
  const query = new URLSearchParams({ limit: String(flags.limit) });
  if (flags.phase !== undefined) query.set('phase', flags.phase);
  if (flags.status !== undefined) query.set('status', flags.status);
  if (flags.name !== undefined) query.set('name', flags.name);
  if (flags.since !== undefined) query.set('since', new Date(flags.since(io.now())).toISOString());
  const whole = await clientFor(io, flags).get<RunListJson>(`/api/v1/runs?${query.toString()}`);
  printList(io, flags.output, {
    whole,
    rows: whole.runs,
    columns: runColumns(whole.runs, io.now(), flags.output === 'wide'),
    name: (run) => run.runId,
    empty: 'No runs.',
  });
  if (whole.nextCursor !== null && (flags.output === 'table' || flags.output === 'wide'))
    line(io.stderr, `${whole.count} runs in total; use --limit to show more.`);
  return exitCodes.ok;
}
