/** Reads `schedule`, `overlap` and `catch-up` under `on`. */
import { Cron } from 'croner';
import type { InputNode } from '../../../text/input.ts';
import { Fields } from '../../../text/map-reader.ts';
import { didYouMean, type Problems } from '../../../text/problems.ts';
import { suggest } from '../../../text/suggest.ts';
import * as types from '../../value-types.ts';
import { defineTriggerKind } from './kind.ts';

const SCHEDULES_MAX = 16;
const CRON_LENGTH_MAX = 200;
const CATCH_UP_MS_MIN = 60_000;
const CATCH_UP_MS_MAX = 366 * 86_400_000;
const CATCH_UP_MS_DEFAULT = 3_600_000;
const overlaps = ['skip', 'allow'] as const;

export interface Schedule {
  readonly cron: string;
  readonly timezone: string;
}

export interface ScheduleSettings {
  readonly schedule: readonly Schedule[];
  readonly overlap: (typeof overlaps)[number];
  readonly catchUpMs: number;
}

const CRON_FORM = 'five fields (minute, hour, day of month, month, day of week), or @daily';
const ENTRY_FORM = '"0 3 * * *" or { cron: "0 3 * * *", timezone: Europe/Berlin }';

const cronType = types.nonEmptyText(CRON_LENGTH_MAX);
const entryType = types.map({
  cron: {
    type: cronType,
    description: 'Five fields: minute, hour, day of month, month and day of week.',
    required: true,
  },
  timezone: {
    type: types.nonEmptyText(),
    description: 'An IANA time zone, such as `Europe/Berlin`.',
    default: '`UTC`',
  },
});

export const scheduleKind = defineTriggerKind({
  keys: {
    schedule: {
      type: types.oneOrList(types.anyOf(cronType, entryType), {
        minItems: 1,
        maxItems: SCHEDULES_MAX,
      }),
      description: 'The times at which a run starts. A string is a cron expression in UTC.',
    },
    overlap: {
      type: types.choice(overlaps),
      description:
        "What happens at a scheduled time if the trigger's previous run has not finished.",
      default: '`skip`',
    },
    'catch-up': {
      type: types.duration,
      description:
        'How late the last missed time may still start a run after an outage. The minimum is `1m`.',
      default: '`1h`',
    },
  },
  read(on, problems, { hasRemoteSource }): ScheduleSettings {
    const node = on.get('schedule');
    if (node !== undefined && hasRemoteSource)
      problems.add(
        on.keySpan('schedule'),
        `${on.label('schedule')} cannot fetch a remote \`source\``,
        {
          hint: 'remove the URL from `source`, and run `git clone` in a module',
        },
      );
    if (node === undefined)
      for (const key of ['overlap', 'catch-up'])
        if (on.get(key) !== undefined)
          problems.add(on.keySpan(key), `${on.label(key)} applies only to a \`schedule\``);
    return {
      schedule: node === undefined ? [] : readSchedules(node, on, problems),
      overlap: readOverlap(on) ?? 'skip',
      catchUpMs:
        on.duration('catch-up', { min: CATCH_UP_MS_MIN, max: CATCH_UP_MS_MAX }) ??
        CATCH_UP_MS_DEFAULT,
    };
  },
  toJson: ({ schedule, overlap, catchUpMs }) =>
    schedule.length === 0
      ? {}
      : {
          schedule: schedule.map(({ cron, timezone }) => ({ cron, timezone })),
          overlap,
          'catch-up': `${catchUpMs / 1000}s`,
        },
});

function readOverlap(on: Fields): ScheduleSettings['overlap'] | undefined {
  const node = on.get('overlap');
  if (node === undefined) return undefined;
  const written = node.kind === 'scalar' ? node.source : '';
  return (
    overlaps.find((word) => word === written) ??
    on.wrong(node, 'overlap', 'has an unknown value', {
      allowed: overlaps.join(', '),
      hint:
        didYouMean(suggest(written, overlaps)) ??
        'to queue or cancel runs, use `allow` together with `concurrency`',
    })
  );
}

