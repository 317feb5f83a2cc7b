/** `skein trigger backfill`: runs the scheduled times of a period of the past. */
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError } from 'commander';
import { actionFor, type TimeAction, type TimeStatus } from '../core/backfill/action.ts';
import { grouped, groupedCount } from '../../../core/text/count.ts';
import { commaList } from '../../../core/text/list.ts';
import { SkeinError, isSkeinError, usageError } from '../../../errors.ts';
import type { BackfillJson, ScheduledTimesJson } from '../http/backfills.ts';
import { BACKFILL_PARALLEL_MAX } from '../../../core/cell/spec/limits.ts';
import type { Client } from '../../../client/client.ts';
import { defineCommand, type Session } from '../../../cli/command.ts';
import { exitCodes, type ExitCode } from '../../../cli/exit-codes.ts';
import { line } from '../../../cli/io.ts';
import { parseDay } from '../../../cli/days.ts';
import { pointInTime, wholeNumber, writeOptions } from '../../../cli/options.ts';
import { localTime, oneLine } from '../../../cli/output/format.ts';
import { isHumanReadable } from '../../../cli/output/output.ts';
import { table } from '../../../cli/output/table.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';

const POLL_MS = 500;
const FAILED_SHOWN_MAX = 5;
const DAY = /^\d{4}-\d\d-\d\d/;

const options = {
  '--from <time>': {
    help: 'Begin at this local date or time, such as 2026-03-01 or yesterday, or this long ago, such as 7d',
    parse: calendarTime,
  },
  '--to <time>': {
    help: 'End with this time, or with the whole of this date; the default is now',
    parse: calendarEnd,
  },
  '--parallel <n>': {
    help: 'Keep at most this many runs unfinished at once; the default is 1',
    parse: wholeNumber(1, BACKFILL_PARALLEL_MAX),
  },
  '--dry-run': 'List the times and which of them have run, and start nothing',
  '--only-failed':
    'Run the times that failed or were cancelled again, even if their runs have expired',
  '--include-unknown':
    'Include times of which the trigger does not know whether they ran or failed',
  '-d, --detach': 'Exit without waiting for the backfill',
  '--status': 'Show the backfills of the trigger',
  '--cancel': 'Start no further runs; unfinished runs continue',
  ...writeOptions,
};

type Backfilling = Session<typeof options>;

export const backfillCommand = defineCommand({
  usage: 'backfill <trigger>',
  summary: 'Run each scheduled time of a past period once',
  details: [
    'Times that have already run are skipped, whatever their result. With `--only-failed`, only those that failed or were cancelled, and have not succeeded since, are run. The cluster starts the runs, oldest first, and continues if this command or the leader stops. The exit code is 1 if a run did not succeed.',
  ],
  arguments: { trigger: 'The name or ID of a trigger' },
  reference: 'src/features/triggers/cli/backfill.md',
  examples: [
    ['See what would run', 'skein trigger backfill report --from 7d --dry-run'],
    [
      'Run the times of March, four at once',
      'skein trigger backfill report --from 2026-03-01 --to 2026-03-31 --parallel 4',
    ],
    [
      'Repair the failed times of the last month',
      'skein trigger backfill report --from 30d --only-failed',
    ],
    ['Stop it', 'skein trigger backfill report --cancel'],
  ],
  options,
  run: perform,
});

