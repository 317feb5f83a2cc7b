/** Routes to list, inspect, control and follow runs. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod';
import type { RunId } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeApi, ReadOptions, SubmitAnswer } from '../../runtime/api.ts';
import { sendLarge } from '../server/large-json.ts';
import * as queue from '../views/queue.ts';
import { callerOf } from '../auth/guard.ts';
import { hidesFiles, moduleWithoutFiles, runWithoutFiles } from '../auth/read-access.ts';
import { readableTriggers } from '../auth/token-scope.ts';
import type { LazyRunView } from '../../runtime/client/views/views.ts';
import { runListSchema } from '../views/run-lists.ts';
import {
  allEventsQuerySchema,
  reasonBodySchema,
  rerunBodySchema,
  preferencesSchema,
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
import { operation } from '../server/operation.ts';
import { type View, declaredFields } from '../../api/view.ts';
import { rerunRun } from '../submissions/rerun.ts';

const cancelledSchema = z
  .strictObject({ ...runView.runSummaryShape, ...warningShape })
  .meta({ id: 'RunCancelled' });

// Unknown parameters are ignored, as they were before the route had any.
const removeQuerySchema = z.object({
  expired: z.enum(['true', 'false']).optional().meta({
    description: 'Delete the summary of an expired run, instead of answering 404',
  }),
});

const removedSchema = z.union([
  z.strictObject({ ...runView.runSummaryShape, ...warningShape }).meta({ id: 'RunRemoved' }),
  z
    .strictObject({ runId: z.string() })
    .meta({ description: 'The response to a repeated request, or for an expired run' }),
]);

/**
 * A client of an event stream resumes with the `Last-Event-ID` header, or with the `after`
 * parameter if it cannot set headers.
 */
const events = {
  headers: { 'Last-Event-ID': sequenceSchema },
  answer: 'events',
} as const;

