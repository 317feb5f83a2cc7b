/** The routes with which an HTTP worker downloads the inputs of a claim and uploads its outputs. */
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { BLOB_BYTES_MAX } from '../../protocol/limits.ts';
import type { ResultReply } from '../../runtime/http-workers/api.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import { sendContent } from '../routes/blobs.ts';
import { route } from '../server/route.ts';
import type { ApiOf } from './caller-api.ts';
import type { KnownClaims } from './known-claims.ts';
import { checkOutputPath } from './outputs.ts';
import { uploadedSchema, uploadQuerySchema } from './schemas.ts';

export interface ClaimRoutesInit {
  readonly apiOf: ApiOf;
  readonly claims: KnownClaims;
  readonly blobs: NodeBlobs;
}

export function inputRoute(app: FastifyInstance, { apiOf, claims, blobs }: ClaimRoutesInit): void {
  route(
    app,
    'GET',
    '/api/v1/claims/:claim/inputs/*',
    {
      summary: 'Download an input file of a claim',
      role: 'worker',
      description: "`path` is one of the claim's `inputs`. A claim that has ended gets 409.",
      headers: { Range: z.string() },
      answer: 'bytes',
    },
    async ({ params: { claim, '*': path }, request }, reply) => {
      const caller = apiOf(request);
      await claims.assertLive(caller, claim);
      const input = (await claims.get(caller, claim)).inputs.get(path);
      const shown = JSON.stringify(path.slice(0, 200));
      if (input === undefined)
        throw new SkeinError('REQUEST_INVALID', `The claim has no input ${shown}`, {
          status: 404,
          hint: 'Use a `path` from the `inputs` of the claim.',
        });
      try {
        return await sendContent(blobs, input.cid, request, reply);
      } catch (error) {
        if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
        // This failure makes the cluster compute a lost artifact again.
        const message = `the input ${shown} could not be fetched: ${error.message}`;
        const failure = { code: 'INPUT_MISSING', message } as const;
        await caller.call<ResultReply>((api, done) => api.fail(claim, failure, done));
        throw new SkeinError('CLAIM_STALE', `The claim has ended, because ${message}`);
      }
    },
  );
}

/** Registers the upload route in a scope of its own, because it accepts any content type. */
export function outputRoute(app: FastifyInstance, { apiOf, claims, blobs }: ClaimRoutesInit): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', (_request, payload, done) => done(null, payload));
  app.addHook('preValidation', async (request) => {
    // No parser is called for an empty file without a content type, as `curl -T` sends it.
    request.body ??= request.raw;
  });
  route(
    app,
    'PUT',
    '/api/v1/claims/:claim/outputs/*',
    {
      summary: 'Upload an output file of a claim',
      role: 'worker',
      isAudited: false,
      description:
        "`path` must match a `pattern` of the claim's `outputs`. List the response in the `files` of the result. Any content type is accepted.",
      query: uploadQuerySchema,
      body: 'bytes',
      bodyBytesMax: BLOB_BYTES_MAX,
      answer: uploadedSchema,
    },
    async ({ params: { claim, '*': path }, query, body, request }) => {
      const caller = apiOf(request);
      await claims.assertLive(caller, claim);
      checkOutputPath(await claims.outputs(caller, claim), path);
      const { cid } = await blobs.put(body);
      await caller.call<void>((api, done) => api.copyUpload(cid, done));
      const receipt = caller.api.receiptFor(claim, cid);
      return { path, cid, executable: query.executable === 'true', receipt };
    },
  );
}
