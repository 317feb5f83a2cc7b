/**
 * Keeps a module that needs GPUs from starving. Small modules would otherwise take each device as
 * it becomes free, or keep the CPU full while the devices are idle.
 */
import { gpusOn } from '../../cell/spec/matching.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import type { ModuleRecord, SessionRecord } from '../../cell/state/state.ts';
import { OVERDUE } from '../aging.ts';
import type { NodeCapacity } from '../placement.ts';
import { queueBefore, type Queue } from '../queues.ts';

/** Capacity of one node that is withheld for a module. */
export interface GpuHold {
  readonly module: ModuleRecord;
  readonly session: SessionRecord;
  /** Whether CPU and memory are held as well. */
  readonly holdsCpu: boolean;
}

/** Whether a hold withholds capacity that another module could use. */
export function holdsBack(hold: GpuHold, { requirement }: ModuleRecord): boolean {
  return (
    requirement.key !== hold.module.requirement.key &&
    (hold.holdsCpu || requirement.usesGpus) &&
    sessionFits(hold.session, requirement)
  );
}

/** Whether a queue needs GPUs and has gone unserved for at least one aging step. */
export function isStarving({ group, level, priority }: Queue): boolean {
  return level > priority && group?.bucket.requirement.usesGpus === true;
}

/**
 * Orders the best queues of two buckets. Within a level, starving queues come first, longest
 * waiting first. Otherwise a run whose share has dropped because of a hold would take the held
 * capacity.
 */
export function frontBefore(a: Queue, b: Queue): boolean {
  if (a.level !== b.level || a.level === OVERDUE) return queueBefore(a, b);
  const first = isStarving(a) ? a.waitsSince : Infinity;
  const second = isStarving(b) ? b.waitsSince : Infinity;
  return first === second ? queueBefore(a, b) : first < second;
}

/**
 * Withholds capacity from the modules that rank behind one that cannot be placed, for the rest of
 * this plan. It uses the node that lacks the fewest devices. That node only gains free devices, so
 * later plans choose it too. Its CPU and memory are held only once enough devices are free.
 * @param capacities The nodes that meet the module's requirement.
 */
export function holdGpus(
  capacities: readonly NodeCapacity[],
  module: ModuleRecord,
): GpuHold | undefined {
  const { requirement } = module;
  let best: NodeCapacity | undefined;
  let fewest = Infinity;
  for (const capacity of capacities) {
    const request = gpusOn(requirement, capacity.record.capabilities);
    if (request === undefined || requirement.milliCpu > capacity.totalMilliCpu) continue;
    if (!capacity.gpus!.canEverServe(request)) continue;
    const lacking = Math.max(0, request.count - capacity.gpus!.countFor(request));
    if (lacking > fewest || (lacking === fewest && best!.record.id < capacity.record.id)) continue;
    best = capacity;
    fewest = lacking;
  }
  if (best === undefined) return undefined;
  best.gpus!.take(gpusOn(requirement, best.record.capabilities)!);
  const holdsCpu = fewest === 0;
  if (holdsCpu) {
    best.milliCpu -= requirement.milliCpu;
    best.memory -= requirement.memory;
  }
  return { module, session: best.record, holdsCpu };
}

/**
 * A result that waits for a stop signal frees its slot before its GPUs. This withholds that slot from
 * the modules that rank behind one that needs those GPUs, which would otherwise stay idle.
 * @param capacities The nodes that meet the module's requirement.
 */
export function holdSlotsOfSoonFreeGpus(
  capacities: readonly NodeCapacity[],
  { requirement }: ModuleRecord,
): void {
  for (const capacity of capacities) {
    const request = gpusOn(requirement, capacity.record.capabilities);
    if (request === undefined) continue;
    const modules = Math.ceil(capacity.gpus!.countSoonFreeFor(request) / request.count);
    capacity.milliCpu -= modules * requirement.milliCpu;
    capacity.memory -= modules * requirement.memory;
  }
}
