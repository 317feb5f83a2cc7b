/** A node that is cut off answers with what it last knew, and says how old that is. */
import type { FastifyReply } from 'fastify';

/** Age of what the answer tells, ms; missing while the node hears a majority. */
export const STALENESS_HEADER = 'x-skein-staleness';

/** @param asOf wall ms; undefined = of now */
export function tellAge(reply: FastifyReply, asOf: number | undefined): void {
  if (asOf !== undefined) reply.header(STALENESS_HEADER, String(Math.max(0, Date.now() - asOf)));
}
