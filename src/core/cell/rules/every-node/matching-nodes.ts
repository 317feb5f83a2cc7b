/**
 * Decides which nodes get an item of a module with `foreach: nodes`, and whether each of them can
 * run it now. A node is left off the list only if it is known not to match.
 */
import { CPU_PER_MODULE_MAX } from '../../../../records/limits.ts';
import type { NodeId } from '../../../lib/ids.ts';
import { formatList } from '../../../text/list.ts';
import { isOwnTool } from '../../spec/builtin-tools.ts';
import { ITEM_NAME_LENGTH_MAX } from '../../spec/limits.ts';
import { lacking, withoutFixedPath, type Requirement } from '../../spec/matching.ts';
import { sentence } from '../../spec/sentences.ts';
import type { Capabilities } from '../../spec/types.ts';
import { sessionOf } from '../../state/accessors.ts';
import { clip } from '../../state/mutate.ts';
import { enforcedRequirement, sessionFits } from '../../state/scheduling/node-capacity.ts';
import type { CellState, ListedNode } from '../../state/state.ts';
import { isResting, sleeperOf } from '../../tables/sleepers.ts';
import type { ValueOf } from '../../tables/values.ts';
import { joinedNode, recordsOfNode } from '../joined-nodes.ts';
import { mutant } from '../../../lib/mutants.ts';

/** This many characters from the end of a node's ID tell it from others of the same name. */
const ID_SUFFIX_LENGTH = 8;

type Match = 'yes' | 'no' | 'unknown';

/** Returns the nodes that match a requirement or may do so, ordered by name. */
export function matchingNodes(state: CellState, requirement: Requirement): ListedNode[] {
  const all = new Set([...state.sessionOfNode.keys(), ...state.tables.nodes.rows.keys()]);
  const nodes = Array.from(all as Set<NodeId>, (nodeId) => ({
    nodeId,
    name: clip(
      (sessionOf(state, nodeId) ?? joinedNode(state, nodeId)!).name,
      ITEM_NAME_LENGTH_MAX - ID_SUFFIX_LENGTH - 1,
    ),
  }));
  const byName = Map.groupBy(nodes, ({ name }) => name);
  return nodes
    .flatMap(({ nodeId, name }): ListedNode[] => {
      const match = matchOf(state, nodeId, requirement);
      const isUnique = name !== '' && byName.get(name)!.length === 1;
      const own = isUnique ? name : `${name}-${nodeId.slice(-ID_SUFFIX_LENGTH)}`.toWellFormed();
      const wasOnline = state.sessionOfNode.has(nodeId);
      return match === 'no' ? [] : [{ nodeId, name: own, hasMatched: match === 'yes', wasOnline }];
    })
    .sort((a, b) => ((a.name === b.name ? a.nodeId < b.nodeId : a.name < b.name) ? -1 : 1));
}

/** Judges an offline node by what it last offered. Records that disagree leave the match open. */
export function matchOf(state: CellState, node: NodeId, requirement: Requirement): Match {
  const known = (sessionOf(state, node) ?? sleeperOf(state, node)?.wakeable)?.capabilities;
  if (known !== undefined) return matchOfCapabilities(known, requirement);
  if (mutant(state.hooks, 'offline-node-unlisted')) return 'no';
  const [first = 'unknown', ...others] = recordsOfNode(state, node).map((record) =>
    matchOfRecord(record, requirement),
  );
  return others.every((match) => match === first) ? first : 'unknown';
}

function matchOfRecord(record: ValueOf<'nodes'>, requirement: Requirement): Match {
  const { os, arch, slots, capabilities } = record;
  if (capabilities !== undefined) return matchOfCapabilities(capabilities, requirement);
  const { requires } = requirement;
  const isExcluded =
    (requires.os.length > 0 && !requires.os.includes(os)) ||
    (requires.arch.length > 0 && !requires.arch.includes(arch)) ||
    (slots > 0 && slots < requires.cpu);
  if (isExcluded) return 'no';
  const needsMore =
    requires.labels.length > 0 ||
    requires.memory > 0 ||
    requires.gpu !== undefined ||
    requirement.function !== '' ||
    Object.keys(requires.tools).some((tool) => !isOwnTool(tool));
  return needsMore ? 'unknown' : 'yes';
}

/**
 * A lack of slots or of `fixed-path`, or an old version, excludes no node. A missing tool or version
 * leaves the match open, because a node looks for most tools only while a run requires them.
 */
function matchOfCapabilities(given: Capabilities, requirement: Requirement): Match {
  const capabilities = given.slots === 0 ? { ...given, slots: CPU_PER_MODULE_MAX } : given;
  const tools = Object.entries(requirement.requires.tools).filter(([tool]) => !isOwnTool(tool));
  const fitsWith = (some: typeof tools): boolean => {
    const requires = { ...requirement.requires, tools: Object.fromEntries(some) };
    return lacking({ ...withoutFixedPath(requirement), requires }, capabilities).length === 0;
  };
  if (fitsWith(tools)) return 'yes';
  const isReported = (tool: string): boolean =>
    Object.hasOwn(given.tools, tool) && given.tools[tool] !== '';
  return fitsWith(tools.filter(([tool]) => isReported(tool))) ? 'unknown' : 'no';
}

/** Why a listed node cannot run its item. */
export interface Obstacle {
  /** `unmatched` means that the node was listed in case it matched, and has turned out not to. */
  readonly cause: 'removed' | 'offline' | 'asleep' | 'drained' | 'no-slots' | 'unfit' | 'unmatched';
  /** A sentence that names the node. The reducer stores it. */
  readonly text: string;
}

/** Returns undefined if the node can run the item, now or once it has capacity. */
export function obstacleOf(
  state: CellState,
  { nodeId, name: node, hasMatched }: ListedNode,
  requirement: Requirement,
): Obstacle | undefined {
  const session = sessionOf(state, nodeId);
  if (session === undefined) {
    const joined = joinedNode(state, nodeId);
    if (joined === undefined) return { cause: 'removed', text: sentence('nodeRemoved', { node }) };
    if (joined.asleep === true) return { cause: 'asleep', text: sentence('nodeAsleep', { node }) };
    const code = hasMatched ? 'nodeOffline' : 'nodeOfflineUnknown';
    return { cause: 'offline', text: sentence(code, { node }) };
  }
  const { capabilities } = session;
  const enforced = enforcedRequirement(state, requirement);
  const isFit = sessionFits(session, enforced);
  const match = isFit ? 'yes' : matchOfCapabilities(capabilities, requirement);
  if (hasMatched || match !== 'no') {
    if (state.drained.has(nodeId))
      return { cause: 'drained', text: sentence('nodeDrained', { node }) };
    if (isResting(state, nodeId))
      return { cause: 'asleep', text: sentence('nodeAsleep', { node }) };
    if (capabilities.slots === 0)
      return { cause: 'no-slots', text: sentence('nodeWithoutSlots', { node }) };
  }
  if (isFit) return undefined;
  const lacks = formatList(lacking(enforced, capabilities));
  return hasMatched || match === 'yes'
    ? { cause: 'unfit', text: sentence('nodeUnfit', { node, lacks }) }
    : { cause: 'unmatched', text: sentence('nodeUnmatched', { node, lacks }) };
}
