/** Allocates TCP ports that stay free while a node restarts. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** This is below the range of ephemeral ports. */
const LOWEST = 20_000;
/**
 * Test files run in parallel. Each reserves a port range, so that it does not take the port of
 * another file's node that is stopped or still starting.
 */
const SLICES = 40;
const SLICE_PORTS = 300;
const TRIES_MAX = 100;
const given = new Set<number>();
let slice: Promise<number> | undefined;

export async function freePort(): Promise<number> {
  const lowest = await (slice ??= reserveSlice());
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const port = randomInt(lowest + 1, lowest + SLICE_PORTS);
    const server = given.has(port) ? undefined : await listen(port);
    if (server === undefined) continue;
    given.add(port);
    await once(server.close(), 'close');
    return port;
  }
  throw new Error('no free port found');
}

/** Reserves a range by listening on its first port until this process exits. Returns that port. */
async function reserveSlice(): Promise<number> {
  for (let at = 0; at < SLICES; at += 1) {
    const lowest = LOWEST + ((process.pid + at) % SLICES) * SLICE_PORTS;
    if ((await listen(lowest))?.unref() !== undefined) return lowest;
  }
  throw new Error('no free port range found');
}

function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen(port, () => resolve(server));
  });
}
