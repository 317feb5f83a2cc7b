/**
 * What the simulated clients and shares really have. The checkers of files trust this, and never the
 * cluster's own marks.
 */
import type { ModuleRecord, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';

export interface SimReceiver {
  /** Whether a result of this item, or this very file, is durable outside the cluster. */
  hasResult(run: RunRecord, item: number, cid: Cid): boolean;
  /** Whether the client has the original of a submitted file, and does not rely on the cluster's copy. */
  canResend?(cid: Cid): boolean;
}

export class Receivers {
  readonly #all: SimReceiver[] = [];

  add(receiver: SimReceiver): void {
    this.#all.push(receiver);
  }

  hasResult(run: RunRecord, { item, outcome }: ModuleRecord, cid: Cid): boolean {
    return (
      outcome !== null && item !== -1 && this.#all.some((one) => one.hasResult(run, item, cid))
    );
  }

  canResend(cid: Cid): boolean {
    return this.#all.some((one) => one.canResend?.(cid) === true);
  }
}
