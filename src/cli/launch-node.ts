/** Starts a node in this process. What only waits for others begins before the node's code loads. */
import module from 'node:module';
import { probeCapabilities } from '../io/capabilities/capabilities.ts';
import { EarlySearch } from '../io/libp2p/discovery/early-search.ts';
import type { StartNode } from '../io/running-node.ts';

export const launchNode: StartNode = async (options, extras) => {
  const earlySearch = new EarlySearch();
  if (options.mdns) await earlySearch.query(options.clusterName);
  // The results are cached, so the node's own call returns them, or throws the same error.
  const probed = probeCapabilities(options).catch(() => undefined);
  try {
    const { startNode } = await import('../io/start.ts');
    const { tuneGcForBuffers } = await import('../io/gc-tuning.ts');
    // A node may be killed, so it saves the cache now. Node.js before 22.10 lacks this function.
    module.flushCompileCache?.();
    // Changing a V8 flag invalidates the cached code of everything that is loaded afterwards.
    tuneGcForBuffers();
    return await startNode(options, { ...extras, earlySearch });
  } catch (error) {
    // A tool that hangs must be killed before this process exits.
    await Promise.all([probed, earlySearch.multicast.close()]);
    throw error;
  }
};
