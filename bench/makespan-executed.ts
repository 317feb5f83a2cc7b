/**
 * Runs recorded workflows on real node processes with fsync enabled. Each module is a registered
 * function that sleeps for its recorded time, scaled so that the median task takes 20 ms. This
 * scale exposes the scheduler's overhead, and sleeping keeps the nodes from competing for CPU.
 */
import type { ModuleSpec, RunSpec } from '../src/core/cell/spec/types.ts';
import { BenchCluster } from './cluster.ts';
import type { Workload } from './makespan-workloads.ts';
import { spec as specOf } from './specs.ts';

const MEDIAN_TASK_MS = 20;

export interface Executed {
  readonly graph: string;
  readonly slots: number;
  /** The factor that is applied to the recorded durations. */
  readonly scale: number;
  /** The time from submission to completion as the client sees it, in the fastest round. */
  readonly executedMs: number;
  readonly executedOverHlfet: number;
  readonly executedOverLb: number;
  /**
   * The scheduling overhead per dependency level: the time beyond the reference schedule (HLFET),
   * divided by the number of modules in the longest chain.
   */
  readonly overMsPerLevel: number;
}

export interface ExecuteOptions {
  /** The number of slots on each node. */
  readonly nodes: readonly number[];
  /**
   * Workflows that would take longer than this are skipped. Scaling makes a few of them very long,
   * because their median task takes milliseconds while other tasks take minutes.
   */
  readonly longestMs: number;
  readonly rounds: number;
}

function scaleOf(durationsMs: Float64Array): number {
  return MEDIAN_TASK_MS / durationsMs.toSorted()[durationsMs.length >> 1]!;
}

/** Returns the length of the longest chain. The modules must be in topological order. */
function levelsOf({ modules }: Workload): number {
  const levels: number[] = [];
  for (const { needs } of modules)
    levels.push(1 + Math.max(0, ...needs.map((need) => levels[need]!)));
  return Math.max(...levels);
}

function runOf({ graph, modules, durationsMs }: Workload, scale: number): RunSpec {
  const base = specOf(modules.length, { type: 'registered', function: 'sleep' });
  return {
    ...base,
    name: graph,
    modules: base.modules.map((module, i): ModuleSpec => ({
      ...module,
      needs: modules[i]!.needs,
      durationMs: Math.max(1e-3, durationsMs[i]! * scale),
      env: { MS: String(durationsMs[i]! * scale) },
    })),
  };
}

/** Runs the graphs one after another on a single cluster. */
export async function executeAll(
  workloads: readonly Workload[],
  { nodes, longestMs, rounds }: ExecuteOptions,
): Promise<Executed[]> {
  const slots = nodes.reduce((sum, each) => sum + each, 0);
  const cluster = new BenchCluster();
  const done: Executed[] = [];
  try {
    await cluster.start(nodes);
    const leader = await cluster.leader();
    await leader.request<number[]>({
      op: 'run',
      spec: specOf(500, { type: 'registered', function: 'noop' }, 20),
      rounds: 3,
    });
    for (const workload of workloads) {
      const { lb = Number.NaN, hlfet = Number.NaN } = workload.reference.ref[String(slots)] ?? {};
      const scale = scaleOf(workload.durationsMs);
      if (!(hlfet * 1000 * scale <= longestMs)) continue;
      const times = await leader.request<number[]>({
        op: 'run',
        spec: runOf(workload, scale),
        rounds,
      });
      const executedMs = Math.min(...times);
      done.push({
        graph: workload.graph,
        slots,
        scale,
        executedMs,
        executedOverHlfet: executedMs / (hlfet * 1000 * scale),
        executedOverLb: executedMs / (lb * 1000 * scale),
        overMsPerLevel: (executedMs - hlfet * 1000 * scale) / levelsOf(workload),
      });
    }
    return done;
  } finally {
    await cluster.stop();
  }
}
