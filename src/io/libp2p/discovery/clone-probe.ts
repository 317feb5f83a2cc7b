/**
 * Looks for clones (other processes with this node's key). If peers report this node's ID at an
 * address that is not its own, this class dials that address. The handshake then detects any clone
 * (`clone-check.ts`).
 */
import type { Clock } from '../../../ports/clock.ts';
import { bareAddress } from '../addresses.ts';
import { CLONE_PROBE_INTERVAL_MS, CLONE_PROBES_MAX } from '../limits.ts';

export interface CloneProbeInit {
  readonly clock: Pick<Clock, 'now'>;
  readonly isOwn: (address: string) => boolean;
  readonly dial: (address: string) => void;
}

export class CloneProbe {
  readonly #init: CloneProbeInit;
  /** When each address was dialled, oldest first. */
  readonly #dialledAt = new Map<string, number>();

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
      if (!this.#init.isOwn(address)) this.#init.dial(address);
    }
  }
}
