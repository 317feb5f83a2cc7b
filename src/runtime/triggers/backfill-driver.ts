/** Proposes the steps of backfills while this node leads. All progress is in the replicated state. */
import type { CommandOf } from '../../core/cell/spec/commands.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { backfillOf } from '../../core/cell/triggers/backfill/rows.ts';
import { isStepDue } from '../../core/cell/triggers/backfill/step.ts';

/** How long a backfill waits after the cluster has refused its next run. */
const RETRY_MS = 15_000;

export interface BackfillDriverInit {
  /** A node that rehearses a restore starts no run by itself. */
  readonly isRehearsal?: boolean | undefined;
  /** Returns the monotonic time. */
  now(): number;
  state(): CellState;
  propose(command: Pick<CommandOf<'backfillStep'>, 'type' | 'id'>, done: () => void): void;
}

export class BackfillDriver {
  readonly #init: BackfillDriverInit;
  /** For each backfill with a proposal or a refusal, the time before which it gets no other step. */
  readonly #waitsUntil = new Map<string, number>();

  constructor(init: BackfillDriverInit) {
    this.#init = init;
  }

  tick(): void {
    for (const [id, until] of this.#waitsUntil)
      if (until <= this.#init.now()) this.#waitsUntil.delete(id);
    for (const id of this.#init.state().tables.backfills.rows.keys()) this.#step(id);
  }

  #step(id: string): void {
    const state = this.#init.state();
    const before = backfillOf(state, id);
    if (before === undefined || this.#waitsUntil.has(id) || this.#init.isRehearsal === true) return;
    if (state.closedFor !== '' || state.lineage.mergingInto !== '') return;
    if (!isStepDue(state, id, before)) return;
    this.#waitsUntil.set(id, Infinity);
    this.#init.propose({ type: 'backfillStep', id }, () => {
      const after = backfillOf(this.#init.state(), id);
      this.#waitsUntil.delete(id);
      if (after?.problem) this.#waitsUntil.set(id, this.#init.now() + RETRY_MS);
      else if (after !== before) this.#step(id);
    });
  }
}
