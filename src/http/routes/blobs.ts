/**
 * Routes to upload, fetch, download, list, verify and delete blobs. Listing and deleting apply only
 * to this node.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import { checkedCid } from '../../protocol/blobs/cid.ts';
import { BLOB_BYTES_MAX } from '../../protocol/limits.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import { PACK_BYTES_MAX } from '../../io/blobs/pack.ts';
import { safeDirectoryName } from '../../io/artifact-paths.ts';
import { archiveEntries, sendArchive } from '../server/archive.ts';
import { attachment } from '../server/attachment.ts';
import { matchesIfNoneMatch, parseRangeHeader } from '../server/conditional-requests.ts';
import { abortOf } from '../server/abort-signal.ts';
import { FETCH_WAIT_MS, REQUEST_TIMEOUT_MS } from '../limits.ts';
import { checked } from '../server/problem.ts';
import {
  blobsQuerySchema,
  contentQuerySchema,
  fetchBodySchema,
  filesQuerySchema,
  gcBodySchema,
  listBodySchema,
  readBodySchema,
  uploadKeySchema,
  uploadQuerySchema,
} from '../server/schemas.ts';
import * as view from '../views/blobs.ts';
import { operation } from '../server/operation.ts';
import { declaredFields } from '../../api/view.ts';

export const blobOperations = [
  operation('GET /api/v1/blobs', {
    summary: 'List the blobs on this node',
    // A CID gives access to its blob.
    role: 'admin',
    query: blobsQuerySchema,
    answer: view.blobListSchema,
    handle: async ({ blobs }, { query: { standing } }) => {
      const words = standing === 'true' ? await blobs.standings() : undefined;
      const list = blobs.list();
      return {
        count: list.length,
        bytes: list.reduce((sum, { size }) => sum + size, 0),
        blobs: list.map((blob) =>
          declaredFields(view.blobSchema, { ...blob, standing: words?.get(blob.cid) ?? null }),
        ),
      };
    },
  }),
  operation('POST /api/v1/blobs:gc', {
    summary: 'Delete blobs that no run needs',
    role: 'admin',
    isAuditedFirst: true,
    body: gcBodySchema,
    answer: view.blobSweepSchema,
    handle: async ({ blobs }, { body }) => {
      const { dryRun = false } = body ?? {};
      const { removed, bytes, parts } = await blobs.gc(dryRun);
      const victims = removed.map(({ blob: { cid, size }, why }) => ({ cid, size, why }));
      return { dryRun, count: removed.length, bytes, parts, blobs: victims };
    },
  }),
  operation('POST /api/v1/blobs', {
    summary: 'Upload a file',
    role: 'runner',
    isAudited: false,
    description:
      'The body is the content of the file. Set `upload` to make the upload resumable. If `Upload-Length` (the size of the whole file) or `Content-Length` shows that the file cannot fit, the node refuses it at once.',
    query: uploadQuerySchema,
    headers: { 'Upload-Length': z.coerce.number().int().min(0) },
    body: 'bytes',
    bodyBytesMax: BLOB_BYTES_MAX,
    answer: view.blobStoredSchema,
    status: 201,
    handle: async ({ blobs }, { query: { upload, offset }, headers, body, request, reply }) => {
      const length = request.headers['content-length'];
      const size = headers['Upload-Length'] ?? (length === undefined ? 0 : offset + Number(length));
      if (upload === undefined) await blobs.uploads.makeRoom(size, 0);
      const imported =
        upload === undefined
          ? await blobs.put(body)
          : await blobs.uploads.put(upload, offset, body, size);
      blobs.offer([imported.cid]);
      reply.header('location', `/api/v1/blobs/${imported.cid}`);
      return imported;
    },
  }),
  operation('GET /api/v1/uploads/{upload}', {
    summary: 'Get the state of a resumable upload',
    role: 'runner',
    description:
      'Aborts a transfer that is still in progress for this upload. To resume, send the rest of the file to `POST /api/v1/blobs` with `offset` set to `received`. An interrupted upload is kept for ten minutes, unless another upload needs its space or garbage collection is requested.',
    answer: view.uploadStateSchema,
    handle: ({ blobs }, { params: { upload } }) =>
      blobs.uploads.state(checked(uploadKeySchema, upload, 'The upload name')),
  }),
  operation('POST /api/v1/blobs:pack', {
    summary: 'Upload many small files in one request',
    role: 'runner',
    isAudited: false,
    description:
      'Each file is at most 128 KiB and is prefixed with its length as four big-endian bytes. The response lists the blobs in the same order.',
    body: 'bytes',
    bodyBytesMax: PACK_BYTES_MAX,
    answer: view.blobPackSchema,
    status: 201,
    hasOwnRoute: true,
    handle: async ({ blobs }, { body }) => ({ blobs: await blobs.putPack(body) }),
  }),
  operation('POST /api/v1/blobs:list', {
    summary: 'Create a file list from blobs on this node',
    role: 'runner',
    isAudited: false,
    description: 'Pass the result as `{"cid": CID}` to a parameter of type `files`.',
    body: listBodySchema,
    answer: view.blobStoredSchema,
    status: 201,
    hasOwnRoute: true,
    handle: ({ blobs }, { body: { files } }) => blobs.putList(files),
  }),
  operation('POST /api/v1/blobs:missing', {
    summary: 'Check which blobs are missing on this node',
    role: 'runner',
    isAudited: false,
    description:
      'Copies that were not hashed recently are verified first, and a damaged one counts as missing. If that takes over 10 s, the response has `isVerifying`: repeat the request for the complete list.',
    body: readBodySchema,
    answer: view.blobMissingSchema,
    hasOwnRoute: true,
    handle: async ({ blobs }, { body: { cids } }) => {
      blobs.offer(cids);
      const isVerifying = !(await blobs.verifyDue(cids, FETCH_WAIT_MS));
      return { cids: blobs.missing(cids), ...(isVerifying && { isVerifying }) };
    },
  }),
  operation('POST /api/v1/blobs:read', {
    summary: 'Download many small files in one response',
    role: 'viewer',
    scoped: 'read',
    description:
      'Each file is at most 128 KiB and is prefixed with its length as four big-endian bytes. Missing blobs are fetched from other nodes first.',
    body: readBodySchema,
    answer: 'bytes',
    hasOwnRoute: true,
    handle: async ({ blobs }, { body: { cids }, reply }) =>
      reply
        .type('application/octet-stream')
        .send(Buffer.from((await blobs.readPack(cids, abortOf(reply))).buffer)),
  }),
  operation('GET /api/v1/blobs/{cid}', {
    summary: 'Show how much of a blob is on this node',
    role: 'viewer',
    scoped: 'read',
    answer: view.blobProgressSchema,
    handle: ({ blobs }, { params }) => blobs.progress(params.cid),
  }),
  operation('GET /api/v1/blobs/{cid}/content', {
    summary: 'Download a blob',
    role: 'viewer',
    scoped: 'read',
    description:
      'A missing blob is fetched from other nodes first. `Range` selects one byte range (206, or 416 if it starts past the end). The `ETag` is the CID, for use with `If-Range` and `If-None-Match` (304).',
    query: contentQuerySchema,
    headers: { Range: z.string(), 'If-Range': z.string(), 'If-None-Match': z.string() },
    answer: 'bytes',
    handle: ({ blobs }, { params: { cid }, query: { name = '', as, details }, request, reply }) => {
      if (as === undefined) {
        reply.header('content-disposition', attachment(name));
        return sendContent(blobs, cid, request, reply);
      }
      const ref = { kind: 'tree', cid: checkedCid(cid).cid, name: '', size: 0, count: 0 } as const;
      const tree =
        details === undefined
          ? ref
          : { ...ref, details: { cid: checkedCid(details).cid, digest: '' } };
      const folder = name === '' ? 'files' : safeDirectoryName(name);
      return sendArchive(reply, blobs, folder, (signal) =>
        archiveEntries(folder, tree, blobs, signal),
      );
    },
  }),
  operation('GET /api/v1/blobs/{cid}/files', {
    summary: 'List the files of a file list',
    role: 'viewer',
    scoped: 'read',
    description: 'An output with several files is stored as a file list (its `kind` is `tree`).',
    query: filesQuerySchema,
    answer: view.blobFilesSchema,
    handle: async ({ blobs }, { params, query: { details }, reply }) => {
      const signal = abortOf(reply);
      const list = await blobs.files(params.cid, signal);
      if (details === undefined) return { count: list.length, files: list };
      const { files, folders } = await blobs.tree(list, details, signal);
      return { count: files.length, files, folders };
    },
  }),
  operation('DELETE /api/v1/blobs/{cid}', {
    summary: "Delete this node's copy of a blob",
    role: 'admin',
    isAuditedFirst: true,
    answer: 'nothing',
    status: 204,
    handle: async ({ blobs }, { params, reply }) => {
      await blobs.remove(params.cid);
      return reply.send();
    },
  }),
  operation('POST /api/v1/blobs/{cid}:fetch', {
    summary: 'Copy a blob to this node',
    role: 'viewer',
    scoped: 'read',
    description:
      'Returns 200 once the blob is complete, or 202 with the progress if it is still being transferred after `waitMs` (at most 10 s).',
    body: fetchBodySchema,
    answer: view.blobProgressSchema,
    handle: async ({ blobs }, { params, body, reply }) => {
      const { waitMs = FETCH_WAIT_MS } = body ?? {};
      const progress = await blobs.fetch(params.cid, { waitMs, signal: abortOf(reply) });
      reply.code(progress.whole ? 200 : 202);
      return progress;
    },
  }),
  operation('POST /api/v1/blobs/{cid}:verify', {
    summary: "Verify this node's copy of a blob",
    role: 'admin',
    isAuditedFirst: true,
    description: 'Checks every digest. A damaged copy is deleted.',
    answer: view.blobVerifiedSchema,
    handle: async ({ blobs }, { params: { cid } }) => ({
      cid,
      fits: await blobs.verify(cid),
    }),
  }),
  operation('POST /api/v1/blobs/{cid}:pin', {
    summary: 'Pin a blob so that this node never evicts it',
    role: 'admin',
    isAuditedFirst: true,
    answer: view.blobPinnedSchema,
    handle: async ({ blobs }, { params }) =>
      declaredFields(view.blobPinnedSchema, await blobs.pin(params.cid, true)),
  }),
  operation('POST /api/v1/blobs/{cid}:unpin', {
    summary: 'Unpin a blob',
    role: 'admin',
    isAuditedFirst: true,
    answer: view.blobPinnedSchema,
    handle: async ({ blobs }, { params }) =>
      declaredFields(view.blobPinnedSchema, await blobs.pin(params.cid, false)),
  }),
];

export async function sendContent(
  blobs: NodeBlobs,
  name: string,
  { headers, method }: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const { cid } = checkedCid(name);
  // The CID identifies the content, so a cached copy is always valid.
  const tag = `"${cid}"`;
  reply.header('etag', tag).header('cache-control', 'private, no-cache');
  if (matchesIfNoneMatch(headers, tag)) return reply.code(304).send();
  const { size, read } = await blobs.readable(cid, abortOf(reply));
  const part = method === 'HEAD' ? 'whole' : parseRangeHeader(headers, tag, size);
  if (part === 'none')
    throw new SkeinError(
      'REQUEST_INVALID',
      `The requested range is outside the file, which is ${size} bytes long`,
      {
        status: 416,
        headers: { 'content-range': `bytes */${size}` },
      },
    );
  reply.type('application/octet-stream').header('accept-ranges', 'bytes');
  // If a browser displays an HTML or SVG file despite its type, the file gets no scripts or origin.
  reply.header('content-security-policy', "sandbox; default-src 'none'");
  if (part === 'whole')
    return reply.header('content-length', size).send(method === 'HEAD' ? null : read(0, size));
  const { from, to } = part;
  return reply
    .code(206)
    .header('content-length', to - from)
    .header('content-range', `bytes ${from}-${to - 1}/${size}`)
    .send(read(from, to));
}

/**
 * Enforces request timeouts. An upload only has to make progress; any other body must arrive within
 * REQUEST_TIMEOUT_MS, so that partial requests cannot hold connections open.
 */
export function acceptLongBodies(app: FastifyInstance): void {
  app.addHook('onRequest', async (request) => {
    const { raw } = request;
    const { 'content-length': length, 'transfer-encoding': coding } = raw.headers;
    if (raw.complete || ((length === undefined || length === '0') && coding === undefined)) return;
    const isLong = request.routeOptions.config.longBody === true;
    let seen = raw.socket.bytesRead;
    const timer = setInterval(() => {
      if (!isLong || raw.socket.bytesRead === seen) raw.destroy();
      seen = raw.socket.bytesRead;
    }, REQUEST_TIMEOUT_MS).unref();
    for (const event of ['end', 'close'] as const) raw.once(event, () => clearInterval(timer));
  });
}
