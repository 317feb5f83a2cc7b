/** The routes with which an HTTP worker downloads the inputs of a claim and uploads its outputs. */
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { BLOB_BYTES_MAX } from '../../../protocol/limits.ts';
import { sendContent } from '../../../http/routes/blobs.ts';
import { acceptUnread, acceptUntypedJson } from '../../../http/server/json-body.ts';
import { checkOutputPath } from './outputs.ts';
import { uploadedSchema, uploadQuerySchema } from './schemas.ts';
import { operation } from '../../../http/server/operation.ts';

export const claimFileOperations = [
  operation('GET /api/v1/claims/{claim}/inputs/{path}', {
    summary: 'Download an input file of a claim',
    role: 'worker',
    description: "`path` is one of the claim's `inputs`. A claim that has ended gets 409.",
    scope: acceptUntypedJson,
    headers: { Range: z.string() },
    answer: 'bytes',
    handle: async ({ blobs, workersOf, claims }, { params: { claim, path }, request, reply }) => {
      const caller = workersOf(request);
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
        await caller.call('fail', claim, failure);
        throw new SkeinError('CLAIM_STALE', `The claim has ended, because ${message}`);
      }
    },
  }),
  operation('PUT /api/v1/claims/{claim}/outputs/{path}', {
    summary: 'Upload an output file of a claim',
    role: 'worker',
    isAudited: false,
    description:
      "`path` must match a `pattern` of the claim's `outputs`. List the response in the `files` of the result. Any content type is accepted.",
    scope: acceptAnyFile,
    query: uploadQuerySchema,
    body: 'bytes',
    bodyBytesMax: BLOB_BYTES_MAX,
    answer: uploadedSchema,
    handle: async (
      { blobs, workersOf, claims },
      { params: { claim, path }, query, body, request },
    ) => {
      const caller = workersOf(request);
      await claims.assertLive(caller, claim);
      checkOutputPath(await claims.outputs(caller, claim), path);
      const { cid, size } = await blobs.put(body, { isOutput: true });
      await caller.call('copyUpload', cid, size);
      const receipt = caller.api.receiptFor(claim, cid);
      return { path, cid, executable: query.executable === 'true', receipt };
    },
  }),
];

function acceptAnyFile(scope: FastifyInstance): void {
  acceptUnread(scope, '*');
  scope.addHook('preValidation', async (request) => {
    // No parser is called for an empty file without a content type, as `curl -T` sends it.
    request.body ??= request.raw;
  });
}