function readSchedules(node: InputNode, on: Fields, problems: Problems): Schedule[] {
  const items = node.kind === 'list' ? node.items : [node];
  if (items.length > 0 && items.length <= SCHEDULES_MAX)
    return items.flatMap((item) => readSchedule(item, on, problems) ?? []);
  on.wrong(node, 'schedule', `must have 1 to ${SCHEDULES_MAX} entries`);
  return [];
}

function readSchedule(node: InputNode, on: Fields, problems: Problems): Schedule | undefined {
  if (node.kind === 'scalar' && typeof node.value === 'string')
    return readCron(on, 'schedule', node, 'UTC');
  if (node.kind !== 'map')
    return on.wrong(node, 'schedule', 'must be a cron expression or a map', {
      allowed: ENTRY_FORM,
    });
  const known = types.keyNames(entryType);
  const foreign = {
    tz: 'use `timezone`',
    overlap: 'set it directly under `on`',
    'catch-up': 'set it directly under `on`',
  };
  const entry = new Fields(node, on.label('schedule'), { known, foreign }, problems);
  const timezone = readTimezone(entry) ?? 'UTC';
  const cron = entry.get('cron');
  if (cron === undefined)
    problems.add(node.span, `${entry.where} has no \`cron\``, { allowed: ENTRY_FORM });
  if (cron === undefined || entry.text('cron') === undefined) return undefined;
  return readCron(entry, 'cron', cron, timezone);
}

function readTimezone(entry: Fields): string | undefined {
  const name = entry.text('timezone');
  if (name === undefined || isTimezone(name)) return name;
  const zones = Intl.supportedValuesOf('timeZone');
  const city = zones.find((zone) => zone.toLowerCase().endsWith(`/${name.toLowerCase()}`));
  return entry.wrong(entry.get('timezone')!, 'timezone', 'is not a known time zone', {
    allowed: 'an IANA name, such as Europe/Berlin or UTC',
    hint: didYouMean(city ?? suggest(name, zones)),
  });
}

/**
 * Abbreviations are refused although `Intl` accepts some, because they mislead: it reads BST as
 * Bangladesh, and EST without daylight saving time.
 */
function isTimezone(name: string): boolean {
  if (!/^(?:UTC|GMT|[A-Za-z]+\/[\w+/-]{1,50})$/i.test(name)) return false;
  try {
    return new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone !== '';
  } catch {
    return false;
  }
}

function readCron(
  fields: Fields,
  key: string,
  node: InputNode,
  timezone: string,
): Schedule | undefined {
  const cron = node.kind === 'scalar' ? node.source.trim().replaceAll(/\s+/g, ' ') : '';
  const fault = cronFault(cron, timezone);
  if (fault === undefined) return { cron, timezone };
  return fields.wrong(node, key, fault, { allowed: CRON_FORM });
}

/** Returns why a cron expression cannot be used, as the end of a sentence, or undefined if it can. */
function cronFault(cron: string, timezone: string): string | undefined {
  if (cron.length > CRON_LENGTH_MAX) return `is longer than ${CRON_LENGTH_MAX} characters`;
  const count = cron === '' ? 0 : cron.split(' ').length;
  if (count > 5) return `has ${count} fields; seconds, years and commands are not supported`;
  // croner would take text with a colon for a single date.
  if (cron.includes(':') || (count < 5 && !cron.startsWith('@'))) return 'is not a cron expression';
  try {
    const next = new Cron(cron, { timezone, mode: '5-part', sloppyRanges: true }).nextRun();
    return next === null ? 'never fires, because no such date exists' : undefined;
  } catch (error) {
    return `is not a valid cron expression: ${(error as Error).message.replace(/^\w+: /, '')}`;
  }
}
