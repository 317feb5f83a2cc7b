/**
 * Requests `--heartbeat-url` while the cluster can start runs. A cluster that is off cannot notify
 * anybody, but an outside monitor notices the silence.
 */
import type { SendResult } from '../../../ports/notifier.ts';
import type { NodeContext } from '../../../runtime/context.ts';

const HEARTBEAT_EVERY_MS = 60_000;

export class Heartbeat {
  readonly #context: NodeContext;
  readonly #isWorking: () => boolean;
  #dueAt = 0;
  /** Aborts the request that is in progress. */
  #abort: (() => void) | undefined;
  #isFailing = false;

  /** @param isWorking Whether this node has a leader that fires the schedules. */
  constructor(context: NodeContext, isWorking: () => boolean) {
    this.#context = context;
    this.#isWorking = isWorking;
    if (context.init.heartbeatUrl !== undefined) context.onStop(() => this.#abort?.());
  }

  tick(): void {
    const { init, ports } = this.#context;
    if (init.heartbeatUrl === undefined) return;
    const now = this.#context.now();
    if (now < this.#dueAt || !this.#isWorking()) return;
    this.#dueAt = now + HEARTBEAT_EVERY_MS;
    if (this.#abort !== undefined) {
      this.#abort();
      this.#ended({ type: 'retry', error: `no answer within ${HEARTBEAT_EVERY_MS / 1000} s` });
    }
    this.#abort = ports.notifier?.ping?.(init.heartbeatUrl, (result) => this.#ended(result));
  }

  /** Logs the first of consecutive failures. */
  #ended(result: SendResult): void {
    this.#abort = undefined;
    if (result.type !== 'delivered' && !this.#isFailing)
      this.#context.note(
        'warn',
        'heartbeat-failed',
        `could not send the heartbeat: ${result.error}`,
      );
    this.#isFailing = result.type !== 'delivered';
  }
}
