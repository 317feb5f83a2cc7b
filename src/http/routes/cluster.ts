/** Routes for cluster status, nodes and draining. */
import * as z from 'zod';
import { PROBE_FILE_PATTERN } from '../../core/cell/spec/builtin-tools.ts';
import { WANTED_TOOLS_MAX } from '../../core/lib/wanted-tool.ts';
import { SkeinError } from '../../errors.ts';
import { NAME_LENGTH_MAX } from '../../protocol/limits.ts';
import type { NodeApi, NodeView, WriteOptions } from '../../runtime/api.ts';
import { vouchBodySchema } from '../server/schemas.ts';
import * as view from '../views/cluster.ts';
import { warningShape } from '../views/common.ts';
import { callerOf } from '../auth/guard.ts';
import { readableTriggers } from '../auth/token-scope.ts';
import { operation, alias } from '../server/operation.ts';
import { nodesMatching } from '../../core/lib/node-lookup.ts';

const drainedSchema = view.nodeViewSchema.extend(warningShape).meta({ id: 'NodeDrained' });

const listNodes = operation('GET /api/v1/nodes', {
  summary: 'List all known nodes',
  role: 'viewer',
  scoped: 'read',
  answer: view.nodeListSchema,
  handle: ({ api }) => {
    const nodes = api.nodes().map(view.presentNode);
    return { count: nodes.length, nodes };
  },
});

