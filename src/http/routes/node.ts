/** Routes that operate the node itself: stopping it, and streaming a backup from it. */
import { Readable } from 'node:stream';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import { abortOf } from '../server/abort-signal.ts';
import { operation } from '../server/operation.ts';

const stopBodySchema = z
  .strictObject({
    now: z.boolean().default(false).meta({ description: 'Requeue running modules immediately' }),
  })
  .meta({ examples: [{ now: false }] });

const stoppingSchema = z.strictObject({ stopping: z.literal(true) }).meta({ id: 'Stopping' });

export const nodeOperations = [
  operation('POST /api/v1/node:stop', {
    role: 'admin',
    isAuditedFirst: true,
    summary: 'Stop the node that receives the request',
    description: 'The node drains, as it does after SIGTERM. The response does not wait for that.',
    body: stopBodySchema,
    answer: stoppingSchema,
    status: 202,
    hasOwnRoute: true,
    handle: ({ stop }, { body }) => {
      if (stop === undefined) throw unsupported('be stopped');
      stop(body.now ? 'now' : 'drain');
      return { stopping: true };
    },
  }),
  operation('POST /api/v1/cluster:backup', {
    role: 'admin',
    isAuditedFirst: true,
    summary: 'Download a backup of the cluster',
    description:
      'The response is a file for `skein restore`. An error after the response has begun is recorded in the file, so check it with `skein restore --check FILE`.',
    answer: 'bytes',
    hasOwnRoute: true,
    handle: ({ backup }, { reply }) => {
      if (backup === undefined) throw unsupported('be backed up');
      const bytes = Readable.from(backup(abortOf(reply)), { objectMode: false });
      return reply.type('application/octet-stream').send(bytes);
    },
  }),
];

function unsupported(what: string): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `This node is part of another program, and cannot ${what} through the API`,
    { hint: 'Use the controls of that program.' },
  );
}
