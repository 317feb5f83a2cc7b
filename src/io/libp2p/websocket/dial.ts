/** Dials WebSocket addresses. The packages for this are loaded at the first such dial. */
import { serviceCapabilities, transportSymbol, type Transport } from '@libp2p/interface';
import type { WebSocketsComponents } from '@libp2p/websockets';
import type { Multiaddr } from '@multiformats/multiaddr';
import { webSocketUrl } from '../addresses.ts';

export function webSocketDialer(components: WebSocketsComponents): Transport {
  let loaded: Promise<Transport> | undefined;
  const transport = {
    [transportSymbol]: true as const,
    [Symbol.toStringTag]: 'skein/websocket',
    [serviceCapabilities]: ['@libp2p/transport'],
    dial: async (...given: Parameters<Transport['dial']>) =>
      (await (loaded ??= load(components))).dial(...given),
    dialFilter: (addresses: Multiaddr[]) =>
      addresses.filter((address) => webSocketUrl(address.toString()) !== undefined),
    // WebSocket connections arrive at the TCP listener (listen.ts).
    listenFilter: () => [],
    createListener: (): never => {
      throw new Error('the WebSocket dialer does not listen');
    },
  };
  return transport;
}

async function load(components: WebSocketsComponents): Promise<Transport> {
  const { openWebSocket, webSockets } = await import('./sockets.ts');
  return Object.assign(webSockets()(components), {
    _connect: (address: Multiaddr, { signal }: { readonly signal?: AbortSignal }) =>
      openWebSocket(webSocketUrl(address.toString())!, signal),
  });
}
