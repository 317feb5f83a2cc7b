/**
 * The latest progress reports that the leader has received. This is soft state: workers resend it
 * to a new leader within about a second.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import type { Fence, NodeId } from '../../core/lib/ids.ts';
import type { Progress } from '../../ports/executor.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import { PROGRESS_KEPT_MAX } from './limits.ts';

export class ProgressBoard {
  readonly #known = new Map<Fence, Progress>();

  /**
   * Stores the reports in a worker's progress message.
   * @param state The cell's state; undefined if this node is not the leader, in which case the
   * message is ignored.
   */
  receive(
    state: CellState | undefined,
    from: NodeId,
    { cell, session, items }: Extract<WorkMessage, { type: 'progress' }>,
  ): void {
    if (state?.cellId !== cell) return;
    const record = state.sessions.get(session);
    if (record?.nodeId !== from) return;
    if (this.#known.size + items.length > PROGRESS_KEPT_MAX) this.#forgetEnded(state);
    for (const { fence, fraction, message, awaitedService, isPreparing } of items) {
      if (
        record.claims.has(fence) &&
        (this.#known.has(fence) || this.#known.size < PROGRESS_KEPT_MAX)
      )
        this.#known.set(fence, {
          fraction,
          message,
          ...(awaitedService === undefined ? {} : { awaitedService }),
          ...(isPreparing === true && { isPreparing }),
        });
    }
  }

  of(fence: Fence): Progress | undefined {
    return this.#known.get(fence);
  }

  #forgetEnded(state: CellState): void {
    const live = new Set([...state.sessions.values()].flatMap(({ claims }) => [...claims.keys()]));
    for (const fence of this.#known.keys()) if (!live.has(fence)) this.#known.delete(fence);
  }
}
