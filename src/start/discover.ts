/** Connects `--discover` to a node's transport and runtime. */
import { baseEnvironment } from '../executor/shared/environment.ts';
import { discoverCommand } from '../io/discover/command.ts';
import { RegistryDiscovery } from '../io/discover/registry-discovery.ts';
import type { Libp2pTransport } from '../io/libp2p/transport.ts';
import type { NodeRuntime } from '../runtime/node-runtime.ts';
import type { Basis } from './basis.ts';

/** @returns Undefined without the option, and on a node that must meet no other. */
export function createRegistryDiscovery(
  { options, extras, isRehearsal, key, clock, troubles }: Basis,
  transport: Libp2pTransport,
  runtime: NodeRuntime,
): RegistryDiscovery | undefined {
  const { discover = '', clusterName } = options;
  if (discover === '' || isRehearsal || extras.isPrivate === true) return undefined;
  const { context } = runtime;
  const discovery = new RegistryDiscovery({
    discover:
      typeof discover === 'string'
        ? discoverCommand(discover, environmentWithout([key.text, options.key, options.httpToken]))
        : discover,
    self: transport.self,
    clusterName,
    clock,
    conditions: troubles,
    addresses: () => transport.addresses(),
    hasPeers: () => transport.peers().length > 0,
    // In a large cluster, a worker that has a leader leaves the search to the members.
    isPassive: () => context.mesh.isSparse && runtime.hasQuorum,
    isConnected: (peer) => transport.isConnected(peer),
    dial: ({ peer, addresses }) => transport.dialOnce(peer, addresses),
  });
  context.onStop(() => discovery.stop());
  return discovery;
}

/** Returns what modules inherit, without the variables that hold a secret under another name. */
function environmentWithout(secrets: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    Object.entries(baseEnvironment(process.env)).filter(
      ([, value]) => !secrets.some((secret) => secret !== '' && value.includes(secret)),
    ),
  );
}
