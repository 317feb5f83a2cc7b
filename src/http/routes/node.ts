/** Routes that operate the node itself: stopping it, moving it to another cluster, and streaming a backup from it. */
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

const joinBodySchema = z
  .strictObject({
    fingerprint: z.string().describe('The fingerprint of the saved cluster key'),
    clusterName: z.string(),
    profile: z.string().describe('The timing profile of the cluster'),
    addresses: z.array(z.string()).min(1).describe('The addresses of nodes of the cluster'),
    inviters: z.array(z.string()).min(1).describe('The IDs of those nodes'),
  })
  .meta({
    examples: [
      {
        fingerprint: '5d41402abc4b2a76',
        clusterName: 'skein',
        profile: 'default',
        addresses: ['192.168.1.5:9000'],
        inviters: ['12D3KooW…'],
      },
    ],
  });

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
  operation('POST /api/v1/node:join', {
    role: 'admin',
    isAuditedFirst: true,
    summary: 'Restart the node in the cluster that `skein join` has saved (Unix socket only)',
    description:
      "The request is refused unless the node's own key file and settings name this cluster. The node drains first, and the response does not wait for that.",
    body: joinBodySchema,
    answer: stoppingSchema,
    status: 202,
    hasOwnRoute: true,
    handle: ({ isLocalSocket, join }, { request, body }) => {
      if (!isLocalSocket(request))
        throw new SkeinError('REQUEST_INVALID', 'A node cannot change clusters over TCP', {
          hint: "Run `skein join` on the node's host, as the node's user.",
        });
      if (join === undefined) throw unsupported('be restarted');
      join(body);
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
