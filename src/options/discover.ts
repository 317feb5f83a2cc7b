/** The extension point through which nodes meet in a registry of the user's choice. */

export interface DiscoverRequest {
  /** The node's ID, which stays the same across restarts and is safe as a file name. */
  readonly nodeId: string;
  readonly clusterName: string;
  /** The node's multiaddrs, best first. Each ends with the node's ID. */
  readonly addresses: readonly string[];
  /** Aborts when the call times out or the node stops. */
  readonly signal: AbortSignal;
}

/**
 * Registers this node, and returns the addresses of other nodes as multiaddrs, `host:port` or
 * WebSocket URLs. The result may include this node and nodes that are gone.
 */
export type Discover = (request: DiscoverRequest) => readonly string[] | Promise<readonly string[]>;