export const runOperations = [
  operation('GET /api/v1/runs', {
    summary: 'List runs, newest first',
    role: 'viewer',
    scoped: 'read',
    query: runsQuerySchema,
    answer: runListSchema,
    handle: ({ api }, { query, request }) =>
      listRuns(api, query, readableTriggers(callerOf(request))),
  }),
  operation('GET /api/v1/runs/{run}', {
    summary: 'Get a run with its modules',
    role: 'viewer',
    showsFiles: true,
    query: valuesQuerySchema,
    answer: runView.runViewSchema,
    handle: async ({ api }, { params: { run }, query, reply }) =>
      api.withRun(run, readOptions(query), (view) =>
        sendLarge(reply, runView.lazyRunJson(shown(view, reply.request))),
      ),
  }),
  operation('POST /api/v1/runs/{run}:cancel', {
    summary: 'Cancel a run',
    role: 'runner',
    isWrite: true,
    body: reasonBodySchema,
    answer: cancelledSchema,
    handle: async ({ api }, { params: { run }, body, write }) =>
      runView.presentSummary(await api.cancel(run, body?.reason, write)),
  }),
  operation('POST /api/v1/runs/{run}:pause', {
    summary: 'Pause a run',
    role: 'runner',
    description: 'Running modules continue.',
    isWrite: true,
    body: reasonBodySchema,
    answer: queue.runPausedSchema,
    handle: async ({ api }, { params: { run }, body, write }) =>
      declaredFields(queue.runPausedSchema, await api.pause(run, body?.reason, write)),
  }),
  operation('POST /api/v1/runs/{run}:resume', {
    summary: 'Resume a paused run',
    role: 'runner',
    isWrite: true,
    answer: queue.runPausedSchema,
    handle: async ({ api }, { params: { run }, write }) =>
      declaredFields(queue.runPausedSchema, await api.resume(run, write)),
  }),
  operation('POST /api/v1/runs/{run}:rerun', {
    summary: 'Rerun a finished run as a new run',
    role: 'runner',
    // The log command that creates the run also adds its audit entry.
    isAudited: false,
    isWrite: true,
    body: rerunBodySchema,
    answer: runView.acceptedSchema,
    status: 202,
    handle: async (services, { params: { run }, body, request, write, reply }) =>
      accepted(reply, await rerunRun(services, request, run, body ?? {}, write)),
  }),
  operation('DELETE /api/v1/runs/{run}', {
    summary: 'Delete a finished run from all nodes',
    description: 'Also deletes its summary from the history.',
    role: 'admin',
    isWrite: true,
    query: removeQuerySchema,
    answer: removedSchema,
    handle: async ({ api }, { params: { run }, query, write }) => {
      const removed = await api.remove(run, { ...write, expired: query.expired === 'true' });
      if (!('phase' in removed)) return removed;
      const { warning } = removed;
      return { ...runView.presentSummary(removed), ...(warning && { warning }) };
    },
  }),
  operation('GET /api/v1/runs/{run}/table', {
    summary: 'Get all modules of a run in columnar form',
    role: 'viewer',
    description:
      'About a tenth of the size of the full run. Includes the first failures with the end of their logs.',
    query: runQuerySchema,
    answer: runView.runTableSchema,
    handle: async ({ api }, { params: { run }, query: { consistency = 'local' }, reply }) =>
      sendLarge(reply, runView.presentTable(await api.table(run, { consistency }))),
  }),
  operation('GET /api/v1/runs/{run}/results', {
    summary: 'Get the output values of each module or item of a run',
    role: 'viewer',
    query: valuesQuerySchema,
    answer: runResultsSchema,
    handle: async ({ api }, { params: { run }, query, reply }) => {
      await api.withResults(run, readOptions(query), (results) => sendLarge(reply, results));
    },
  }),
  operation('GET /api/v1/runs/{run}/modules/{module}', {
    summary: 'Get a module',
    role: 'viewer',
    showsFiles: true,
    query: valuesQuerySchema,
    answer: runView.moduleSchema,
    handle: async ({ api }, { params: { run, module }, query, request }) => {
      const view = await api.moduleOf(run, module, readOptions(query));
      return runView.presentModule(hidesFiles(request) ? moduleWithoutFiles(view) : view);
    },
  }),
  operation('GET /api/v1/runs/{run}/modules/{module}/executions', {
    summary: 'List the executions of a module',
    role: 'viewer',
    description:
      "Includes retries, executions lost with their node, and hedged executions. The execution that determines the module's result is retained, along with the last eight others. Times use the cluster's clock.",
    answer: runView.moduleExecutionsSchema,
    handle: async ({ api }, { params: { run, module } }) => {
      const { executions, ...names } = await api.executions(run, module);
      return { ...names, count: executions.length, executions };
    },
  }),
  operation('GET /api/v1/runs/{run}/modules', {
    summary: 'List the modules of a run',
    role: 'viewer',
    showsFiles: true,
    query: valuesQuerySchema,
    answer: runView.moduleListSchema,
    handle: async ({ api }, { params: { run }, query, reply }) =>
      api.withRun(run, readOptions(query), (view) =>
        sendLarge(reply, runView.lazyModuleListJson(shown(view, reply.request))),
      ),
  }),
  operation('GET /api/v1/runs/{run}/explain', {
    summary: 'Explain why the ready modules of a run are not running',
    role: 'viewer',
    answer: queue.runExplanationSchema,
    handle: ({ api }, { params: { run } }) => api.explainRun(run),
  }),
  operation('GET /api/v1/runs/{run}/progress', {
    summary: 'Show the progress and estimated remaining time of a run',
    role: 'viewer',
    answer: eventView.runProgressSchema,
    handle: ({ api }, { params: { run } }) => api.progress(run),
  }),
  operation('GET /api/v1/runs/{run}/modules/{module}/explain', {
    summary: 'Explain why a module is not running, node by node',
    role: 'viewer',
    answer: queue.moduleExplanationSchema,
    handle: async ({ api }, { params: { run, module } }) =>
      queue.presentModuleExplanation(await api.explain(run, module)),
  }),
  operation('GET /api/v1/runs/{run}/events', {
    ...events,
    summary: 'Stream the events of a run',
    role: 'viewer',
    showsFiles: true,
    description:
      'Sends `run` (queued, paused, resumed, next in its `concurrency` group, finished), `module` and `copy` (a hedged execution started, or one of the two ended). The stream ends with `final`. With `Prefer: events=final`, the node may omit all events before the end of the run.',
    headers: { ...events.headers, Prefer: preferencesSchema },
    query: runEventsQuerySchema,
    handle: async ({ api, runStreams }, { params: { run }, query, headers, reply }) => {
      const { runId } = await api.summary(run);
      const after = headers['Last-Event-ID'] ?? query.after;
      const extras = hidesFiles(reply.request)
        ? { hidesFiles: true }
        : { results: query.results === 'true' };
      const scope = headers.Prefer?.includes('events=final') === true ? 'end' : 'all';
      runStreams.follow(reply, runId, after, query.final, extras, scope);
    },
  }),
  operation('GET /api/v1/events', {
    ...events,
    summary: 'Stream the events of all runs',
    role: 'viewer',
    scoped: 'read',
    description:
      'With `cluster=true` it also sends `node` (`change` is `came`, `left`, `lost`, `drained` or `undrained`), `cell` (`leads` or `voters`) and `queue` (`paused` or `resumed`), which are replayed after `Last-Event-ID`. It also sends `status` (the cluster status) and `nodes` (new or changed `nodes`, and the IDs of those that are `gone`; with `complete`, `nodes` lists them all), at the start and on every change, without an ID; and a comment every second. Otherwise, with `Prefer: events=final`, the node may send only the ends of runs, with their `values`. `X-Skein-Ends-From: RUN` then asks it to replay them from that run on, as far as `X-Skein-Awaited-Runs` justifies. The response names the first run covered, in the same header.',
    headers: {
      ...events.headers,
      Prefer: preferencesSchema,
      'X-Skein-Ends-From': z.string(),
      'X-Skein-Awaited-Runs': sequenceSchema,
    },
    query: allEventsQuerySchema,
    handle: ({ runStreams }, { query, headers, reply }) => {
      const after = headers['Last-Event-ID'] ?? query.after;
      const triggers = readableTriggers(callerOf(reply.request));
      const extras = { valuesOf: query.valuesOf, triggers };
      const replay = {
        from: headers['X-Skein-Ends-From'],
        awaited: headers['X-Skein-Awaited-Runs'],
      };
      if (query.cluster === 'true') runStreams.followAll(reply, after, extras);
      else if (headers.Prefer?.includes('events=final') === true)
        runStreams.followEnds(reply, after, replay, extras);
      else runStreams.follow(reply, '', after, 'summary', extras);
    },
  }),
];

