/** Lists the platforms on which a module's result may have been cached. */
import type { NodeId } from '../../lib/ids.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { offlineNodes } from '../rules/joined-nodes.ts';
import { platformText } from '../rules/reuse/cache.ts';
import { allowsNode, fits, type Requirement } from '../spec/matching.ts';
import { sessionFits } from '../state/scheduling/node-capacity.ts';
import type { CellState, ModuleRecord, SessionRecord } from '../state/state.ts';

/** The part of a node that cache keys depend on, and the ID of its session if it has one. */
export type Platform = Pick<SessionRecord, 'capabilities'> & Partial<Pick<SessionRecord, 'id'>>;

interface OfflinePlatform extends Platform {
  readonly nodeId: NodeId;
}

const offlineByState = new WeakMap<CellState, { index: number; all: readonly OfflinePlatform[] }>();

/** Returns one node that fits the module for each combination of OS, CPU type and tool versions. */
export function platformsFor(state: CellState, { requirement }: ModuleRecord): Platform[] {
  const online = [...state.sessions.values()].filter((one) => sessionFits(one, requirement));
  return distinct(requirement, [...online, ...offlinePlatformsFor(state, requirement)]);
}

/** Returns the last known platforms of the offline members that would fit a requirement. */
export function offlinePlatformsFor(state: CellState, requirement: Requirement): Platform[] {
  const fitting = offlinePlatforms(state).filter(
    ({ nodeId, capabilities }) =>
      allowsNode(requirement, nodeId) && fits(requirement, capabilities),
  );
  return distinct(requirement, fitting);
}

function offlinePlatforms(state: CellState): readonly OfflinePlatform[] {
  const known = offlineByState.get(state);
  if (known?.index === state.appliedIndex) return known.all;
  const all = offlineNodes(state).flatMap(({ nodeId, capabilities, tools }) =>
    capabilities && tools ? { nodeId, capabilities: { ...capabilities, tools } } : [],
  );
  offlineByState.set(state, { index: state.appliedIndex, all });
  return all;
}

function distinct(requirement: Requirement, nodes: Platform[]): Platform[] {
  const byText = new Map<string, Platform>();
  for (const node of nodes)
    getOrCreate(byText, platformText(node.capabilities, requirement), () => node);
  return [...byText.values()];
}
