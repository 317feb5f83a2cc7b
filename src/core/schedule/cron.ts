/**
 * Computes the times of cron schedules. The results depend on this node's time zone data, so the
 * reducer must never call these functions.
 */
import { Cron } from 'croner';
import { SCHEDULES_PER_TRIGGER_MAX } from '../../records/automation/trigger-limits.ts';
import type { Schedule } from '../../records/automation/trigger.ts';
import { wallText } from '../lib/wall-text.ts';

/** 2024-01-01. Any time serves to find out whether a schedule ever fires. */
const SOME_TIME = 1_704_067_200_000;
const NICKNAME = /^@(?:yearly|annually|monthly|weekly|daily|midnight|hourly)$/;
const FULL_NAME = new RegExp(
  String.raw`\b(?:(?:sun|mon|tues|wednes|thurs|fri|satur)day|january|february|march|april|june|july|august|september|october|november|december)\b`,
  'gi',
);

/** Shortens full names of days and months to three letters, the form that every version reads. */
export function withShortNames(cron: string): string {
  return cron.replaceAll(FULL_NAME, (name) => name.slice(0, 3));
}

/** A parsed schedule takes 80 KB and parsing takes 0.1 ms, so the cache fits just one trigger. */
const PARSED_MAX = SCHEDULES_PER_TRIGGER_MAX;
const parsed = new Map<string, Cron>();

function parse({ cron, timezone }: Schedule): Cron {
  const key = JSON.stringify([cron, timezone]);
  const known =
    parsed.get(key) ?? new Cron(cron.trim(), { timezone, mode: '5-part', sloppyRanges: true });
  parsed.delete(key);
  parsed.set(key, known);
  if (parsed.size > PARSED_MAX) parsed.delete(parsed.keys().next().value!);
  return known;
}

function nextOf(schedule: Schedule, after: number): number | undefined {
  const iso = wallText(Math.max(0, after)).replace(' ', 'T').replace(' UTC', 'Z');
  return parse(schedule).nextRun(iso)?.getTime();
}

/** Returns why a time zone cannot be used, or undefined if it can. */
export function timezoneProblem(timezone: string): string | undefined {
  try {
    if (timezone !== '' && nextOf({ cron: '0 0 * * *', timezone }, SOME_TIME) !== undefined)
      return undefined;
  } catch {
    // The library's message for an unknown zone does not help users.
  }
  return `unknown time zone ${JSON.stringify(timezone)}; use a name such as UTC or Europe/Berlin`;
}

/** Returns why a cron expression cannot be used, or undefined if it can. */
export function cronProblem(cron: string): string | undefined {
  const quoted = JSON.stringify(cron);
  if (cron.trim().toLowerCase() === '@reboot')
    return `${quoted} is not supported, because a schedule belongs to the cluster and not to a node that starts; call \`skein trigger run\` from a start-up script instead`;
  // The library takes any text with a colon for a date.
  if (cron.includes(':') || (!NICKNAME.test(cron.trim()) && cron.trim().split(/\s+/).length !== 5))
    return `${quoted} must have five fields: minute, hour, day of month, month and day of week`;
  try {
    const next = nextOf({ cron: withShortNames(cron), timezone: 'UTC' }, SOME_TIME);
    return next === undefined ? `${quoted} never fires, because no date matches it` : undefined;
  } catch (error) {
    const why = (error as Error).message.replace(/^Cron\w*: /, '');
    return `${quoted} is not a valid cron expression: ${why}`;
  }
}

/** Returns why a schedule cannot be used, or undefined if it can. */
export function scheduleProblem({ cron, timezone }: Schedule): string | undefined {
  return cronProblem(cron) ?? timezoneProblem(timezone);
}

/**
 * Returns the first time after `after` at which any of the schedules fires, in Unix milliseconds.
 * @throws Error if a schedule is invalid, or if its next time is not after `after`.
 */
export function nextTime(schedules: readonly Schedule[], after: number): number | undefined {
  const times = schedules.flatMap((schedule) => nextOf(schedule, after) ?? []);
  if (times.length === 0) return undefined;
  const next = Math.min(...times);
  if (next > after) return next;
  throw new Error(`the time after ${wallText(after)} was computed as ${wallText(next)}`);
}

/** Returns up to `count` times after `after`, as `nextTime` does. */
export function nextTimes(schedules: readonly Schedule[], after: number, count: number): number[] {
  const times: number[] = [];
  while (times.length < count) {
    const next = nextTime(schedules, times.at(-1) ?? after);
    if (next === undefined) break;
    times.push(next);
  }
  return times;
}
