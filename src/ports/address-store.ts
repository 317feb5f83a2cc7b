/** The port that keeps a node's address book across restarts. */
import type { CellId, NodeId } from '../core/lib/ids.ts';

/** The most peers in an address book. A larger cluster needs only those that store the log. */
export const SAVED_PEERS_MAX = 64;

export interface SavedPeer {
  readonly node: NodeId;
  readonly addresses: readonly string[];
  /** The last cell that the peer is known to have belonged to. Only that cell can remove it. */
  readonly cell: CellId;
}

export interface AddressStore {
  /** Returns no peers if the book is missing or damaged, or was saved in another cluster. */
  load(): readonly SavedPeer[];
  /** Replaces the book atomically. Only one call may be in progress. */
  save(peers: readonly SavedPeer[], done: (error?: Error) => void): void;
}
