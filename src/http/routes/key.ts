/** Routes for the cluster key. The key itself is served only on the Unix socket. */
import { SkeinError } from '../../errors.ts';
import { keySchema, rotateBodySchema, rotationSchema } from '../views/key.ts';
import { operation } from '../server/operation.ts';
import { required } from '../server/problem.ts';

const NO_KEY = 'This server has no cluster key';

export const keyOperations = [
  operation('GET /api/v1/key', {
    role: 'admin',
    summary: "Get the cluster key and the node's addresses (Unix socket only)",
    answer: keySchema,
    handle: ({ isLocalSocket, keys }, { request }) => {
      if (isLocalSocket(request)) return required(keys, NO_KEY).show();
      throw new SkeinError('REQUEST_INVALID', 'The cluster key is not served over TCP', {
        status: 404,
        hint: "Run `skein key show` on the node's host, as the node's user.",
      });
    },
  }),
  operation('POST /api/v1/key:rotate', {
    role: 'admin',
    isAuditedFirst: true,
    summary: 'Change the cluster key on all nodes',
    description: 'The response does not contain the key.',
    isWrite: true,
    body: rotateBodySchema,
    answer: rotationSchema,
    hasOwnRoute: true,
    handle: ({ keys }, { body, write: { requestKey } }) =>
      required(keys, NO_KEY).rotate({
        force: body?.force === true,
        ...(requestKey !== undefined && { requestKey }),
      }),
  }),
];
