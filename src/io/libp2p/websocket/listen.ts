/**
 * Accepts WebSocket connections on the TCP transport's port. The port still accepts plain TCP, so
 * nodes that know only the node's earlier address keep reaching it.
 */
import type { IncomingMessage } from 'node:http';
import type { Server, Socket } from 'node:net';
import type { CreateListenerOptions } from '@libp2p/interface';
import type { WebSocketsComponents } from '@libp2p/websockets';
import type { SharedPortProtocol } from '../shared-port.ts';
import { webSocketAcceptor, webSockets, type WebSocket } from './sockets.ts';

const REQUEST_START = Buffer.from('GET /');

/** The members of a @libp2p/websockets listener that turn a WebSocket into a connection. */
interface WebSocketListener {
  server: Server;
  onWsServerConnection(socket: WebSocket, request: IncomingMessage): void;
}

export function webSocketProtocol(
  components: WebSocketsComponents,
  server: Server,
  options: CreateListenerOptions,
): SharedPortProtocol {
  const listener = webSockets()(components).createListener(options) as unknown as WebSocketListener;
  listener.server = server;
  const admissions = new WeakMap<Socket, () => void>();
  const acceptHttp = webSocketAcceptor((webSocket, request) => {
    admissions.get(request.socket)?.();
    listener.onWsServerConnection(webSocket, request);
  });
  return {
    isListening: true,
    recognizes: (start) => REQUEST_START.equals(start.subarray(0, REQUEST_START.length)),
    accept: (socket, admit) => {
      admissions.set(socket, admit);
      acceptHttp(socket);
      socket.resume();
    },
  };
}
