/** The commands with which other hosts join a node's cluster. */
import type { Libp2pTransport } from '../io/libp2p/transport.ts';
import { programName } from '../io/program-name.ts';
import type { Basis } from './basis.ts';
import type { JoinLine } from './running-node.ts';

export function joinLines(
  transport: Libp2pTransport,
  { key, options, isRehearsal }: Basis,
): JoinLine[] {
  if (isRehearsal) return [];
  const name = options.clusterName === 'skein' ? '' : ` --cluster-name ${options.clusterName}`;
  return transport.joinAddresses().map((address) => {
    const text = `${programName()} --bootstrap ${address}${name}`;
    return key.source === 'created'
      ? { text, textWithKey: `SKEIN_KEY=${key.text} ${text}` }
      : { text };
  });
}
