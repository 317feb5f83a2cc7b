/**
 * Chooses devices for GPU requests. The planner and the node use the same rule, so the planner can
 * predict which devices a claim will get. A device is identified by its position in the node's list.
 */
import type { GpuDevice, GpuRequest } from '../../../records/gpus.ts';

/** Returns the positions of all devices, least memory first. */
export function smallestFirst(devices: readonly GpuDevice[]): number[] {
  return [...devices.keys()].sort((a, b) => devices[a]!.memory - devices[b]!.memory || a - b);
}

/**
 * Returns the devices among `free` that have enough memory for the request, in the same order. A
 * process can use only one MIG slice, so a request for several devices gets none.
 */
export function suitableGpus(
  devices: readonly GpuDevice[],
  free: readonly number[],
  { count, memory }: GpuRequest,
): number[] {
  return free.filter(
    (at) => devices[at]!.memory >= memory && (count === 1 || !devices[at]!.id.startsWith('MIG-')),
  );
}

/**
 * Chooses the first devices that satisfy a request. Returns undefined if there are too few.
 * @param free The free devices, in order of preference.
 */
export function chooseGpus(
  devices: readonly GpuDevice[],
  free: readonly number[],
  request: GpuRequest,
): number[] | undefined {
  const fitting = suitableGpus(devices, free, request);
  return fitting.length < request.count ? undefined : fitting.slice(0, request.count);
}

/** Whether some assignment gives each of these requests its own devices. */
export function canServeAll(
  devices: readonly GpuDevice[],
  requests: readonly GpuRequest[],
): boolean {
  let count = 0;
  for (const request of requests.toSorted((a, b) => b.memory - a.memory)) {
    count += request.count;
    if (count > devices.filter(({ memory }) => memory >= request.memory).length) return false;
  }
  return true;
}
