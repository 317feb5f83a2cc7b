/**
 * Looks for clones (other processes with this node's key). If peers report this node's ID at an
 * address that is not its own, this class dials that address. The handshake then detects any clone
 * (`clone-check.ts`).
 */
import type { Clock, Timer } from '../../../ports/clock.ts';
import { bareAddress } from '../addresses.ts';
import { CLONE_PROBE_INTERVAL_MS, CLONE_PROBE_RETRY_MS, CLONE_PROBES_MAX } from '../limits.ts';

export interface CloneProbeInit {
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
  readonly isOwn: (address: string) => boolean;
  /** Resolves to whether trying again is pointless, as when a clone or another node has answered. */
  readonly dial: (address: string) => Promise<boolean>;
}

export class CloneProbe {
  readonly #init: CloneProbeInit;
  /** When each address was dialled, oldest first. */
  readonly #dialledAt = new Map<string, number>();
  readonly #retries = new Set<Timer>();

  constructor(init: CloneProbeInit) {
    this.#init = init;
  }

  reported(addresses: readonly string[]): void {
    const now = this.#init.clock.now();
    for (const [address, at] of this.#dialledAt)
      if (now - at >= CLONE_PROBE_INTERVAL_MS) this.#dialledAt.delete(address);
    for (const address of addresses.map(bareAddress)) {
      if (address === undefined || this.#dialledAt.has(address)) continue;
      if (this.#dialledAt.size >= CLONE_PROBES_MAX) return;
      this.#dialledAt.set(address, now);
      if (!this.#init.isOwn(address)) void this.#check(address, now, CLONE_PROBE_RETRY_MS);
    }
  }

  stop(): void {
    this.#dialledAt.clear();
    for (const timer of this.#retries) timer.cancel();
  }

  /** Repeats a check without a verdict, as on a busy host, after pauses that double. */
  async #check(address: string, startedAt: number, pauseMs: number): Promise<void> {
    const { clock, dial } = this.#init;
    if ((await dial(address)) || this.#dialledAt.get(address) !== startedAt) return;
    if (clock.now() + pauseMs - startedAt >= CLONE_PROBE_INTERVAL_MS) return;
    const timer = clock.setTimer(pauseMs, () => {
      this.#retries.delete(timer);
      void this.#check(address, startedAt, 2 * pauseMs);
    });
    this.#retries.add(timer);
  }
}
