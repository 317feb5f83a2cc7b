/** Response schemas for lists of runs. */
import * as z from 'zod';
import { runPhase, runState, runSummarySchema } from './runs.ts';
import { count, time } from './common.ts';

const groupSchema = z.strictObject({
  name: z.string(),
  count,
  succeeded: count,
  failed: count,
  cancelled: count,
  succeededMs: z
    .number()
    .meta({ description: 'Total duration of the successful runs, from submission to finish' }),
  runs: z
    .array(
      z.strictObject({
        runId: z.string(),
        shortId: z.string(),
        phase: runPhase,
        state: runSummarySchema.shape.state,
        submittedAt: time,
        startedAt: time,
        finishedAt: time,
      }),
    )
    .meta({ description: 'The 20 newest runs, newest first' }),
});

export const runListSchema = z
  .strictObject({
    count: count.meta({ description: 'Total across all pages' }),
    phases: z.record(runPhase, count).meta({
      description:
        'Number of runs in each phase, ignoring the `phase`, `state` and `status` filters',
    }),
    states: z.partialRecord(runState, count).exactOptional().meta({
      description: 'The same for each state that has runs',
    }),
    selection: z.string().exactOptional().meta({
      description: 'Names the runs of this page for `POST /api/v1/runs:cancel` or `:rerun`',
    }),
    runs: z.array(runSummarySchema),
    nextCursor: z.string().nullable(),
    groupsCount: count.exactOptional(),
    groups: z.array(groupSchema).exactOptional().meta({
      description: 'With `group=name`: one group per pipeline, most recently run first',
    }),
  })
  .meta({ id: 'RunList' });

export type RunListJson = z.infer<typeof runListSchema>;
export type RunGroupJson = z.infer<typeof groupSchema>;