export const clusterOperations = [
  operation('GET /api/v1/status', {
    summary: 'Show the leader, the voters and how many nodes can fail',
    role: 'viewer',
    scoped: 'read',
    answer: view.statusSchema,
    handle: ({ api, httpUrl, cgroupsProblem = '', bootstrap = [] }, { request }) => ({
      ...view.statusOfTriggers(
        view.presentStatus(api.status(), httpUrl()),
        readableTriggers(callerOf(request)),
      ),
      ...(cgroupsProblem !== '' && { cgroupsProblem }),
      ...(bootstrap.length > 0 && { bootstrap: [...bootstrap] }),
    }),
  }),
  operation('GET /api/v1/join', {
    summary: 'Get the commands for adding a node',
    role: 'admin',
    answer: view.joinSchema,
    handle: ({ joinCommands }) => ({ commands: joinCommands?.() ?? [] }),
  }),
  listNodes,
  alias('GET /api/workers', listNodes),
  operation('GET /api/v1/nodes/{node}', {
    summary: 'Get a node',
    role: 'viewer',
    scoped: 'read',
    answer: view.nodeViewSchema,
    handle: ({ api }, { params: { node } }) => view.presentNode(findNode(api.nodes(), node)),
  }),
  operation('GET /api/v1/nodes/{node}/modules', {
    summary: 'List the modules running on a node',
    role: 'viewer',
    answer: view.nodeWorkSchema,
    handle: ({ api }, { params: { node } }) => api.nodeWork(findNode(api.nodes(), node).nodeId),
  }),
  operation('GET /api/v1/activity', {
    summary: 'Show the executions and leaders of the last ten minutes',
    role: 'viewer',
    answer: view.activitySchema,
    handle: ({ api }) => api.activity(),
  }),
  operation('GET /api/v1/nodes/{node}/history', {
    summary: "Show a node's resource usage over the last ten minutes",
    role: 'viewer',
    answer: view.nodeHistorySchema,
    handle: ({ api }, { params: { node } }) => api.nodeHistory(findNode(api.nodes(), node).nodeId),
  }),
  operation('GET /api/v1/nodes/{node}/loss', {
    summary: 'Predict the impact of losing a node',
    role: 'viewer',
    answer: view.nodeLossSchema,
    handle: ({ api }, { params: { node } }) => api.nodeLoss(findNode(api.nodes(), node).nodeId),
  }),
  operation('POST /api/v1/nodes/{node}:drain', {
    summary: 'Stop scheduling modules on a node',
    role: 'admin',
    isWrite: true,
    answer: drainedSchema,
    handle: ({ api }, { params: { node }, write }) => drain(api, node, true, write),
  }),
  operation('POST /api/v1/nodes/{node}:undrain', {
    summary: 'Resume scheduling modules on a node',
    role: 'admin',
    isWrite: true,
    answer: drainedSchema,
    handle: ({ api }, { params: { node }, write }) => drain(api, node, false, write),
  }),
  operation('POST /api/v1/nodes/{node}:vouch', {
    summary: 'Confirm that an unreachable node is off (manual fencing)',
    role: 'admin',
    description: 'Exclusive modules then stop waiting for the node.',
    isWrite: true,
    body: vouchBodySchema,
    answer: view.statusSchema,
    handle: async ({ api, httpUrl }, { params: { node }, body, write }) => {
      await api.vouch(node, body?.by ?? 'somebody', write);
      return view.presentStatus(api.status(), httpUrl());
    },
  }),
  operation('POST /api/v1/nodes/{node}:remove', {
    summary: 'Forget an offline node',
    role: 'admin',
    description:
      'Fails with 409 `NODE_ONLINE` if the node is online. A removed node that returns is listed again.',
    isWrite: true,
    answer: view.statusSchema,
    handle: async ({ api, httpUrl }, { params: { node }, write }) => {
      await api.removeNode(node, write);
      return view.presentStatus(api.status(), httpUrl());
    },
  }),
  operation('POST /api/v1/nodes/{node}:wake', {
    summary: 'Wake a node by Wake-on-LAN',
    role: 'admin',
    isAuditedFirst: true,
    description:
      'The node must have been started with `--wake-on-lan`. The response does not wait for it to start. Fails with 409 `NODE_ONLINE` if the node is online.',
    answer: view.wakeSchema,
    handle: async ({ api }, { params: { node } }) => {
      return { sentBy: await api.wakeNode(node) };
    },
  }),
  operation('POST /api/v1/nodes:probe', {
    summary: 'Search the nodes for tools',
    role: 'runner',
    isAudited: false,
    description:
      'Each node with slots searches its PATH, as it would for a run that requires the tools. Nodes that do not answer are omitted, and so are tools whose probe fails. The tool `skein:without:NAME` is found on the nodes that lack the program NAME, which is never run. `skein:file:DIRECTORY/.skein-probe-HEX`, with 16 digits, is found on those that see this file.',
    body: z
      .strictObject({
        tools: z
          .array(
            z.strictObject({
              name: z
                .string()
                .max(NAME_LENGTH_MAX)
                .regex(new RegExp(`^(?:skein:without:)?[\\w.+-]+$|${PROBE_FILE_PATTERN.source}`)),
              withVersion: z.boolean(),
            }),
          )
          .max(WANTED_TOOLS_MAX),
      })
      .meta({ examples: [{ tools: [{ name: 'php', withVersion: true }] }] }),
    answer: z
      .strictObject({
        nodes: z.array(
          z.strictObject({
            nodeId: z.string(),
            found: z.array(z.strictObject({ name: z.string(), version: z.string() })),
            missing: z.array(z.string()),
          }),
        ),
      })
      .meta({ id: 'FoundTools' }),
    hasOwnRoute: true,
    handle: async ({ api }, { body }) => ({ nodes: await api.findTools(body.tools) }),
  }),
  operation('POST /api/v1/cluster:recover', {
    summary: 'Recover from a permanent loss of quorum',
    role: 'admin',
    isAuditedFirst: true,
    description: 'Continues all runs without the unreachable nodes.',
    isWrite: true,
    answer: view.statusSchema,
    handle: async ({ api, httpUrl }, { write }) => {
      await api.recoverCluster(write);
      return view.presentStatus(api.status(), httpUrl());
    },
  }),
  operation('POST /api/v1/cluster:vouch', {
    summary: 'Recover from a loss of quorum, and confirm that the unreachable nodes are off',
    role: 'admin',
    isAuditedFirst: true,
    description: 'Continues all runs and schedules, including their exclusive modules.',
    isWrite: true,
    body: vouchBodySchema,
    answer: view.statusSchema,
    handle: async ({ api, httpUrl }, { body, write }) => {
      await api.recoverCluster({ ...write, vouchedBy: body?.by ?? 'somebody' });
      return view.presentStatus(api.status(), httpUrl());
    },
  }),
];

async function drain(
  api: NodeApi,
  node: string,
  on: boolean,
  write: WriteOptions,
): Promise<view.NodeJson> {
  const { nodeId } = findNode(api.nodes(), node);
  await api.drain(nodeId, on, write);
  return view.presentNode(findNode(api.nodes(), nodeId));
}

function findNode(nodes: readonly NodeView[], wanted: string): NodeView {
  const found = nodesMatching(nodes, wanted);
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
