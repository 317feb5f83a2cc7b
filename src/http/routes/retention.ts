/** Routes to show and set the retention of finished runs, and to keep and release single runs. */
import * as z from 'zod';
import { declaredFields } from '../../api/view.ts';
import {
  KEEP_LAST_MAX,
  MAX_RUNS_MAX,
  RUN_AGE_MAX_MS,
  RUN_AGE_MIN_MS,
} from '../../records/limits.ts';
import { stateLimits } from '../../records/retention.ts';
import { operation } from '../server/operation.ts';
import { reasonBodySchema } from '../server/schemas.ts';
import { count, time, warningShape } from '../views/common.ts';
import { presentSummary, runSummarySchema, runSummaryShape } from '../views/runs.ts';

const settingsSchema = z.strictObject({
  ageMs: z
    .int()
    .min(RUN_AGE_MIN_MS)
    .max(RUN_AGE_MAX_MS)
    .meta({ description: 'How long a run is retained after it has finished' }),
  keepLast: z.int().min(0).max(KEEP_LAST_MAX).meta({
    description: 'How many runs of each trigger are retained with their logs, however old',
  }),
  maxRuns: z.int().min(0).max(MAX_RUNS_MAX).meta({
    description: 'How many runs of each trigger or pipeline are retained at most; 0 for no limit',
  }),
  cacheAgeMs: z.int().min(RUN_AGE_MIN_MS).max(RUN_AGE_MAX_MS).exactOptional().meta({
    description:
      'How long a cached result is retained after its last use, with its artifacts and its run. If absent, a result lasts at most 7 days',
  }),
});

const bodySchema = z
  .strictObject({
    ageMs: settingsSchema.shape.ageMs.exactOptional(),
    keepLast: settingsSchema.shape.keepLast.exactOptional(),
    maxRuns: settingsSchema.shape.maxRuns.exactOptional(),
    cacheAgeMs: settingsSchema.shape.cacheAgeMs,
  })
  .meta({ examples: [{ ageMs: 2_592_000_000, keepLast: 50 }] });

const retentionSchema = z
  .strictObject({
    ...settingsSchema.shape,
    overrides: z
      .array(z.strictObject({ name: z.string(), limit: z.enum(stateLimits), at: time }))
      .meta({
        description:
          'The triggers and pipelines whose runs a limit of the cluster has removed early in the last 30 days',
      }),
    ...warningShape,
  })
  .meta({ id: 'Retention' });

export type RetentionJson = z.infer<typeof retentionSchema>;

const changed = z.boolean().meta({ description: 'False if the run already was in that state' });
const releasedSchema = z
  .strictObject({ ...runSummaryShape, changed, ...warningShape })
  .meta({ id: 'RunReleased' });
const keptSchema = z
  .strictObject({
    ...releasedSchema.shape,
    missingFiles: count.meta({
      description: 'The number of artifacts, logs and submitted files that no reachable node has',
    }),
  })
  .meta({ id: 'RunKept' });

export const retentionOperations = [
  operation('GET /api/v1/retention', {
    summary: 'Show the retention of finished runs',
    role: 'viewer',
    answer: retentionSchema,
    handle: ({ api }) => api.retention(),
  }),
  operation('PUT /api/v1/retention', {
    summary: 'Set the retention of finished runs for the whole cluster',
    role: 'admin',
    description:
      'Absent fields return to their defaults. Runs that the new settings do not retain are removed at once.',
    isWrite: true,
    body: bodySchema,
    answer: retentionSchema,
    handle: ({ api }, { body, write }) => api.setRetention(body, write),
  }),
  operation('GET /api/v1/retention/kept', {
    summary: 'List the kept runs, newest first',
    role: 'viewer',
    answer: z.strictObject({ runs: z.array(runSummarySchema) }).meta({ id: 'KeptRuns' }),
    handle: async ({ api }) => ({ runs: (await api.keptRuns()).map(presentSummary) }),
  }),
  operation('POST /api/v1/runs/{run}:keep', {
    summary: 'Keep a finished run with its artifacts and logs until it is released',
    role: 'runner',
    isWrite: true,
    body: reasonBodySchema,
    answer: keptSchema,
    handle: async ({ api }, { params: { run }, body, write }) =>
      declaredFields(keptSchema, await api.keepRun(run, body?.reason, write)),
  }),
  operation('POST /api/v1/runs/{run}:release', {
    summary: 'Release a kept run',
    role: 'runner',
    description: 'A run that is past its retention is removed at once.',
    isWrite: true,
    answer: releasedSchema,
    handle: async ({ api }, { params: { run }, write }) =>
      declaredFields(releasedSchema, await api.releaseRun(run, write)),
  }),
];
