/** The route through which the node's own user passes files by path (io/blobs/by-path/DESIGN.md). */
import { PassThrough, type Readable } from 'node:stream';
import * as z from 'zod';
import {
  importRefused,
  REQUEST_ID,
  type ImportProgress,
} from '../../io/blobs/by-path/import-request.ts';
import type { PathImport } from '../../io/blobs/by-path/path-import.ts';
import { abortOf } from '../server/abort-signal.ts';
import { operation } from '../server/operation.ts';

/** The interval between lines of progress, which also keep the client from timing out. */
const PROGRESS_MS = 250;

const importBodySchema = z
  .strictObject({
    id: z.string().regex(REQUEST_ID).meta({ description: 'The ID of the list of files' }),
  })
  .meta({ examples: [{ id: '5f0c2a7e9b1d4c638a0e7f21d3b6c945' }] });

export const blobImportOperations = [
  operation('POST /api/v1/blobs:import', {
    summary: 'Copy local files into the store (Unix socket only)',
    role: 'admin',
    isAudited: false,
    description:
      "The command line uses this instead of an upload. It first writes the list of files into the node's data directory, which only the node's own user can do. The response reports the progress as lines of JSON. Other clients use `POST /api/v1/blobs`.",
    body: importBodySchema,
    answer: 'text',
    hasOwnRoute: true,
    handle: async ({ blobs, isLocalSocket }, { body, request, reply }) => {
      if (!isLocalSocket(request)) throw importRefused();
      const pathImport = await blobs.pathImport(body.id, abortOf(reply));
      const lines = runWithProgress(pathImport, ({ cid }) => blobs.offer([cid]));
      return reply.type('text/plain').send(lines);
    },
  }),
];

function runWithProgress(
  pathImport: PathImport,
  onStored: (blob: { readonly cid: string }) => void,
): Readable {
  const lines = new PassThrough();
  const timer = setInterval(() => {
    if (!lines.writableNeedDrain) lines.write(lineOf({ bytes: pathImport.bytes }));
  }, PROGRESS_MS).unref();
  void pathImport.run(onStored).then((blobs) => {
    clearInterval(timer);
    lines.end(lineOf({ bytes: pathImport.bytes, blobs }));
  });
  return lines;
}

function lineOf(progress: ImportProgress): string {
  return `${JSON.stringify(progress)}\n`;
}