async function perform(session: Backfilling, trigger: string): Promise<ExitCode | void> {
  const { io, client, write, flags, print } = session;
  const { from, to, parallel, onlyFailed, includeUnknown, dryRun, status, cancel } = flags;
  const starts = [from, to, parallel, onlyFailed, includeUnknown, dryRun].some(Boolean);
  if ([starts, status, cancel].filter(Boolean).length > 1)
    throw usageError('--status and --cancel cannot be combined with other backfill options');
  await client.call('GET /api/v1/triggers/{trigger}', { trigger });
  if (status === true) return list(session, trigger);
  if (cancel === true) return stop(session, trigger);
  if (from === undefined)
    throw usageError(
      '--from is missing',
      'Give the start of the period, such as --from 2026-03-01.',
    );
  const text = (time: (now: number) => number): string => new Date(time(io.now())).toISOString();
  const period = { from: text(from), to: to && text(to) };
  if (dryRun === true) {
    const found = await client.call('GET /api/v1/triggers/{trigger}/times', {
      trigger,
      query: period,
    });
    const request = { onlyFailed: onlyFailed === true, includeUnknown: includeUnknown === true };
    const actionOf = (one: TimeStatus): TimeAction => actionFor(one, request);
    const wanted = found.times.filter((one) => actionOf(one.status) === 'run');
    const names = wanted.map(({ time }) => time).join('\n');
    return print(found, names, () => describeTimes(found, actionOf));
  }
  const body = { ...period, parallel, onlyFailed, includeUnknown };
  const started = await write('POST /api/v1/triggers/{trigger}/backfills', { trigger, body });
  if (flags.detach === true) return print(started, started.id, startSentence(started));
  if (isHumanReadable(flags.output)) line(io.stderr, startSentence(started));
  const ended = await follow(session, trigger, started);
  print(ended, ended.id, () => describeBackfill(ended, trigger));
  return ended.state === 'succeeded' ? exitCodes.ok : exitCodes.runFailed;
}

async function list({ client, printList }: Backfilling, trigger: string): Promise<void> {
  const whole = await client.call('GET /api/v1/triggers/{trigger}/backfills', { trigger });
  printList({
    whole,
    rows: whole.backfills,
    columns: [
      { head: 'ID', cell: ({ id }) => id },
      { head: 'STATE', cell: ({ state }) => state },
      { head: 'PERIOD', cell: periodText },
      { head: 'TIMES', cell: progressText },
      { head: 'BY', cell: ({ by }) => oneLine(by), wide: true },
    ],
    name: ({ id }) => id,
    empty: `The trigger ${oneLine(trigger)} has no backfills.`,
  });
}

async function stop({ write, print }: Backfilling, trigger: string): Promise<void> {
  const whole = await write('POST /api/v1/triggers/{trigger}/backfills:cancel', { trigger });
  const [latest] = whole.backfills;
  const none = `The trigger ${oneLine(trigger)} has no backfills.`;
  print(whole, latest?.id ?? '', latest === undefined ? none : describeBackfill(latest, trigger));
}

/** Prints the progress of a backfill until it has ended. */
async function follow(
  { io, client, flags }: Backfilling,
  trigger: string,
  started: BackfillJson,
): Promise<BackfillJson> {
  let current = started;
  let shown = progressText(started);
  while (current.state === 'running') {
    if (isHumanReadable(flags.output) && progressText(current) !== shown)
      line(io.stderr, (shown = progressText(current)));
    await sleep(POLL_MS);
    current = await poll(client, trigger, started.id).catch((error: unknown) => {
      if (!isSkeinError(error)) throw error;
      const hint = `The cluster continues the backfill unless its trigger was removed. See \`skein trigger backfill ${trigger} --status\`.`;
      throw new SkeinError(error.code, error.message, { ...error.data, hint }, { cause: error });
    });
  }
  return current;
}

async function poll(client: Client, trigger: string, id: string): Promise<BackfillJson> {
  const input = { trigger, query: { consistency: 'strong' } } as const;
  const { backfills } = await client.call('GET /api/v1/triggers/{trigger}/backfills', input);
  const found = backfills.find((one) => one.id === id);
  if (found === undefined) throw new SkeinError('REQUEST_INVALID', `there is no backfill ${id}`);
  return found;
}

/** Describes the newest backfill of a trigger, for `skein trigger view`, or returns '' without one. */
export async function latestBackfillText(client: Client, trigger: string): Promise<string> {
  const [latest] = await backfillsOf(client, trigger);
  return latest === undefined ? '' : describeBackfill(latest, trigger);
}

async function backfillsOf(client: Client, trigger: string): Promise<BackfillJson[]> {
  return (await client.call('GET /api/v1/triggers/{trigger}/backfills', { trigger })).backfills;
}

/** Like `pointInTime`, but refuses a date such as 30 February instead of moving it into March. */
function calendarTime(value: string): (now: number) => number {
  const time = pointInTime(value);
  const [day] = DAY.exec(value) ?? [];
  if (day === undefined || new Date(day).toISOString().startsWith(day)) return time;
  throw new InvalidArgumentError(`there is no date ${day}`);
}

