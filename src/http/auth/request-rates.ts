/** Limits the request rate of each token on this node, with a token bucket of one minute. */
import { RATE_LIMIT_HEADER } from '../../api/rate-limit.ts';
import { SkeinError } from '../../errors.ts';
import type { Identity } from './roles.ts';

const MINUTE_MS = 60_000;

export class RequestRates {
  readonly #now: () => number;
  /**
   * By digest, when the allowance of a token will be full again. The least recently used token comes
   * first, and only those of the last minute are kept.
   */
  readonly #fullAt = new Map<string, number>();

  /** @param now Returns the time in ms. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /**
   * Counts a request. One that is refused does not count.
   * @throws SkeinError LIMIT_EXCEEDED
   */
  count({ name, sha256, limits }: Identity): void {
    const perMinute = limits?.requestsPerMinute ?? 0;
    if (sha256 === undefined || perMinute === 0) return;
    const now = this.#now();
    const owedMs = Math.max(0, (this.#fullAt.get(sha256) ?? 0) - now) + MINUTE_MS / perMinute;
    // Rounding keeps the errors of the sum from costing the last request of a burst.
    const waitMs = Math.round(owedMs - MINUTE_MS);
    if (waitMs > 0) throw tooMany(name, perMinute, Math.ceil(waitMs / 1000));
    this.#fullAt.delete(sha256);
    this.#fullAt.set(sha256, now + owedMs);
    for (const [digest, fullAt] of this.#fullAt) {
      if (fullAt > now) return;
      this.#fullAt.delete(digest);
    }
  }
}

function tooMany(name: string, perMinute: number, seconds: number): SkeinError {
  return new SkeinError(
    'LIMIT_EXCEEDED',
    `The token ${name} has exceeded its request rate of ${perMinute} a minute on this node`,
    {
      hint: `Try again in ${seconds} s.`,
      retryable: true,
      headers: { 'retry-after': String(seconds), [RATE_LIMIT_HEADER]: String(perMinute) },
    },
  );
}
