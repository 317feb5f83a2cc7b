/** Routes to list, inspect, control and follow runs. */
import type { FastifyInstance, FastifyReply } from 'fastify';
import * as z from 'zod';
import type { RunId } from '../../core/lib/ids.ts';
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { NodeApi, ReadOptions, SubmitAnswer } from '../../runtime/api.ts';
import type { EventStream } from '../streams/event-stream.ts';
import { sendLarge } from '../server/large-json.ts';
import * as queue from '../views/queue.ts';
import { callerOf } from '../auth/guard.ts';
import { route, verbs } from '../server/route.ts';
import { presentRunList, runListSchema, type RunListJson } from '../views/run-lists.ts';
import { RunStreams } from '../streams/run-streams.ts';
import { StatusBroadcaster } from '../streams/cluster-status.ts';
import {
  allEventsQuerySchema,
  eventsQuerySchema,
  reasonBodySchema,
  rerunBodySchema,
  runEventsQuerySchema,
  runQuerySchema,
  valuesQuerySchema,
  runsQuerySchema,
  sequenceSchema,
} from '../server/schemas.ts';
import * as eventView from '../views/events.ts';
import { runResultsSchema } from '../views/results.ts';
import * as runView from '../views/runs.ts';
import { warningShape } from '../views/common.ts';
import { keyHeader, writeOf, withWarning } from '../server/writes.ts';
import { orPlainNumbers } from '../../pipeline/params/plain-numbers.ts';
import { plainParamsOf } from '../server/json-body.ts';

const cancelledSchema = z
  .strictObject({ ...runView.runSummaryShape, ...warningShape })
  .meta({ id: 'RunCancelled' });

const removedSchema = z.union([
  runView.runSummarySchema,
  z.strictObject({ runId: z.string() }).meta({ description: 'The response to a repeated request' }),
]);

interface RunRoutesInit {
  readonly api: NodeApi;
  /** Recompiles a finished run with different parameters. */
  readonly again: (
    run: string,
    params: Readonly<Record<string, Json>>,
    options: Pick<RunSpec, 'keepFailed' | 'noCache'>,
  ) => Promise<RunSpec | EncodedSpec>;
  /** The open event streams, which are ended when the server closes. */
  readonly streams: Set<EventStream>;
  /** Returns the URL of the HTTP server, which is known only once it listens. */
  readonly httpUrl: () => string;
}

export function runRoutes(app: FastifyInstance, init: RunRoutesInit): void {
  const { api, streams, httpUrl } = init;
  route(
    app,
    'GET',
    '/api/v1/runs',
    {
      summary: 'List runs, newest first',
      role: 'viewer',
      query: runsQuerySchema,
      answer: runListSchema,
    },
    ({ query }) => listRuns(api, query),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run',
    {
      summary: 'Get a run with its modules',
      role: 'viewer',
      query: valuesQuerySchema,
      answer: runView.runViewSchema,
    },
    async ({ params: { run }, query }, reply) =>
      sendLarge(reply, runView.lazyRunJson(await api.run(run, readOptions(query)))),
  );
  runVerbs(app, init);
  route(
    app,
    'DELETE',
    '/api/v1/runs/:run',
    {
      summary: 'Delete a finished run from all nodes',
      role: 'admin',
      headers: keyHeader,
      answer: removedSchema,
    },
    async ({ params: { run }, headers, request }) => {
      const removed = await api.remove(run, writeOf(headers, request));
      return 'phase' in removed ? runView.presentSummary(removed) : removed;
    },
  );
  detailRoutes(app, api);
  eventRoutes(app, api, new RunStreams(api, streams, new StatusBroadcaster(api, httpUrl)));
}

function readOptions(query: z.output<typeof valuesQuerySchema>): ReadOptions {
  const { consistency = 'local', partial } = query;
  return { consistency, ...(partial === 'true' && { partial: true }) };
}

function runVerbs(app: FastifyInstance, { api, again }: RunRoutesInit): void {
  const verb = verbs(app, '/api/v1/runs/:run');
  verb(
    'cancel',
    {
      summary: 'Cancel a run',
      role: 'runner',
      headers: keyHeader,
      body: reasonBodySchema,
      answer: cancelledSchema,
    },
    async ({ params: { run }, headers, body, request }) =>
      withWarning(
        api,
        runView.presentSummary(await api.cancel(run, body?.reason, writeOf(headers, request))),
      ),
  );
  verb(
    'pause',
    {
      summary: 'Pause a run',
      role: 'runner',
      description: 'Running modules continue.',
      headers: keyHeader,
      body: reasonBodySchema,
      answer: queue.runPausedSchema,
    },
    async ({ params: { run }, headers, body, request }) =>
      withWarning(
        api,
        queue.presentRunPaused(await api.pause(run, body?.reason, writeOf(headers, request))),
      ),
  );
  verb(
    'resume',
    {
      summary: 'Resume a paused run',
      role: 'runner',
      headers: keyHeader,
      answer: queue.runPausedSchema,
    },
    async ({ params: { run }, headers, request }) =>
      withWarning(api, queue.presentRunPaused(await api.resume(run, writeOf(headers, request)))),
  );
  verb(
    'rerun',
    {
      summary: 'Rerun a finished run as a new run',
      role: 'runner',
      // The log command that creates the run also adds its audit entry.
      isAudited: false,
      headers: keyHeader,
      body: rerunBodySchema,
      answer: runView.acceptedSchema,
      status: 202,
    },
    async ({ params: { run }, headers, body, request }, reply) => {
      const { params, ...options } = body ?? {};
      const write = { ...writeOf(headers, request), by: callerOf(request).actor };
      if (params === undefined)
        return accepted(reply, await api.rerun(run, { ...options, ...write }));
      if (options.failedOnly === true || (options.modules ?? []).length > 0)
        throw new SkeinError(
          'REQUEST_INVALID',
          '`params` cannot be combined with `failedOnly` or `modules`, because no results can be reused with different parameters',
        );
      const spec = await orPlainNumbers(params, plainParamsOf(request), (given) =>
        again(run, given, options),
      );
      return accepted(reply, await api.submit(spec, write));
    },
  );
}

