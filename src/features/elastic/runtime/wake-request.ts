/** Implements `skein node wake`. */
import { SkeinError } from '../../../errors.ts';
import type { WakeAddress } from '../../../records/automation/elastic.ts';
import type { NodeView } from '../../../runtime/api.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { isInSubnet, sendersFor, sendWakePacket } from './wake-packets.ts';

/** The most nodes of the subnet that a sparse mesh dials to find a sender. */
const SENDERS_DIALLED_MAX = 3;

/**
 * Wakes a node, even outside its hours.
 * @param address The node's recorded address, or null if it has not agreed to be woken.
 * @returns The name of the node that sends the packet.
 */
export async function requestWake(
  context: NodeContext,
  { name, state }: NodeView,
  address: WakeAddress | null,
  nodes: readonly NodeView[],
): Promise<string> {
  if (address === null)
    throw new SkeinError('REQUEST_INVALID', `${name} has not agreed to be woken`, {
      hint: `Start ${name} once with --wake-on-lan auto.`,
    });
  if (state === 'alive')
    throw new SkeinError('NODE_ONLINE', `${name} is online`, { hint: 'It need not be woken.' });
  const online = nodes.filter((node) => node.state === 'alive' || node.state === 'draining');
  const near = online.filter((node) => isInSubnet(node, address.network));
  const dialled = near.slice(0, SENDERS_DIALLED_MAX).map(({ nodeId }) => nodeId);
  await new Promise<void>((done) => context.mesh.connect(dialled, done));
  const senders = sendersFor(context, address.network, online);
  if (!senders.includes(context.self))
    for (const sender of senders)
      if (context.sendWork(sender, { type: 'wake', name, address })) return context.nameOf(sender);
  const problem = await new Promise<string>((done) => sendWakePacket(context, name, address, done));
  if (problem === '') return context.init.name;
  throw new SkeinError('REQUEST_INVALID', problem, {
    hint: `A node in ${address.network} must be online to send the packet.`,
  });
}
