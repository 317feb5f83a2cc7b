/** Routes that operate the node itself: stopping it, and streaming a backup from it. */
import { Readable } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import type { StopMode } from '../../io/running-node.ts';
import { abortOf } from '../server/abort-signal.ts';
import { route } from '../server/route.ts';

export interface NodeControls {
  /**
   * Begins to stop the node.
   * @default requests to stop are refused
   */
  readonly stop?: ((mode: StopMode) => void) | undefined;
  /**
   * Returns the bytes of a backup.
   * @default requests for a backup are refused
   */
  readonly backup?: (signal: AbortSignal) => AsyncIterable<Uint8Array>;
}

const stopBodySchema = z
  .strictObject({
    now: z.boolean().default(false).meta({ description: 'Requeue running modules immediately' }),
  })
  .meta({ examples: [{ now: false }] });

const stoppingSchema = z.strictObject({ stopping: z.literal(true) }).meta({ id: 'Stopping' });

export function nodeRoutes(app: FastifyInstance, { stop, backup }: NodeControls): void {
  route(
    app,
    'POST',
    '/api/v1/node::stop',
    {
      role: 'admin',
      summary: 'Stop the node that receives the request',
      description:
        'The node drains, as it does after SIGTERM. The response does not wait for that.',
      body: stopBodySchema,
      answer: stoppingSchema,
      status: 202,
    },
    ({ body }) => {
      if (stop === undefined) throw unsupported('be stopped');
      stop(body.now ? 'now' : 'drain');
      return { stopping: true };
    },
  );
  route(
    app,
    'POST',
    '/api/v1/cluster::backup',
    {
      role: 'admin',
      summary: 'Download a backup of the cluster',
      description:
        'The response is a file for `skein restore`. An error after the response has begun is recorded in the file, so check it with `skein restore --check FILE`.',
      answer: 'bytes',
    },
    (_given, reply) => {
      if (backup === undefined) throw unsupported('be backed up');
      const bytes = Readable.from(backup(abortOf(reply)), { objectMode: false });
      return reply.type('application/octet-stream').send(bytes);
    },
  );
}

function unsupported(what: string): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `This node is part of another program, and cannot ${what} through the API`,
    { hint: 'Use the controls of that program.' },
  );
}
