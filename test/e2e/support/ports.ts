/** Allocates TCP ports that stay free while a node restarts. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/** This is below the range of ephemeral ports. */
const LOWEST = 20_000;
/**
 * Test files run in parallel. Each takes a port range by its process ID, so that it does not take
 * the port of another file's stopped node.
 */
const SLICES = 40;
const SLICE_PORTS = 300;
const lowest = LOWEST + (process.pid % SLICES) * SLICE_PORTS;
const TRIES_MAX = 100;
const given = new Set<number>();

export async function freePort(): Promise<number> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const port = randomInt(lowest, lowest + SLICE_PORTS);
    if (given.has(port) || !(await isFree(port))) continue;
    given.add(port);
    return port;
  }
  throw new Error('no free port found');
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, () => server.close(() => resolve(true)));
  });
}
