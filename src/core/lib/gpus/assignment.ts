/**
 * Chooses devices for GPU requests. The planner and the node use the same rule, so the planner can
 * predict which devices a claim will get. A device is identified by its position in the node's list.
 */
import type { GpuDevice, GpuRequest } from '../../../records/gpus.ts';

/** Returns the positions of all devices, least memory first. */
export function smallestFirst(devices: readonly GpuDevice[]): number[] {
  return [...devices.keys()].sort((a, b) => devices[a]!.memory - devices[b]!.memory || a - b);
}

/** Returns the devices among `free` that have enough memory for the request, in the same order. */
export function largeEnough(
  devices: readonly GpuDevice[],
  free: readonly number[],
  { memory }: GpuRequest,
): number[] {
  return free.filter((at) => devices[at]!.memory >= memory);
}

/**
 * Chooses the smallest devices that satisfy a request, which leaves the large ones for modules that
 * need them. Returns undefined if there are too few.
 * @param free The free devices, least memory first.
 */
export function chooseGpus(
  devices: readonly GpuDevice[],
  free: readonly number[],
  request: GpuRequest,
): number[] | undefined {
  const fitting = largeEnough(devices, free, request);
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
