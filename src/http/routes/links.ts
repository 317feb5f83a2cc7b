/** The route that measures the link between two nodes, for `skein bench`. */
import { SkeinError } from '../../errors.ts';
import { linkRequestSchema, linkResultSchema } from '../../io/libp2p/bench/messages.ts';
import { operation } from '../server/operation.ts';

export const linkOperations = [
  operation('POST /api/v1/links:measure', {
    role: 'admin',
    isAudited: false,
    summary: 'Measure the round trip and bandwidth between two nodes',
    description: 'The response comes when the transfer has ended. Nothing is stored.',
    body: linkRequestSchema,
    answer: linkResultSchema,
    hasOwnRoute: true,
    handle: ({ api, measureLink }, { body }) => {
      for (const id of [body.from, body.to])
        if (!api.nodes().some(({ nodeId }) => nodeId === id))
          throw new SkeinError('NODE_NOT_FOUND', `No node has the ID ${id}`);
      if (body.from === body.to)
        throw new SkeinError('REQUEST_INVALID', '`from` and `to` must be different nodes');
      if (measureLink === undefined)
        throw new SkeinError('REQUEST_INVALID', 'This node cannot measure links');
      return measureLink(body);
    },
  }),
];
