/** Waits for a node on this host that has locked its data directory, but serves no requests yet. */
import { setTimeout as delay } from 'node:timers/promises';
import { isSkeinError } from '../../errors.ts';
import { Client } from '../../client/client.ts';
import { findEndpoints } from '../../client/connection/endpoints.ts';
import { isRunning } from '../commands/service/local-node.ts';
import { line, type CliIo } from '../io.ts';

const START_MS = 30_000;
const POLL_MS = 100;

export function socketClient(io: CliIo, dataDirs: readonly string[]): Client {
  return new Client({
    endpoints: () => dataDirs.flatMap((dataDir) => findEndpoints({ dataDir }, io)),
    retryForMs: 0,
  });
}

export async function unlessUnreachable<T>(response: Promise<T>): Promise<T | undefined> {
  try {
    return await response;
  } catch (error) {
    if (isSkeinError(error, 'API_UNREACHABLE')) return undefined;
    throw error;
  }
}

export async function isAnyRunning(io: CliIo, dataDirs: readonly string[]): Promise<boolean> {
  const running = await Promise.all(dataDirs.map((dataDir) => isRunning(dataDir, io.env)));
  return running.includes(true);
}

/** Returns the first node that responds, or undefined if none runs or responds in time. */
export async function waitUntilStarted(
  io: CliIo,
  dataDirs: readonly string[],
): Promise<{ readonly name: string; readonly nodeId: string } | undefined> {
  const client = socketClient(io, dataDirs);
  const deadline = performance.now() + START_MS;
  for (let tries = 1; performance.now() < deadline; tries++) {
    if (!(await isAnyRunning(io, dataDirs))) break;
    const status = await unlessUnreachable(client.call('GET /api/v1/status'));
    if (status !== undefined) return status.node;
    if (tries === 1) line(io.stderr, 'Waiting for the node, which is still starting.');
    await delay(POLL_MS);
  }
  return undefined;
}
