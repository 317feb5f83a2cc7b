import type { NodeApi } from '../../runtime/api.ts';
import type { WarningJson } from './common.ts';

/**
 * Warns that a change has not reached some nodes. Unlike the partition warning, this also names
 * nodes without a log, because they serve HTTP.
 * @param describe Returns the message for a list of node names.
 */
export function unreachableWarning(api: NodeApi, describe: (names: string) => string): WarningJson {
  const silent = api.nodes().filter(({ state }) => state === 'suspect' || state === 'dead');
  const all = [...(api.partitionWarning()?.nodes ?? []), ...silent];
  const nodes = [...new Map(all.map(({ nodeId, name }) => [nodeId, { nodeId, name }])).values()];
  if (nodes.length === 0) return {};
  return { warning: { nodes, message: describe(nodes.map(({ name }) => name).join(', ')) } };
}
