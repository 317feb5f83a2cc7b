/** Routes for cluster status, nodes, draining and health checks. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { SkeinError } from '../../errors.ts';
import type { ClusterStatus, NodeApi, NodeView, WriteOptions } from '../../runtime/api.ts';
import { route, verbs } from '../server/route.ts';
import { readyQuerySchema, vouchBodySchema } from '../server/schemas.ts';
import * as view from '../views/cluster.ts';
import { warningShape } from '../views/common.ts';
import { keyHeader, writeOf, withWarning } from '../server/writes.ts';

const drainedSchema = view.nodeViewSchema.extend(warningShape).meta({ id: 'NodeDrained' });

/** These paths need no token, so that load balancers and container engines can probe them. */
const healthPaths: readonly string[] = [
  '/livez',
  '/readyz',
  '/healthz',
  '/health',
  '/api/health',
  '/api/v1/health',
];

const DAMAGED_LOG = 'the log of this node is damaged; run `skein status` on the node for details';

interface ClusterRoutesInit {
  readonly api: NodeApi;
  /** Returns the URL of the HTTP server, which is known only once it listens. */
  readonly httpUrl: () => string;
  readonly joinCommands: () => readonly string[];
  /**
   * Returns whether a request is authenticated. Health checks need no token, but hide some details
   * from unauthenticated clients.
   */
  readonly isAdmitted: (request: FastifyRequest) => Promise<boolean>;
}

export function clusterRoutes(
  app: FastifyInstance,
  { api, httpUrl, joinCommands, isAdmitted }: ClusterRoutesInit,
): void {
  const listNodes = (): view.NodeListJson => {
    const nodes = api.nodes().map(view.presentNode);
    return { count: nodes.length, nodes };
  };
  route(
    app,
    'GET',
    '/api/v1/status',
    {
      summary: 'Show the leader, the voters and how many nodes can fail',
      role: 'viewer',
      answer: view.statusSchema,
    },
    () => view.presentStatus(api.status(), httpUrl()),
  );
  route(
    app,
    'GET',
    '/api/v1/join',
    {
      summary: 'Get the commands for adding a node',
      role: 'admin',
      answer: view.joinSchema,
    },
    (): view.JoinJson => ({ commands: [...joinCommands()] }),
  );
  for (const [path, summary] of [
    ['/api/v1/nodes', 'List all known nodes'],
    ['/api/workers', 'Alias of /api/v1/nodes'],
  ] as const)
    route(app, 'GET', path, { summary, role: 'viewer', answer: view.nodeListSchema }, listNodes);
  route(
    app,
    'GET',
    '/api/v1/nodes/:node',
    {
      summary: 'Get a node',
      role: 'viewer',
      answer: view.nodeViewSchema,
    },
    ({ params: { node } }) => view.presentNode(findNode(api.nodes(), node)),
  );
  route(
    app,
    'GET',
    '/api/v1/nodes/:node/modules',
    { summary: 'List the modules running on a node', role: 'viewer', answer: view.nodeWorkSchema },
    async ({ params: { node } }) =>
      view.presentNodeWork(await api.nodeWork(findNode(api.nodes(), node).nodeId)),
  );
  route(
    app,
    'GET',
    '/api/v1/activity',
    {
      summary: 'Show the executions and leaders of the last ten minutes',
      role: 'viewer',
      answer: view.activitySchema,
    },
    async () => view.presentActivity(await api.activity()),
  );
  route(
    app,
    'GET',
    '/api/v1/nodes/:node/history',
    {
      summary: "Show a node's resource usage over the last ten minutes",
      role: 'viewer',
      answer: view.nodeHistorySchema,
    },
    ({ params: { node } }) =>
      view.presentHistory(api.nodeHistory(findNode(api.nodes(), node).nodeId)),
  );
  route(
    app,
    'GET',
    '/api/v1/nodes/:node/loss',
    { summary: 'Predict the impact of losing a node', role: 'viewer', answer: view.nodeLossSchema },
    async ({ params: { node } }) =>
      view.presentLoss(await api.nodeLoss(findNode(api.nodes(), node).nodeId)),
  );
  writeRoutes(app, api, httpUrl);
  healthRoutes(app, { api, isAdmitted });
}

function wakeRoute(verb: ReturnType<typeof verbs<'/api/v1/nodes/:node'>>, api: NodeApi): void {
  verb(
    'wake',
    {
      summary: 'Wake a node by Wake-on-LAN',
      role: 'admin',
      description:
        'The node must have been started with `--wake-on-lan`. The response does not wait for it to start. Fails with 409 `NODE_ONLINE` if the node is online.',
      answer: view.wakeSchema,
    },
    async ({ params: { node } }) => {
      if (api.wakeNode === undefined)
        throw new SkeinError('REQUEST_INVALID', 'this node does not support waking nodes', {
          status: 501,
        });
      return { sentBy: await api.wakeNode(node) };
    },
  );
}

