/** Shows and recovers the cluster, and manages its dependency caches. */
import type { WriteOptions } from '../api.ts';
import { cacheViews } from '../caches/view.ts';
import type { ClusterClient, Resource } from '../client/cluster-client.ts';
import { promised } from '../client/promised.ts';
import { lacksMajority } from '../client/views/majority.ts';
import { clusterStatus } from '../client/views/cluster-status.ts';
import { writeId } from '../client/write-ids.ts';
import { VOUCHED_RECOVERY, recoverAndVouch } from '../takeover/vouched-recovery.ts';
import { run as runFlow } from '../flow.ts';
import type { NodeRuntime } from '../node-runtime.ts';

export function clusterApi(client: ClusterClient, runtime: NodeRuntime) {
  /** The write ID of the last `recoverCluster` call that made this node take over. */
  let takeoverWrite = '';

  function recoverVouched(options: WriteOptions, by: string): Promise<void> {
    return client.withKey(options, async (key) => {
      // Without a quorum, no leader could answer the query.
      if (runtime.hasQuorum && (await client.isRepeat(options, VOUCHED_RECOVERY))) return;
      await promised<void>(undefined, (done) =>
        runFlow(recoverAndVouch(runtime, key, by, options), { done }),
      );
    });
  }

  return {
    status: () => clusterStatus(runtime),
    asOf: () => runtime.asOf,
    lacksMajority: () => lacksMajority(runtime),
    partitionWarning: () => client.partitionWarning(),
    activity: (signal) => client.read('activity', null, { signal }),

    caches() {
      const { caches, context } = runtime;
      return new Promise((resolve) =>
        caches.list((seen) => resolve(cacheViews(seen, context.ports.clock.wall()))),
      );
    },

    removeCaches(keys) {
      const { caches, context } = runtime;
      return new Promise((resolve) =>
        caches.remove(keys, (seen) => resolve(cacheViews(seen, context.ports.clock.wall()))),
      );
    },

    recoverCluster(options = {}) {
      const { vouchedBy } = options;
      if (vouchedBy !== undefined) return recoverVouched(options, vouchedBy);
      return client.withKey(options, async (key) => {
        const write = writeId(key, ['recover']);
        if (write === takeoverWrite) return;
        const takesOver = runtime.phase === 'stalled' && !runtime.isCutOff;
        await promised<void>(undefined, (done) => runtime.recoverCluster(done, write, options));
        if (!takesOver) return;
        takeoverWrite = write;
        // Record the write ID, so that other nodes recognize a retry. A takeover is not a log
        // command, so use a write that changes nothing else. If that write fails, a retry
        // through another node is rejected and changes nothing.
        runtime.demandCell(() => undefined, write);
      });
    },
  } satisfies Resource;
}
