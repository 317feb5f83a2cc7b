/**
 * Limits the TCP connections of the API so that unauthenticated clients cannot use them all up. A connection is anonymous
 * until one of its requests has been authenticated. When the server is full, an anonymous connection is closed to admit the
 * new one.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { FIRST_REQUEST_MS_MAX, HTTP_CONNECTIONS_MAX } from '../limits.ts';

export class Connections {
  readonly #countMax: number;
  /**
   * The remote address of each open connection. It is saved here because a socket no longer reports
   * it after closing.
   */
  readonly #addresses = new Map<Socket, string>();
  /** The connections that have not authenticated yet, by remote address, oldest first. */
  readonly #anonymous = new Map<string, Set<Socket>>();
  readonly #requested = new WeakSet<Socket>();
  /** The TCP socket beneath each TLS socket. The other fields hold only TCP sockets. */
  readonly #beneath = new WeakMap<Socket, Socket>();

  constructor(countMax = HTTP_CONNECTIONS_MAX) {
    this.#countMax = countMax;
  }

  watch(server: Server): void {
    server.on('connection', (socket: Socket) => this.#opened(socket));
    server.on('request', ({ socket }: IncomingMessage) => this.#requested.add(this.#tcpOf(socket)));
  }

  /** Records that requests on `secure` belong to the connection `tcp`. */
  secured(secure: Socket, tcp: Socket): void {
    this.#beneath.set(secure, tcp);
  }

  /** Marks a connection as authenticated, so that it is never evicted to admit a new connection. */
  authenticated(requester: Socket): void {
    const socket = this.#tcpOf(requester);
    const address = this.#addresses.get(socket);
    if (address === undefined) return;
    const sockets = this.#anonymous.get(address);
    sockets?.delete(socket);
    if (sockets?.size === 0) this.#anonymous.delete(address);
  }

  #tcpOf(socket: Socket): Socket {
    return this.#beneath.get(socket) ?? socket;
  }

  #opened(socket: Socket): void {
    const address = socket.remoteAddress ?? '';
    this.#addresses.set(socket, address);
    this.#anonymous.set(address, (this.#anonymous.get(address) ?? new Set()).add(socket));
    const closeIfSilent = (): void => {
      if (!this.#requested.has(socket)) socket.destroy();
    };
    // If the event loop was busy, a request may have arrived but not been read yet. `setImmediate`
    // lets Node.js read it before the connection is closed as silent.
    const deadline = setTimeout(() => setImmediate(closeIfSilent), FIRST_REQUEST_MS_MAX).unref();
    socket.once('close', () => {
      clearTimeout(deadline);
      this.#forget(socket);
    });
    if (this.#addresses.size > this.#countMax) this.#evict();
  }

  /**
   * Finds the address with the most unauthenticated connections, and closes the oldest of them. A
   * client that floods the server therefore evicts only its own connections.
   */
  #evict(): void {
    const [oldest] = [...this.#anonymous.values()].reduce((most, sockets) =>
      sockets.size > most.size ? sockets : most,
    );
    this.#forget(oldest!);
    oldest!.destroy();
  }

  #forget(socket: Socket): void {
    this.authenticated(socket);
    this.#addresses.delete(socket);
  }
}
