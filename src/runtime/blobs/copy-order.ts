/** Orders the candidates of `copyToAny`. */
import type { CellState } from '../../core/cell/state/state.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { slowLast, type RateTo } from './links/slow-nodes.ts';
import { temporaryLast } from './ranked-nodes.ts';

/** Returns the nodes in the order in which to ask them for a copy of `bytes`. */
export type CopyOrder = (nodes: readonly NodeId[], bytes: number) => NodeId[];

export interface CopyOrderInit {
  /** Says which nodes are temporary. A caller that has no state must leave those nodes out. */
  readonly state?: () => CellState;
  readonly rateTo: RateTo;
  readonly isFull: (node: NodeId) => boolean;
}

/**
 * Nodes with full disks come last. Before them come temporary nodes, and before those the nodes with
 * slow links. Equal nodes keep their order.
 */
export function copyOrder({ state, rateTo, isFull }: CopyOrderInit): CopyOrder {
  return (nodes, bytes) => {
    const bySpeed = slowLast(nodes, bytes, rateTo);
    const byStay = state === undefined ? bySpeed : temporaryLast(state(), bySpeed);
    return byStay.toSorted((a, b) => Number(isFull(a)) - Number(isFull(b)));
  };
}
