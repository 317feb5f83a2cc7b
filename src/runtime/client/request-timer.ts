/**
 * Decides when a request is resent and when it times out. A small request uses fixed timeouts. A
 * large request, or one with a large response, is neither restarted nor abandoned while it makes
 * progress.
 */
import type { NodeContext } from '../context.ts';
import { SLICE_BYTES, slowLinkMs, type Transfer } from '../paced-sender.ts';

/** How long one attempt waits for the response to a small request. */
const ATTEMPT_MS = 2000;

export class RequestTimer {
  readonly #context: Pick<NodeContext, 'now'>;
  readonly #timeoutMs: number;
  readonly #deadline: number;
  /** The time that the leader gets to replicate a large payload; 0 for a small one. */
  readonly #commitMs: number;
  #attemptedAt = -Infinity;
  #receivedAt = -Infinity;
  #transfer: Transfer | undefined;

  constructor(context: Pick<NodeContext, 'now'>, timeoutMs: number, payloadBytes = 0) {
    this.#context = context;
    this.#timeoutMs = timeoutMs;
    this.#deadline = context.now() + timeoutMs;
    this.#commitMs = payloadBytes > SLICE_BYTES ? slowLinkMs(payloadBytes) : 0;
  }

  /** Begins a new attempt, and abandons the previous one. */
  attempted(): void {
    this.cancel();
    this.#attemptedAt = this.#context.now();
  }

  /** Attaches the transfer of the current attempt. */
  sending(transfer: Transfer): void {
    this.cancel();
    this.#transfer = transfer;
  }

  /** Records that a slice of the response has arrived. */
  received(): void {
    this.#receivedAt = this.#context.now();
  }

  /** Stops sending what is left of the request. */
  cancel(): void {
    this.#transfer?.cancel();
    this.#transfer = undefined;
  }

  get isResendDue(): boolean {
    const transfer = this.#transfer;
    const isLarge = this.#commitMs > 0;
    if (transfer?.state === 'lost' && (isLarge || transfer.partsSent === 0)) return true;
    const now = this.#context.now();
    if (transfer?.state === 'sending') return now - transfer.progressAt >= this.#timeoutMs;
    const activeAt = Math.max(this.#attemptedAt, this.#receivedAt, transfer?.progressAt ?? 0);
    return now - activeAt >= ATTEMPT_MS + this.#commitMs;
  }

  /**
   * Whether the request has timed out. A pending request that is still making progress does not
   * time out.
   * @param isPending Whether the current attempt was sent to the current leader and has not been
   * rejected.
   */
  hasExpired(isPending: boolean): boolean {
    const now = this.#context.now();
    if (now < this.#deadline) return false;
    const isAdvancing =
      now - this.#receivedAt < this.#timeoutMs || (this.#commitMs > 0 && !this.isResendDue);
    return !(isPending && isAdvancing);
  }
}
