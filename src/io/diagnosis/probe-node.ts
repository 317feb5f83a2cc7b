/** The temporary libp2p node of a probe. It reads hello messages, but never sends its own. */
import type { Libp2p } from '@libp2p/interface';
import { noise } from '@libp2p/noise';
import { yamux } from '@libp2p/yamux';
import { createLibp2p } from 'libp2p';
import { hostOf } from '../libp2p/addresses.ts';
import { decodeHello, type Hello } from '../libp2p/channels/hello.ts';
import { readChannel } from '../libp2p/channels/in-channel.ts';
import { channels, protocolOf } from '../libp2p/channels/link.ts';
import { linkLocalTcp } from '../libp2p/link-local-tcp.ts';
import { libp2pLogger } from '../libp2p/logger.ts';
import { noiseCipher } from '../libp2p/noise-cipher.ts';
import { privateNetwork } from '../libp2p/protector.ts';
import { webSocketDialer } from '../libp2p/websocket/dial.ts';

/** @param callers The IPv4 addresses that may connect. If there are none, no port is opened. */
export function startProbeNode(psk: Uint8Array, callers: readonly string[] = []): Promise<Libp2p> {
  return createLibp2p({
    logger: libp2pLogger(undefined),
    addresses: { listen: callers.length > 0 ? ['/ip4/0.0.0.0/tcp/0'] : [] },
    transports: [linkLocalTcp({}), webSocketDialer],
    connectionProtector: privateNetwork(psk),
    connectionEncrypters: [noise({ crypto: noiseCipher })],
    streamMuxers: [yamux()],
    connectionGater: {
      denyDialMultiaddr: () => false,
      denyInboundConnection: ({ remoteAddr }) => !callers.includes(hostOf(remoteAddr.toString())),
    },
    connectionMonitor: { enabled: false },
  });
}

/** Accepts all channels, because a node takes a refused channel for an incompatible version. */
export async function receiveHello(
  node: Libp2p,
  received: (hello: Hello, peer: string) => void,
): Promise<void> {
  for (const channel of channels)
    await node.handle(protocolOf(channel), (stream, { remotePeer }) =>
      readChannel(channel, stream, {
        hello: (bytes) => {
          received(decodeHello(bytes), remotePeer.toString());
          return false;
        },
        message: () => undefined,
        broken: () => undefined,
      }),
    );
}
