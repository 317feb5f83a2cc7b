/** Sends Wake-on-LAN packets. Routers do not forward them, so a node in the subnet must do it. */
import { isInNetwork } from '../core/wake.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { WakeAddress } from '../../../records/automation/elastic.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { FAILURE_SHOWN_MS } from './limits.ts';

export interface Peer {
  readonly nodeId: NodeId;
  readonly addresses: readonly string[];
}

export function isInSubnet({ addresses }: Peer, network: string): boolean {
  return addresses.some((address) => isInNetwork(address, network));
}

/**
 * Returns the nodes that can send a packet into a subnet. If no address is in it, this node is
 * returned, because it may have an interface on which it does not listen.
 */
export function sendersFor(
  context: NodeContext,
  network: string,
  peers: readonly Peer[],
): NodeId[] {
  const { self } = context;
  const found = peers
    .filter(({ nodeId }) => context.isConnected(nodeId))
    .filter((peer) => isInSubnet(peer, network))
    .map(({ nodeId }) => nodeId);
  return found.length > 0 ? found : [self];
}

/**
 * Sends a packet from this node.
 * @param done Receives the problem, or ''. By default a problem becomes a node condition.
 */
export function sendWakePacket(
  context: NodeContext,
  name: string,
  address: WakeAddress,
  done?: (problem: string) => void,
): void {
  const sent = (problem: string): void => {
    const text = problem && `cannot wake ${name}: ${problem}`;
    if (text === '') context.note('info', 'wake-sent', `sent a Wake-on-LAN packet to ${name}`);
    if (done !== undefined) done(text);
    else if (text === '') context.troubles.clear('wake-failed');
    else context.troubles.report('wake-failed', text, FAILURE_SHOWN_MS);
  };
  const { sendWakePacket: send } = context.ports;
  if (send === undefined) sent('this node cannot send Wake-on-LAN packets');
  else send(address, sent);
}
