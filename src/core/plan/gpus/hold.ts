/**
 * Keeps a module that needs GPUs from starving. Small modules would otherwise take each device as
 * it becomes free, or keep the CPU full while the devices are idle.
 */
import { gpusOn, type Requirement } from '../../cell/spec/matching.ts';
import { OVERDUE } from '../aging.ts';
import type { NodeCapacity } from '../placement.ts';
import { queueBefore, type Queue } from '../queues.ts';

/** Whether a queue needs GPUs and has gone unserved for at least one aging step. */
export function isStarving({ bucket, level, priority }: Queue): boolean {
  return level > priority && bucket?.requirement.usesGpus === true;
}

/**
 * Orders the best queues of two buckets. Within a level, starving queues come first, longest
 * waiting first. Otherwise a run whose share has dropped because of a hold would take the held
 * capacity.
 */
export function frontBefore(a: Queue, b: Queue): boolean {
  if (a.level !== b.level || a.level === OVERDUE) return queueBefore(a, b);
  const first = isStarving(a) ? a.since : Infinity;
  const second = isStarving(b) ? b.since : Infinity;
  return first === second ? queueBefore(a, b) : first < second;
}

/**
 * Withholds capacity from the modules that rank behind one that cannot be placed, for the rest of
 * this plan. It uses the node that lacks the fewest devices. That node only gains free devices, so
 * later plans choose it too. Its CPU and memory are held only once enough devices are free.
 * @param rooms The nodes that meet the requirement.
 */
export function holdGpus(rooms: readonly NodeCapacity[], requirement: Requirement): void {
  let best: NodeCapacity | undefined;
  let fewest = Infinity;
  for (const room of rooms) {
    const request = gpusOn(requirement, room.record.capabilities);
    if (request === undefined || requirement.milliCpu > room.totalMilliCpu) continue;
    const lacking = Math.max(0, request.count - room.gpus!.countFor(request));
    if (lacking > fewest || (lacking === fewest && best!.record.id < room.record.id)) continue;
    best = room;
    fewest = lacking;
  }
  if (best === undefined) return;
  best.gpus!.take(gpusOn(requirement, best.record.capabilities)!);
  if (fewest > 0) return;
  best.milliCpu -= requirement.milliCpu;
  best.memory -= requirement.memory;
}