function shown(run: LazyRunView, request: FastifyRequest): LazyRunView {
  return hidesFiles(request) ? runWithoutFiles(run) : run;
}

function readOptions(query: z.output<typeof valuesQuerySchema>): ReadOptions {
  const { consistency = 'local', partial } = query;
  return { consistency, ...(partial === 'true' && { partial: true }) };
}

async function listRuns(
  api: NodeApi,
  query: z.infer<typeof runsQuerySchema>,
  triggers: readonly string[] | undefined,
): Promise<View<typeof runListSchema>> {
  const { limit, cursor, phase, state, status, name, find, trigger, since, group, consistency } =
    query;
  const { findGit, branch, tag, commit, select } = query;
  const hasGit = (branch ?? tag ?? commit) !== undefined;
  const byName = group === 'name';
  if (byName && cursor !== undefined)
    throw new SkeinError(
      'REQUEST_INVALID',
      'group cannot be combined with cursor: groups are returned in one page, up to limit',
    );
  if (select !== undefined && (state === undefined || hasGit))
    throw new SkeinError(
      'REQUEST_INVALID',
      'select requires state, and cannot be combined with branch, tag or commit',
    );
  const { count, phases, states, selection, runs, next, groupsCount, groups } = await api.runList({
    limit,
    byName,
    ...(select !== undefined && { selectsAll: true }),
    ...(cursor !== undefined && { after: cursor as RunId }),
    ...(phase !== undefined && { phase }),
    ...(state !== undefined && { state }),
    ...(status !== undefined && { status }),
    ...(name !== undefined && { name }),
    ...(find !== undefined && { find }),
    ...(findGit === 'true' && { findGit: true }),
    ...(trigger !== undefined && { trigger }),
    ...(triggers !== undefined && { triggers }),
    ...(hasGit && { git: { branch, tag, commit } }),
    ...(since !== undefined && { submittedMin: Date.parse(since) }),
    ...(consistency !== undefined && { consistency }),
  });
  return {
    count,
    phases,
    ...(states && { states }),
    ...(selection !== undefined && { selection }),
    runs: runs.map((run) => declaredFields(runView.runSummarySchema, run)),
    nextCursor: next === '' ? null : next,
    ...(byName && { groupsCount, groups }),
  };
}

export function accepted(reply: FastifyReply, answer: SubmitAnswer): runView.AcceptedJson {
  reply.header('location', `/api/v1/runs/${encodeURIComponent(answer.runId)}`);
  return { ...answer, status: 'pending' };
}
