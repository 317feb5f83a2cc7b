/** Sends a client that names several nodes elsewhere while this node lacks the majority. */
import type { IncomingMessage } from 'node:http';
import { finished } from 'node:stream/promises';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { QUORUM_HEADER, QUORUM_LOST, QUORUM_REQUIRED } from '../../api/quorum.ts';
import { SkeinError } from '../../errors.ts';
import type { OperationName } from '../operations.ts';
import type { EventStream } from '../streams/event-stream.ts';

/** How often the streams that require a quorum are checked. */
const STREAM_CHECK_MS = 500;

/** These operations concern the node that receives them, so no other node could serve them. */
const NODE_OPERATIONS: ReadonlySet<string> = new Set<OperationName>([
  'GET /api/v1/status',
  'GET /api/v1/join',
  'GET /api/v1/key',
  'GET /metrics',
  'POST /api/v1/node:stop',
  'POST /api/v1/node:join',
  'POST /api/v1/cluster:recover',
  'POST /api/v1/cluster:vouch',
  'POST /api/v1/nodes/{node}:vouch',
  'POST /api/v1/session:link',
  'POST /api/v1/links:measure',
  'GET /api/v1/blobs',
  'DELETE /api/v1/blobs/{cid}',
  'POST /api/v1/blobs/{cid}:verify',
  'POST /api/v1/blobs/{cid}:pin',
  'POST /api/v1/blobs/{cid}:unpin',
  'POST /api/v1/blobs:gc',
  'POST /api/v1/blobs:import',
]);

export function honourQuorumHeader(
  app: FastifyInstance,
  lacksMajority: () => boolean,
  streams: ReadonlySet<EventStream>,
): void {
  /** The number of requests in progress that require a quorum. The timer runs only for them. */
  let open = 0;
  let timer: NodeJS.Timeout | undefined;
  const endStreams = (): void => {
    if (!lacksMajority()) return;
    for (const stream of streams) if (requiresQuorum(stream.request)) stream.end();
  };

  app.addHook('onRequest', async (request, reply) => {
    if (!requiresQuorum(request.raw)) return;
    if (lacksMajority()) {
      reply.header(QUORUM_HEADER, QUORUM_LOST);
      if (concernsCluster(request)) await refuse(request.raw);
      return;
    }
    if (open++ === 0) timer = setInterval(endStreams, STREAM_CHECK_MS).unref();
    reply.raw.once('close', () => {
      if (--open === 0) clearInterval(timer);
    });
  });
}

function requiresQuorum({ headers }: IncomingMessage): boolean {
  return headers[QUORUM_HEADER] === QUORUM_REQUIRED;
}

function concernsCluster(request: FastifyRequest): boolean {
  const declared = request.routeOptions.config.operationOf?.(request);
  if (declared === undefined || declared.operation.role === 'anyone') return false;
  return !NODE_OPERATIONS.has(`${declared.method} ${declared.path}`);
}

async function refuse(request: IncomingMessage): Promise<never> {
  // Closing a connection with unread data resets it, and the client may then lose the response.
  if (request.headers.connection?.toLowerCase() === 'close')
    await finished(request.resume()).catch(() => undefined);
  throw new SkeinError('NO_QUORUM', 'this node cannot reach a majority of the voters', {
    hint: 'Send the request to another node, or to this one without the header X-Skein-Quorum.',
    unrecorded: true,
  });
}
