/**
 * Asks nodes to return claims. Only a node knows whether it has started a claim, so the
 * claim stays live until the node declines it.
 */
import type { ModuleRecord } from '../../../core/cell/state/state.ts';
import type { CellId, Fence, NodeId } from '../../../core/lib/ids.ts';
import type { NodeContext } from '../../context.ts';

/** A recall is repeated after this long if its claim is still wanted back. */
const RECALL_AGAIN_MS = 200;

export class Recalls {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  /** When each recent recall was sent, in monotonic ms, oldest first. */
  readonly #sentAt = new Map<Fence, number>();

  constructor(context: NodeContext, cell: CellId) {
    this.#context = context;
    this.#cell = cell;
  }

  send(modules: readonly ModuleRecord[]): void {
    const now = this.#context.now();
    for (const [fence, at] of this.#sentAt) {
      if (now - at < RECALL_AGAIN_MS) break;
      this.#sentAt.delete(fence);
    }
    const due = modules.filter(({ fence }) => !this.#sentAt.has(fence));
    for (const { fence } of due) this.#sentAt.set(fence, now);
    for (const [node, own] of Map.groupBy(due, ({ nodeId }) => nodeId as NodeId))
      this.#context.sendWork(node, {
        type: 'recall',
        cell: this.#cell,
        claims: own.map(({ run, index, fence }) => ({ run: run.number, module: index, fence })),
      });
  }
}
