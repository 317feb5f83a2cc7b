/** Translates the schedule of a CronWorkflow. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { Draft } from '../draft.ts';
import { integerIn, type Scope } from './scope.ts';
import { durationOf } from './settings.ts';

const OVERLAP: Readonly<Record<string, string>> = {
  Allow: 'allow',
  Forbid: 'skip',
  Replace: 'replace',
};
const CRON =
  /^(?:[\d*][\w*,/-]*(?: +[\w*,/-]+){4}|@(?:hour|dai|week|month|year|annual)ly|@midnight)$/;
/** The shortest `catch-up` that Skein allows. */
const CATCH_UP_SECONDS_MIN = 60;

/** Returns the `on` of the pipeline. */
export function scheduleOf(cron: InputNode, scope: Scope): Draft {
  const { fields, notes } = scope.workflow;
  const timezone = fields.text(cron, 'timezone');
  const written = [fields.text(cron, 'schedule') ?? [], fields.texts(cron, 'schedules')].flat();
  const times = written.map((each) => each.trim().replaceAll('?', '*'));
  const valid = times.filter((each) => CRON.test(each));
  if (valid.length < Math.max(1, times.length))
    notes.attention(
      cron,
      'a schedule is missing, or does not have five fields',
      'write it under `on.schedule`',
    );
  const policy = fields.choice(cron, 'concurrencyPolicy', Object.keys(OVERLAP)) ?? 'Allow';
  const deadline = integerIn(cron, 'startingDeadlineSeconds', scope) ?? 0;
  notes.info(
    cron,
    'the schedule is not active yet',
    'register the pipeline with `skein trigger add`',
  );
  if (valid.length === 0) return new Draft();
  return new Draft()
    .set(
      'schedule',
      valid.map((each) => ({ cron: each, ...(timezone ? { timezone } : {}) })),
    )
    .set('overlap', OVERLAP[policy])
    .set('catch-up', durationOf(Math.max(deadline, CATCH_UP_SECONDS_MIN)));
}
