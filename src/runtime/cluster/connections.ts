/**
 * What the parts of a node use of its `Mesh`. In a large cluster the mesh is sparse, so a node that
 * is not connected may still be reachable.
 */
import type { NodeId } from '../../core/lib/ids.ts';

export interface Connections {
  readonly isSparse: boolean;
  /** The best estimate of the number of nodes, which may exceed those with a known beacon. */
  readonly size: number;
  /** Whether a cluster of this many nodes is too large for a full mesh. */
  isLarge(nodes: number): boolean;
  /** Whether a node may be alive, and not connected only because nothing has needed it. */
  isDormant(node: NodeId): boolean;
  /**
   * Connects to these nodes, and calls back when each is connected or has failed to respond. The
   * call is synchronous if there is nothing to wait for, as always in a full mesh.
   */
  connect(nodes: readonly NodeId[], done?: () => void): void;
  /** Like `connect`, for a request that every node of the cluster must receive. */
  connectAll(done: () => void): void;
  /** Keeps the connection to a peer open, because a message has been exchanged with it. */
  used(peer: NodeId): void;
}

/** The connections of a node that never has to dial on demand. */
export const FULL_MESH: Connections = {
  isSparse: false,
  size: 1,
  isLarge: () => false,
  isDormant: () => false,
  connect: (_nodes, done) => done?.(),
  connectAll: (done) => done(),
  used: () => undefined,
};