/** Like `calendarTime`, except that a day stands for its last whole second. */
function calendarEnd(value: string): (now: number) => number {
  const day = parseDay(value);
  if (day === undefined) return calendarTime(value);
  return (now) => Math.floor(day(now).end / 1000) * 1000;
}

const STATUS_TEXTS: Readonly<Record<TimeStatus, string>> = {
  missing: 'it has not run',
  ran: 'it has already run',
  failed: 'it has failed',
  unrecorded: 'it has run, and its result is unknown',
  unknown: 'it may have run',
};

function describeTimes(
  { times }: ScheduledTimesJson,
  actionOf: (status: TimeStatus) => TimeAction,
): string {
  if (times.length === 0) return 'The period has no scheduled time.';
  const actionText = (status: TimeStatus): string =>
    `${actionOf(status) === 'ask' ? 'needs --include-unknown' : actionOf(status)}: ${STATUS_TEXTS[status]}`;
  const rows = table(
    times,
    [
      { head: 'TIME', cell: ({ time }) => localTime(time) },
      { head: 'ACTION', cell: ({ status }) => actionText(status) },
    ],
    false,
  );
  const { run = [], skip = [], ask = [] } = Object.groupBy(times, ({ status }) => actionOf(status));
  const all = groupedCount(times.length, 'scheduled time');
  const outcome =
    ask.length === 0
      ? `A backfill would run ${grouped(run.length)} of ${all}.`
      : `A backfill would be refused, because ${grouped(ask.length)} of ${all} may not need a run. Choose another period, or run them anyway with --include-unknown.`;
  const failed = skip.filter(({ status }) => status === 'failed').length;
  return `${rows}\n\n${outcome}${skippedFailedSentence(failed)}`;
}

function startSentence(backfill: BackfillJson): string {
  const { counts, parallel, skippedFailed } = backfill;
  const skipped =
    counts.skipped === 0
      ? ''
      : ` Skipping ${grouped(counts.skipped)} that ${skipReason(backfill)}.`;
  return `Running ${grouped(counts.total - counts.skipped)} of ${groupedCount(counts.total, 'scheduled time')} from ${periodText(backfill)}, ${parallel} at a time.${skipped}${skippedFailedSentence(skippedFailed)}`;
}

function skipReason({ onlyFailed }: BackfillJson): string {
  return onlyFailed ? 'did not fail' : 'already ran';
}

function skippedFailedSentence(count: number): string {
  if (count === 0) return '';
  return ` To run the ${groupedCount(count, 'failed time')} again, use --only-failed.`;
}

function periodText({ from, to }: BackfillJson): string {
  return `${localTime(from).slice(0, 16)} to ${localTime(to).slice(0, 16)}`;
}

function progressText(backfill: BackfillJson): string {
  const { counts, problem } = backfill;
  const parts = [
    [counts.succeeded, 'succeeded'],
    [counts.failed, 'failed'],
    [counts.running, 'running'],
    [counts.pending, 'not started'],
    [counts.skipped, skipReason(backfill)],
  ] as const;
  const text = parts.flatMap(([count, word]) => (count === 0 ? [] : `${grouped(count)} ${word}`));
  return text.join(', ') + (problem === undefined ? '' : `; ${oneLine(problem)}`);
}

function describeBackfill(backfill: BackfillJson, trigger: string): string {
  const { state, counts, failedTimes } = backfill;
  const failed = commaList(failedTimes.map(localTime), FAILED_SHOWN_MAX, counts.failed);
  const head = `Backfill of ${periodText(backfill)} (${state}): ${progressText(backfill)}.`;
  if (failed === '') return head;
  const name = oneLine(shellQuote(trigger));
  const period = `--from ${timeArgument(backfill.from)} --to ${timeArgument(backfill.to)}`;
  return [
    head,
    `Failed times: ${failed}`,
    `Find their runs: skein trigger view ${name}`,
    `Run them again: skein trigger backfill ${name} ${period} --only-failed`,
  ].join('\n');
}

/** Keeps a time in UTC, because a local time is ambiguous when the clocks go back. */
function timeArgument(time: string | null): string {
  return (time ?? '').replace(/\.\d+Z$/, 'Z');
}