/** Registers the routes for details of a run and its modules. */
function detailRoutes(app: FastifyInstance, api: NodeApi): void {
  route(
    app,
    'GET',
    '/api/v1/runs/:run/table',
    {
      summary: 'Get all modules of a run in columnar form',
      role: 'viewer',
      description:
        'About a tenth of the size of the full run. Includes the first failures with the end of their logs.',
      query: runQuerySchema,
      answer: runView.runTableSchema,
    },
    async ({ params: { run }, query: { consistency = 'local' } }, reply) =>
      sendLarge(reply, runView.presentTable(await api.table(run, { consistency }))),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/results',
    {
      summary: 'Get the output values of each module or item of a run',
      role: 'viewer',
      query: valuesQuerySchema,
      answer: runResultsSchema,
    },
    async ({ params: { run }, query }, reply) => {
      if (api.results === undefined)
        throw new SkeinError('REQUEST_INVALID', 'This node does not provide results', {
          status: 501,
        });
      return sendLarge(reply, await api.results(run, readOptions(query)));
    },
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules/:module',
    {
      summary: 'Get a module',
      role: 'viewer',
      query: valuesQuerySchema,
      answer: runView.moduleSchema,
    },
    async ({ params: { run, module }, query }) =>
      runView.presentModule(await api.moduleOf(run, module, readOptions(query))),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules/:module/executions',
    {
      summary: 'List the executions of a module',
      role: 'viewer',
      description:
        "Includes retries, executions lost with their node, and hedged executions. The execution that determines the module's result is retained, along with the last eight others. Times use the cluster's clock.",
      answer: runView.moduleExecutionsSchema,
    },
    async ({ params: { run, module } }) =>
      runView.presentExecutions(await api.executions(run, module)),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules',
    {
      summary: 'List the modules of a run',
      role: 'viewer',
      query: valuesQuerySchema,
      answer: runView.moduleListSchema,
    },
    async ({ params: { run }, query }, reply) =>
      sendLarge(reply, runView.lazyModuleListJson(await api.run(run, readOptions(query)))),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/explain',
    {
      summary: 'Explain why the ready modules of a run are not running',
      role: 'viewer',
      answer: queue.runExplanationSchema,
    },
    async ({ params: { run } }) => queue.presentRunExplanation(await api.explainRun(run)),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/progress',
    {
      summary: 'Show the progress and estimated remaining time of a run',
      role: 'viewer',
      answer: eventView.runProgressSchema,
    },
    async ({ params: { run } }) => eventView.presentProgress(await api.progress(run)),
  );
  route(
    app,
    'GET',
    '/api/v1/runs/:run/modules/:module/explain',
    {
      summary: 'Explain why a module is not running, node by node',
      role: 'viewer',
      answer: queue.moduleExplanationSchema,
    },
    async ({ params: { run, module } }) =>
      queue.presentModuleExplanation(await api.explain(run, module)),
  );
}

/**
 * Registers the event stream routes. A reconnecting client resumes with the `Last-Event-ID` header,
 * or with the `after` parameter if it cannot set headers.
 */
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
      summary: 'Stream the events of a run',
      role: 'viewer',
      description:
        'Sends `run` (queued, paused, resumed, next in its `concurrency` group, finished), `module` and `copy` (a hedged execution started, or one of the two ended). The stream ends with `final`.',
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
      summary: 'Stream the events of all runs',
      role: 'viewer',
      description:
        'With `cluster=true` it also sends `node` (`change` is `came`, `left`, `lost`, `drained` or `undrained`), `cell` (`leads` or `voters`) and `queue` (`paused` or `resumed`), which are replayed after `Last-Event-ID`. It also sends `status` (the cluster status) and `nodes` (new or changed `nodes`, and the IDs of those that are `gone`; with `complete`, `nodes` lists them all), at the start and on every change, without an ID; and a comment every second.',
      query: allEventsQuerySchema,
    },
    ({ query, headers }, reply) => {
      const after = headers['Last-Event-ID'] ?? query.after;
      if (query.cluster === 'true') streams.followAll(reply, after, query.valuesOf);
      else streams.follow(reply, '', after, 'summary', query.valuesOf);
    },
  );
}

async function listRuns(
  api: NodeApi,
  query: z.infer<typeof runsQuerySchema>,
): Promise<RunListJson> {
  const { limit, cursor, phase, status, name, find, trigger, since, group, consistency } = query;
  const byName = group === 'name';
  if (byName && cursor !== undefined)
    throw new SkeinError(
      'REQUEST_INVALID',
      'group cannot be combined with cursor: groups are returned in one page, up to limit',
    );
  const found = await api.runList({
    limit,
    byName,
    ...(cursor !== undefined && { after: cursor as RunId }),
    ...(phase !== undefined && { phase }),
    ...(status !== undefined && { status }),
    ...(name !== undefined && { name }),
    ...(find !== undefined && { find }),
    ...(trigger !== undefined && { trigger }),
    ...(since !== undefined && { submittedMin: Date.parse(since) }),
    ...(consistency !== undefined && { consistency }),
  });
  return presentRunList(found, byName);
}

export function accepted(reply: FastifyReply, answer: SubmitAnswer): runView.AcceptedJson {
  reply.header('location', `/api/v1/runs/${encodeURIComponent(answer.runId)}`);
  return { ...answer, status: 'pending' };
}
