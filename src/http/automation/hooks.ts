/** The route that receives webhook deliveries. It needs no token, and always needs a signature. */
import type { Readable } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { sizeText } from '../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { DELIVERY_BYTES_MAX, LARGE_DELIVERIES_BYTES_MAX } from '../../io/webhooks/limits.ts';
import type { WebhookReceiver } from '../../io/webhooks/receiver.ts';
import { route } from '../server/route.ts';
import { SubmissionBodies } from '../server/submission-bodies.ts';

const answerSchema = z.object({
  status: z.enum(['started', 'duplicate', 'ignored', 'pending']),
  runId: z.string().optional().describe('The run that this delivery started, now or earlier.'),
  reason: z.string().optional().describe('Why no run was started, or why there is none yet.'),
});

/** @param receiver If it is absent, all deliveries are refused. */
export function hookRoutes(app: FastifyInstance, receiver: WebhookReceiver | undefined): void {
  // Unverified senders get their own memory budget, so that they cannot delay submissions.
  const bodies = new SubmissionBodies(DELIVERY_BYTES_MAX, LARGE_DELIVERIES_BYTES_MAX);
  void app.register(async (scope) => {
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser('*', (_request, payload, done) => done(null, payload));
    route(
      scope,
      'POST',
      '/hooks/:trigger',
      {
        summary: 'Deliver a webhook',
        role: 'anyone',
        isSigned: true,
        description:
          "The request must be signed with the trigger's secret; a token is no substitute. Returns 202 if a run was committed, or if the delivery was recorded and its commit is still being fetched. Returns 200 for a redelivery or an ignored event. An unknown trigger and a wrong signature get the same 403.",
        body: z.unknown(),
        readsBody: true,
        answer: answerSchema,
        status: 202,
      },
      async ({ params, request: { headers, body: stream, socket } }, reply) => {
        if (receiver === undefined)
          throw new SkeinError('UNAUTHORISED', 'This server does not accept webhooks');
        const address = socket.remoteAddress;
        const receive = (body: Uint8Array) =>
          receiver.receive(params.trigger, { headers, body, address });
        const length = Number(headers['content-length'] ?? NaN);
        const answer =
          stream === undefined
            ? await receive(new Uint8Array(0))
            : await withBody(bodies, stream as Readable, length, receive);
        if (answer.status === 'duplicate' || answer.status === 'ignored') reply.code(200);
        return answer;
      },
    );
  });
}

async function withBody<T>(
  bodies: SubmissionBodies,
  stream: Readable,
  length: number,
  use: (body: Uint8Array) => Promise<T>,
): Promise<T> {
  try {
    return await bodies.receive(stream, length, use);
  } catch (error) {
    if (stream.readableEnded || !isSkeinError(error, 'REQUEST_TOO_LARGE')) throw error;
    throw new SkeinError(
      'REQUEST_TOO_LARGE',
      `The body is too large: a delivery can be at most ${sizeText(DELIVERY_BYTES_MAX)}`,
      { ...error.data, hint: 'Send a link to the data instead.' },
    );
  }
}
