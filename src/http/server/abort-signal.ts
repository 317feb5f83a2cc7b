import type { FastifyReply } from 'fastify';

/** Returns a signal that aborts when the client disconnects. */
export function abortOf(reply: FastifyReply): AbortSignal {
  const abort = new AbortController();
  const closed = (): void => {
    if (!reply.raw.writableFinished) abort.abort();
  };
  // The client may have left while the request waited, for example for its audit entry.
  if (reply.raw.destroyed) closed();
  else reply.raw.once('close', closed);
  return abort.signal;
}
