/**
 * Estimates each module's duration and its remaining path, the longest chain of work from that
 * module to the end of the run. The functions are generators so that a leader can process a large
 * graph in slices. Other callers use `runToCompletion`.
 */
import { specOf } from '../cell/state/accessors.ts';
import { learnedDurationMs } from '../cell/state/history/duration-history.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import type { ModuleSpec, RunSpec } from '../cell/spec/types.ts';
import { runToCompletion, type Slice } from '../lib/slice.ts';

/** Assumed duration of a module when no module of its run has a known duration. */
export const UNKNOWN_DURATION_MS = 1_000;

/** The time to start and remove one container, which a declared or learned duration includes. */
const CONTAINER_START_MS = 1_000;

type Containers = Pick<ModuleSpec, 'container' | 'serviceContainers'>;

export type Graph = readonly (Pick<ModuleSpec, 'needs' | 'durationMs'> & Containers)[];

/** Returns the estimate for a module whose duration is not known. */
export function assumedDurationMs(module: Containers, averageMs = UNKNOWN_DURATION_MS): number {
  const containers = (module.container ? 1 : 0) + (module.serviceContainers?.length ?? 0);
  return averageMs + containers * CONTAINER_START_MS;
}

/** Number of modules processed between checks of the slice budget. */
const CHUNK = 1_000;
/**
 * Allocating an array costs one `Slice` step per 8 elements, because fresh memory is paged in on
 * first access.
 */
const NEW_PER_STEP = 8;

/** How long each module of a graph is expected to take. */
export interface Durations {
  readonly eachMs: Float64Array;
  /** The duration assumed for modules that declare none and have no history from earlier runs. */
  readonly averageMs: number;
}

/**
 * Returns the duration that a module declares, else the one learned from earlier runs, else
 * undefined.
 */
export function knownDurationMs(state: CellState, module: ModuleRecord): number | undefined {
  const { durationMs, name } = specOf(module);
  return durationMs > 0 ? durationMs : learnedDurationMs(state, module.run.spec.name, name);
}

/**
 * Returns the expected duration of each module: the declared one, else the average of the declared
 * durations in the graph, else UNKNOWN_DURATION_MS.
 */
export function expectedDurations(modules: Graph): Float64Array {
  return runToCompletion((slice) => durationsInSlices(modules, () => undefined, slice)).eachMs;
}

export function* expectedDurationsOf(
  state: CellState,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, Durations> {
  return yield* durationsInSlices(
    spec.modules,
    (module) => learnedDurationMs(state, spec.name, spec.modules[module]!.name),
    slice,
  );
}

function* durationsInSlices(
  modules: Graph,
  learned: (module: number) => number | undefined,
  slice: Slice,
): Generator<undefined, Durations> {
  const durations = new Float64Array(modules.length).fill(-1);
  if (slice.spent(modules.length / NEW_PER_STEP)) yield undefined;
  let sum = 0;
  let known = 0;
  for (let i = 0; i < modules.length; i++) {
    if (i % CHUNK === 0 && slice.spent(Math.min(CHUNK, modules.length - i))) yield undefined;
    const declared = modules[i]!.durationMs;
    const duration = declared > 0 ? declared : learned(i);
    if (duration === undefined) continue;
    durations[i] = duration;
    sum += duration;
    known++;
  }
  const averageMs = known === 0 ? UNKNOWN_DURATION_MS : sum / known;
  if (known < modules.length) {
    for (let i = 0; i < modules.length; i++) {
      if (i % CHUNK === 0 && slice.spent(Math.min(CHUNK, modules.length - i))) yield undefined;
      if (durations[i] === -1) durations[i] = assumedDurationMs(modules[i]!, averageMs);
    }
  }
  return { eachMs: durations, averageMs };
}

/**
 * Returns the remaining path of each module: its own duration plus the longest path through its
 * dependents. Modules with longer paths should start first.
 */
export function remainingPaths(
  modules: Graph,
  durations: Float64Array,
  childStart: Int32Array,
): Float64Array {
  return runToCompletion((slice) => remainingInSlices(modules, durations, childStart, slice));
}

/**
 * Computes each module's remaining path: its duration plus the longest path through its dependents.
 * Modules are visited in reverse topological order, so their dependents are always computed first.
 */
export function* remainingInSlices(
  modules: Graph,
  durations: Float64Array,
  childStart: Int32Array,
  slice: Slice,
): Generator<undefined, Float64Array> {
  const remaining = new Float64Array(modules.length);
  if (slice.spent(modules.length / NEW_PER_STEP)) yield undefined;
  const left = new Int32Array(modules.length);
  const stack = new Int32Array(modules.length);
  if (slice.spent(modules.length / NEW_PER_STEP)) yield undefined;
  let size = 0;
  for (let i = 0; i < modules.length; i++) {
    if (i % CHUNK === 0 && slice.spent(Math.min(CHUNK, modules.length - i))) yield undefined;
    left[i] = childStart[i + 1]! - childStart[i]!;
    if (left[i] === 0) stack[size++] = i;
  }
  while (size > 0) {
    const module = stack[--size]!;
    const { needs } = modules[module]!;
    const path = remaining[module]! + durations[module]!;
    remaining[module] = path;
    for (const need of needs) {
      if (path > remaining[need]!) remaining[need] = path;
      if (--left[need]! === 0) stack[size++] = need;
    }
    if (slice.spent(1 + needs.length)) yield undefined;
  }
  return remaining;
}
