/** Response schemas for the queue and for explanations of why modules are not running. */
import * as z from 'zod';
import type { ModuleExplanation } from '../../runtime/api.ts';
import { modulePhase, runPhase, runSummarySchema, runSummaryShape } from './runs.ts';
import { count, itemTitle, pauseSchema, time, warningShape, execCommand } from './common.ts';
import { cacheExplanationSchema } from './cache-explanation.ts';
import type { View } from '../../api/view.ts';
import { nodeVerdicts, reasonCodes } from '../../core/plan/explain/reason-code.ts';

const ms = z.number().meta({ description: 'Milliseconds' });
const placementSchema = z
  .strictObject({
    node: z.string().meta({ description: 'Empty if no node is suitable' }),
    nodeId: z.string(),
    why: z.string(),
    waits: z.boolean().meta({
      description: 'Whether the module waits for this busy node although others have capacity',
    }),
    waitedMs: ms,
    inputBytes: z.number().meta({ description: 'Total size of the inputs' }),
    nodes: z
      .array(
        z.strictObject({
          node: z.string(),
          nodeId: z.string(),
          waitMs: ms
            .nullable()
            .meta({ description: 'Time until the node has capacity; null if unknown' }),
          bytesToMove: z.number().meta({ description: 'Input bytes that the node does not have' }),
          bytesPerSecond: z.number().meta({
            description: 'Speed from the sender to the node: measured, or a default until then',
          }),
          moveMs: ms,
          predictedMs: ms.meta({
            description:
              'Expected duration on the node: declared, learned, or the average of the run',
          }),
          slowness: z.number().exactOptional().meta({
            description: 'How many times as long as the fastest nodes it takes for such items',
          }),
          returnMs: ms
            .exactOptional()
            .meta({ description: 'Time to send the result to its reader or its second copy' }),
          sumMs: ms.nullable(),
        }),
      )
      .meta({
        description: 'Candidates, lowest `sumMs` first; in a large cluster, only the relevant ones',
      }),
  })
  .meta({ id: 'Placement' });

const reasonSchema = z.strictObject({
  code: z.enum(reasonCodes),
  text: z.string(),
  awaits: z
    .string()
    .exactOptional()
    .meta({ description: 'What the module is queued for, such as `a GPU`' }),
});

const explanationShape = {
  summary: z.string().meta({ description: 'The reasons in one line' }),
  reasons: z
    .array(reasonSchema)
    .meta({ description: 'All current reasons, in the order in which they must be resolved' }),
  nodes: z
    .array(
      z.strictObject({
        node: z.string(),
        nodeId: z.string(),
        verdict: z.enum(nodeVerdicts),
        text: z.string(),
      }),
    )
    .meta({ description: 'Whether each node could run the module' }),
  placement: placementSchema.nullable().meta({
    description:
      'The node chosen for the module and the estimated cost on each candidate; null if unknown',
  }),
};
const titles = z.array(z.string()).exactOptional().meta({
  description: 'Display names of `modules`, if they differ',
});
const ofRun = { runId: z.string(), shortId: z.string() };

export const moduleExplanationSchema = z
  .strictObject({
    ...ofRun,
    module: z.string(),
    title: itemTitle,
    phase: modulePhase,
    ...explanationShape,
    cache: cacheExplanationSchema.exactOptional(),
  })
  .meta({ id: 'ModuleExplanation' });
export const runExplanationSchema = z
  .strictObject({
    ...ofRun,
    phase: runPhase,
    summary: z.string(),
    groups: z
      .array(
        z.strictObject({
          modules: z.array(z.string()),
          titles,
          count,
          ...explanationShape,
        }),
      )
      .meta({ description: 'Ready modules, grouped by reason' }),
  })
  .meta({ id: 'RunExplanation' });

export const queueExplanationSchema = z
  .strictObject({
    runs: count.meta({ description: 'Number of runs with ready modules' }),
    explainedRuns: count.meta({ description: 'Number of runs examined, oldest first' }),
    groups: z.array(
      z.strictObject({
        summary: z.string(),
        stuck: z
          .boolean()
          .meta({ description: 'Whether no node meets the requirements of these modules' }),
        reasons: z.array(reasonSchema).meta({ description: 'The parts of `summary`' }),
        count,
        runsCount: count,
        runs: z.array(
          z.strictObject({
            ...ofRun,
            name: z.string(),
            command: execCommand,
            count,
            modules: z.array(z.string()),
            titles,
          }),
        ),
      }),
    ),
  })
  .meta({ id: 'QueueExplanation' });

export const activeRunsSchema = z
  .strictObject({
    runningCount: count,
    running: z
      .array(runSummarySchema)
      .meta({ description: 'The oldest runs that have a running module' }),
    waitingCount: count,
    waiting: z
      .array(
        z.strictObject({
          code: z.enum(reasonCodes),
          text: z.string().meta({ description: 'Why the runs wait' }),
          advice: z.string().meta({ description: 'What to do about the first run; may be empty' }),
          blocked: z.boolean().meta({
            description: 'Whether no node could take a ready module, even if all were idle',
          }),
          count,
          runs: z.array(runSummarySchema),
        }),
      )
      .meta({ description: 'Waiting runs by reason, starting with the blocked ones' }),
    drained: z
      .array(z.string())
      .meta({ description: 'Names of the online nodes that are drained' }),
  })
  .meta({ id: 'ActiveRuns' });

