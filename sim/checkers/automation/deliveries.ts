/**
 * Checks that no accepted webhook delivery is dropped. Cells of the previous release's level keep
 * none, and are not checked.
 *
 * @invariant S285 A delivery that arrives during a pause gets a paused run, unless it is refused.
 * @invariant S286 No delivery waits for a pause that its trigger no longer has, also after a merge.
 * @invariant S287 A delivery that was accepted before its fetch gets a failed run if that fails.
 */
import { isRunFinal, type CellState } from '../../../src/core/cell/state/state.ts';
import type { Applied, Checker, Report } from '../checker.ts';

const KEEPS_FROM_LEVEL = 11;

/** The stored reason for the pause of a kept delivery. */
export const KEPT_REASON = 'it starts when its trigger is resumed';

export class DeliveryChecker implements Checker {
  readonly #report: Report;
  /** The deliveries that each cell has accepted for a fetch which has no outcome yet. */
  readonly #fetching = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, cell, command, reply, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined || state.level < KEEPS_FROM_LEVEL) return;
    if (command?.type === 'trigger' || command?.type === 'adopt') this.#demandReleased(state);
    if (command?.type !== 'fire' || command.kind !== 'webhook') return;
    const what = `delivery ${command.occasion} of trigger ${command.name}`;
    const reason = reply?.type === 'skipped' ? reply.reason : undefined;
    if (reason === 'paused') this.#report('S285', `${what} was dropped during a pause`);
    const run = reply?.type === 'run' && !reply.duplicate ? state.runs.get(reply.run) : undefined;
    const isPaused = state.tables.triggerPauses.rows.has(command.row);
    if (isPaused && run?.paused === null && !isRunFinal(run.phase))
      this.#report('S285', `${what} may run during a pause`);

    if (reply?.type === 'error' || reason === 'changed') return;
    const key = `${cell} ${command.row} ${command.occasion}`;
    const wasAccepted = this.#fetching.delete(key);
    if (reason === 'fetching') this.#fetching.add(key);
    const hasFailedRun = events.some((one) => one.type === 'runFinal' && one.phase === 'failed');
    const isLost = reason === 'full' || (reason === 'failed' && !hasFailedRun);
    if (wasAccepted && isLost) this.#report('S287', `${what} was accepted, and has no run`);
  }

  #demandReleased({ runs, tables }: CellState): void {
    for (const { paused, spec, runId } of runs.values())
      if (paused?.reason === KEPT_REASON && !tables.triggerPauses.rows.has(spec.occasion!.trigger))
        this.#report('S286', `run ${runId} waits for a pause that has ended`);
  }
}
