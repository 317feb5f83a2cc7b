/** Translates the `schedule` of a workflow. */
import { cronProblem, timezoneProblem } from '../../../core/schedule/cron.ts';
import { SCHEDULES_PER_TRIGGER_MAX } from '../../../records/automation/trigger-limits.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import type { Notes } from '../../notes.ts';
import { textOf, type YamlMap, type YamlValue } from '../../yaml-access.ts';
import { refuse, scalarAt } from '../typed-values.ts';

/**
 * Returns the pipeline's `on`.
 * @param differing The parameters whose defaults are not the values of a scheduled run at GitHub.
 */
export function readSchedule(node: InputNode, differing: readonly string[], notes: Notes): YamlMap {
  const schedule = readTimes(node, notes);
  if (schedule.length === 0) return {};
  if (differing.length === 0) {
    notes.info(
      node,
      'the schedule is not active yet',
      'register it with `skein trigger add`, or with --schedule if you pass --repo',
    );
    return { schedule, overlap: 'allow' };
  }
  notes.info(
    node,
    `the schedule ${JSON.stringify(schedule)} is left out, because a scheduled run needs other values for ${differing.join(', ')}`,
    'pass it to `skein trigger add --repo` with --schedule',
  );
  return {};
}

function readTimes(node: InputNode, notes: Notes): YamlValue[] {
  if (node.kind !== 'list' || node.items.length > SCHEDULES_PER_TRIGGER_MAX)
    return (
      refuse(node, 'schedule', `a list of up to ${SCHEDULES_PER_TRIGGER_MAX} times`, notes) ?? []
    );
  return node.items.flatMap((entry): YamlValue[] => {
    const cron = textOf(scalarAt(entry, 'cron', notes))
      ?.trim()
      .replaceAll(/\s+/g, ' ');
    const timezone = textOf(scalarAt(entry, 'timezone', notes));
    if (cron === undefined || cronProblem(cron) !== undefined)
      return refuse(entry, 'schedule', 'a map with a valid `cron`', notes) ?? [];
    if (timezone === undefined) return [cron];
    if (/^(?:UTC|GMT)$|\//.test(timezone) && timezoneProblem(timezone) === undefined)
      return [{ cron, timezone }];
    return refuse(entry, 'schedule', 'in an IANA time zone, such as Europe/Berlin', notes) ?? [];
  });
}
