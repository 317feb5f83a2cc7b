/** The request and response schemas of the history of runs. */
import * as z from 'zod';
import { GIT_NAME_LENGTH_MAX, HISTORY_PAGE_MAX, NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { HISTORY_MODULES_MAX, HISTORY_VALUE_LENGTH_MAX } from '../runtime/limits.ts';
import { count, time } from '../../../http/views/common.ts';
import { modulePhase, runPhase, runSummaryShape } from '../../../http/views/runs.ts';

const HISTORY_PAGE_DEFAULT = 50;

function text(description: string, lengthMax = NAME_LENGTH_MAX): z.ZodOptional<z.ZodString> {
  return z.string().min(1).max(lengthMax).optional().meta({ description });
}

function instant(description: string): z.ZodOptional<z.ZodISODateTime> {
  return z.iso.datetime({ offset: true }).optional().meta({ description });
}

export const gitFilterShape = {
  branch: text('Exact branch name', GIT_NAME_LENGTH_MAX),
  tag: text('Exact tag name', GIT_NAME_LENGTH_MAX),
  commit: text('A prefix of the commit ID'),
};

export const historyQuerySchema = z.strictObject({
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(HISTORY_PAGE_MAX)
    .default(HISTORY_PAGE_DEFAULT)
    .meta({ description: `Runs per page, at most ${HISTORY_PAGE_MAX}` }),
  cursor: z
    .string()
    .regex(/^\d{1,16}-[\da-f]{16}$/, 'must be the `nextCursor` of the previous page')
    .optional()
    .meta({ description: '`nextCursor` of the previous page' }),
  name: text('Pipeline name; `*` matches any characters'),
  pipeline: text('Exact pipeline name'),
  trigger: text('Trigger name'),
  phase: runPhase.optional(),
  ...gitFilterShape,
  run: text('A prefix of the run ID'),
  find: text(
    'Case-insensitive text in the pipeline, trigger, starter, branch, tag, commit message, parameters (`key=value`) or cause of failure, or a prefix of the run ID or commit ID',
  ),
  since: instant('Only runs submitted at or after this time'),
  until: instant('Only runs submitted at or before this time'),
  consistency: z.enum(['local', 'strong']).optional(),
});

export const historyRunSchema = z
  .strictObject(runSummaryShape)
  .pick({
    runId: true,
    shortId: true,
    name: true,
    command: true,
    phase: true,
    state: true,
    submittedAt: true,
    startedAt: true,
    finishedAt: true,
    reason: true,
    rerunOf: true,
    startedBy: true,
    trigger: true,
    git: true,
    failure: true,
  })
  .extend({
    hasDetails: z.boolean().meta({
      description: 'False if the run has expired, so that only this summary is left',
    }),
    file: z.string().exactOptional().meta({ description: 'The watched file that started the run' }),
    pipelineDigest: z
      .string()
      .exactOptional()
      .meta({ description: 'Differs between runs whose pipeline files differ' }),
    params: z.record(z.string(), z.string()).meta({
      description: `For display: values are cut at ${HISTORY_VALUE_LENGTH_MAX} characters, and files are given by name`,
    }),
    paramsOmitted: count,
    moduleList: z
      .array(
        z.strictObject({
          name: z.string(),
          phase: modulePhase,
          durationMs: z.number(),
          items: z.strictObject({ total: count, succeeded: count, failed: count }).exactOptional(),
        }),
      )
      .meta({
        description: `At most ${HISTORY_MODULES_MAX} modules, in the order of the pipeline. A \`foreach\` module stands for all its items`,
      }),
    modulesOmitted: count,
  })
  .meta({ id: 'HistoryRun' });

export const historySchema = z
  .strictObject({
    runs: z.array(historyRunSchema),
    nextCursor: z.string().nullable(),
    gaps: z
      .array(
        z.strictObject({
          cause: z.enum(['unavailable', 'dropped']),
          from: time,
          to: time,
          runs: count,
        }),
      )
      .meta({
        description:
          'The periods of which runs may be missing from this page. `unavailable`: no reachable node has their summaries. `dropped`: a limit forced them out',
      }),
  })
  .meta({ id: 'History' });

export type HistoryJson = z.output<typeof historySchema>;
export type HistoryRunJson = z.output<typeof historyRunSchema>;
