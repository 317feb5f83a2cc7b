/** Finds the ready modules that no node or HTTP worker could take, however long they wait. */
import { offlinePlatformsFor } from '../cell/lookups/platforms.ts';
import {
  nodeFits,
  requirementOf,
  withoutFixedPath,
  type Requirement,
} from '../cell/spec/matching.ts';
import type { Capabilities, ModuleSpec } from '../cell/spec/types.ts';
import { isForWorkers, specOf } from '../cell/state/accessors.ts';
import { sessionFits } from '../cell/state/scheduling/node-capacity.ts';
import { countOf, type CellState, type ModuleRecord, type RunRecord } from '../cell/state/state.ts';
import { allSleepers } from '../cell/tables/sleepers.ts';
import { WAKES_MAX } from '../../features/elastic/core/wake.ts';
import { getOrCreate } from '../lib/collections/get-or-create.ts';
import type { NodeId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { pinnedReason } from './explain/pinned.ts';
import { unplaceable } from './explain/unplaceable.ts';
import { unfitWorkersReason } from './explain/workers.ts';
import { hasWholeGpus } from './gpus/whole-gpus.ts';

type Demand = Pick<ModuleSpec, 'requires' | 'action' | 'fixedPath'>;

/** Remembers its answers, so it is valid only until the state changes. */
export class PlacementCheck {
  readonly #state: CellState;
  readonly #wakeable: readonly (readonly [NodeId, Capabilities])[];
  readonly #placeable = new Map<string, boolean>();

  constructor(state: CellState) {
    this.#state = state;
    // A node that is outside its hours counts, because it is woken once they begin.
    this.#wakeable = allSleepers(state).flatMap(([node, row]) =>
      row.wakeable?.onBattery === false && row.wakes <= WAKES_MAX && !state.drained.has(node)
        ? [[node, row.wakeable.capabilities] as const]
        : [],
    );
  }

  /** Returns the first module of a run that cannot be placed. */
  unplaceableOf(run: RunRecord): ModuleRecord | undefined {
    if (countOf(run, 'ready') === 0) return undefined;
    return run.modules.find(
      ({ phase, requirement }) =>
        phase === 'ready' &&
        !getOrCreate(this.#placeable, requirement.key, () => this.#isPlaceable(requirement)),
    );
  }

  /** Says why a module cannot be placed. */
  reasonFor(module: ModuleRecord): string {
    const state = this.#state;
    if (isForWorkers(module)) return unfitWorkersReason(state, module.requirement)?.text ?? '';
    const pinned = pinnedReason(state, module);
    if (pinned !== undefined) return pinned.text;
    const { requires, fixedPath = false } = module.requirement;
    return this.#reasonForDemand({ requires, fixedPath, action: specOf(module).action });
  }

  /** Says why a module with `fixed-path` would wait although a node has all else, or returns ''. */
  whyNoFixedPath(module: Demand): string {
    const requirement = requirementOf(module);
    if (this.#isPlaceable(requirement) || !this.#isPlaceable(withoutFixedPath(requirement)))
      return '';
    const mayReturn = offlinePlatformsFor(this.#state, requirement).length > 0;
    return mayReturn ? '' : this.#reasonForDemand(module);
  }

  #reasonForDemand(demand: Demand): string {
    const state = this.#state;
    const nodes = Array.from(state.sessions.values(), (session) => ({
      ...session,
      state: state.drained.has(session.nodeId) ? ('draining' as const) : ('alive' as const),
    }));
    return unplaceable([demand], nodes)[0]?.text ?? '';
  }

  #isPlaceable(requirement: Requirement): boolean {
    const state = this.#state;
    if (requirement.workerType !== '') return unfitWorkersReason(state, requirement) === undefined;
    for (const session of state.sessions.values()) {
      const isDrained =
        state.drained.has(session.nodeId) && !mutant(state.hooks, 'drained-node-fits');
      const fits =
        sessionFits(session, requirement) && hasWholeGpus(requirement, session.capabilities);
      if (!isDrained && fits) return true;
    }
    return this.#wakeable.some(([node, capabilities]) => nodeFits(requirement, node, capabilities));
  }
}
