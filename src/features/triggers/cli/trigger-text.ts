/** Describes triggers for people. Times are shown in the local time zone. */
import { paramText } from '../../../core/cell/spec/param-text.ts';
import { pathOfOccasion } from '../../../core/cell/occasions/subject.ts';
import { formatDuration } from '../../../core/text/duration.ts';
import { queueLines, repositoryFacts } from '../../../core/text/repository.ts';
import { rejectionsText } from '../../../core/text/trigger-problem.ts';
import type { OccasionJson, TriggerJson, TriggerSummaryJson } from '../http/trigger-views.ts';
import type { RunListJson } from '../../../http/views/run-lists.ts';
import { localTime, oneLine, shortLine } from '../../../cli/output/format.ts';
import { table, type Column } from '../../../cli/output/table.ts';

const HEAD_WIDTH = 12;
const CAUSE_WIDTH = 80;
const VALUE_WIDTH = 200;

type Row = readonly [label: string, lines: readonly string[]];

/** Returns one phrase for each thing that starts the trigger. */
export function causesOf({ name, on }: TriggerSummaryJson): string[] {
  const { webhook, files, jobs } = on as {
    webhook?: { provider: string };
    files?: { path: string };
    jobs?: string[];
  };
  const { repository } = on;
  const causes = [
    ...(repository ? [`commits in ${repository.forge?.project ?? repository.url}`] : []),
    ...(repository?.webhookSecret ? [`webhook at /hooks/${name}`] : []),
    ...on.schedule.map(({ cron, timezone }) => `${cron} (${timezone})`),
    ...(webhook === undefined ? [] : [`${webhook.provider} webhook at /hooks/${name}`]),
    ...(files === undefined ? [] : [`files in ${files.path}`]),
    ...(jobs === undefined ? [] : [`jobs ${jobs.join(', ')}`]),
  ];
  return causes.length === 0 ? ['manual'] : causes.map(oneLine);
}

function stateOf(trigger: TriggerSummaryJson): string {
  const { paused, conflicts, sameName, liveRuns } = trigger;
  const state = paused === null ? (liveRuns.length > 0 ? 'running' : 'active') : 'paused';
  return [
    state,
    ...(conflicts.length + sameName.length > 0 ? ['conflict'] : []),
    ...(problemLines(trigger).length > 0 ? ['problem'] : []),
  ].join(', ');
}

function shortId(runId: string): string {
  return runId.split('-')[0]!;
}

function minuteText(time: string | null | undefined): string {
  return time == null ? '' : localTime(time).slice(0, 16);
}

/** A stored trigger may have only its last occasion, which may have been skipped. */
function lastRunOf({ last, lastRun }: TriggerSummaryJson): OccasionJson | undefined {
  return lastRun ?? (last?.runId === undefined ? undefined : last);
}

function lastRunText(trigger: TriggerSummaryJson): string {
  const { runId, result = '' } = lastRunOf(trigger) ?? {};
  return runId === undefined ? '' : `${shortId(runId)} ${result}`.trim();
}

/** Says why the latest occasion started no run, or returns undefined if it started one. */
export function skipSentence({ name, last }: TriggerSummaryJson): string | undefined {
  if (last === null || last.runId !== undefined) return undefined;
  const reason = last.reason || last.outcome;
  return oneLine(
    `${name} started no run at ${minuteText(last.time)}: ${reason}. See: skein trigger view ${name}`,
  );
}

export function triggerColumns(all: readonly TriggerSummaryJson[]): Column<TriggerSummaryJson>[] {
  return [
    { head: 'NAME', cell: ({ name }) => oneLine(name) },
    { head: 'ON', cell: (trigger) => causesOf(trigger).join(', ') },
    { head: 'STATE', cell: stateOf },
    { head: 'NEXT', cell: ({ next }) => minuteText(next[0]) },
    { head: 'LAST', cell: (trigger) => minuteText(lastRunOf(trigger)?.time) },
    { head: 'LAST RUN', cell: lastRunText },
    { head: 'UPDATED BY', cell: ({ updatedBy }) => oneLine(updatedBy), wide: true },
    { head: 'ID', cell: ({ id }) => id, wide: all.every(({ sameName }) => sameName.length === 0) },
  ];
}

/** Names the time zone in which the command line shows times. */
function localZone(): string {
  // A POSIX value of TZ, such as CET-1, has no name.
  const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone as string | undefined;
  return zone ?? 'local time';
}

/** Says what starts the trigger next. */
export function nextSentence(trigger: TriggerJson): string {
  const { name, paused, next } = trigger;
  if (paused !== null) return `It is paused until \`skein trigger resume ${name}\`.`;
  if (next.length > 0) return `Its next run is at ${minuteText(next[0])} (${localZone()}).`;
  const causes = causesOf(trigger).join(', ');
  return causes === 'manual'
    ? `Only \`skein trigger run ${name}\` or the API starts it, because the pipeline has no schedule, webhook or watched directory.`
    : `It waits for: ${causes}.`;
}

