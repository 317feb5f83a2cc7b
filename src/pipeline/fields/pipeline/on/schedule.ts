/** Reads `schedule`, `overlap` and `catch-up` under `on`. */
import { cronProblem, timezoneProblem, withShortNames } from '../../../../core/schedule/cron.ts';
import {
  CATCH_UP_DEFAULT_MS,
  CATCH_UP_MAX_MS,
  CATCH_UP_MIN_MS,
  CRON_LENGTH_MAX,
  SCHEDULES_PER_TRIGGER_MAX,
} from '../../../../records/automation/trigger-limits.ts';
import type { Schedule } from '../../../../records/automation/trigger.ts';
import type { InputNode } from '../../../text/input.ts';
import { Fields } from '../../../text/map-reader.ts';
import { didYouMean, type Problems } from '../../../text/problems.ts';
import { suggest } from '../../../text/suggest.ts';
import * as types from '../../value-types.ts';
import { defineTriggerKind } from './kind.ts';

const overlaps = ['skip', 'queue', 'replace', 'allow'] as const;

export interface ScheduleSettings {
  readonly schedule: readonly Schedule[];
  readonly overlap: (typeof overlaps)[number] | 'default';
  readonly catchUpMs: number;
}

const CRON_FORM =
  'a cron expression such as "30 3 * * MON-FRI", or @hourly, @daily, @weekly or @monthly';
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
        maxItems: SCHEDULES_PER_TRIGGER_MAX,
      }),
      description: 'The times at which a run starts. A string is a cron expression in UTC.',
      reference: 'src/pipeline/fields/pipeline/on/schedule.md',
    },
    overlap: {
      type: types.choice(overlaps),
      description:
        'What happens if the trigger fires while one of its runs has not finished: start no run, wait for that run, cancel it, or run beside it.',
      default: '`skip` for a scheduled time, otherwise `allow`',
      reference: 'src/pipeline/fields/pipeline/on/overlap.md',
    },
    'catch-up': {
      type: types.duration,
      description:
        'How late the last missed time may still start a run after an outage. The minimum is `1m`.',
      default: '`1h`',
    },
  },
  read(on, problems): ScheduleSettings {
    const node = on.get('schedule');
    if (node === undefined && on.get('catch-up') !== undefined)
      problems.add(
        on.keySpan('catch-up'),
        `${on.label('catch-up')} applies only to a \`schedule\``,
      );
    return {
      schedule: node === undefined ? [] : readSchedules(node, on, problems),
      overlap: readOverlap(on) ?? 'default',
      catchUpMs:
        on.duration('catch-up', { min: CATCH_UP_MIN_MS, max: CATCH_UP_MAX_MS }) ??
        CATCH_UP_DEFAULT_MS,
    };
  },
  toJson: ({ schedule, overlap, catchUpMs }) => ({
    ...(overlap !== 'default' && { overlap }),
    ...(schedule.length > 0 && { schedule, 'catch-up': `${catchUpMs}ms` }),
  }),
});

function readOverlap(on: Fields): ScheduleSettings['overlap'] | undefined {
  const node = on.get('overlap');
  if (node === undefined) return undefined;
  const written = node.kind === 'scalar' ? node.source : '';
  return (
    overlaps.find((word) => word === written) ??
    on.wrong(node, 'overlap', 'has an unknown value', {
      allowed: overlaps.join(', '),
      hint: didYouMean(suggest(written, overlaps)),
    })
  );
}

function readSchedules(node: InputNode, on: Fields, problems: Problems): Schedule[] {
  const items = node.kind === 'list' ? node.items : [node];
  if (items.length > 0 && items.length <= SCHEDULES_PER_TRIGGER_MAX)
    return items.flatMap((item) => readSchedule(item, on, problems) ?? []);
  on.wrong(node, 'schedule', `must have 1 to ${SCHEDULES_PER_TRIGGER_MAX} entries`);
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
  return (
    /^(?:UTC|GMT|[A-Za-z]+\/[\w+/-]{1,50})$/i.test(name) && timezoneProblem(name) === undefined
  );
}

function readCron(
  fields: Fields,
  key: string,
  node: InputNode,
  timezone: string,
): Schedule | undefined {
  const cron = node.kind === 'scalar' ? node.source.trim().replaceAll(/\s+/g, ' ') : '';
  if (cron.length > CRON_LENGTH_MAX)
    return fields.wrong(node, key, `is longer than ${CRON_LENGTH_MAX} characters`);
  const problem = cronProblem(cron);
  if (problem === undefined) return { cron: withShortNames(cron), timezone };
  return fields.wrong(node, key, problem, { allowed: CRON_FORM });
}
