/** How a node tells its clients that a token has exceeded its request rate. */

/**
 * The token's requests per minute. Only a 429 for that limit has this header. The node has done
 * nothing, so the request can be sent again after `Retry-After`.
 */
export const RATE_LIMIT_HEADER = 'x-skein-rate-limit';

/** How long a client repeats a request that exceeds its token's rate. @limit http */
export const RATE_PATIENCE_MS = 300_000;

/** Returns how long to wait before a request is sent again, or 0 if its rate was not the problem. */
export function rateDelayMs(header: (name: string) => unknown): number {
  return header(RATE_LIMIT_HEADER) ? 1000 * (Number(header('retry-after')) || 1) : 0;
}
