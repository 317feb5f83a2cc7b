/**
 * Groups modules into waves for display. Waves act as barriers only if the run sets `barrier:
 * wave`.
 */
import type { ModuleSpec } from '../../cell/spec/types.ts';
import { waveOfEach } from '../../cell/state/waves.ts';

/**
 * A module's wave is one more than the highest wave of its dependencies.
 * @returns the module positions of each wave, in file order.
 */
export function planWaves(modules: readonly Pick<ModuleSpec, 'needs'>[]): number[][] {
  const of = waveOfEach(modules);
  const waves: number[][] = [];
  for (const [module, wave] of of.entries()) (waves[wave] ??= []).push(module);
  return waves;
}
