/** Reserves TCP ports for services, and checks whether a service listens on its port. */
import { randomInt } from 'node:crypto';
import { connect, createServer, type Server } from 'node:net';
import { SkeinError } from '../../../../errors.ts';

/**
 * Ports come from below the ranges that systems use for outgoing connections and for port 0, so
 * that no such socket takes one before its service listens.
 */
const PORT_RANGE = { from: 20_000, to: 32_768 } as const;
const TRIES_MAX = 200;
const LOOPBACK_ADDRESSES = ['127.0.0.1', '::1'];
const CONNECT_MS = 1_000;

export interface ReservedPort {
  readonly number: number;
  release(): void;
}

/** The ports that this supervisor has reserved. */
const reserved = new Set<number>();

/**
 * Finds a port on which nothing listens. Until it is released, no other service gets it, however
 * long its own service takes to listen.
 * @throws SkeinError NODE_EXHAUSTED
 */
export async function reservePort({
  from,
  to,
}: { readonly from: number; readonly to: number } = PORT_RANGE): Promise<ReservedPort> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const number = randomInt(from, to);
    if (reserved.has(number)) continue;
    reserved.add(number);
    const lock = createServer((socket) => socket.destroy()).unref();
    const release = (): void => {
      reserved.delete(number);
      lock.close();
    };
    if ((await takeLock(lock, number)) && !(await acceptsConnections(number)))
      return { number, release };
    release();
  }
  throw new SkeinError(
    'NODE_EXHAUSTED',
    `no free port for a service was found between ${from} and ${to - 1}`,
  );
}

/**
 * Excludes the other nodes of this host from a port, and returns false if one of them holds it. The
 * lock is a socket name, which the system frees when its process dies. Only Linux and Windows have
 * such names.
 */
function takeLock(lock: Server, port: number): Promise<boolean> {
  const prefix = { linux: '\0', win32: '\\\\.\\pipe\\' }[process.platform as string];
  if (prefix === undefined) return Promise.resolve(true);
  return new Promise((resolve) => {
    lock.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'EADDRINUSE'));
    lock.listen(`${prefix}skein-service-port-${port}`, () => resolve(true));
  });
}

/** Whether a connection to the port succeeds over IPv4 or IPv6. */
export async function acceptsConnections(port: number): Promise<boolean> {
  const results = await Promise.all(LOOPBACK_ADDRESSES.map((host) => connects(host, port)));
  return results.includes(true);
}

function connects(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: CONNECT_MS });
    const end = (isConnected: boolean): void => {
      socket.destroy();
      resolve(isConnected);
    };
    socket.on('connect', () => end(true));
    socket.on('error', () => end(false));
    socket.on('timeout', () => end(false));
  });
}
