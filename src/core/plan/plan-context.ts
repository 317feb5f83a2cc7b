/** The nodes and predictions that all placements of one planner call share. */
import type { PlacementPolicy } from '../../records/placement.ts';
import { sessionFits } from '../cell/state/scheduling/node-capacity.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import { placementPolicyOf } from '../cell/tables/placement.ts';
import type { Backlog } from './backlog.ts';
import type { Batch } from './batches/batches.ts';
import type { Forecast, Judged } from './batches/forecast.ts';
import type { LinkQueues } from './batches/link-queues.ts';
import type { FailingNodes } from './failing-nodes.ts';
import { MOVE_MS_MIN } from './limits.ts';
import { Choices, hasCapacity, type NodeCapacity } from './placement.ts';

export interface PlanContext {
  readonly state: CellState;
  readonly now: number;
  readonly policy: PlacementPolicy;
  readonly capacities: readonly NodeCapacity[];
  readonly failing: FailingNodes;
  /**
   * `avoiding` names the pipelines that keep failing on some node. `narrowed` caches the nodes that
   * those pipelines may still use, by pipeline and requirement.
   */
  readonly avoiding: Set<string>;
  readonly narrowed: Map<string, Choices>;
  /**
   * The smallest input size that affects placement, derived from the download rate of the slowest
   * node.
   */
  readonly bytesMin: number;
  readonly backlogs: Map<NodeCapacity, Backlog>;
  /** Number of modules left waiting for a better node in this call. */
  waits: number;
  /** Like `bytesMin`, for results. This and the following fields are computed on first use. */
  resultBytesMin?: number;
  totalMilliCpu?: number;
  links?: LinkQueues;
  forecasts?: Map<Batch, Forecast>;
  /** It is kept until the next claim, because one item may be offered to the queue of every node. */
  lastJudged?: Judged | undefined;
}

export function newPlanContext(
  state: CellState,
  now: number,
  capacities: readonly NodeCapacity[],
  failing: FailingNodes,
): PlanContext {
  const slowest = capacities.reduce(
    (least, { bytesPerSecond }) => Math.min(least, bytesPerSecond),
    Infinity,
  );
  return {
    state,
    now,
    policy: placementPolicyOf(state),
    capacities,
    failing,
    avoiding: failing.avoiding(now),
    narrowed: new Map(),
    bytesMin: (slowest * MOVE_MS_MIN) / 1000,
    backlogs: new Map(),
    waits: 0,
  };
}

export function totalMilliCpuOf(context: PlanContext): number {
  return (context.totalMilliCpu ??= context.capacities.reduce(
    (sum, capacity) => sum + capacity.totalMilliCpu,
    0,
  ));
}

/**
 * Returns the names of the free nodes that the module avoids because modules keep failing on them.
 * The list is empty unless every free node is avoided and some other node meets the module's
 * requirements.
 */
export function onlyAvoided(
  { capacities, failing, now }: PlanContext,
  { requirement, run }: ModuleRecord,
): readonly string[] {
  const fitting = capacities.filter(({ record }) => sessionFits(record, requirement));
  const isAvoided = (capacity: NodeCapacity): boolean =>
    capacity.isAvoided || failing.avoids(capacity.record.nodeId, run.spec.name, now);
  const open = fitting.filter((capacity) => hasCapacity(capacity, requirement));
  return open.every(isAvoided) && !fitting.every(isAvoided)
    ? open.map(({ record }) => record.name)
    : [];
}

/**
 * Returns the candidate nodes for a module. Nodes where its pipeline keeps failing are excluded,
 * unless no other node can run the module.
 */
export function choicesFor(
  { capacities, failing, now }: PlanContext,
  module: ModuleRecord,
): Choices {
  const { name } = module.run.spec;
  return new Choices(
    capacities,
    module.requirement,
    (capacity) => capacity.isAvoided || failing.avoids(capacity.record.nodeId, name, now),
  );
}
