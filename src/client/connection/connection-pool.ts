/**
 * Keeps connections open between requests. An `http.Agent` cannot do that here, because the client
 * opens TLS and proxy connections itself, before it sends anything.
 */
import type { Socket } from 'node:net';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { Endpoint } from './endpoints.ts';

/** The number of idle connections that are kept for each node. */
const IDLE_MAX = 32;
/** How long an idle connection is kept. A firewall may silently drop one that is idle for long. */
const IDLE_MS = 4000;

export class ConnectionPool {
  /** The idle connections of each endpoint, with the functions that remove them from the pool. */
  readonly #idle = new Map<string, Map<Socket, () => void>>();

  hasIdle({ shown }: Endpoint): boolean {
    return (this.#idle.get(shown)?.size ?? 0) > 0;
  }

  /** Returns an idle connection to the endpoint, if there is one. */
  take({ shown }: Endpoint): Socket | undefined {
    for (const [socket, remove] of this.#idle.get(shown) ?? []) {
      remove();
      return socket.ref();
    }
    return undefined;
  }

  /** Adds a connection whose response has been read. It does not keep the process alive. */
  release({ shown }: Endpoint, socket: Socket): void {
    const idle = getOrCreate(this.#idle, shown, () => new Map<Socket, () => void>());
    if (!socket.writable || idle.size >= IDLE_MAX) return void socket.destroy();
    const events = ['timeout', 'end', 'close', 'error'];
    const discard = (): void => {
      idle.delete(socket);
      socket.destroy();
    };
    for (const event of events) socket.on(event, discard);
    idle.set(socket.setTimeout(IDLE_MS).unref(), () => {
      idle.delete(socket);
      for (const event of events) socket.off(event, discard);
    });
  }

  /** Closes the idle connections to the endpoint. */
  close(endpoint: Endpoint): void {
    for (let socket; (socket = this.take(endpoint)) !== undefined;) socket.destroy();
  }
}
