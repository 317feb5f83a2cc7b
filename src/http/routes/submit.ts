/**
 * Routes to submit and validate pipelines. Their bodies can be large and may be parsed on another
 * thread.
 */
import type { Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import type { Registration } from '../../pipeline/compile/registration.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { CompileText } from '../../io/submissions/compile-text.ts';
import { submitWithFallback } from '../../io/submissions/fallback.ts';
import { readSubmission } from '../../io/submissions/read.ts';
import { pipelineCheckSchema, type PipelineCheckJson } from '../views/pipelines.ts';
import { compiledTriggerSchema, type CompiledTriggerJson } from '../automation/triggers.ts';
import { callerOf } from '../auth/guard.ts';
import { route } from '../server/route.ts';
import { accepted } from './runs.ts';
import { checkBodySchema, compileTriggerBodySchema, submitBodySchema } from '../server/schemas.ts';
import { acceptedSchema } from '../views/runs.ts';
import { SubmissionBodies } from '../server/submission-bodies.ts';
import { keyHeader, writeOf } from '../server/writes.ts';
import { SkeinError } from '../../errors.ts';
import { dryRunSchema } from '../views/dry-run.ts';

/** @param body May be transferred to another thread, so the caller must not use it afterwards. */
export type CheckPipeline = (
  body: Uint8Array<ArrayBuffer>,
  nodes: readonly OfferedNode[],
) => Promise<PipelineCheckJson>;

/** @param body May be transferred to another thread, so the caller must not use it afterwards. */
export type CompileTrigger = (body: Uint8Array<ArrayBuffer>) => Promise<Registration>;

interface SubmitRoutesInit {
  readonly api: NodeApi;
  readonly compile: CompileText;
  /**
   * Parses a submission that would block this thread, and takes ownership of `body`.
   * @default parse on this thread
   */
  readonly readElsewhere?: ((body: Uint8Array<ArrayBuffer>) => Promise<EncodedSpec>) | undefined;
  readonly check: CheckPipeline;
  readonly compileTrigger: CompileTrigger;
  readonly submissionBytesMax: number;
}

/** @param scope A separate fastify scope, because these routes need their own body parser. */
export function submitRoutes(scope: FastifyInstance, init: SubmitRoutesInit): void {
  const bodies = new SubmissionBodies(init.submissionBytesMax);
  scope.removeAllContentTypeParsers();
  // Pass the body to the handler unread. A request that is rejected before the handler runs then
  // reserves no memory.
  scope.addContentTypeParser('application/json', (_request, payload, done) => done(null, payload));
  const read = <T>(
    { body, headers }: FastifyRequest,
    perform: (bytes: Uint8Array<ArrayBuffer>) => Promise<T>,
  ): Promise<T> =>
    body === undefined
      ? perform(new Uint8Array(0))
      : bodies.receive(body as Readable, Number(headers['content-length'] ?? NaN), perform);
  route(
    scope,
    'POST',
    '/api/v1/runs',
    {
      summary: 'Submit a run',
      role: 'runner',
      // The log command that creates the run also adds its audit entry.
      isAudited: false,
      description:
        "The body is a compiled run (`spec`, which `skein run` sends) or the text of a pipeline file. A pipeline with `uses: ./file.ts` or `source` needs the sender's files, so submit it with `skein run` or set `from` or `local`. The run is accepted once a majority of the voters has it on disk. `Location` points to the run.",
      headers: keyHeader,
      body: submitBodySchema,
      readsBody: true,
      answer: acceptedSchema,
      status: 202,
    },
    async ({ request, headers }, reply) => {
      const options = { ...writeOf(headers, request), by: callerOf(request).actor };
      const warnings: string[] = [];
      const submitted = await read(request, async (bytes) =>
        submitWithFallback(
          await readSubmission(bytes, init),
          (spec) => init.api.submit(spec, options),
          (warning) => void warnings.push(warning),
        ),
      );
      return { ...accepted(reply, submitted), ...(warnings.length > 0 && { warnings }) };
    },
  );
  // In fastify paths, `::` is a literal colon.
  route(
    scope,
    'POST',
    '/api/v1/runs::preview',
    {
      summary: 'List what a run would execute and reuse, without starting it',
      isAudited: false,
      role: 'runner',
      description: 'Takes the same body as `POST /api/v1/runs`.',
      body: submitBodySchema,
      readsBody: true,
      answer: dryRunSchema,
    },
    ({ request }) =>
      read(request, async (bytes) => {
        if (init.api.dryRun === undefined)
          throw new SkeinError('REQUEST_INVALID', 'This node does not provide dry runs', {
            status: 501,
          });
        const { name, modules } = await init.api.dryRun(await readSubmission(bytes, init));
        return { name, modules: [...modules] };
      }),
  );
  route(
    scope,
    'POST',
    '/api/v1/pipelines::check',
    {
      summary: 'Validate a pipeline without running it',
      isAudited: false,
      role: 'runner',
      description:
        'Returns 200 for valid and invalid pipelines, with the problems, the parameters and the predicted placement (for up to 2,000 modules). Parameters do not need values yet. With `local`, the answer has `needs` until all Python files were sent, and source files need not be uploaded.',
      body: checkBodySchema,
      readsBody: true,
      answer: pipelineCheckSchema,
    },
    ({ request }) => read(request, (bytes) => init.check(bytes, offered(init.api))),
  );
  route(
    scope,
    'POST',
    '/api/v1/triggers::compile',
    {
      summary: 'Compile a pipeline file into a trigger, without registering it',
      isAudited: false,
      role: 'runner',
      description: 'Add a `name` to the result, and send it to `POST /api/v1/triggers`.',
      body: compileTriggerBodySchema,
      readsBody: true,
      answer: compiledTriggerSchema,
    },
    ({ request }) => read(request, init.compileTrigger) as Promise<CompiledTriggerJson>,
  );
}

/**
 * Returns only the node fields that validation needs, because they are copied to another thread.
 */
function offered(api: NodeApi): OfferedNode[] {
  return api
    .nodes()
    .map(({ nodeId, name, state, capabilities }) => ({ nodeId, name, state, capabilities }));
}
