import type { FastifyReply } from 'fastify';

/** Aborts when the client goes away. */
export function abortOf(reply: FastifyReply): AbortSignal {
  const abort = new AbortController();
  reply.raw.once('close', () => {
    if (!reply.raw.writableFinished) abort.abort();
  });
  return abort.signal;
}
