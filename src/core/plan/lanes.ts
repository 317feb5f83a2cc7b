/**
 * A simplified schedule simulation on identical lanes, each running one module at a time. It
 * matches the planner for a run that has the cluster to itself and modules of equal size, at about
 * a hundredth of the cost of a full dry run.
 */
import { specOf } from '../cell/state/accessors.ts';
import { totalMilliCpu, type Requirement } from '../cell/spec/matching.ts';
import { sessionFits } from '../cell/state/scheduling/node-capacity.ts';
import { modulePolicy, runPolicy } from '../cell/spec/policy.ts';
import { limitsOf } from '../cell/state/scheduling/permits.ts';
import {
  isFinal,
  type CellState,
  type RunRecord,
  type SessionRecord,
} from '../cell/state/state.ts';
import { Heap } from '../lib/collections/heap.ts';
import type { Slice } from '../lib/slice.ts';
import type { Graph } from './durations.ts';

/**
 * Simulating one module costs 6 steps of the `Slice` work budget, for its pass through the ready
 * heap and the running heap.
 */
const MODULE_STEPS = 6;

export interface Lanes {
  readonly modules: Graph;
  readonly childStart: Int32Array;
  readonly childList: Int32Array;
  readonly count: number;
}

export interface LaneSchedule {
  readonly makespanMs: number;
  /** End time of each module, relative to the start of the simulation. */
  readonly endsMs: Float64Array;
}

/**
 * Builds the lane model of a run.
 * @returns undefined if the model would be inaccurate: modules differ in size, are constrained by
 * more than their dependencies, use `foreach` or GPUs, or have already finished, or other runs are using the
 * nodes.
 */
export function* lanesOf(
  state: CellState,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, Lanes | undefined> {
  const { barrier, parallelMax } = runPolicy(run.spec);
  if (barrier !== 'none') return undefined;
  const requirements = new Set<Requirement>();
  for (const module of run.modules) {
    const spec = specOf(module);
    if (isFinal(module.phase) || spec.foreach !== undefined) return undefined;
    if (modulePolicy(spec).priority !== 0 || limitsOf(module).length > 0) return undefined;
    if (module.requirement.requires.gpu !== undefined) return undefined;
    requirements.add(module.requirement);
    if (slice.spent(1)) yield undefined;
  }
  const [first] = requirements;
  if (first === undefined || first.milliCpu === 0) return undefined;
  const sessions = [...state.sessions.values()];
  if (sessions.reduce((sum, { milliCpuUsed }) => sum + milliCpuUsed, 0) > run.milliCpuUsed)
    return undefined;
  let count = 0;
  for (const session of sessions) {
    if (state.drained.has(session.nodeId)) continue;
    const here = atOnce(session, first);
    for (const other of requirements) {
      if (other.milliCpu !== first.milliCpu || atOnce(session, other) !== here) return undefined;
      if (slice.spent(1)) yield undefined;
    }
    count += here;
  }
  if (count === 0) return undefined;
  return {
    modules: run.spec.modules,
    childStart: run.childStart,
    childList: run.childList,
    count: parallelMax === 0 ? count : Math.min(count, parallelMax),
  };
}

function atOnce(session: SessionRecord, requirement: Requirement): number {
  if (!sessionFits(session, requirement)) return 0;
  const { capabilities } = session;
  const byCpu = totalMilliCpu(capabilities) / requirement.milliCpu;
  const byMemory = requirement.memory === 0 ? Infinity : capabilities.memory / requirement.memory;
  return Math.floor(Math.min(byCpu, byMemory));
}

/** Returns the cost of one call to `simulateLanes` in `Slice` steps. */
export function simulationSteps({
  modules,
  childList,
}: Pick<Lanes, 'modules' | 'childList'>): number {
  return (1 + MODULE_STEPS) * modules.length + childList.length;
}

/**
 * Simulates the run. A free lane takes the ready module with the highest rank, with ties broken by
 * file order.
 * @param direction `backward` simulates from the end of the run, with all dependencies reversed.
 */
export function* simulateLanes(
  { modules, childStart, childList, count }: Lanes,
  durationsMs: Float64Array,
  ranks: Float64Array,
  direction: 'forward' | 'backward',
  slice: Slice,
): Generator<undefined, LaneSchedule> {
  const isForward = direction === 'forward';
  const endsMs = new Float64Array(modules.length);
  const open = new Int32Array(modules.length);
  const ready = new Heap<number>((a, b) => (ranks[a] === ranks[b] ? a < b : ranks[a]! > ranks[b]!));
  const running = new Heap<number>((a, b) => endsMs[a]! < endsMs[b]!);
  for (let i = 0; i < modules.length; i++) {
    open[i] = isForward ? modules[i]!.needs.length : childStart[i + 1]! - childStart[i]!;
    if (open[i] === 0) ready.push(i);
    if (slice.spent(1)) yield undefined;
  }
  for (let nowMs = 0; ;) {
    while (running.size < count && ready.size > 0) {
      const module = ready.pop()!;
      endsMs[module] = nowMs + durationsMs[module]!;
      running.push(module);
      if (slice.spent(MODULE_STEPS)) yield undefined;
    }
    if (running.size === 0) return { makespanMs: nowMs, endsMs };
    nowMs = endsMs[running.peek()!]!;
    while (running.size > 0 && endsMs[running.peek()!] === nowMs) {
      const module = running.pop()!;
      const next = isForward
        ? childList.subarray(childStart[module], childStart[module + 1])
        : modules[module]!.needs;
      for (const other of next) if (--open[other]! === 0) ready.push(other);
      if (slice.spent(next.length)) yield undefined;
    }
  }
}
