/**
 * Routes to submit and validate pipelines. Their bodies can be large and may be parsed on another
 * thread.
 */
import type { OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import type { NodeApi } from '../../runtime/api.ts';
import { readSubmission } from '../submissions/read.ts';
import { refuseOldListing } from '../../io/submissions/share-listings.ts';
import { inSlices } from '../../io/in-slices.ts';
import { decodeSpecInSlices } from '../../protocol/spec-codec.ts';
import { pipelineCheckSchema } from '../views/pipelines.ts';
import {
  compiledTriggerSchema,
  type CompiledTriggerJson,
} from '../../features/triggers/http/triggers.ts';
import { callerOf } from '../auth/guard.ts';
import { accepted } from './runs.ts';
import { checkBodySchema, compileTriggerBodySchema, submitBodySchema } from '../server/schemas.ts';
import { acceptedSchema } from '../views/runs.ts';
import { dryRunQuerySchema, dryRunSchema } from '../views/dry-run.ts';
import { operation } from '../server/operation.ts';

export const submitOperations = [
  operation('POST /api/v1/runs', {
    summary: 'Submit a run',
    role: 'runner',
    // The log command that creates the run also adds its audit entry.
    isAudited: false,
    description:
      "The body is a compiled run (`spec`, which `skein run` sends) or the text of a pipeline file. A pipeline with `uses: ./file.ts` or `source` needs the sender's files, so submit it with `skein run` or set `from` or `local`. The run is accepted once a majority of the voters has it on disk. `Location` points to the run.",
    isWrite: true,
    body: submitBodySchema,
    readsBody: true,
    answer: acceptedSchema,
    status: 202,
    handle: async (services, { request, write, reply }) => {
      const options = { ...write, by: callerOf(request).actor };
      const warnings: string[] = [];
      const submitted = await services.submissions.read(request, async (bytes) => {
        const run = await readSubmission(bytes, services);
        if ('bytes' in run) warnings.push(...(run.warnings ?? []));
        if ('bytes' in run && run.hasOldListing)
          await refuseOldListing(await inSlices((slice) => decodeSpecInSlices(run.bytes, slice)), {
            api: services.api,
            shares: services.blobs.shares,
            requestKey: write.requestKey,
          });
        return services.api.submit(run, options);
      });
      return { ...accepted(reply, submitted), ...(warnings.length > 0 && { warnings }) };
    },
  }),
  operation('POST /api/v1/runs:preview', {
    summary: 'List what a run would execute and reuse, without starting it',
    isAudited: false,
    role: 'runner',
    description: 'Takes the same body as `POST /api/v1/runs`.',
    body: submitBodySchema,
    readsBody: true,
    query: dryRunQuerySchema,
    answer: dryRunSchema,
    hasOwnRoute: true,
    handle: (services, { request, query }) =>
      services.submissions.read(request, async (bytes) => {
        const spec = await readSubmission(bytes, services);
        const options = { resolve: query.resolve !== 'false' };
        const { name, modules } = await services.api.dryRun(spec, undefined, options);
        return { name, modules: [...modules] };
      }),
  }),
  operation('POST /api/v1/pipelines:check', {
    summary: 'Validate a pipeline without running it',
    isAudited: false,
    role: 'runner',
    description:
      'Returns 200 for valid and invalid pipelines, with the problems, the parameters and the predicted placement (for up to 2,000 modules). Parameters do not need values yet. With `local`, the answer has `needs` until all Python files were sent, and source files need not be uploaded.',
    body: checkBodySchema,
    readsBody: true,
    answer: pipelineCheckSchema,
    hasOwnRoute: true,
    handle: (services, { request }) =>
      services.submissions.read(request, (bytes) => services.check(bytes, offered(services.api))),
  }),
  operation('POST /api/v1/triggers:compile', {
    summary: 'Compile a pipeline file into a trigger, without registering it',
    isAudited: false,
    role: 'runner',
    description: 'Add a `name` to the result, and send it to `POST /api/v1/triggers`.',
    body: compileTriggerBodySchema,
    readsBody: true,
    answer: compiledTriggerSchema,
    hasOwnRoute: true,
    handle: (services, { request }) =>
      services.submissions.read(request, services.compileTrigger) as Promise<CompiledTriggerJson>,
  }),
];

/**
 * Returns only the node fields that validation needs, because they are copied to another thread.
 */
function offered(api: NodeApi): OfferedNode[] {
  return api
    .nodes()
    .map(({ nodeId, name, state, capabilities }) => ({ nodeId, name, state, capabilities }));
}
