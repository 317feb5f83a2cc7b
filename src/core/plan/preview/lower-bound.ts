/** Computes a lower bound on a run's total duration (its makespan) under any schedule. */

export interface Lengths {
  /** For each module, the longest path through its dependencies, in ms. */
  readonly headsMs: Float64Array;
  /** For each module, the longest path through its dependents, in ms. */
  readonly tailsMs: Float64Array;
}

/** @param order The result of `topologicalOrder`. */
export function pathLengths(
  modules: readonly { readonly needs: readonly number[] }[],
  durations: Float64Array,
  remaining: Float64Array,
  order: Int32Array,
): Lengths {
  const headsMs = new Float64Array(modules.length);
  const tailsMs = new Float64Array(modules.length);
  for (const module of order) {
    let head = 0;
    for (const need of modules[module]!.needs)
      head = Math.max(head, headsMs[need]! + durations[need]!);
    headsMs[module] = head;
    tailsMs[module] = remaining[module]! - durations[module]!;
  }
  return { headsMs, tailsMs };
}

/**
 * Returns a lower bound on a run's duration: the largest of three bounds. The first is the critical
 * path. The second is, for any time t, t plus the work that cannot start before t divided by the
 * number of slots. The third is the mirror image of the second, measured from the end of the run.
 * The last two account for idle slots while the graph is narrow at its start or end.
 * @param workMs Duration × CPU slots for each module.
 */
export function lowerBoundMs(
  { headsMs, tailsMs }: Lengths,
  durations: Float64Array,
  workMs: Float64Array,
  slots: number,
): number {
  let bound = 0;
  for (let i = 0; i < durations.length; i++)
    bound = Math.max(bound, headsMs[i]! + durations[i]! + tailsMs[i]!);
  return Math.max(bound, narrow(headsMs, workMs, slots), narrow(tailsMs, workMs, slots));
}

function narrow(lengths: Float64Array, workMs: Float64Array, slots: number): number {
  const order = Uint32Array.from(lengths, (_, i) => i).sort((a, b) => lengths[b]! - lengths[a]!);
  let sum = 0;
  let bound = 0;
  for (const i of order) {
    sum += workMs[i]!;
    bound = Math.max(bound, lengths[i]! + sum / slots);
  }
  return bound;
}
