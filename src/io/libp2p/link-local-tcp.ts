/**
 * Adds support for link-local addresses such as fe80::1%eth0 to @libp2p/tcp, which neither passes
 * the zone to the socket nor accepts connections from such addresses.
 */
import type { Server, Socket } from 'node:net';
import type { Transport } from '@libp2p/interface';
import { tcp, type TCPComponents, type TCPOptions } from '@libp2p/tcp';
import type { Multiaddr } from '@multiformats/multiaddr';
import { socketAddress } from './addresses.ts';

export function linkLocalTcp(options: TCPOptions): (components: TCPComponents) => Transport {
  return (components) => {
    const transport = tcp(options)(components);
    const dial = transport.dial.bind(transport);
    const createListener = transport.createListener.bind(transport);
    return Object.assign(transport, {
      dial: (...[address, given]: Parameters<typeof dial>) => {
        return dial(address, { ...given, ...hostWithZone(address) });
      },
      createListener: (...given: Parameters<typeof createListener>) => {
        const listener = createListener(...given);
        const { server, context } = listener as unknown as ListenerFields;
        const listen = listener.listen.bind(listener);
        server.prependListener('connection', hideZone);
        return Object.assign(listener, {
          listen: (address: Multiaddr) => {
            Object.assign(context, hostWithZone(address));
            return listen(address);
          },
        });
      },
    });
  };
}

/**
 * The private fields of a @libp2p/tcp listener. The options in `context` are passed to the socket,
 * where they override the listen address.
 */
interface ListenerFields {
  readonly server: Server;
  readonly context: object;
}

function hostWithZone(address: Multiaddr): { readonly host?: string } {
  const host = socketAddress(address.toString())?.host ?? '';
  return host.includes('%') ? { host } : {};
}

function hideZone(socket: Socket): void {
  const [address, zone] = (socket.remoteAddress ?? '').split('%');
  if (zone !== undefined) Object.defineProperty(socket, 'remoteAddress', { value: address });
}
