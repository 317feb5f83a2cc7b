/** The JSON forms of triggers. */
import * as z from 'zod';
import { pathOfOccasion, subjectText } from '../../../core/cell/occasions/subject.ts';
import { nextTimes } from '../../../core/schedule/cron.ts';
import { dayRuleWarnings } from '../../../core/schedule/day-rule.ts';
import { registeredParams } from '../../../pipeline/compile/origin.ts';
import { CATCH_UP_DEFAULT_MS } from '../../../records/automation/trigger-limits.ts';
import {
  repositorySettings,
  type RepositorySettings,
} from '../../../records/automation/repository.ts';
import { schemaOf } from '../../../records/json-schema.ts';
import { skipReasons } from '../../../records/automation/trigger.ts';
import type { TriggerOccasion, TriggerSummary, TriggerView } from '../../../runtime/api.ts';
import {
  count,
  time,
  timeText,
  triggerProblemShape,
  values,
  warningShape,
} from '../../../http/views/common.ts';
import { presenter, declaredFields } from '../../../api/view.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';

/** The number of upcoming times that the view of one trigger shows. */
const NEXT_TIMES = 5;

const occasionSchema = z
  .strictObject({
    kind: z.string().meta({ description: '`schedule`, `webhook`, `files` or `manual`' }),
    id: z.string().meta({ description: 'Identifies the occasion among those of its kind' }),
    time,
    since: time.exactOptional().meta({
      description: 'Present if the entry stands for all scheduled times from `since` to `time`',
    }),
    outcome: z.enum(['fired', ...skipReasons]),
    runId: z.string().exactOptional().meta({ description: 'The run that it started' }),
    reason: z.string().exactOptional().meta({ description: 'Why it started no run' }),
    result: z.string().exactOptional().meta({
      description:
        'The phase of the run, or `replaced` if a newer run cancelled it. It outlasts the run',
    }),
    subject: z
      .string()
      .exactOptional()
      .meta({ description: 'The file, branch, tag or commit, as a phrase' }),
    rerunOf: z
      .string()
      .exactOptional()
      .meta({ description: 'The run that this one reruns or resumes' }),
    backfill: z
      .boolean()
      .exactOptional()
      .meta({ description: 'Set if a backfill asked for the run' }),
  })
  .meta({ id: 'TriggerOccasion' });
export type OccasionJson = z.infer<typeof occasionSchema>;

const summaryShape = {
  name: z.string(),
  id: z.string().meta({ description: 'Distinguishes triggers that share a name after a merge' }),
  version: z.string().meta({ description: 'Changes with every update' }),
  createdAt: time,
  updatedBy: z.string(),
  on: z
    .looseObject({
      schedule: z.array(z.strictObject({ cron: z.string(), timezone: z.string() })),
      overlap: z.string(),
      catchUpMs: count,
      expectMs: count.exactOptional(),
      keepKeysMs: count.exactOptional(),
      unplaceable: z
        .array(z.strictObject({ digest: z.string(), lacks: z.string() }))
        .readonly()
        .exactOptional(),
      repository: (
        schemaOf(repositorySettings, z.never()) as z.ZodType<RepositorySettings, RepositorySettings>
      ).exactOptional(),
    })
    .meta({ description: 'The settings under `on`' }),
  paused: z.strictObject({ reason: z.string(), by: z.string(), at: time }).nullable(),
  next: z
    .array(z.iso.datetime())
    .meta({ description: 'The next scheduled times; a list of triggers has only the first' }),
  last: occasionSchema.nullable().meta({ description: 'The latest occasion, fired or skipped' }),
  lastRun: occasionSchema.exactOptional().meta({ description: 'The latest occasion with a run' }),
  lastSuccessAt: time.exactOptional().meta({ description: 'When one of its runs last succeeded' }),
  failing: z
    .strictObject({
      count,
      runId: z.string(),
      otherFilesRunId: z
        .string()
        .exactOptional()
        .meta({ description: "A later run that succeeded with other files than the trigger's" }),
    })
    .exactOptional()
    .meta({
      description:
        'Set if the latest runs of an active schedule failed: how many in a row, and the last one',
    }),
  liveRuns: z
    .array(z.string())
    .meta({ description: 'The IDs of its unfinished runs, except those of backfills' }),
  liveRunsCount: z.number().exactOptional().meta({
    description:
      'Their number. `liveRuns` is incomplete while more than 10,000 jobs wait in the cluster',
  }),
  conflicts: z
    .array(z.strictObject({ version: z.string(), by: z.string() }))
    .meta({ description: 'Updates that lost a merge. The next update clears them' }),
  sameName: z.array(z.string()).meta({ description: 'The IDs of other triggers with this name' }),
  warnings: z.array(z.string()).exactOptional().meta({
    description: 'One sentence for each expression that fires on other days than in cron',
  }),
  watch: z
    .strictObject({
      watchers: z.array(z.string()).meta({ description: 'The names of the watching nodes' }),
      seen: count.meta({ description: 'The number of files that the trigger remembers' }),
      problems: z.array(z.string()).meta({ description: 'What keeps files from starting runs' }),
    })
    .exactOptional()
    .meta({ description: 'The state of `on.files`' }),
  repository: z
    .strictObject({
      queued: count.meta({ description: 'The number of commits that wait to be fetched' }),
      queue: z
        .array(z.strictObject({ event: z.string(), ref: z.string(), commit: z.string() }))
        .meta({ description: 'The first of them' }),
      pollProblem: z.string().meta({ description: 'Why the last poll failed, or empty' }),
      warnings: z.array(z.string()),
    })
    .exactOptional()
    .meta({ description: 'The state of a followed repository' }),
  problems: z
    .array(z.strictObject(triggerProblemShape))
    .exactOptional()
    .meta({ description: 'What keeps the trigger from doing its work' }),
  rejected: z.strictObject({ count, time }).exactOptional().meta({
    description:
      'The deliveries with a bad signature since the last valid one. At most three are counted',
  }),
};

