/**
 * The fencing port: ensures that an unreachable node is off, because it may still be running an
 * exclusive module.
 */
import type { NodeId } from '../core/lib/ids.ts';

export interface FencedNode {
  readonly nodeId: NodeId;
  readonly name: string;
  /** The addresses that the node last advertised. */
  readonly addresses: readonly string[];
}

export type EnsureOff = (
  node: FencedNode,
  done: (answer: { readonly isOff: boolean; readonly said: string }) => void,
) => void;
