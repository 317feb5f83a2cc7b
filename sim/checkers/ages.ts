/**
 * Checks that wrong or adjusted wall clocks do no harm.
 *
 * @invariant S34 Setting a wall clock stops nothing.
 * @invariant S35 A finished run is kept for its full retention, whatever the clocks show. A merge
 *   removes only runs that were deleted or expired in some cell.
 */
import {
  FINISHED_AGE_MAX_MS,
  FINISHED_BYTES_MAX,
  FINISHED_MODULES_MAX,
  FINISHED_RUNS_MAX,
} from '../../src/core/cell/spec/limits.ts';
import type { NodeId, RunId } from '../../src/core/lib/ids.ts';
import type { Applied, Checker, Report } from './checker.ts';
import type { Conditions } from './clocks.ts';
import { firstThatApplies } from './exemptions.ts';

/**
 * A retention limit counts as reached above this fraction, because the checker sees the state only
 * after the leader has deleted the excess runs.
 */
const NEAR = 0.9;

export class AgeChecker implements Checker {
  readonly #report: Report;
  readonly #conditions: Conditions;
  /** Virtual time in ms at which each node last reported a suspend. */
  readonly #wokeAt = new Map<NodeId, number>();
  readonly #endedAt = new Map<RunId, number>();
  /** The runs whose retention the simulator has ended early. */
  readonly expired = new Set<RunId>();

  constructor(report: Report, conditions: Conditions) {
    this.#report = report;
    this.#conditions = conditions;
  }

  /** Called when a node concludes that its machine was suspended. */
  suspendReported({ id, name }: { readonly id: NodeId; readonly name: string }): void {
    const now = this.#conditions.now();
    if (this.#conditions.clocks.sleptMs(id, this.#wokeAt.get(id) ?? 0, now) === 0)
      this.#report(
        'S34',
        `${name} stopped its lease-bound work although its machine was not suspended`,
      );
    this.#wokeAt.set(id, now);
  }

  applied({ node, command, events, first }: Applied): void {
    if (!first) return;
    const now = this.#conditions.now();
    for (const event of events) {
      if (event.type === 'runFinal') this.#endedAt.set(event.runId, now);
      if (event.type !== 'runRetired' || event.asked) continue;
      // A merge only passes on the removals of other cells, which `RemovalChecker` checks.
      if (command?.type === 'adopt') continue;
      const endedAt = this.#endedAt.get(event.runId);
      if (endedAt === undefined || now - endedAt >= FINISHED_AGE_MAX_MS) continue;
      const state = node.replica?.state;
      const isFull =
        state !== undefined &&
        (state.finished.size > NEAR * FINISHED_RUNS_MAX ||
          state.finishedModules > NEAR * FINISHED_MODULES_MAX ||
          state.finishedBytes > NEAR * FINISHED_BYTES_MAX);
      this.#report(
        'S35',
        `run ${event.runId} was deleted only ${Math.round((now - endedAt) / 1000)} s after it ended`,
        firstThatApplies({ forced: this.expired.has(event.runId), 'over-limit': isFull }),
      );
    }
  }
}
