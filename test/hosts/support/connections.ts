/** How nodes are connected to each other, as they report it. */
import type { NodeListJson } from '../../../src/http/views/cluster.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';

/** The transport of a connection, or undefined if there is no connection. */
type Transport = NodeListJson['nodes'][number]['transport'];

export async function transportBetween(from: TestNode, to: TestNode): Promise<Transport> {
  const { nodes } = await from.get<NodeListJson>('/api/v1/nodes');
  return nodes.find((node) => node.name === to.name)?.transport;
}

/** Waits until `from` reports this transport for `to`. */
export async function connected(from: TestNode, to: TestNode, transport: Transport): Promise<void> {
  await until(
    `${from.name} reaches ${to.name} by ${transport ?? 'no path'}`,
    async () => (await transportBetween(from, to)) === transport,
  );
}
