/**
 * Opens and accepts WebSockets for @libp2p/websockets. The sockets that the package creates itself
 * accept messages of any size, have no error handler, stay open after an abort, and do not report
 * why a connection failed.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { WebSocket, WebSocketServer } from 'ws';
import { CIPHER_CHUNK_BYTES, DIAL_TIMEOUT_MS, WEBSOCKET_CLOSE_MS } from '../limits.ts';
import { agentFor, openTunnel } from '../../../proxy/agent.ts';
import { withProxyBlamed } from '../../../proxy/proxy-error.ts';
import { routeTo } from '../../../proxy/route.ts';
import { isSecure } from '../../../proxy/settings.ts';

export { webSockets } from '@libp2p/websockets';
export type { WebSocket };

/** A larger message would overflow the memory of the cluster key's cipher (protector.ts). */
const OPTIONS = { maxPayload: CIPHER_CHUNK_BYTES, perMessageDeflate: false };
/** libp2p aborts a connection with this close code, which the protocol does not allow to be sent. */
const ABNORMAL_CLOSURE = 1006;
/** The wait for a proxy ends before the dial does, so that the dial's error names the proxy. */
const ROUTE_MS = DIAL_TIMEOUT_MS - 200;

/**
 * Opens a WebSocket.
 * @throws ProxyError, or the error of the socket, with the HTTP `status` if the server refused the upgrade.
 */
export async function openWebSocket(url: string, signal?: AbortSignal): Promise<WebSocket> {
  signal?.throwIfAborted();
  const startedAt = performance.now();
  const route = await routeTo(new URL(url));
  const timeout = Math.max(1, Math.round(ROUTE_MS - (performance.now() - startedAt)));
  const needsTunnel = route.proxy !== undefined && !isSecure(route.target);
  const tunnel = needsTunnel ? await openTunnel(route, signal, timeout) : undefined;
  const connection = tunnel
    ? { createConnection: () => tunnel }
    : { agent: agentFor(route, route.proxy && { timeout }) };
  const socket = guarded(new WebSocket(url, { ...OPTIONS, ...connection }));
  socket.once('unexpected-response', (_request: unknown, { statusCode: status }: IncomingMessage) =>
    socket.emit('error', Object.assign(new Error(`HTTP status ${status}`), { status })),
  );
  // The first message can arrive with the response, before libp2p has added its listener.
  socket.once('open', () => {
    socket.pause();
    setImmediate(() => socket.resume());
  });
  try {
    await once(socket, 'open', { signal });
    return socket;
  } catch (error) {
    socket.terminate();
    throw withProxyBlamed(route, error);
  }
}

/** Returns a function that upgrades TCP connections on which an HTTP request has begun. */
export function webSocketAcceptor(
  accepted: (socket: WebSocket, request: IncomingMessage) => void,
): (socket: Socket) => void {
  const upgrades = new WebSocketServer({ ...OPTIONS, noServer: true, clientTracking: false });
  const http = createServer((_request, response) => {
    response.writeHead(426, { connection: 'close', 'content-type': 'text/plain' });
    response.end('This port accepts only WebSocket connections from Skein nodes.\n');
  });
  http.on('upgrade', (request, socket, head) =>
    upgrades.handleUpgrade(request, socket, head, (opened) => accepted(guarded(opened), request)),
  );
  return (socket) => http.emit('connection', socket);
}

function guarded(socket: WebSocket): WebSocket {
  const close = socket.close.bind(socket);
  socket.binaryType = 'arraybuffer';
  socket.on('error', () => socket.terminate());
  socket.close = (code) => {
    if (code === ABNORMAL_CLOSURE) return socket.terminate();
    close(code);
    setTimeout(() => socket.terminate(), WEBSOCKET_CLOSE_MS).unref();
  };
  return socket;
}
