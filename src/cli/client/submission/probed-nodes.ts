/** Lists the nodes for `--skip-unplaceable` through the HTTP API. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { FoundTools, WantedTool } from '../../../core/lib/wanted-tool.ts';
import { isSkeinError } from '../../../errors.ts';
import type { ListedNode } from '../../../pipeline/placement/skip-unplaceable.ts';
import { probeNodes, type NodeSource } from '../../../pipeline/placement/probe-nodes.ts';
import type { Client } from '../../../client/client.ts';

export function probedNodes(client: Client, spec: RunSpec): Promise<ListedNode[]> {
  const source: NodeSource = {
    nodes: async () => (await client.call('GET /api/v1/nodes')).nodes,
    findTools: (tools) => searchNodes(client, tools),
  };
  return probeNodes(source, spec);
}

export async function searchNodes(
  client: Client,
  tools: WantedTool[],
): Promise<readonly FoundTools[]> {
  try {
    return (await client.call('POST /api/v1/nodes:probe', { body: { tools } })).nodes;
  } catch (error) {
    // A viewer may make a dry run but not probe. Only the tools that the nodes have already
    // reported count then.
    if (!isSkeinError(error, 'UNAUTHORISED')) throw error;
    return [];
  }
}
