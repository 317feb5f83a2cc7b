/** Starts the parts of a real node that read and publish to shares. */
import type { ModuleUser } from '../../executor/shared/confinement.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { NodeRuntime } from '../../runtime/node-runtime.ts';
import { advertiseShares } from './io/advertise.ts';
import { ClusterShares } from './io/cluster-shares.ts';
import { LocalShares } from './io/local-shares.ts';

export interface Shares {
  /** The shares that this node mounts. It implements the port `Shares`. */
  readonly local: LocalShares;
  /** Advertises the node's shares, and returns its access to those of the whole cluster. */
  connect(runtime: NodeRuntime, api: NodeApi, blobs: NodeBlobs): ClusterShares;
  close(): void;
}

/**
 * Begins to check the mounts. Call it before the runtime exists, because a check takes a while.
 * @param roots The directory of each share, by name.
 */
export function startShares(
  roots: Readonly<Record<string, string>>,
  user: ModuleUser | undefined,
): Shares {
  const local = new LocalShares();
  local.start(roots, user);
  return {
    local,
    connect(runtime, api, blobs) {
      local.onChange = () => advertiseShares(runtime, local);
      if (runtime.context.capabilities.shares !== undefined) local.onChange();
      const cluster = new ClusterShares({ context: runtime.context, api, local, blobs });
      runtime.shareRequests = cluster;
      blobs.shares = cluster.access;
      return cluster;
    },
    close: () => local.stop(),
  };
}
