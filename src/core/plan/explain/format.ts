/** Formats the names of nodes and modules for explanations. */
import { moduleTitle } from '../../cell/state/names/item-names.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import { fallbackName } from '../../lib/worker-ids.ts';
import { formatSpan } from '../../text/duration.ts';

export function nodeName(state: CellState, node: NodeId | ''): string {
  return node === '' ? 'a node' : (state.nodeNames.get(node) ?? fallbackName(node));
}

/** Formats a module with its short run ID: `ab3d/encode`, `ab3d/test (linux, 22)`. */
export function moduleLabel(module: ModuleRecord): string {
  return `${module.run.shortId}/${moduleTitle(module)}`;
}

/** Formats where and for how long an execution has been running, such as "on node-b for 3 min". */
export function onNode(
  state: CellState,
  { nodeId, startedAt }: Pick<ModuleRecord, 'nodeId' | 'startedAt'>,
  now: number,
): string {
  return `on ${nodeName(state, nodeId)} for ${formatSpan(now - startedAt)}`;
}
