/**
 * The waves of a run. A module's wave is one after the latest wave of its dependencies. The reducer
 * uses waves only in runs with `barrier: wave`, where a wave starts once all earlier ones have
 * ended, whatever their results.
 */
import { assert } from '../../lib/assert.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import { openNeeds, specOf } from './accessors.ts';
import { isUnanswered, judge } from './conditions.ts';
import { orderInSlices, type Children } from '../spec/needs.ts';
import { hasRowCondition } from '../spec/lists/rows.ts';
import type { ModuleRecord, Waves } from './state.ts';
import type { ModuleSpec } from '../spec/types.ts';

/**
 * Returns the wave of each module: 0 without dependencies, and otherwise one more than the highest
 * wave of its dependencies.
 */
export function waveOfEach(modules: readonly Pick<ModuleSpec, 'needs'>[]): Int32Array {
  return runToCompletion((slice) => wavesInSlices(modules, slice));
}

function* wavesInSlices(
  modules: readonly Pick<ModuleSpec, 'needs'>[],
  slice: Slice,
  children?: Children,
): Generator<undefined, Int32Array> {
  const order = yield* orderInSlices(modules, slice, children);
  assert(order.length === modules.length, 'a validated pipeline must not have a cycle');
  const waves = new Int32Array(modules.length);
  for (const module of order) {
    const { needs } = modules[module]!;
    for (const need of needs) waves[module] = Math.max(waves[module]!, waves[need]! + 1);
    if (slice.spent(1 + needs.length)) yield undefined;
  }
  return waves;
}

/** Builds the waves of a newly submitted run. */
export function* newWavesInSlices(
  modules: readonly Pick<ModuleSpec, 'needs'>[],
  children: Children,
  slice: Slice,
): Generator<undefined, Waves> {
  const of = yield* wavesInSlices(modules, slice, children);
  let count = 0;
  for (const wave of of) if (wave >= count) count = wave + 1;
  const open = new Int32Array(count);
  for (const wave of of) open[wave]!++;
  if (slice.spent(modules.length / 4)) yield undefined;
  const start = new Int32Array(count + 1);
  for (let wave = 0; wave < count; wave++) start[wave + 1] = start[wave]! + open[wave]!;
  const cursor = start.slice();
  const list = new Int32Array(modules.length);
  for (let module = 0; module < of.length; module++) list[cursor[of[module]!]!++] = module;
  if (slice.spent(modules.length / 4)) yield undefined;
  return { of, start, list, open, current: 0 };
}

/**
 * Advances to the first wave that has unfinished modules.
 * @returns Whether the current wave changed.
 */
export function nextWave(waves: Waves): boolean {
  const before = waves.current;
  while (waves.current < waves.open.length && waves.open[waves.current] === 0) waves.current++;
  return waves.current !== before;
}

/** Whether a module is waiting for a dependency or for its wave. */
export function isHeld(module: ModuleRecord): boolean {
  const { waves } = module.run;
  return openNeeds(module) > 0 || (waves !== null && waves.of[module.template]! > waves.current);
}

/**
 * Returns the phase that an unfinished, unclaimed module should have. It is `waiting` while a
 * dependency, its wave or its condition is pending, and always for a `wait` module.
 */
export function restPhase(module: ModuleRecord): 'waiting' | 'ready' {
  const waits = specOf(module).wait !== undefined;
  return waits || isHeld(module) || isUnanswered(module) ? 'waiting' : 'ready';
}

/** Whether a module is only waiting for the leader to evaluate its condition. */
export function awaitsCondition(module: ModuleRecord): boolean {
  // A merge can change what existing rows get from their dependencies.
  if (module.phase === 'expanded')
    return (
      isUnanswered(module) && !isHeld(module) && hasRowCondition(module.run.spec, module.index)
    );
  return (
    module.phase === 'waiting' && module.item === -1 && !isHeld(module) && judge(module) === 'ask'
  );
}

/**
 * Counts a module as unfinished in its wave, because it has to run again.
 * @returns Whether a later wave that had already started must now wait for the module.
 */
export function reopenWave(waves: Waves, module: number): boolean {
  const wave = waves.of[module]!;
  waves.open[wave]!++;
  if (wave >= waves.current) return false;
  waves.current = wave;
  return true;
}
