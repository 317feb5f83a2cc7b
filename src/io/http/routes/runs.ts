/** Runs: list, look at, cancel, follow. */
import type { FastifyInstance, FastifyReply } from 'fastify';
import * as z from 'zod';
import type { RunId } from '../../../core/lib/ids.ts';
import type { Json, RunSpec } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import type { EncodedSpec } from '../../../protocol/spec-codec.ts';
import type { NodeApi, SubmitAnswer } from '../../../runtime/api.ts';
import type { EventStream } from '../streams/event-stream.ts';
import { sendLarge } from '../server/large-json.ts';
import * as queue from '../views/queue.ts';
import { route, verbs } from '../server/route.ts';
import { presentRunList, runListSchema, type RunListJson } from '../views/run-lists.ts';
import { RunStreams } from '../streams/run-streams.ts';
import { Standing } from '../streams/cluster-status.ts';
import {
  allEventsQuerySchema,
  eventsQuerySchema,
  reasonBodySchema,
  rerunBodySchema,
  runEventsQuerySchema,
  runQuerySchema,
  runsQuerySchema,
  sequenceSchema,
} from '../server/schemas.ts';
import * as eventView from '../views/events.ts';
import * as runView from '../views/runs.ts';
import { warningShape } from '../views/common.ts';
import { keyHeader, keyOf, withWarning } from '../server/writes.ts';

const cancelledSchema = z
  .strictObject({ ...runView.runSummaryShape, ...warningShape })
  .meta({ id: 'RunCancelled' });

const removedSchema = z.union([
  runView.runSummarySchema,
  z.strictObject({ runId: z.string() }).meta({ description: 'The answer to a repeated request' }),
]);

interface RunRoutesInit {
  readonly api: NodeApi;
  /** A finished run as it would be with other parameters. */
  readonly again: (
    run: string,
    params: Readonly<Record<string, Json>>,
  ) => Promise<RunSpec | EncodedSpec>;
  /** Streams that are open now; ended when the server closes. */
  readonly streams: Set<EventStream>;
  /** Where HTTP listens, known only after it does. */
  readonly httpUrl: () => string;
}

export function runRoutes(app: FastifyInstance, init: RunRoutesInit): void {
  const { api, streams, httpUrl } = init;
  route(
    app,
    'GET',
    '/api/v1/runs',
    { summary: 'Runs, newest first', query: runsQuerySchema, answer: runListSchema },
    ({ query }) => listRuns(api, query),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run',
    {
      summary: 'One run with its modules, by id or unique prefix',
      query: runQuerySchema,
      answer: runView.runViewSchema,
    },
    async ({ params: { run }, query: { consistency = 'local' } }, reply) =>
      sendLarge(reply, runView.shownRun(await api.run(run, { consistency }))),
  );
  runVerbs(app, init);
  route(
    app,
    'DELETE',
    '/api/v1/runs/:run',
    { summary: 'Forget a finished run on all nodes', headers: keyHeader, answer: removedSchema },
    async ({ params: { run }, headers }) => {
      const removed = await api.remove(run, keyOf(headers));
      return 'phase' in removed ? runView.presentSummary(removed) : removed;
    },
  );
  detailRoutes(app, api);
  eventRoutes(app, api, new RunStreams(api, streams, new Standing(api, httpUrl)));
}

function runVerbs(app: FastifyInstance, { api, again }: RunRoutesInit): void {
  const verb = verbs(app, '/api/v1/runs/:run');
  verb(
    'cancel',
    {
      summary: 'Cancel a run',
      headers: keyHeader,
      body: reasonBodySchema,
      answer: cancelledSchema,
    },
    async ({ params: { run }, headers, body }) =>
      withWarning(api, runView.presentSummary(await api.cancel(run, body?.reason, keyOf(headers)))),
  );
  verb(
    'pause',
    {
      summary: 'Execute nothing new of a run; what is under way goes on',
      headers: keyHeader,
      body: reasonBodySchema,
      answer: queue.runPausedSchema,
    },
    async ({ params: { run }, headers, body }) =>
      withWarning(api, queue.presentRunPaused(await api.pause(run, body?.reason, keyOf(headers)))),
  );
  verb(
    'resume',
    { summary: 'Resume a paused run', headers: keyHeader, answer: queue.runPausedSchema },
    async ({ params: { run }, headers }) =>
      withWarning(api, queue.presentRunPaused(await api.resume(run, keyOf(headers)))),
  );
  verb(
    'rerun',
    {
      summary: 'Run a finished run once more, as a new run',
      headers: keyHeader,
      body: rerunBodySchema,
      answer: runView.acceptedSchema,
      status: 202,
    },
    async ({ params: { run }, headers, body }, reply) => {
      const { params, ...options } = body ?? {};
      if (params === undefined)
        return accepted(reply, await api.rerun(run, { ...options, ...keyOf(headers) }));
      if (options.failedOnly === true || (options.modules ?? []).length > 0)
        throw new SkeinError(
          'REQUEST_INVALID',
          'With other parameters nothing of the run can be taken over: give `params` alone',
        );
      return accepted(reply, await api.submit(await again(run, params), keyOf(headers)));
    },
  );
}

