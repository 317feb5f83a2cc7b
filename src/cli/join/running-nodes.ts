/** Makes the nodes that are running on this host use a saved invitation, and reports the result. */
import { setTimeout as delay } from 'node:timers/promises';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import { fingerprintOf } from '../../io/key/cluster-key.ts';
import type { JoinRequest } from '../../io/key/join-request.ts';
import { leavesItsCluster } from '../../io/key/saved-invitation.ts';
import { programName } from '../../io/program-name.ts';
import type { Client } from '../../client/client.ts';
import { runningNodeKey } from '../client/node-key.ts';
import { isRunning } from '../commands/service/local-node.ts';
import { line, type CliIo } from '../io.ts';
import { hasJoined, OWN_INVITATION_ADVICE } from './membership.ts';
import { socketClient, unlessUnreachable, waitUntilStarted } from './starting-nodes.ts';

/** How long a node may take to start and to merge its runs, once it has drained. */
const JOIN_MS = 60_000;
const POLL_MS = 250;

export async function runningNodeIds(io: CliIo, dataDirs: readonly string[]): Promise<string[]> {
  const nodes = await Promise.all(dataDirs.map((dataDir) => waitUntilStarted(io, [dataDir])));
  return nodes.flatMap((node) => node?.nodeId ?? []);
}

/** @returns Whether a node is running in the data directory. */
export async function joinRunningNode(
  io: CliIo,
  dataDir: string,
  request: JoinRequest,
): Promise<boolean> {
  const name = (await waitUntilStarted(io, [dataDir]))?.name;
  if (name === undefined) {
    if (!(await isRunning(dataDir, io.env))) return false;
    line(io.stderr, `warning: the node in ${dataDir} does not respond; restart it to make it join`);
    return true;
  }
  const client = socketClient(io, [dataDir]);
  const node = `The running node ${name}`;
  const cluster = `the cluster "${request.clusterName}"`;
  const current = await runningNodeKey(io, { dataDir });
  const hasKey = current !== undefined && fingerprintOf(current.key) === request.fingerprint;
  const list = await unlessUnreachable(client.call('GET /api/v1/nodes'));
  const inviters = (list?.nodes ?? []).filter(
    ({ nodeId, state }) => request.inviters.includes(nodeId) && state !== 'dead',
  );
  // A node that was given the key by hand sees the inviter, but still waits for its own cluster.
  if (hasKey && inviters.length > 0 && !leavesItsCluster(dataDir, request.fingerprint)) {
    line(io.stdout, `${node} is already in ${cluster}.`);
    if (inviters.some(({ self }) => self))
      line(io.stdout, `The invitation is its own. ${OWN_INVITATION_ADVICE}`);
    return true;
  }
  try {
    await client.call('POST /api/v1/node:join', { body: request, oneNode: true });
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    // An idle node can close the connection before it has responded.
    if (error.code !== 'API_UNREACHABLE') {
      line(io.stdout, `${node} has not joined. ${explainRefusal(error)}`);
      return true;
    }
  }
  line(io.stderr, `Restarting ${name}. Its running modules get 30 s to finish, or are requeued.`);
  line(
    io.stdout,
    (await waitUntilJoined(client, request))
      ? `${node} has joined ${cluster}.`
      : `${node} has not joined yet. To see why, run \`${programName()} status\`.`,
  );
  return true;
}

function explainRefusal({ message, data: { hint } }: SkeinError): string {
  return typeof hint === 'string' ? `${message}.\n${hint}` : `${message}.`;
}

async function waitUntilJoined(client: Client, { inviters }: JoinRequest): Promise<boolean> {
  let deadline = performance.now() + JOIN_MS;
  while (performance.now() < deadline) {
    await delay(POLL_MS);
    const status = await unlessUnreachable(client.call('GET /api/v1/status'));
    const list = await unlessUnreachable(client.call('GET /api/v1/nodes'));
    if (status === undefined || list === undefined) continue;
    if (hasJoined(status, list.nodes, inviters)) return true;
    // A drain has its own time limit, which depends on the `grace` of the modules.
    if (status.node.phase === 'stopping') deadline = performance.now() + JOIN_MS;
  }
  return false;
}
