/** Lets an HTTP server accept HTTPS on the same port. The first byte of a connection tells them apart. */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import type { Certificate, CertificateFiles } from './certificate-files.ts';

/** The record type of a TLS handshake. No HTTP method begins with this byte. */
const HANDSHAKE_BYTE = 22;

/**
 * Makes `server` accept TLS. Call this before adding other `connection` listeners, which then
 * receive the TCP socket of every connection.
 * @param onSecured Called after each handshake with the TLS socket and the TCP socket beneath it.
 * @returns A function that closes the connections that have not reached the HTTP server yet.
 */
export function acceptTls(
  server: Server,
  files: CertificateFiles,
  onSecured: (secure: TLSSocket, tcp: Socket) => void,
): () => void {
  const httpListeners = server.listeners('connection');
  server.removeAllListeners('connection');
  /** The TCP sockets that are silent so far or in their handshake, by their addresses and ports. */
  const pending = new Map<string, Socket>();
  const serveHttp = (socket: Socket): void => {
    for (const listener of httpListeners) listener.call(server, socket);
  };

  let served = files.current();
  const tls = createServer(tlsOptions(served));
  tls.on('tlsClientError', (_error, secure) => secure.destroy());
  tls.on('secureConnection', (secure) => {
    const ends = endsOf(secure);
    const tcp = pending.get(ends);
    if (tcp === undefined) return void secure.destroy();
    pending.delete(ends);
    onSecured(secure, tcp);
    serveHttp(secure);
  });
  const serveTls = (socket: Socket): void => {
    const current = files.current();
    if (current !== served) tls.setSecureContext(tlsOptions(current));
    served = current;
    tls.emit('connection', socket);
  };

  server.on('connection', (socket: Socket) => {
    const ends = endsOf(socket);
    const drop = (): void => void socket.destroy();
    pending.set(ends, socket);
    socket.once('close', () => {
      if (pending.get(ends) === socket) pending.delete(ends);
    });
    socket.on('error', drop).on('end', drop);
    socket.once('data', (first: Buffer) => {
      socket.off('end', drop).pause().unshift(first);
      if (first[0] === HANDSHAKE_BYTE) return serveTls(socket);
      pending.delete(ends);
      serveHttp(socket.off('error', drop));
      socket.resume();
    });
  });
  return () => {
    for (const socket of pending.values()) socket.destroy();
  };
}

function tlsOptions({ pem }: Certificate): Certificate['pem'] & { ALPNProtocols: string[] } {
  return { ...pem, ALPNProtocols: ['http/1.1', 'http/1.0'] };
}

function endsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
