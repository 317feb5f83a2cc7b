/** Predicts the outcome of `if` conditions before a run starts. */
import { countingNeeds, hasConditions, SKIPPED, SUCCESS } from '../../cell/state/conditions.ts';
import type { ModuleSpec } from '../../cell/spec/types.ts';
import { planWaves } from './waves.ts';

/**
 * Returns the positions of the modules that are skipped if nothing fails. A module whose `if` reads
 * the outputs of other modules is assumed to run.
 */
export function predictedSkips(modules: readonly ModuleSpec[]): ReadonlySet<number> {
  const skipped = new Set<number>();
  if (!hasConditions(modules)) return skipped;
  // A skip propagates to all transitive dependents, even through modules that run anyway.
  const behindSkip = new Set<number>();
  for (const position of planWaves(modules).flat()) {
    const module = modules[position]!;
    const isBehind = countingNeeds(module).some((need) => behindSkip.has(need));
    const isSkipped = ((module.condition?.under ?? SUCCESS) & (isBehind ? SKIPPED : SUCCESS)) === 0;
    if (isSkipped) skipped.add(position);
    if (isSkipped || isBehind) behindSkip.add(position);
  }
  return skipped;
}
