/** The port that finds out whether a node's GPUs are still there. */
import type { GpuDevice } from '../core/cell/spec/types.ts';

/**
 * Lists the host's devices again. Never calls back synchronously.
 * @param done Receives each device with its current index, or undefined for one that is lost.
 */
export type FindGpus = (
  devices: readonly GpuDevice[],
  done: (found: readonly (GpuDevice | undefined)[]) => void,
) => void;
