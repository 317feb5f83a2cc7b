/** Starts a node in this process. What only waits for others begins before the node's code loads. */
import module from 'node:module';
import { probeCapabilities } from '../executor/capabilities/capabilities.ts';
import { tuneCompilers } from '../io/compiler-tuning.ts';
import {
  shrinkHeap,
  tuneGcForBuffers,
  tuneGcForLargeHeap,
  tuneGcForMemory,
} from '../io/gc-tuning.ts';
import { releaseMemoryWhenIdle } from '../io/idle-memory.ts';
import { EarlySearch } from '../io/libp2p/discovery/early-search.ts';
import type { StartNode } from '../start/running-node.ts';

/** @param onAssembled Called when the node has run most of its start-up code. */
export function nodeLauncher(onAssembled?: () => void): StartNode {
  // A node that joins another cluster starts again in the same process.
  let isProcessPrepared = false;
  return async (options, extras) => {
    const earlySearch = new EarlySearch();
    if (options.mdns) await earlySearch.query(options.clusterName);
    // The results are cached, so the node's own call returns them, or throws the same error.
    // A module user's tools are probed later, as that user. A daemon that a probe leaves would
    // keep the node from claiming its cgroup.
    const probed =
      options.moduleUser === undefined && options.enforceLimits !== true
        ? probeCapabilities(options).catch(() => undefined)
        : undefined;
    try {
      const { startNode } = await import('../start/start.ts');
      const { createLibp2pTransport: createTransport } = await import('../io/libp2p/transport.ts');
      const beforeJoin = (): void => {
        if (isProcessPrepared) return;
        isProcessPrepared = true;
        onAssembled?.();
        // A node may be killed, so it saves the cache now.
        module.flushCompileCache();
        // These change V8 flags. Code that is saved afterwards would be rejected at the next start.
        tuneGcForBuffers();
        tuneCompilers('lasting');
        releaseMemoryWhenIdle();
        if (options.slots === 0) tuneGcForMemory();
        else tuneGcForLargeHeap();
      };
      const all = { ...extras, createTransport, earlySearch, beforeJoin, ownsProcess: true };
      const node = await startNode(options, all);
      // Only now can the collection free what reading the log took.
      if (options.slots === 0) shrinkHeap();
      return node;
    } catch (error) {
      // A tool that hangs must be killed before this process exits.
      await Promise.all([probed, earlySearch.multicast.close()]);
      throw error;
    }
  };
}