const queueShape = {
  paused: pauseSchema,
  runs: count,
  delayedJobs: count
    .exactOptional()
    .meta({ description: 'Jobs whose `delay` has not ended, if any. `modules` leaves them out' }),
  pausedRunsCount: count,
  pausedRuns: z.array(
    z.strictObject({ ...ofRun, name: z.string(), command: execCommand, paused: pauseSchema }),
  ),
  waitingRunsCount: count.exactOptional().meta({
    description: 'Number of runs waiting for an earlier run, an approval, an event or a time',
  }),
  waitingRuns: z
    .array(
      z.strictObject({
        ...ofRun,
        name: z.string(),
        waits: z.string(),
        behind: z
          .strictObject({
            shortId: z.string(),
            kind: z.enum(['trigger', 'group']),
            name: z.string(),
          })
          .exactOptional()
          .meta({
            description: 'The run that must finish first, and the trigger or group that both share',
          }),
        wait: z
          .strictObject({
            module: z.string(),
            kind: z.enum(['approval', 'event', 'duration']),
            event: z.string(),
            message: z.string(),
            elapsesAt: time,
            expiresAt: time,
            count,
          })
          .exactOptional()
          .meta({ description: 'The first of `count` open waits' }),
      }),
    )
    .exactOptional(),
  modules: z.strictObject({
    waiting: count,
    ready: count,
    claimed: count,
    delayed: count.meta({
      description: 'How many of the ready modules are waiting for their next attempt',
    }),
    completed: count.meta({ description: 'Modules of retained runs that succeeded' }),
    failed: count.meta({
      description: 'Modules of retained runs that failed and will not be retried',
    }),
  }),
  priorities: z.array(
    z.strictObject({ priority: count, waiting: count, ready: count, claimed: count }),
  ),
  oldest: z
    .strictObject({ ...ofRun, module: z.string(), title: itemTitle, since: time })
    .nullable(),
  slots: z.strictObject({ total: z.number(), used: z.number(), free: z.number() }),
  limitsCount: count,
  limits: z.array(
    z.strictObject({
      key: z.string(),
      max: count,
      held: count,
      holders: z.array(
        z.strictObject({
          runId: z.string(),
          module: z.string(),
          node: z.string(),
          text: z.string(),
          title: itemTitle,
          since: time
            .exactOptional()
            .meta({ description: 'When the execution started; absent once it is stopping' }),
        }),
      ),
    }),
  ),
  users: z
    .array(
      z.strictObject({
        kind: z.enum(['token', 'owner', 'trigger', 'anonymous']),
        name: z.string(),
        runs: count,
        ready: count,
        slots: z.number().meta({ description: 'Slots that its running and queued modules hold' }),
        slotsMax: count.exactOptional().meta({ description: 'The slot limit of a token' }),
      }),
    )
    .exactOptional()
    .meta({
      description:
        'The users with unfinished runs who hold the most slots; absent unless there are several, or one has a slot limit',
    }),
};
const changed = z
  .boolean()
  .meta({ description: 'False if the requested state was already in effect' });

export const queueSchema = z.strictObject(queueShape).meta({ id: 'Queue' });
export const queuePausedSchema = z
  .strictObject({ ...queueShape, changed, ...warningShape })
  .meta({ id: 'QueuePaused' });

const taskShape = {
  name: z.string().meta({ description: "The name of the task's trigger, or else of the task" }),
  paused: pauseSchema,
};
const taskCountsSchema = z
  .strictObject({
    ...taskShape,
    pipeline: z.string().meta({ description: 'The name of its runs' }),
    executing: count,
    ready: count.meta({ description: 'Jobs that are due, but have not started' }),
    delayed: count.meta({ description: 'Jobs that wait for their `delay` or for a retry' }),
    failed: count.meta({
      description:
        'Retained jobs that have failed, and have no rerun that has succeeded or is unfinished',
    }),
  })
  .meta({ id: 'TaskCounts' });
export const taskListSchema = z
  .strictObject({
    tasks: z.array(taskCountsSchema),
    warnings: z
      .array(
        z.strictObject({
          code: z.enum(['backlog-full', 'runs-full', 'keys-full']),
          text: z.string(),
          advice: z.string(),
        }),
      )
      .meta({ description: 'Problems of the backlog that need an operator' }),
  })
  .meta({ id: 'TaskList' });
export const taskPausedSchema = z
  .strictObject({ ...taskShape, changed, ...warningShape })
  .meta({ id: 'TaskPaused' });

export const jobsCancelledSchema = z
  .strictObject({ name: taskShape.name, cancelled: count, ...warningShape })
  .meta({ id: 'JobsCancelled' });

export const runPausedSchema = z
  .strictObject({ ...runSummaryShape, changed, ...warningShape })
  .meta({ id: 'RunPaused' });

export type QueueExplanationJson = z.infer<typeof queueExplanationSchema>;
export type ActiveRunsJson = z.infer<typeof activeRunsSchema>;
export type WaitingGroupJson = ActiveRunsJson['waiting'][number];
export type QueueJson = z.infer<typeof queueSchema>;
export type TaskCountsJson = z.infer<typeof taskCountsSchema>;
export type TaskListJson = z.infer<typeof taskListSchema>;
export type ModuleExplanationJson = z.infer<typeof moduleExplanationSchema>;
export type RunExplanationJson = z.infer<typeof runExplanationSchema>;

/** Drops the fields that only nodes use. */
export function presentModuleExplanation(
  whole: ModuleExplanation,
): View<typeof moduleExplanationSchema> {
  const { cache, isUnopenedWait: _, ...explanation } = whole;
  if (cache === undefined) return explanation;
  const changes = cache.changes.map(({ trees: _trees, ...change }) => change);
  return { ...explanation, cache: { ...cache, changes } };
}
