/**
 * The runs that are proposed but not yet in the state. Modules of a lower priority must not be
 * queued in front of them, because short ones would have run before a recall could reach them.
 */
import { requirementOf, type Requirement } from '../../cell/spec/matching.ts';
import { modulePolicy, runPolicy } from '../../cell/spec/policy.ts';
import type { RunSpec } from '../../cell/spec/types.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import type { CellState, SessionRecord } from '../../cell/state/state.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';

/** The first modules of those runs that share a priority and a requirement. */
interface Kind {
  readonly priority: number;
  readonly requirement: Requirement;
  count: number;
}

export class ProposedRuns {
  private kinds = new Map<string, Kind>();

  clear(): void {
    this.kinds = new Map();
  }

  /** @returns the function that removes the run again. */
  add(spec: RunSpec): () => void {
    const { kinds } = this;
    const added = new Map<string, Kind>();
    for (const module of spec.modules) {
      if (module.needs.length > 0 || module.wait !== undefined) continue;
      const requirement = requirementOf(module);
      if (requirement.workerType !== '') continue;
      const priority = modulePolicy(module).priority || runPolicy(spec).priority;
      const key = `${priority} ${requirement.key}`;
      if (added.has(key)) continue;
      const kind = getOrCreate(kinds, key, () => ({ priority, requirement, count: 0 }));
      kind.count++;
      added.set(key, kind);
    }
    return () => {
      for (const [key, kind] of added) if (--kind.count === 0) kinds.delete(key);
    };
  }

  /** Whether a module of this priority would delay one of the runs on the node. */
  areDelayedBy(state: CellState, session: SessionRecord, priority: number): boolean {
    for (const kind of this.kinds.values())
      if (kind.priority > priority && sessionFits(session, kind.requirement)) return true;
    return false;
  }
}
