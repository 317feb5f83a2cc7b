/** Shows, drains, fences, wakes and removes nodes. */
import { absentNodes } from '../../core/cell/rules/partitions/diverged-cells.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { leadLoss, lossText } from '../../core/plan/explain/loss-text.ts';
import { SkeinError } from '../../errors.ts';
import { withTarget } from '../client/audited.ts';
import type { ClusterClient, Resource } from '../client/cluster-client.ts';
import { clusterStatus } from '../client/views/cluster-status.ts';
import { isOffline } from '../client/views/health-view.ts';
import { nodeViews } from '../client/views/node-views.ts';
import { writeId } from '../client/write-ids.ts';
import { requestWake } from '../../features/elastic/runtime/wake-request.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { nodesMatching } from '../../core/lib/node-lookup.ts';

export function nodesApi(client: ClusterClient, runtime: NodeRuntime) {
  return {
    nodes: () => nodeViews(runtime),
    nodeWork: async (node, options) => client.read('nodeWork', findNode(runtime, node), options),
    nodeHistory: (node) => runtime.history.of(findNode(runtime, node), runtime.context.now()),

    async nodeLoss(node, options = {}) {
      const nodeId = findNode(runtime, node);
      const work = await client.read('nodeLoss', nodeId, options);
      const nodes = nodeViews(runtime);
      const { name = nodeId } = nodes.find((known) => known.nodeId === nodeId) ?? {};
      const { voters, standbys, leaderId, health } = clusterStatus(runtime);
      // If no voter list is available, use the roles in the node list.
      const seats =
        voters.length > 0
          ? voters
          : nodes
              .filter(({ role }) => role === 'leader' || role === 'voter')
              .map((one) => ({ ...one, alive: one.state === 'alive' || one.state === 'draining' }));
      const lead = leadLoss(seats, nodeId, leaderId);
      const second =
        voters.length === 1 ? standbys.find((one) => one.nodeId !== nodeId) : undefined;
      const afterMs = health?.takeoverMs;
      const takeover = second && afterMs !== undefined ? { name: second.name, afterMs } : undefined;
      const summary = lossText(name, lead, work, takeover);
      return { node: name, nodeId, ...lead, ...work, summary };
    },

    drain(node, on, options = {}) {
      return client.withKey(options, (key) => {
        const id = findNode(runtime, node);
        const write = writeId(key, [on ? 'drain' : 'undrain', id]);
        const { name } = nodeViews(runtime).find(({ nodeId }) => nodeId === id)!;
        return client.write({ type: 'drain', node: id, on, write }, withTarget(options, name));
      });
    },

    /**
     * Confirms that a node is powered off. The write ID uses the node name as given, because on a
     * retry the name may no longer resolve to a node ID.
     */
    vouch(node, by, options = {}) {
      const operation = ['vouch', node];
      return client.withKey(options, async (key) => {
        if (await client.isRepeat(options, operation)) return;
        const write = writeId(key, operation);
        await client.write(
          { type: 'vouch', node: findAbsentNode(runtime, node), by, write },
          options,
        );
      });
    },

    /** The write ID uses the node name as given, because a removed node's name no longer resolves. */
    removeNode(node, options = {}) {
      const operation = ['removeNode', node];
      return client.withKey(options, async (key) => {
        if (await client.isRepeat(options, operation)) return;
        // A reinstalled machine has the name of its former self, so prefer an offline node.
        const nodes = nodeViews(runtime);
        const offline = nodes.filter((one) => isOffline(runtime, one));
        const [named, another] = offline.filter(({ name }) => name === node);
        const id =
          named !== undefined && another === undefined ? named.nodeId : findNode(runtime, node);
        if (!offline.some(({ nodeId }) => nodeId === id))
          throw new SkeinError('NODE_ONLINE', `${runtime.context.nameOf(id)} is online`);
        const write = writeId(key, operation);
        await client.write({ type: 'delete', table: 'nodes', key: id, row: '', write }, options);
      });
    },

    async wakeNode(node) {
      const id = findNode(runtime, node);
      const nodes = nodeViews(runtime);
      // A local read also works while the cluster has no quorum, which is when it is needed most.
      const address = await client.read('wakeAddress', id, { consistency: 'local' });
      const target = nodes.find(({ nodeId }) => nodeId === id)!;
      return requestWake(runtime.context, target, address, nodes);
    },

    findTools(tools) {
      const workers = nodeViews(runtime).filter(
        (node) => node.capabilities.slots > 0 && !isOffline(runtime, node),
      );
      return new Promise((resolve) => {
        if (runtime.context.stopped) return resolve([]);
        const forget = runtime.context.onStop(() => resolve([]));
        runtime.toolSearches.ask(
          workers.map(({ nodeId }) => nodeId),
          tools,
          (answers) => {
            forget();
            resolve(answers);
          },
        );
      });
    },

    leave(options = {}) {
      const { context } = runtime;
      return new Promise((resolve) => {
        if (context.stopped) return resolve();
        // The node may stop for another reason before it has left.
        context.onStop(resolve);
        runtime.leave(options.now === true, resolve);
      });
    },
  } satisfies Resource;
}

function findNode(runtime: NodeRuntime, text: string): NodeId {
  const nodes = nodeViews(runtime);
  const found = nodesMatching(nodes, text);
  if (found.length === 1) return found[0]!.nodeId;
  const what = found.length === 0 ? 'no node has' : `${found.length} nodes have`;
  throw new SkeinError(
    'NODE_NOT_FOUND',
    `${what} the name or id ${JSON.stringify(text)}; known: ${nodes.map((node) => node.name).join(', ')}`,
  );
}

function findAbsentNode(runtime: NodeRuntime, text: string): NodeId {
  const { cutOff, replica } = runtime;
  const state = (cutOff.known ?? replica)?.state;
  const ids = new Set([...cutOff.absent, ...(state === undefined ? [] : absentNodes(state))]);
  const absent = [...ids].map((nodeId) => ({
    nodeId,
    name: state?.nodeNames.get(nodeId) ?? nodeId,
  }));
  const found = absent.filter(
    ({ nodeId, name }) => name === text || nodeId === text || nodeId.endsWith(text),
  );
  return found.length === 1 ? found[0]!.nodeId : findNode(runtime, text);
}