function writeRoutes(app: FastifyInstance, api: NodeApi, httpUrl: () => string): void {
  const verb = verbs(app, '/api/v1/nodes/:node');
  const drain = async (
    node: string,
    on: boolean,
    options: WriteOptions,
  ): Promise<view.NodeJson> => {
    const { nodeId } = findNode(api.nodes(), node);
    await api.drain(nodeId, on, options);
    return withWarning(api, view.presentNode(findNode(api.nodes(), nodeId)));
  };
  verb(
    'drain',
    {
      summary: 'Stop scheduling modules on a node',
      role: 'admin',
      headers: keyHeader,
      answer: drainedSchema,
    },
    ({ params: { node }, headers, request }) => drain(node, true, writeOf(headers, request)),
  );
  verb(
    'undrain',
    {
      summary: 'Resume scheduling modules on a node',
      role: 'admin',
      headers: keyHeader,
      answer: drainedSchema,
    },
    ({ params: { node }, headers, request }) => drain(node, false, writeOf(headers, request)),
  );
  verb(
    'vouch',
    {
      summary: 'Confirm that an unreachable node is off (manual fencing)',
      role: 'admin',
      description: 'Exclusive modules then stop waiting for the node.',
      headers: keyHeader,
      body: vouchBodySchema,
      answer: view.statusSchema,
    },
    async ({ params: { node }, headers, body, request }) => {
      await api.vouch(node, body?.by ?? 'somebody', writeOf(headers, request));
      return view.presentStatus(api.status(), httpUrl());
    },
  );
  verb(
    'remove',
    {
      summary: 'Forget an offline node',
      role: 'admin',
      description:
        'Fails with 409 `NODE_ONLINE` if the node is online. A removed node that returns is listed again.',
      headers: keyHeader,
      answer: view.statusSchema,
    },
    async ({ params: { node }, headers, request }) => {
      if (api.removeNode === undefined)
        throw new SkeinError('REQUEST_INVALID', 'this node does not support removing nodes', {
          status: 501,
        });
      await api.removeNode(node, writeOf(headers, request));
      return view.presentStatus(api.status(), httpUrl());
    },
  );
  wakeRoute(verb, api);
  const clusterVerb = verbs(app, '/api/v1/cluster');
  clusterVerb(
    'recover',
    {
      summary: 'Recover from a permanent loss of quorum',
      role: 'admin',
      description: 'Continues all runs without the unreachable nodes.',
      headers: keyHeader,
      answer: view.statusSchema,
    },
    async ({ headers, request }) => {
      await api.recoverCluster(writeOf(headers, request));
      return view.presentStatus(api.status(), httpUrl());
    },
  );
  clusterVerb(
    'vouch',
    {
      summary: 'Recover from a loss of quorum, and confirm that the unreachable nodes are off',
      role: 'admin',
      description: 'Continues all runs and schedules, including their exclusive modules.',
      headers: keyHeader,
      body: vouchBodySchema,
      answer: view.statusSchema,
    },
    async ({ headers, body, request }) => {
      await api.recoverCluster({ ...writeOf(headers, request), vouchedBy: body?.by ?? 'somebody' });
      return view.presentStatus(api.status(), httpUrl());
    },
  );
}

function healthRoutes(
  app: FastifyInstance,
  { api, isAdmitted }: Pick<ClusterRoutesInit, 'api' | 'isAdmitted'>,
): void {
  // Any response proves that the event loop is running.
  const { nodeId } = api.status().node;
  route(
    app,
    'GET',
    '/livez',
    {
      summary: 'Check that the process responds',
      description: 'The header `X-Skein-Node` has the ID of the node.',
      role: 'anyone',
      answer: view.healthSchema,
    },
    (_request, reply) => {
      reply.header('x-skein-node', nodeId);
      return { status: 'healthy' };
    },
  );
  for (const path of healthPaths.filter((other) => other !== '/livez')) {
    const summary =
      path === '/readyz'
        ? 'Check that the node has joined and has a leader and a quorum (otherwise 503)'
        : 'Alias of /readyz';
    route(
      app,
      'GET',
      path,
      { summary, role: 'anyone', query: readyQuerySchema, answer: view.healthSchema },
      async ({ query: { verbose }, request }, reply) => {
        const cluster = api.status();
        // The advice for a damaged log contains the path of the data directory, so hide it from
        // unauthenticated clients.
        const isHidden = cluster.node.phase === 'damaged' && !(await isAdmitted(request));
        const checks = readiness(isHidden ? { ...cluster, advice: DAMAGED_LOG } : cluster);
        const failed = checks.filter((check) => !check.ok);
        reply.code(failed.length === 0 ? 200 : 503);
        const reason = failed.map((check) => check.message).join('; ');
        return {
          status: failed.length === 0 ? 'healthy' : 'unhealthy',
          ...(reason === '' ? {} : { reason }),
          ...(verbose === undefined ? {} : { checks }),
        };
      },
    );
  }
}

interface Check {
  readonly name: string;
  readonly ok: boolean;
  readonly message: string;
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
  const message = 'the node is cut off, and continues alone when a client writes';
  return checks.map((check) => (check.name === 'joined' ? check : { ...check, ok: true, message }));
}

/**
 * Finds a node by name or ID, by a unique prefix of either, or by a unique suffix of the ID (the
 * part that users see).
 */
function findNode(nodes: readonly NodeView[], wanted: string): NodeView {
  const exact = nodes.filter((node) => node.nodeId === wanted || node.name === wanted);
  const found =
    exact.length > 0
      ? exact
      : nodes.filter(
          (node) =>
            wanted !== '' &&
            (node.nodeId.startsWith(wanted) ||
              node.nodeId.endsWith(wanted) ||
              node.name.startsWith(wanted)),
        );
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;
  const shown = JSON.stringify(wanted.slice(0, 100));
  throw new SkeinError(
    'NODE_NOT_FOUND',
    first === undefined
      ? `No node is named ${shown}`
      : `${shown} matches ${found.length} nodes: ${found
          .slice(0, 5)
          .map((node) => `${node.name} (${node.nodeId})`)
          .join(', ')}`,
  );
}
