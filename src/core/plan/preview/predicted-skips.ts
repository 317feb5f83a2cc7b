/** What is known of conditions before a run begins. */
import { countingNeeds, hasConditions, SKIPPED, SUCCESS } from '../../cell/state/conditions.ts';
import type { ModuleSpec } from '../../cell/spec/types.ts';
import { planWaves } from './waves.ts';

/** Positions of the modules that are skipped when nothing fails. One whose `if` reads what others leave counts as executed. */
export function skippedAhead(modules: readonly ModuleSpec[]): ReadonlySet<number> {
  const skipped = new Set<number>();
  if (!hasConditions(modules)) return skipped;
  // A skip is seen from however far behind, also through modules that are executed all the same.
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
