/** Finds the modules of a run that no node could take, before the run is submitted. */
import { requiresOf } from '../../cell/spec/lists/foreach-spec.ts';
import { fits, requirementOf, type Requirement } from '../../cell/spec/matching.ts';
import type { Capabilities, ModuleSpec } from '../../cell/spec/types.ts';
import { lackingForPlan } from '../gpus/whole-gpus.ts';
import type { NodeId } from '../../lib/ids.ts';
import { namedNodeReason } from './named-node.ts';
import { placementReason, type NodeAssessment } from './nodes.ts';
import { EXPLAIN_GROUPS_MAX } from '../limits.ts';
import { workerTypeOf } from '../../../records/actions.ts';

export interface OfferedNode {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly state: 'alive' | 'suspect' | 'draining' | 'dead';
  readonly capabilities: Capabilities;
  /** Set if the node sleeps on purpose. It then counts as available. */
  readonly asleep?: true;
}

export interface Unplaceable {
  /** Positions of the modules in the run. */
  readonly modules: readonly number[];
  /** The reason, worded as `explain` would show it while the modules wait. */
  readonly text: string;
}

/**
 * Returns the modules that no node could take, grouped by reason. There are at most
 * `EXPLAIN_GROUPS_MAX` groups.
 */
export function unplaceable(
  modules: readonly Pick<ModuleSpec, 'requires' | 'action' | 'foreach' | 'wait' | 'fixedPath'>[],
  nodes: readonly OfferedNode[],
): Unplaceable[] {
  const kinds = new Map<string, { readonly requirement: Requirement; readonly at: number[] }>();
  for (const [position, module] of modules.entries()) {
    if (module.wait !== undefined || workerTypeOf(module.action) !== undefined) continue;
    for (const requires of requiresOf(module)) {
      const requirement = requirementOf({ ...module, requires });
      const kind = kinds.get(requirement.key);
      if (kind === undefined) kinds.set(requirement.key, { requirement, at: [position] });
      else if (kind.at.at(-1) !== position) kind.at.push(position);
    }
  }
  const found = new Map<string, number[]>();
  for (const { requirement, at } of kinds.values()) {
    const text = reasonFor(requirement, nodes);
    if (text === undefined) continue;
    const others = found.get(text);
    if (others === undefined && found.size === EXPLAIN_GROUPS_MAX) break;
    // Push in a loop, because 100,000 positions are too many to spread into one call.
    if (others === undefined) found.set(text, [...at]);
    else for (const position of at) others.push(position);
  }
  return Array.from(found, ([text, positions]) => ({ text, modules: positions }));
}

function reasonFor(requirement: Requirement, nodes: readonly OfferedNode[]): string | undefined {
  const stands = nodes
    .filter(({ state, asleep }) => state !== 'dead' || asleep)
    .map(({ nodeId, name, state, capabilities }): NodeAssessment => {
      const lacks = lackingForPlan(requirement, capabilities);
      const verdict =
        lacks.length > 0 || capabilities.slots === 0
          ? 'unfit'
          : state === 'draining'
            ? 'drained'
            : state === 'suspect'
              ? 'silent'
              : 'room';
      return { node: name, nodeId, verdict, text: '', lacks, ahead: 0 };
    });
  const named = namedNodeReason(requirement, stands, () =>
    nodes.filter(({ state }) => state === 'dead').map(({ name }) => name),
  );
  if (named !== undefined) return named.text;
  const matching = nodes
    .filter(({ state, capabilities }) => state === 'dead' && fits(requirement, capabilities))
    .map(({ name }) => name);
  return placementReason(stands, false, () => ({ matching, unknown: [] }))?.text;
}
