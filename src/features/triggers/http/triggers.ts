/** Routes to register, inspect, pause, start and remove triggers. */
import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { isSourceParam } from '../../../core/cell/spec/files/source.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { summaryModule } from '../../../core/cell/spec/summary-spec.ts';
import { PARAMS_MAX } from '../../../pipeline/limits.ts';
import { TRIGGER_NAME, TRIGGER_NAME_FORM } from '../../../pipeline/compile/trigger-name.ts';
import { SECRET_NAME, SECRET_NAME_LENGTH_MAX } from '../../../records/automation/secret.ts';
import {
  PROJECT_MARKS_MAX,
  TRIGGER_PATH_LENGTH_MAX,
} from '../../../records/automation/trigger-limits.ts';
import { triggerSettings, type TriggerSettings } from '../../../records/automation/trigger.ts';
import { schemaOf } from '../../../records/json-schema.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import type { NodeApi, ReadOptions } from '../../../runtime/api.ts';
import { triggerToStart, withStoredPipeline } from '../io/fire-trigger.ts';
import { callerOf } from '../../../http/auth/guard.ts';
import { checkNoSlotLimit, checkStart, mayReadTrigger } from '../../../http/auth/token-scope.ts';
import { authoredView, textOfRun } from '../../../io/submissions/run-origin.ts';
import { accepted } from '../../../http/routes/runs.ts';
import { reasonBodySchema, runSpecSchema } from '../../../http/server/schemas.ts';
import { json, warningShape } from '../../../http/views/common.ts';
import { acceptedSchema } from '../../../http/views/runs.ts';
import { authoredShape } from '../../../http/views/specs.ts';
import {
  presentTrigger,
  presentTriggerSummary,
  triggerListSchema,
  triggerSchema,
} from './trigger-views.ts';
import { plainParamsOf } from '../../../http/server/json-body.ts';
import {
  BATCH_DESCRIPTION,
  batchAnswerSchema,
  jobsSchema,
  startJobs,
} from '../../../http/submissions/job-batch.ts';
import { operation } from '../../../http/server/operation.ts';
import { jobStarterOf } from './job-starter.ts';
import { RUN_BODY_BYTES_MAX, runBodySchema, runByHand } from './run-by-hand.ts';

const ONLY_BY_HAND: TriggerSettings = { schedule: [], overlap: 'default', catchUpMs: 0 };

const paramNames = z.array(z.string().min(1).max(NAME_LENGTH_MAX)).max(PARAMS_MAX + 1);

const addBodySchema = z
  .strictObject({
    name: z.string().regex(TRIGGER_NAME, `must be ${TRIGGER_NAME_FORM}`),
    id: z
      .string()
      .min(1)
      .max(64)
      .exactOptional()
      .meta({ description: 'Updates this trigger, if a merge left several with the same name' }),
    expectedVersion: z.string().min(1).max(64).nullable().exactOptional().meta({
      description:
        'The `version` that this update must replace, or null if the trigger must not exist',
    }),
    path: z.string().min(1).max(TRIGGER_PATH_LENGTH_MAX).exactOptional().meta({
      description: "The path of the pipeline file on the author's host, which is only shown",
    }),
    project: z
      .array(z.string().min(1).max(NAME_LENGTH_MAX))
      .max(PROJECT_MARKS_MAX)
      .exactOptional()
      .meta({
        description:
          'The marks by which `skein trigger add` recognises the project of the pipeline file',
      }),
    waiting: z.boolean().exactOptional().meta({
      description:
        'Gives the new code of a task to its unfinished jobs too, and to reruns. The default is true for a task',
    }),
    spec: runSpecSchema,
    on: (schemaOf(triggerSettings, json) as z.ZodType<TriggerSettings>)
      .exactOptional()
      .meta({ description: 'The compiled `on` key. Without it, only `:run` starts the trigger' }),
    placeholders: paramNames
      .exactOptional()
      .meta({ description: 'The parameters in `spec` whose real values each occasion supplies' }),
    sourceSecret: z
      .string()
      .regex(SECRET_NAME)
      .max(SECRET_NAME_LENGTH_MAX)
      .exactOptional()
      .meta({ description: 'The secret of a remote `source`, which must exist' }),
    given: paramNames.exactOptional().meta({
      description: 'The parameters in `spec` whose values are not from defaults. By default, all',
    }),
    warnings: z.array(z.string()).exactOptional().meta({
      description:
        'Warnings about tables and about events that the trigger will ignore, from `:compile`. Not stored',
    }),
  })
  .refine(({ on }) => on?.repository === undefined, {
    message: 'to follow a repository, use POST /api/v1/triggers:follow',
  })
  .refine(
    ({ on = ONLY_BY_HAND, placeholders = [] }) =>
      !(on.schedule[0] && placeholders[0]) || placeholders.some(isSourceParam),
    {
      message: 'a trigger with a schedule needs a value for every parameter',
    },
  )
  .meta({
    examples: [
      {
        name: 'nightly',
        spec: {
          name: 'nightly',
          params: {},
          env: {},
          bundles: {},
          modules: [{ ...summaryModule('report', []), action: { type: 'run', command: 'df -h' } }],
        },
        on: { ...ONLY_BY_HAND, schedule: [{ cron: '0 3 * * *', timezone: 'Europe/Berlin' }] },
      },
    ],
  });

