/** Reads the list of a module with `foreach: nodes`, which its expansion stores. */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { NodeId } from '../../../lib/ids.ts';
import { hasNoteCode } from '../notes/note-codes.ts';
import type { ListedNode, ModuleRecord, RunRecord } from '../state.ts';

/** The error code of an item whose node could not run it, and of a module that ran on no node. */
export const NODE_UNAVAILABLE = 'MODULE_NODE_UNAVAILABLE';

/** Returns the nodes of an expanded module with `foreach: nodes`, even if its run has finished. */
export function nodesOf(run: RunRecord, template: number): readonly ListedNode[] | undefined {
  return run.expansions.get(template)?.nodes;
}

/** Returns the node that an item is pinned to, or undefined for any other module. */
export function nodeOfItem({ run, template, item }: ModuleRecord): ListedNode | undefined {
  return item === -1 ? undefined : nodesOf(run, template)?.[item];
}

const positionsOfLists = new WeakMap<readonly ListedNode[], ReadonlyMap<string, number>>();

export function itemOfNode(
  run: RunRecord,
  template: number,
  node: NodeId | '',
): ModuleRecord | undefined {
  const { first = 0, nodes } = run.expansions.get(template) ?? {};
  if (nodes === undefined) return undefined;
  const item = getOrCreate(
    positionsOfLists,
    nodes,
    () => new Map(nodes.map(({ nodeId }, at) => [nodeId, at])),
  ).get(node);
  return item === undefined ? undefined : run.modules[first + item];
}

/** Whether an item was skipped because of `offline: skip`. */
export function isSkippedOffline(module: ModuleRecord): boolean {
  return (
    module.phase === 'skipped' &&
    nodeOfItem(module) !== undefined &&
    hasNoteCode(module, 'nodeUnavailable')
  );
}

/** Whether a module failed only because nodes were unavailable to its cell. */
export function isUnreached({ phase, outcome }: ModuleRecord): boolean {
  return phase === 'failed' && outcome?.error?.code === NODE_UNAVAILABLE;
}
