/** Health checks. They need no token, so that load balancers and container engines can probe them. */
import type { ClusterStatus, NodeView } from '../../runtime/api.ts';
import { readyQuerySchema } from '../server/schemas.ts';
import { healthSchema } from '../views/cluster.ts';
import { operation, alias } from '../server/operation.ts';

const DAMAGED_LOG = 'the log of this node is damaged; run `skein status` on the node for details';

const ready = operation('GET /readyz', {
  summary: 'Check that the node has joined and has a leader and a quorum (otherwise 503)',
  role: 'anyone',
  query: readyQuerySchema,
  answer: healthSchema,
  handle: async ({ api, isAdmitted }, { query: { verbose, members }, request, reply }) => {
    const cluster = api.status();
    // The advice for a damaged log contains the path of the data directory, so hide it from
    // unauthenticated clients.
    const isHidden = cluster.node.phase === 'damaged' && !(await isAdmitted(request));
    const checks = readiness(isHidden ? { ...cluster, advice: DAMAGED_LOG } : cluster);
    if (members !== undefined) checks.push(membersCheck(api.nodes(), members));
    const failed = checks.filter((check) => !check.ok);
    reply.code(failed.length === 0 ? 200 : 503);
    const reason = failed.map((check) => check.message).join('; ');
    return {
      status: failed.length === 0 ? 'healthy' : 'unhealthy',
      ...(reason === '' ? {} : { reason }),
      ...(verbose === undefined ? {} : { checks }),
    };
  },
});

export const healthOperations = [
  // Any response proves that the event loop is running.
  operation('GET /livez', {
    summary: 'Check that the process responds',
    description: 'The header `X-Skein-Node` has the ID of the node.',
    role: 'anyone',
    answer: healthSchema,
    handle: ({ nodeId }, { reply }) => {
      reply.header('x-skein-node', nodeId);
      return { status: 'healthy' };
    },
  }),
  ready,
  alias('GET /healthz', ready),
  alias('GET /health', ready),
  alias('GET /api/health', ready),
  alias('GET /api/v1/health', ready),
];

interface Check {
  readonly name: string;
  readonly ok: boolean;
  readonly message: string;
}

/**
 * A new node that finds no other founds a cell, which has a quorum but shares no mutexes with the
 * others. Online nodes without a role may be in such a cell, so they do not count. Offline nodes do,
 * so that the survivor of an established cluster stays ready.
 */
function membersCheck(nodes: readonly NodeView[], required: number): Check {
  const members = nodes.filter(
    ({ role, state, capabilities }) =>
      capabilities.temporary !== true && (role !== 'worker' || state === 'dead'),
  );
  const ok = members.length >= required;
  const message = `the cluster has ${ok ? 'at least' : 'fewer than'} ${required} members`;
  return { name: 'members', ok, message };
}

function readiness(cluster: ClusterStatus): Check[] {
  const { phase, nodeId } = cluster.node;
  const waitsForKey = (cluster.troubles ?? []).some(
    (one) => one.nodeId === nodeId && one.code === 'key-unconfirmed',
  );
  const state = waitsForKey ? 'waiting for a member with the same cluster key' : phase;
  const checks: Check[] = [
    {
      name: 'joined',
      ok: phase === 'member' || phase === 'worker',
      message: phase === 'damaged' ? cluster.advice : `the node is ${state}`,
    },
    {
      name: 'quorum',
      ok: cluster.quorum,
      message: cluster.quorum
        ? 'a majority of the voters is reachable'
        : 'no quorum: a majority of the voters is unreachable',
    },
    {
      name: 'leader',
      ok: cluster.leaderId !== '',
      message: cluster.leaderId === '' ? 'no leader is known' : `${cluster.leader} is the leader`,
    },
  ];
  if (cluster.cutOff !== true) return checks;
  const message = 'the node is cut off; it accepts new runs, and does not continue earlier ones';
  return checks.map((check) => (check.name === 'joined' ? check : { ...check, ok: true, message }));
}
