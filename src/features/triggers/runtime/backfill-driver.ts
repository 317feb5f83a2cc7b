/** Proposes the steps of backfills while this node leads. All progress is in the replicated state. */
import { triggerRow } from '../../../core/cell/occasions/rows.ts';
import { backfillOf } from '../core/backfill/rows.ts';
import { hasUncounted, isStepDue, mayStart } from '../core/backfill/step.ts';
import { isCompiledByLeader } from '../core/fire.ts';
import type { Duty, Holds } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import type { Compilations } from './compilations.ts';

/** How long a backfill waits after the cluster has refused its next run. */
const RETRY_MS = 15_000;

export interface BackfillDriverInit extends Pick<Leadership, 'state' | 'propose' | 'holdOf'> {
  readonly context: Pick<Leadership['context'], 'now'>;
  readonly compilations: Compilations;
}

export class BackfillDriver implements Duty {
  readonly holds: Holds = {
    rehearsal: 'A rehearsal starts no run by itself.',
    restart: 'The cell that took over may have run the next times, or cancelled the backfill.',
    merge: 'The cell refuses new runs, and the merge target continues the backfill.',
  };
  readonly #init: BackfillDriverInit;
  /** For each backfill with a proposal or a refusal, the time before which it gets no other step. */
  readonly #waitsUntil = new Map<string, number>();

  constructor(init: BackfillDriverInit) {
    this.#init = init;
  }

  tick(): void {
    for (const [id, until] of this.#waitsUntil)
      if (until <= this.#init.context.now()) this.#waitsUntil.delete(id);
    for (const id of this.#init.state().tables.backfills.rows.keys()) this.#step(id);
  }

  #step(id: string): void {
    const state = this.#init.state();
    const before = backfillOf(state, id);
    if (before === undefined || this.#waitsUntil.has(id)) return;
    if (!isStepDue(state, id, before)) return;
    const row = triggerRow(state, before.name, before.row);
    const needsRun = row !== undefined && isCompiledByLeader(row) && mayStart(state, id, before);
    const compiled = needsRun
      ? this.#init.compilations.poll(before.name, row, id, state.level)
      : undefined;
    if (needsRun && compiled === undefined && !hasUncounted(state, before)) return;
    this.#waitsUntil.set(id, Infinity);
    this.#init.propose({ type: 'backfillStep', id, ...(compiled && { compiled }) }, () => {
      const after = backfillOf(this.#init.state(), id);
      this.#waitsUntil.delete(id);
      if (after?.problem) this.#waitsUntil.set(id, this.#init.context.now() + RETRY_MS);
      else if (after !== before && this.#init.holdOf(this) === undefined) this.#step(id);
    });
  }
}