/** What more can be asked about a run, and about a module of it. */
function detailRoutes(app: FastifyInstance, api: NodeApi): void {
  route(
    app,
    'GET',
    '/api/v1/runs/:run/table',
    {
      summary: 'All modules of a run as columns, and the first failures with their last words',
      query: runQuerySchema,
      answer: runView.runTableSchema,
    },
    async ({ params: { run }, query: { consistency = 'local' } }, reply) =>
      sendLarge(reply, runView.presentTable(await api.table(run, { consistency }))),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules/:module',
    {
      summary: 'One module of a run, by name or unique beginning of it',
      query: runQuerySchema,
      answer: runView.moduleSchema,
    },
    async ({ params: { run, module }, query: { consistency = 'local' } }) =>
      runView.presentModule(await api.moduleOf(run, module, { consistency })),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules/:module/executions',
    {
      summary: 'When each execution of a module was under way, where, and how it ended',
      answer: runView.moduleExecutionsSchema,
    },
    async ({ params: { run, module } }) =>
      runView.presentExecutions(await api.executions(run, module)),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules',
    { summary: 'The modules of a run', query: runQuerySchema, answer: runView.moduleListSchema },
    async ({ params: { run }, query: { consistency = 'local' } }, reply) =>
      sendLarge(reply, runView.shownModules(await api.run(run, { consistency }))),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/explain',
    {
      summary: 'Why the ready modules of a run are not running',
      answer: queue.runExplanationSchema,
    },
    async ({ params: { run } }) => queue.presentRunExplanation(await api.explainRun(run)),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/progress',
    {
      summary: 'How far the modules that run say they are, and how long the run may still take',
      answer: eventView.runProgressSchema,
    },
    async ({ params: { run } }) => eventView.presentProgress(await api.progress(run)),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules/:module/explain',
    {
      summary: 'Why a module is not running, for every node; by name or unique beginning of it',
      answer: queue.moduleExplanationSchema,
    },
    async ({ params: { run, module } }) =>
      queue.presentModuleExplanation(await api.explain(run, module)),
  );
}

/** The header is what readers send when they reconnect; the query serves those that cannot set one. */
function eventRoutes(app: FastifyInstance, api: NodeApi, streams: RunStreams): void {
  const events = {
    query: eventsQuerySchema,
    headers: { 'Last-Event-ID': sequenceSchema },
    answer: 'events',
  } as const;
  route(
    app,
    'GET',
    '/api/v1/runs/:run/events',
    {
      ...events,
      summary: 'Events of a run; ends with `final` and the whole run, or its summary',
      query: runEventsQuerySchema,
    },
    async ({ params: { run }, query, headers }, reply) => {
      const { runId } = await api.summary(run);
      streams.follow(reply, runId, headers['Last-Event-ID'] ?? query.after, query.final);
    },
  );
  route(
    app,
    'GET',
    '/api/v1/events',
    {
      ...events,
      summary: 'Events of all runs; with `cluster` also those of nodes, leader, voters and queue',
      query: allEventsQuerySchema,
    },
    ({ query, headers }, reply) => {
      const after = headers['Last-Event-ID'] ?? query.after;
      if (query.cluster === 'true') streams.followAll(reply, after);
      else streams.follow(reply, '', after);
    },
  );
}

async function listRuns(
  api: NodeApi,
  query: z.infer<typeof runsQuerySchema>,
): Promise<RunListJson> {
  const { limit, cursor, phase, status, name, find, since, group, consistency } = query;
  const byName = group === 'name';
  if (byName && cursor !== undefined)
    throw new SkeinError(
      'REQUEST_INVALID',
      'group and cursor do not go together: groups come at once, as many as limit allows',
    );
  const found = await api.runList({
    limit,
    byName,
    ...(cursor !== undefined && { after: cursor as RunId }),
    ...(phase !== undefined && { phase }),
    ...(status !== undefined && { status }),
    ...(name !== undefined && { name }),
    ...(find !== undefined && { find }),
    ...(since !== undefined && { submittedMin: Date.parse(since) }),
    ...(consistency !== undefined && { consistency }),
  });
  return presentRunList(found, byName);
}

export function accepted(reply: FastifyReply, answer: SubmitAnswer): runView.AcceptedJson {
  reply.header('location', `/api/v1/runs/${encodeURIComponent(answer.runId)}`);
  return { ...answer, status: 'pending' };
}
