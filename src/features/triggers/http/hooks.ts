/** The route that receives webhook deliveries. It needs no token, and always needs a signature. */
import type { Readable } from 'node:stream';
import type { FastifyRequest } from 'fastify';
import * as z from 'zod';
import { sizeText } from '../../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { DELIVERY_BYTES_MAX, LARGE_DELIVERIES_BYTES_MAX } from '../io/webhooks/limits.ts';
import { acceptUnread } from '../../../http/server/json-body.ts';
import { SubmissionBodies } from '../../../http/server/submission-bodies.ts';
import { operation } from '../../../http/server/operation.ts';
import type { Services } from '../../../http/server/services.ts';

const answerSchema = z.object({
  status: z.enum(['started', 'duplicate', 'ignored', 'pending']),
  runId: z.string().optional().describe('The run that this delivery started, now or earlier.'),
  reason: z.string().optional().describe('Why no run was started, or why there is none yet.'),
});

/** The port for webhooks has only these services. */
type HookServices = Pick<Services, 'webhooks' | 'deliveries'>;

export const hookOperations = [
  operation('POST /hooks/{trigger}', {
    summary: 'Deliver a webhook',
    role: 'anyone',
    isSigned: true,
    description:
      "The request must be signed with the trigger's secret; a token is no substitute. Returns 202 if a run was committed, or if the delivery was recorded and its commit is still being fetched. Returns 200 for a redelivery or an ignored event. An unknown trigger and a wrong signature get the same 403.",
    body: z.unknown(),
    readsBody: true,
    answer: answerSchema,
    status: 202,
    scope: (scope) => acceptUnread(scope, '*'),
    handle: async ({ webhooks, deliveries }: HookServices, { params, request, reply }) => {
      if (webhooks === undefined)
        throw new SkeinError('UNAUTHORISED', 'This server does not accept webhooks');
      const { headers } = request;
      const address = request.socket.remoteAddress;
      const answer = await withBody(deliveries, request, (body) =>
        webhooks.receive(params.trigger, { headers, body, address }),
      );
      if (answer.status === 'duplicate' || answer.status === 'ignored') reply.code(200);
      return answer;
    },
  }),
];

/** Unverified senders get their own memory budget, so that they cannot delay submissions. */
export function deliveryBodies(): SubmissionBodies {
  return new SubmissionBodies(DELIVERY_BYTES_MAX, LARGE_DELIVERIES_BYTES_MAX);
}

async function withBody<T>(
  bodies: SubmissionBodies,
  request: FastifyRequest,
  use: (body: Uint8Array) => Promise<T>,
): Promise<T> {
  try {
    return await bodies.read(request, use);
  } catch (error) {
    const isRead = (request.body as Readable | undefined)?.readableEnded ?? true;
    if (isRead || !isSkeinError(error, 'REQUEST_TOO_LARGE')) throw error;
    throw new SkeinError(
      'REQUEST_TOO_LARGE',
      `The body is too large: a delivery can be at most ${sizeText(DELIVERY_BYTES_MAX)}`,
      { ...error.data, hint: 'Send a link to the data instead.' },
    );
  }
}
