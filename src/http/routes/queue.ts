/** Routes to inspect, pause and resume the cluster's queue. */
import * as z from 'zod';
import {
  activeRunsSchema,
  queueExplanationSchema,
  queuePausedSchema,
  queueSchema,
  jobsCancelledSchema,
  taskListSchema,
  taskPausedSchema,
} from '../views/queue.ts';
import { reasonBodySchema, runQuerySchema } from '../server/schemas.ts';
import { operation } from '../server/operation.ts';
import { declaredFields } from '../../api/view.ts';
import { RUNS_ASKED_MAX } from '../../core/text/waits.ts';
import { presentSummary } from '../views/runs.ts';

const activeRunsQuerySchema = z.strictObject({
  runs: z
    .string()
    .refine(
      (ids) => ids.split(',').length <= RUNS_ASKED_MAX,
      `must have at most ${RUNS_ASKED_MAX} IDs`,
    )
    .optional()
    .meta({
      description: `Examine only these runs: at most ${RUNS_ASKED_MAX} IDs, separated by commas`,
    }),
});

export const queueOperations = [
  operation('GET /api/v1/queue', {
    summary: 'Show the queue',
    role: 'viewer',
    description:
      'Includes pauses, waiting modules by priority, free slots and the holders of limits. Reads from the leader unless `consistency=local` is set.',
    query: runQuerySchema,
    answer: queueSchema,
    handle: async ({ api }, { query: { consistency = 'strong' } }) =>
      declaredFields(queueSchema, await api.queue({ consistency })),
  }),
  operation('GET /api/v1/queue/explain', {
    summary: 'Explain why ready modules are not running',
    role: 'viewer',
    description: 'Covers the oldest 100 runs and groups their modules by reason.',
    answer: queueExplanationSchema,
    handle: ({ api }) => api.explainQueue(),
  }),
  operation('GET /api/v1/queue/runs', {
    summary: 'Show which runs are running, and why the others wait',
    role: 'viewer',
    description:
      'Counts all unfinished runs, but lists only the first few unless `runs` is set. A running run also waits if some of its modules are blocked or await an answer.',
    query: activeRunsQuerySchema,
    answer: activeRunsSchema,
    async handle({ api }, { query }) {
      const active = await api.activeRuns(query.runs?.split(','));
      return {
        ...active,
        running: active.running.map(presentSummary),
        waiting: active.waiting.map((group) => ({
          ...group,
          runs: group.runs.map(presentSummary),
        })),
      };
    },
  }),
  operation('POST /api/v1/queue:pause', {
    summary: 'Pause scheduling in the whole cluster',
    role: 'admin',
    description: 'Running modules continue.',
    isWrite: true,
    body: reasonBodySchema,
    answer: queuePausedSchema,
    handle: async ({ api }, { body, write }) =>
      declaredFields(queuePausedSchema, await api.pauseQueue(body?.reason, write)),
  }),
  operation('POST /api/v1/queue:resume', {
    summary: 'Resume scheduling',
    role: 'admin',
    isWrite: true,
    answer: queuePausedSchema,
    handle: async ({ api }, { write }) =>
      declaredFields(queuePausedSchema, await api.resumeQueue(write)),
  }),
  operation('GET /api/v1/queue/tasks', {
    summary: 'Count the jobs of each task',
    role: 'viewer',
    description:
      'Lists the tasks that are deployed, are paused or have unfinished jobs. Reads from the leader unless `consistency=local` is set.',
    query: runQuerySchema,
    answer: taskListSchema,
    async handle({ api }, { query: { consistency = 'strong' } }) {
      const { tasks, warnings = [] } = await api.queueCounts({ consistency });
      return { tasks, warnings };
    },
  }),
  operation('POST /api/v1/queue/tasks/{task}:pause', {
    summary: 'Pause the jobs of one task',
    role: 'admin',
    description: 'New jobs are still accepted, and executing ones continue.',
    isWrite: true,
    body: reasonBodySchema,
    answer: taskPausedSchema,
    handle: ({ api }, { params, body, write }) => api.pauseTask(params.task, body?.reason, write),
  }),
  operation('POST /api/v1/queue/tasks/{task}:resume', {
    summary: 'Resume the jobs of one task',
    role: 'admin',
    isWrite: true,
    answer: taskPausedSchema,
    handle: ({ api }, { params, write }) => api.resumeTask(params.task, write),
  }),
  operation('POST /api/v1/queue/tasks/{task}:cancel', {
    summary: 'Cancel all waiting jobs of one task',
    role: 'admin',
    description:
      'Executing jobs continue. `cancelled` counts the jobs that waited when the request arrived, of which some may start first unless the task is paused. In a large backlog, most cancelled jobs are not listed, but their IDs and keys remain.',
    isWrite: true,
    body: reasonBodySchema,
    answer: jobsCancelledSchema,
    handle: ({ api }, { params, body, write }) => api.cancelJobs(params.task, body?.reason, write),
  }),
];
