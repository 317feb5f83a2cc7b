/**
 * Records bad signatures with their trigger. Anyone can send them, so the record stops at
 * `REJECTIONS_MAX` until a valid delivery or a user clears it, and a flood writes nothing further.
 */
import { REJECTIONS_MAX } from '../../../../records/automation/trigger-problems.ts';
import type { TriggerApi, TriggerView } from '../../../../runtime/api.ts';

/** Concurrent deliveries all see the old count, so writes are also limited within this period. */
const PERIOD_MS = 10_000;

export class SignatureRecord {
  readonly #triggers: TriggerApi;
  /** The number of writes in the current period, by trigger ID and verdict. */
  readonly #writes = new Map<string, number>();
  #periodEnd = 0;

  constructor(triggers: TriggerApi) {
    this.#triggers = triggers;
  }

  /** It does not wait for the write, because the delay would tell a stranger that the trigger exists. */
  note(trigger: TriggerView, isValid: boolean): void {
    const count = trigger.rejected?.count ?? 0;
    if (isValid ? count === 0 : count >= REJECTIONS_MAX) return;
    const now = performance.now();
    if (now >= this.#periodEnd) {
      this.#writes.clear();
      this.#periodEnd = now + PERIOD_MS;
    }
    const key = `${trigger.id} ${isValid}`;
    const writes = this.#writes.get(key) ?? 0;
    if (writes >= REJECTIONS_MAX) return;
    this.#writes.set(key, writes + 1);
    // If the write fails, the next delivery makes it again.
    this.#triggers.noteSignature(trigger, isValid).catch(() => undefined);
  }
}