const summarySchema = z.strictObject(summaryShape);
const formatSummary = presenter(summarySchema);

export const triggerListSchema = z
  .strictObject({ count, triggers: z.array(summarySchema) })
  .meta({ id: 'TriggerList' });
export type TriggerListJson = z.infer<typeof triggerListSchema>;
export type TriggerSummaryJson = TriggerListJson['triggers'][number];

export const triggerSchema = z
  .strictObject({
    ...summaryShape,
    pipeline: z.string().meta({ description: 'The name of the pipeline and of its runs' }),
    isTask: z.literal(true).exactOptional().meta({ description: 'Set if its runs are jobs' }),
    file: z.string().exactOptional().meta({ description: 'The name of the stored pipeline file' }),
    path: z.string().exactOptional().meta({ description: "Its path on the author's host" }),
    project: z.array(z.string()).exactOptional().meta({ description: 'The marks of its project' }),
    params: values.meta({ description: 'The registered parameters' }),
    given: z
      .array(z.string())
      .meta({ description: 'The names in `params` whose values are not from defaults' }),
    history: z
      .array(occasionSchema)
      .meta({ description: 'The latest fired and skipped occasions, newest first' }),
    olderJobs: z
      .strictObject({
        updated: count.meta({ description: 'The jobs that get the new code' }),
        executing: count.meta({
          description:
            'Those of them that are executing, and get it only for a retry or a later task',
        }),
        kept: count.meta({ description: 'The jobs that keep older code' }),
      })
      .exactOptional()
      .meta({ description: 'After a task is added, counts its unfinished jobs with other code' }),
    ...warningShape,
  })
  .meta({ id: 'Trigger' });
export type TriggerJson = z.infer<typeof triggerSchema>;

export function presentTriggerSummary(
  { by, on, last, lastFired, succeededAt, repository, ...trigger }: TriggerSummary,
  now: number,
  nextCount = 1,
): TriggerSummaryJson {
  const next = trigger.paused === null ? nextTimes(on.schedule, now, nextCount) : [];
  const warnings = dayRuleWarnings(on.schedule);
  const view = declaredFields(summarySchema, {
    ...trigger,
    ...(warnings.length > 0 && { warnings }),
    ...(repository && {
      repository: {
        queued: repository.queued,
        queue: repository.queue.map(({ event, revision: { ref, commit } }) => ({
          event,
          ref,
          commit,
        })),
        pollProblem: repository.pollProblem,
        warnings: repository.warnings,
      },
    }),
    updatedBy: by,
    on: { ...on, catchUpMs: on.catchUpMs || CATCH_UP_DEFAULT_MS },
    next: next.map((at) => timeText(at)!),
    last: last && presentOccasion(last),
    ...(lastFired && { lastRun: presentOccasion(lastFired) }),
    ...(succeededAt !== undefined && { lastSuccessAt: succeededAt }),
  });
  return formatSummary(view);
}

export function presentTrigger(trigger: TriggerView, now: number): TriggerJson {
  const params =
    trigger.on.repository?.params ?? registeredParams(trigger.spec, trigger.placeholders);
  return {
    ...presentTriggerSummary(trigger, now, NEXT_TIMES),
    pipeline: trigger.repository?.pipeline ?? trigger.spec.name,
    ...(submittedTaskOf(trigger.spec) && { isTask: true }),
    ...(trigger.spec.origin && { file: trigger.spec.origin.file }),
    ...(trigger.path !== undefined && { path: trigger.path }),
    ...(trigger.project && { project: [...trigger.project] }),
    params,
    given: Object.keys(params).filter((name) => trigger.given?.includes(name) ?? true),
    history: trigger.history.map(presentOccasion),
  };
}

function presentOccasion(occasion: TriggerOccasion): OccasionJson {
  const { kind, id, time: at, since, outcome, run, message, result, rerunOf, backfill } = occasion;
  const subject =
    kind === 'files'
      ? `file ${pathOfOccasion(id)}`
      : occasion.subject && subjectText(occasion.subject);
  return {
    kind,
    id,
    time: timeText(at),
    ...(since < at && { since: timeText(since) }),
    outcome,
    ...(outcome === 'fired' ? { runId: run } : { reason: message }),
    ...(result && { result }),
    ...(subject && { subject }),
    ...(rerunOf !== undefined && { rerunOf }),
    ...(backfill && { backfill }),
  };
}
