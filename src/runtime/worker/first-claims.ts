/**
 * Tracks whether a claim is still the first execution of its item. Another node may run the item
 * while this one prepares it, so the leader's confirmation lasts only while keepalives renew it.
 */
import type { RunNumber } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';

interface Renewal {
  /** When the request that the leader answered was sent, in monotonic ms. */
  readonly sentAt: number;
  /** The confirmations of runs up to this index are withdrawn. */
  readonly disturbedAt: RunNumber;
}

export class FirstClaims {
  readonly #context: NodeContext;
  #latest: Renewal = { sentAt: -Infinity, disturbedAt: Infinity };

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Returns a function that tells whether a confirmation that has just arrived still holds. */
  watch(run: RunNumber): () => boolean {
    const atArrival = this.#latest;
    return () => this.#isRecent && (this.#latest === atArrival || run > this.#latest.disturbedAt);
  }

  renew(sentAt: number, disturbedAt: RunNumber = Infinity): void {
    this.#latest = { sentAt, disturbedAt };
  }

  /** Claims can arrive before the first keepalive of a session is answered. */
  sessionOpened(sentAt: number): void {
    if (!this.#isRecent) this.renew(sentAt);
  }

  interrupted(): void {
    this.renew(-Infinity);
  }

  get #isRecent(): boolean {
    return this.#context.now() - this.#latest.sentAt < this.#context.timing.sessionTtlMs;
  }
}
