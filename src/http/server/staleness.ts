/** A partitioned node serves its last known state and reports the age of that state. */
import type { FastifyReply } from 'fastify';

/**
 * The age of the response data in ms. The header is absent while the node is in contact with a
 * quorum.
 */
export const STALENESS_HEADER = 'x-skein-staleness';

/**
 * Sets the staleness header.
 * @param asOf The wall-clock time of the data in ms, or undefined if it is current.
 */
export function setStalenessHeader(reply: FastifyReply, asOf: number | undefined): void {
  if (asOf !== undefined) reply.header(STALENESS_HEADER, String(Math.max(0, Date.now() - asOf)));
}
