/**
 * Checks whether a peer's port accepts TCP connections. No data is exchanged, because a busy
 * process could not respond.
 */
import { connect } from 'node:net';
import { socketAddress } from './addresses.ts';
import { LISTENS_TIMEOUT_MS } from './limits.ts';

/**
 * @param addresses Multiaddrs.
 * @returns True as soon as one of them accepts a connection.
 */
export async function listensAt(addresses: readonly string[]): Promise<boolean> {
  const endpoints = addresses.map(socketAddress).filter((endpoint) => endpoint !== undefined);
  return Promise.any(endpoints.map(connected)).then(
    () => true,
    () => false,
  );
}

function connected({
  host,
  port,
}: {
  readonly host: string;
  readonly port: number;
}): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, timeout: LISTENS_TIMEOUT_MS }, () => {
      socket.destroy();
      resolve();
    });
    socket.once('timeout', () => socket.destroy(new Error('connection timed out')));
    socket.once('error', reject);
  });
}
