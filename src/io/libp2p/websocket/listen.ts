/**
 * Accepts WebSocket connections on the TCP transport's port. The port still accepts plain TCP, so
 * nodes that know only the node's earlier address keep reaching it. The first bytes tell the two
 * apart: an HTTP request, or the random nonce of the cluster key's handshake.
 */
import type { IncomingMessage } from 'node:http';
import type { Server, Socket } from 'node:net';
import type { Listener, Transport } from '@libp2p/interface';
import type { WebSocketsComponents } from '@libp2p/websockets';
import { DIAL_TIMEOUT_MS, INBOUND_PENDING_MAX } from '../limits.ts';
import { webSocketAcceptor, webSockets, type WebSocket } from './sockets.ts';

const REQUEST_START = Buffer.from('GET /');

/** The members of a @libp2p/websockets listener that turn a WebSocket into a connection. */
interface WebSocketListener {
  server: Server;
  onWsServerConnection(socket: WebSocket, request: IncomingMessage): void;
}

export function withWebSocketListener(tcp: Transport, components: WebSocketsComponents): Transport {
  const createListener = tcp.createListener.bind(tcp);
  return Object.assign(tcp, {
    createListener: (options: Parameters<typeof createListener>[0]) =>
      shared(
        createListener(options),
        webSockets()(components).createListener(options) as unknown as WebSocketListener,
      ),
  });
}

function shared(listener: Listener, webSocketListener: WebSocketListener): Listener {
  const { server } = listener as unknown as { readonly server: Server };
  webSocketListener.server = server;
  const acceptTcp = server.listeners('connection').at(-1) as (socket: Socket) => void;
  /** The sockets that neither transport has yet, with the timers that close them. */
  const pending = new Map<Socket, NodeJS.Timeout>();
  const upgraded = new Set<Socket>();
  const settle = (socket: Socket): void => {
    clearTimeout(pending.get(socket));
    pending.delete(socket);
  };
  const acceptHttp = webSocketAcceptor((webSocket, request) => {
    settle(request.socket);
    upgraded.add(request.socket);
    webSocketListener.onWsServerConnection(webSocket, request);
  });
  server.off('connection', acceptTcp).on('connection', (socket) => {
    if (pending.size >= INBOUND_PENDING_MAX) return void socket.destroy();
    pending.set(
      socket,
      setTimeout(() => socket.destroy(), DIAL_TIMEOUT_MS),
    );
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      settle(socket);
      upgraded.delete(socket);
    });
    peek(socket, (start) => {
      if (start.equals(REQUEST_START)) acceptHttp(socket);
      else {
        settle(socket);
        acceptTcp(socket);
      }
      socket.resume();
    });
  });
  const close = listener.close.bind(listener);
  return Object.assign(listener, {
    close: () => {
      for (const socket of [...pending.keys(), ...upgraded]) socket.destroy();
      return close();
    },
  });
}

/** Pauses the socket once its first bytes have arrived, and leaves them for the next reader. */
function peek(socket: Socket, done: (start: Buffer) => void): void {
  let received = Buffer.alloc(0);
  const receive = (bytes: Buffer): void => {
    received = Buffer.concat([received, bytes]);
    if (received.length < REQUEST_START.length) return;
    socket.off('data', receive).pause().unshift(received);
    done(received.subarray(0, REQUEST_START.length));
  };
  socket.on('data', receive);
}