const {
  name: _name,
  id: _id,
  path: _path,
  project: _project,
  waiting: _waiting,
  expectedVersion: _expectedVersion,
  ...compiledShape
} = addBodySchema.shape;
export const compiledTriggerSchema = z.strictObject(compiledShape).meta({ id: 'CompiledTrigger' });
export type CompiledTriggerJson = z.infer<typeof compiledTriggerSchema>;

export const readQuerySchema = z.strictObject({
  consistency: z.enum(['local', 'strong']).exactOptional().meta({
    description: 'The default is `strong` if the node has a quorum, and otherwise `local`',
  }),
});

const removedSchema = z
  .strictObject({ name: z.string(), ...warningShape })
  .meta({ id: 'TriggerRemoved' });

const pipelineSchema = z
  .strictObject({
    text: z.string().nullable().meta({ description: 'Null if the file was not stored' }),
    ...authoredShape,
  })
  .meta({ id: 'TriggerPipeline' });

const reading = { role: 'viewer', query: readQuerySchema } as const;
const writing = { role: 'runner', isWrite: true, answer: triggerSchema } as const;

export const triggerOperations = [
  operation('GET /api/v1/triggers', {
    ...reading,
    scoped: 'read',
    summary: 'List the triggers, sorted by name',
    answer: triggerListSchema,
    handle: async ({ api }, { query, request }) => {
      const listed = await api.triggers.list(readOptions(api, query));
      const all = listed.filter(({ name }) => mayReadTrigger(callerOf(request), name));
      const now = Date.now();
      return { count: all.length, triggers: all.map((one) => presentTriggerSummary(one, now)) };
    },
  }),
  operation('GET /api/v1/triggers/{trigger}', {
    ...reading,
    summary: 'Get a trigger with its next times and its history',
    description: 'A trigger is named by its name or ID. A name that several triggers have is 409.',
    answer: triggerSchema,
    handle: async ({ api }, { params, query }) =>
      presentTrigger(await api.triggers.get(params.trigger, readOptions(api, query)), Date.now()),
  }),
  operation('GET /api/v1/triggers/{trigger}/pipeline', {
    ...reading,
    summary: 'Get the pipeline file of a trigger',
    answer: pipelineSchema,
    handle: async ({ api, blobs }, { params, query }) => {
      const { spec } = withStoredPipeline(
        await api.triggers.get(params.trigger, readOptions(api, query)),
      );
      return { text: (await textOfRun(spec, blobs)) ?? null, ...(await authoredView(spec, blobs)) };
    },
  }),
  operation('POST /api/v1/triggers/{trigger}:pause', {
    ...writing,
    summary: 'Pause a trigger',
    description: 'Its unfinished runs continue, and `:run` still works.',
    body: reasonBodySchema,
    handle: async ({ api }, { params, body, request, write }) => {
      const pause = {
        ...write,
        reason: body?.reason ?? '',
        by: callerOf(request).name,
      };
      return presentTrigger(await api.triggers.pause(params.trigger, pause), Date.now());
    },
  }),
  operation('POST /api/v1/triggers/{trigger}:resume', {
    ...writing,
    summary: 'Resume a paused trigger',
    handle: async ({ api }, { params, write }) =>
      presentTrigger(await api.triggers.resume(params.trigger, write), Date.now()),
  }),
  operation('POST /api/v1/triggers/{trigger}:dismiss', {
    ...writing,
    summary: 'Dismiss the past problems of a trigger',
    description:
      'It ends `missed`, `replaced`, `bad-signatures` and `overdue`. Other problems last until their cause ends.',
    handle: async ({ api }, { params, write }) =>
      presentTrigger(await api.triggers.dismiss(params.trigger, write), Date.now()),
  }),
  operation('POST /api/v1/triggers/{trigger}:run', {
    ...writing,
    scoped: 'start',
    summary: 'Start a run of a trigger now',
    description:
      'It is 409 if the trigger starts no run, for example because of `overlap: skip`. If `expectedVersion` does not match, the code is `TRIGGER_CHANGED`.',
    // The log command that creates the run also adds its audit entry.
    isAudited: false,
    body: runBodySchema,
    bodyBytesMax: RUN_BODY_BYTES_MAX,
    answer: acceptedSchema,
    status: 202,
    handle: async ({ api, blobs, secretOf }, { params, body, request, write, reply }) => {
      const { requestKey = randomUUID(), isAbandoned } = write;
      const started = await runByHand(
        { triggers: api.triggers, blobs, secretOf },
        {
          trigger: params.trigger,
          body,
          plainParams: plainParamsOf(request),
          caller: callerOf(request),
          requestKey,
          isAbandoned,
        },
      );
      return accepted(reply, { ...started, requestKey });
    },
  }),
  operation('POST /api/v1/triggers/{trigger}:batch', {
    ...writing,
    scoped: 'start',
    summary: 'Start several jobs of a registered task',
    description: BATCH_DESCRIPTION,
    // The log commands that create the runs also add their audit entries.
    isAudited: false,
    body: z
      .strictObject({ jobs: jobsSchema })
      .meta({ examples: [{ jobs: [{ requestKey: 'order-7', params: { input: '7' } }] }] }),
    answer: batchAnswerSchema,
    status: 202,
    handle: async ({ api, blobs, secretOf }, { params, body: { jobs }, request, write }) => {
      const triggers = api.triggers;
      const trigger = await triggerToStart(triggers, params.trigger);
      const sender = { caller: callerOf(request), isAbandoned: write.isAbandoned };
      checkStart(sender.caller, trigger);
      const starter = jobStarterOf({ triggers, blobs, secretOf }, trigger, sender);
      return startJobs(request, trigger.spec, jobs, starter);
    },
  }),
  operation('POST /api/v1/triggers', {
    summary: 'Register a trigger, or update the one with this name',
    role: 'runner',
    action: 'triggers.add',
    description:
      'The body is what `skein trigger add` or `POST /api/v1/triggers:compile` compiles from a pipeline file. No scheduled time of the past fires. If `expectedVersion` does not match, the response is 409 with the code `TRIGGER_CHANGED`, unless the same definition is already stored.',
    isWrite: true,
    body: addBodySchema,
    answer: triggerSchema,
    handle: async ({ api, secrets, secretOf }, { body, request, write }) => {
      checkNoSlotLimit(callerOf(request), 'add or change a trigger');
      const { name, id, expectedVersion, spec, on = ONLY_BY_HAND } = body;
      const { placeholders = [], sourceSecret, given, path, project } = body;
      // The reducer checks the secrets of the modules, and those that are limited.
      for (const secret of [on.webhook?.secret, sourceSecret])
        if (secret !== undefined && (await secrets?.limitOf(secret)) === undefined)
          await secretOf?.(secret);
      const definition = {
        spec,
        on,
        placeholders,
        ...(sourceSecret && { sourceSecret }),
        ...(given && { given }),
        ...(path && { path: path.toWellFormed() }),
        ...(project && { project }),
        by: callerOf(request).name,
      };
      const options = {
        ...write,
        ...(id !== undefined && { id }),
        ...(body.waiting !== undefined && { waiting: body.waiting }),
        ...(expectedVersion !== undefined && { expectedVersion: expectedVersion ?? '' }),
      };
      const triggers = api.triggers;
      const added = await triggers.put(name, definition, options);
      const olderJobs = submittedTaskOf(spec) && (await triggers.olderJobs(added.id));
      return { ...presentTrigger(added, Date.now()), ...(olderJobs && { olderJobs }) };
    },
  }),
  operation('DELETE /api/v1/triggers/{trigger}', {
    summary: 'Remove a trigger',
    role: 'runner',
    action: 'triggers.remove',
    description: 'Its unfinished runs continue.',
    isWrite: true,
    answer: removedSchema,
    handle: async ({ api }, { params: { trigger }, write }) => {
      await api.triggers.remove(trigger, write);
      return { name: trigger };
    },
  }),
];

export function readOptions(api: NodeApi, query: ReadOptions): ReadOptions {
  return { consistency: query.consistency ?? (api.status().quorum ? 'strong' : 'local') };
}
