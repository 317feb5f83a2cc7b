import type { FastifyReply } from 'fastify';

/** Returns a signal that aborts when the client disconnects. */
export function abortOf(reply: FastifyReply): AbortSignal {
  const abort = new AbortController();
  reply.raw.once('close', () => {
    if (!reply.raw.writableFinished) abort.abort();
  });
  return abort.signal;
}
