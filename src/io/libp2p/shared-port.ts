/**
 * Lets other protocols share the port of libp2p's TCP transport. A connection's first bytes tell
 * them apart, because libp2p begins with the random nonce of the cluster key's handshake.
 */
import type { Server, Socket } from 'node:net';
import type { CreateListenerOptions, Listener, Transport } from '@libp2p/interface';
import { DIAL_TIMEOUT_MS, INBOUND_PENDING_MAX } from './limits.ts';

const START_BYTES = 6;

/** A protocol that shares the port. */
export interface SharedPortProtocol {
  /** While no other protocol is listening, connections go straight to libp2p. */
  readonly isListening: boolean;
  recognizes(start: Buffer): boolean;
  /** Takes a paused socket, which is closed unless `admit` is called within DIAL_TIMEOUT_MS. */
  accept(socket: Socket, admit: () => void): void;
}

export function withSharedPort(
  tcp: Transport,
  protocolsOf: (server: Server, options: CreateListenerOptions) => readonly SharedPortProtocol[],
): Transport {
  const createListener = tcp.createListener.bind(tcp);
  return Object.assign(tcp, {
    createListener: (options: CreateListenerOptions): Listener => {
      const listener = createListener(options);
      const { server } = listener as unknown as { readonly server: Server };
      const closeSockets = shareServer(server, protocolsOf(server, options));
      const close = listener.close.bind(listener);
      return Object.assign(listener, {
        close: (...given: Parameters<typeof close>) => {
          closeSockets();
          return close(...given);
        },
      });
    },
  });
}

/**
 * Diverts the other protocols' connections from the server's last listener.
 * @returns A function that closes all sockets that this listener has not received.
 */
export function shareServer(
  server: Server,
  sharedProtocols: readonly SharedPortProtocol[],
): () => void {
  const acceptTcp = server.listeners('connection').at(-1) as (socket: Socket) => void;
  /** The sockets that no protocol has admitted yet, with the timers that close them. */
  const pending = new Map<Socket, NodeJS.Timeout>();
  const admitted = new Set<Socket>();
  const settle = (socket: Socket): void => {
    clearTimeout(pending.get(socket));
    pending.delete(socket);
  };
  const route = (socket: Socket, start: Buffer): void => {
    const protocol = sharedProtocols.find((one) => one.recognizes(start));
    if (protocol !== undefined)
      return protocol.accept(socket, () => {
        settle(socket);
        admitted.add(socket);
      });
    settle(socket);
    acceptTcp(socket);
    socket.resume();
  };
  server.off('connection', acceptTcp).on('connection', (socket) => {
    if (!sharedProtocols.some(({ isListening }) => isListening)) return acceptTcp(socket);
    if (pending.size >= INBOUND_PENDING_MAX) return void socket.destroy();
    pending.set(
      socket,
      setTimeout(() => socket.destroy(), DIAL_TIMEOUT_MS),
    );
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      settle(socket);
      admitted.delete(socket);
    });
    peek(socket, (start) => route(socket, start));
  });
  return () => {
    for (const socket of [...pending.keys(), ...admitted]) socket.destroy();
  };
}

/** Pauses the socket once its first bytes have arrived, and leaves them for the next reader. */
function peek(socket: Socket, done: (start: Buffer) => void): void {
  let received = Buffer.alloc(0);
  const receive = (bytes: Buffer): void => {
    received = Buffer.concat([received, bytes]);
    if (received.length < START_BYTES) return;
    socket.off('data', receive).pause().unshift(received);
    done(received.subarray(0, START_BYTES));
  };
  socket.on('data', receive);
}