/** @param runs The recent runs of the trigger's pipeline, for a node that reports no results. */
export function describeTrigger(trigger: TriggerJson, runs: RunListJson['runs']): string {
  const { name, id, on, paused, params, history, watch, repository } = trigger;
  const isScheduled = on.schedule.length > 0;
  const overlap = on.overlap === 'default' ? (isScheduled ? 'skip' : 'allow') : on.overlap;
  const state =
    paused === null
      ? stateOf(trigger)
      : `paused by ${paused.by} at ${localTime(paused.at)}${paused.reason && `: ${paused.reason}`}`;
  const rows: Row[] = [
    ['Trigger', [`${name} (${id})`]],
    ['State', [state]],
    ['Conflict', conflictLines(trigger)],
    ...sourceRows(trigger),
    [
      'Parameters',
      Object.keys(params).map((key) => `${key}: ${shortLine(paramText(params, key), VALUE_WIDTH)}`),
    ],
    ['On', causesOf(trigger)],
    ['Watchers', watch?.watchers ?? []],
    ['Seen files', watch === undefined ? [] : [String(watch.seen)]],
    ['Queued', repository ? queueLines(repository) : []],
    [
      'Unfinished',
      repository && trigger.liveRuns[0] ? [trigger.liveRuns.map(shortId).join(', ')] : [],
    ],
    ['Warning', repository?.warnings ?? []],
    ['Problem', problemLines(trigger)],
    ['Rejected', rejectedLines(trigger)],
    ['Expect', on.expectMs === undefined ? [] : [`a success every ${formatDuration(on.expectMs)}`]],
    ['Keys', on.keepKeysMs === undefined ? [] : [`kept for ${formatDuration(on.keepKeysMs)}`]],
    ['Skips', (on.unplaceable ?? []).map(({ lacks }) => `modules that need ${lacks}`)],
    ['Overlap', repository ? [] : [overlap]],
    ['Catch-up', isScheduled ? [formatDuration(on.catchUpMs)] : []],
    ['Succeeded', trigger.lastSuccessAt === undefined ? [] : [localTime(trigger.lastSuccessAt)]],
    ['Next', trigger.next.map((time) => `${minuteText(time)} (${localZone()})`)],
  ];
  const head = rows.flatMap(([label, lines]) =>
    lines.map((text, at) => `${(at === 0 ? `${label}:` : '').padEnd(HEAD_WIDTH)}${oneLine(text)}`),
  );
  const past =
    history.length === 0
      ? 'It has not fired yet.'
      : table(history, historyColumns(runs, repository !== undefined), false);
  return `${head.join('\n')}\n\n${past}`;
}

function sourceRows({ on: { repository }, pipeline, updatedBy }: TriggerJson): Row[] {
  if (repository === undefined) return [['Pipeline', [`${pipeline}, added by ${updatedBy}`]]];
  const facts = [...repositoryFacts(repository), ['Added by', updatedBy] as const];
  return facts.map(([label, text]) => [label, text === '' ? [] : [text]]);
}

/** What watchers and polls report is shown at once, before it has lasted long enough to be a problem. */
function problemLines({ problems = [], watch, repository }: TriggerSummaryJson): string[] {
  const messages = problems.map(({ message }) => message);
  const early = (
    repository?.pollProblem ? [repository.pollProblem] : (watch?.problems ?? [])
  ).filter((text) => !messages.some((one) => one.includes(text)));
  return [...messages, ...early];
}

function rejectedLines({ rejected }: TriggerJson): string[] {
  if (rejected === undefined) return [];
  return [`${rejectionsText(rejected.count)}, as of ${minuteText(rejected.time)}`];
}

function conflictLines({ conflicts, sameName }: TriggerJson): string[] {
  return [
    ...conflicts.map(
      ({ by }) =>
        `an update by ${by} during a partition was not applied; add the pipeline again to settle it`,
    ),
    ...sameName.map(
      (other) => `another trigger has the same name; to remove it: skein trigger rm ${other}`,
    ),
  ];
}

function causeText(
  { kind, id, subject, rerunOf, backfill }: OccasionJson,
  isBuild: boolean,
): string {
  if (backfill === true) return 'backfill';
  if (rerunOf !== undefined) return `rerun of ${shortId(rerunOf)}${subject ? `, ${subject}` : ''}`;
  // A polled commit also has the kind `webhook`.
  if (isBuild && subject) return kind === 'webhook' ? subject : `${kind}, ${subject}`;
  if (kind === 'schedule' || kind === 'manual') return kind;
  return kind === 'files' ? `files ${pathOfOccasion(id)}` : `${kind} ${subject ?? id}`;
}

function historyColumns(runs: RunListJson['runs'], isBuild: boolean): Column<OccasionJson>[] {
  const phases = new Map(runs.map(({ runId, phase }) => [runId, phase]));
  return [
    {
      head: 'TIME',
      cell: ({ since, time }) =>
        since === undefined ? localTime(time) : `${minuteText(since)} to ${minuteText(time)}`,
    },
    { head: 'CAUSE', cell: (occasion) => shortLine(causeText(occasion, isBuild), CAUSE_WIDTH) },
    { head: 'RUN', cell: ({ runId = '' }) => shortId(runId) },
    {
      head: 'RESULT',
      cell: ({ runId, result, reason = '' }) =>
        runId === undefined
          ? `skipped: ${oneLine(reason)}`
          : (result ?? phases.get(runId) ?? 'unknown'),
    },
  ];
}
