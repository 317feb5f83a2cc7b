/**
 * Checks cancels across merges. A cancelled run may end up as failed only if it was rejected or had
 * been aborted.
 *
 * @invariant S102 No run of a request continues in a cell that an acknowledged cancel has reached,
 *   and no failure hides the cancel.
 */
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { continues } from '../observed.ts';
import { positionOf, type Knowledge, type Position } from './knowledge.ts';
import { isRejected } from '../../../src/core/cell/state/accessors.ts';

interface Cancel extends Position {
  readonly runId: string;
}

export class CancelChecker implements Checker {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  /** The acknowledged cancels, by request key. */
  readonly #cancels = new Map<string, Cancel[]>();
  readonly #writes = new Set<string>();

  constructor(report: Report, knowledge: Knowledge) {
    this.#report = report;
    this.#knowledge = knowledge;
  }

  applied(applied: Applied): void {
    const { node, cell, command, reply, first } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (command?.type === 'cancel' && reply?.type === 'ok') {
      // A resent write gets its first reply again.
      const isResent = command.write !== undefined && this.#writes.has(command.write);
      if (command.write) this.#writes.add(command.write);
      const run = state.runs.get(command.run);
      if (run !== undefined && !isResent) {
        const { requestKey: key, runId } = run;
        this.#cancels.set(key, [
          ...(this.#cancels.get(key) ?? []),
          { ...positionOf(applied), runId },
        ]);
      }
    }
    for (const run of this.#knowledge.affected) {
      const cancel = this.#cancels
        .get(run.requestKey)
        ?.find((one) => this.#knowledge.knows(cell, one));
      if (cancel === undefined) continue;
      if (continues(run) || (run.runId === cancel.runId && hidesCancel(run)))
        this.#report(
          'S102',
          `run ${run.runId} is ${run.phase} although cell ${cancel.cell.slice(0, 8)} acknowledged a cancel of its request`,
          !continues(run) && run.modules.some(isRejected) ? 'rejection' : undefined,
        );
    }
  }
}

/** An aborted run stays failed if it is cancelled during its clean-up, but records the cancel. */
function hidesCancel({ phase, cancelCode }: RunRecord): boolean {
  return phase === 'failed' && cancelCode === '';
}
