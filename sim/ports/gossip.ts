/** Spreads a beacon over the existing connections. Each hop has its own delay and chance of loss. */
import { GOSSIP_FANOUT, GOSSIP_HOPS_MAX, GOSSIP_REPAIR_MS } from './network-options.ts';
import type { ConnectionEnd, Endpoint, Medium } from './network-types.ts';

/** The delay after which each process has the beacon, in the order of the hops. */
type Arrivals = Map<Endpoint, number>;

export function gossip(network: Medium, author: Endpoint, bytes: Uint8Array): void {
  network.figures.beacons += 1;
  const arrivals = forward(network, author, bytes.length);
  if (network.repairsGossip) while (repair(network, arrivals, bytes.length));
  arrivals.delete(author);
  for (const [target, delay] of arrivals)
    network.kernel.after(delay, target.process, () => target.receiveGossip(author.self, bytes));
}

/**
 * Passes the beacon from peer to peer. The peers are drawn anew each time, like a self-repairing
 * mesh. With a fixed choice, the node that connected last would never receive a beacon and would
 * bootstrap its own cell.
 */
function forward(network: Medium, author: Endpoint, size: number): Arrivals {
  const { options, random } = network;
  const arrivals: Arrivals = new Map([[author, 0]]);
  let front: Array<readonly [sender: Endpoint, source?: Endpoint]> = [[author]];
  for (let hop = 0; hop < GOSSIP_HOPS_MAX && front.length > 0; hop += 1) {
    const next: typeof front = [];
    for (const [sender, source] of front) {
      const { ends, host } = sender;
      const first = ends.length <= GOSSIP_FANOUT ? 0 : random.int(0, ends.length - 1);
      for (let at = 0; at < Math.min(ends.length, GOSSIP_FANOUT); at += 1) {
        const end = ends[(first + at) % ends.length]!;
        const target = end.other.owner;
        if (target === source || !carries(network, end)) continue;
        // Count the message as traffic even if the target already has the beacon, since a real
        // gossip mesh also sends duplicates.
        host.messagesSent += 1;
        host.bytesSent += size;
        if (arrivals.has(target) || random.chance(options.gossipLossRate)) continue;
        arrivals.set(target, arrivals.get(sender)! + network.drawDelay());
        next.push([target, sender]);
      }
    }
    front = next;
  }
  return arrivals;
}

/**
 * Lets each process that lacks the beacon request it from a peer, once that peer has offered it.
 * @returns Whether any process got the beacon.
 */
function repair(network: Medium, arrivals: Arrivals, size: number): boolean {
  const before = arrivals.size;
  for (const { transport: target } of network.hosts) {
    if (target === undefined || arrivals.has(target)) continue;
    const source = sourceOf(network, target, arrivals);
    if (source === undefined) continue;
    target.host.messagesSent += 1;
    source.host.messagesSent += 1;
    source.host.bytesSent += size;
    arrivals.set(target, arrivals.get(source)! + network.random.between(0, GOSSIP_REPAIR_MS));
  }
  return arrivals.size > before;
}

/** Returns a random peer that has the beacon. */
function sourceOf(network: Medium, { ends }: Endpoint, arrivals: Arrivals): Endpoint | undefined {
  const first = ends.length === 0 ? 0 : network.random.int(0, ends.length - 1);
  for (let at = 0; at < ends.length; at += 1) {
    const end = ends[(first + at) % ends.length]!;
    if (arrivals.has(end.other.owner) && carries(network, end)) return end.other.owner;
  }
  return undefined;
}

function carries(network: Medium, { owner, other }: ConnectionEnd): boolean {
  return other.open && network.canReach(owner.host, other.owner.host);
}
