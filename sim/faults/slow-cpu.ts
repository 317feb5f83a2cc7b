/**
 * A slow CPU, as under a small quota. A turn takes as long as the work in it, so unlike a slowdown,
 * it leaves an idle node responsive and blocks one that takes on too much at once.
 */
import type { FaultContext, FaultKind } from './fault-kind.ts';

const ENTRY_COSTS_MS = [2, 5, 20];
const SLOW_MEAN_MS = 10_000;

/** Slows one node or all of them. It has its own random numbers, so other faults stay as they are. */
export function slowCpuFaults(bench: FaultContext): FaultKind {
  const { cluster, mix } = bench;
  const random = bench.random.fork('slow-cpus');
  return {
    name: 'slowCpus',
    everyMs: mix.slowCpuEveryMs,
    inject: () => {
      const fast = cluster.nodes.filter(({ entryCostMs }) => entryCostMs === 0);
      if (fast.length === 0) return 'nothing';
      const nodes = random.chance(0.5) ? fast : [random.pick(fast)];
      const costMs = random.pick(ENTRY_COSTS_MS);
      for (const node of nodes) cluster.slowCpu(node, costMs);
      bench.after(random.exponential(SLOW_MEAN_MS), () => {
        for (const node of nodes) cluster.slowCpu(node, 0);
      });
      return true;
    },
  };
}
