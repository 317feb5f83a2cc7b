/**
 * The worker's lease for exclusive modules, which may run only while the leader is known to
 * maintain this node's session. Each keepalive reply renews the lease, counting from when the
 * keepalive was sent, because the reply may have been delayed. The lease expires before the leader
 * would reassign the session's claims.
 */
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';

export class WorkerLease {
  readonly #context: NodeContext;
  readonly #checkSuspended: () => void;
  #sentAt = -Infinity;

  /**
   * @param checkSuspended Checks whether the process has just resumed from a suspension, and if so,
   * causes `expire` to be called.
   */
  constructor(context: NodeContext, checkSuspended: () => void) {
    this.#context = context;
    this.#checkSuspended = checkSuspended;
  }

  /**
   * Renews the lease.
   * @param sentAt When the acknowledged keepalive was sent, in monotonic ms.
   * @returns Whether the lease had already expired.
   */
  renew(sentAt: number): boolean {
    if (sentAt <= this.#sentAt) return false;
    const late = this.#hasRunOut;
    this.#sentAt = sentAt;
    if (!mutant(this.#context.init, 'no-self-fence'))
      this.#context.ports.executor.setFenceDeadline(sentAt + this.#context.timing.selfFenceMs);
    return late;
  }

  /** Expires the lease immediately, because the process was suspended. */
  expire(): void {
    this.#sentAt = -Infinity;
  }

  /**
   * Whether an exclusive module may start. The lease must still be valid, so that the module can be
   * killed before the session could expire.
   */
  mayBegin(): boolean {
    this.#checkSuspended();
    return !this.#hasRunOut || mutant(this.#context.init, 'late-start') === true;
  }

  /** Whether the leader has replied recently. Unlike `mayBegin`, it does not detect a suspension. */
  get isValid(): boolean {
    return !this.#hasRunOut;
  }

  get #hasRunOut(): boolean {
    return this.#context.now() > this.#sentAt + this.#context.timing.selfFenceMs;
  }
}
