/** The one loop that repeats a client's work. It owns the pause, the deadline and the signal. */
import { RATE_PATIENCE_MS } from '../../api/rate-limit.ts';
import { formatCount } from '../../core/text/count.ts';
import { shortSpan } from '../../core/text/duration.ts';
import { errorMessage } from '../../errors.ts';
import { factsOf, isTransient, isUnreached } from './failure.ts';

export const RETRY_MS = 250;
/** How long a request is repeated when the node refuses it because it is busy with other submissions. */
const BUSY_PATIENCE_MS = 300_000;

/** Why a node may make a request wait although the cluster is healthy. */
export type WaitCause = 'rate' | 'busy';

/** How long one kind of call keeps trying. */
export interface Patience {
  /** No new round of attempts begins once the work has been failing for this long. */
  readonly ms: number;
  /**
   * Returns the time from which `ms` counts. It is called at the first failure since any progress.
   * @default the time of that failure
   */
  readonly since?: () => number;
  /**
   * Whether to continue after a round that found no sign of a node.
   * @default only if an earlier round did
   */
  readonly outlastsOutage?: () => boolean;
  /**
   * Selects errors to retry in addition to the transient ones.
   * @default none
   */
  readonly alsoRetries?: (error: unknown) => boolean;
  /**
   * The refusals that are waited out for up to 5 minutes.
   * @default none
   */
  readonly waitsFor?: readonly WaitCause[];
}

export interface RetryInit {
  readonly patience: Patience;
  /** Returns the signal that ends a pause. The loop then throws its reason. */
  readonly signal: () => AbortSignal | undefined;
  readonly onWait?: (cause: WaitCause, explanation: string) => void;
}

/**
 * Yields what `round` yields, and calls it again whenever it fails in a way that may pass.
 * @param round Calls `progressed` when it has got further than before, which renews the deadline.
 */
export async function* retrying<T>(
  init: RetryInit,
  round: (progressed: () => void) => AsyncIterable<T>,
): AsyncGenerator<T, void, void> {
  const deadline = new Deadline(init);
  for (;;) {
    try {
      return yield* round(() => deadline.renew());
    } catch (error) {
      init.signal()?.throwIfAborted();
      const delayMs = deadline.delayAfter(error);
      if (delayMs === undefined) throw error;
      await pause(delayMs, init.signal());
    }
  }
}

class Deadline {
  readonly #init: RetryInit;
  #failingSince: number | undefined;
  #refusedSince: number | undefined;
  /** When a node last made the work wait. That time is no part of an outage. */
  #refusedAt = -Infinity;
  #hasSeenNode = false;

  constructor(init: RetryInit) {
    this.#init = init;
  }

  renew(): void {
    this.#failingSince = undefined;
    this.#refusedSince = undefined;
  }

  /** Returns how long to pause before the next round, or undefined to give up. */
  delayAfter(error: unknown): number | undefined {
    const { ms, since, outlastsOutage, alsoRetries, waitsFor = [] } = this.#init.patience;
    const now = Date.now();
    const wait = waitOf(error);
    if (wait !== undefined && waitsFor.includes(wait.cause)) {
      this.#refusedSince ??= now;
      this.#refusedAt = now + wait.delayMs;
      if (now + wait.delayMs - this.#refusedSince <= wait.patienceMs) {
        this.#init.onWait?.(wait.cause, wait.explanation);
        return wait.delayMs;
      }
    }
    if (!isTransient(error) && alsoRetries?.(error) !== true) return undefined;
    if (!isUnreached(error)) this.#hasSeenNode = true;
    else if (!(outlastsOutage?.() ?? this.#hasSeenNode)) return undefined;
    this.#failingSince ??= since?.() ?? now;
    return now - Math.max(this.#failingSince, Math.min(now, this.#refusedAt)) < ms
      ? RETRY_MS
      : undefined;
  }
}

interface Wait {
  readonly cause: WaitCause;
  readonly delayMs: number;
  readonly patienceMs: number;
  readonly explanation: string;
}

function waitOf(error: unknown): Wait | undefined {
  const { rate, retryable } = factsOf(error);
  if (rate !== undefined) {
    const { perMinute, delayMs } = rate;
    const explanation = `the token has reached its limit of ${formatCount(perMinute, 'request')} a minute; waiting ${shortSpan(delayMs)}, and again whenever needed`;
    return { cause: 'rate', delayMs, patienceMs: RATE_PATIENCE_MS, explanation };
  }
  if (retryable !== true) return undefined;
  const explanation = `retrying for up to ${shortSpan(BUSY_PATIENCE_MS)}: ${errorMessage(error)}`;
  return { cause: 'busy', delayMs: RETRY_MS, patienceMs: BUSY_PATIENCE_MS, explanation };
}

/** Waits, and throws the signal's reason as soon as it aborts. */
export async function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  signal?.throwIfAborted();
  const { promise, resolve } = Promise.withResolvers<void>();
  const end = (): void => resolve();
  const timer = setTimeout(end, ms);
  signal?.addEventListener('abort', end);
  await promise;
  clearTimeout(timer);
  signal?.removeEventListener('abort', end);
  signal?.throwIfAborted();
}

/** Runs work that has a single result through a loop that is written for streams. */
export async function resultOf<T>(results: AsyncIterable<T>): Promise<T> {
  for await (const result of results) return result;
  throw new Error('the work ended without a result');
}

/** The counterpart of `resultOf`. */
export async function* streamOf<T>(work: () => Promise<T>): AsyncGenerator<T, void, void> {
  yield await work();
}
