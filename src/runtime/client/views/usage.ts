/** Builds the fields of a module's view that compare its use with its reservation. */
import { MILLI } from '../../../core/cell/spec/matching.ts';
import { itemsOf } from '../../../core/cell/state/foreach.ts';
import { isFinal, type ModuleRecord } from '../../../core/cell/state/state.ts';
import { requiresAdvice, type Usage } from '../../../core/text/usage.ts';
import type { ModuleView } from '../../api.ts';

export function usageFields({
  outcome,
  phase,
  requirement,
}: ModuleRecord): Usage & Pick<ModuleView, 'durationMs'> {
  return {
    durationMs: outcome?.durationMs ?? 0,
    memoryUsed: outcome?.memoryUsed ?? 0,
    memoryAsked: isFinal(phase) ? (outcome?.memoryAsked ?? 0) : requirement.memory,
    ...(outcome?.memoryExact && { memoryExact: true }),
    ...(outcome?.cpuMs !== undefined && {
      cpuMs: outcome.cpuMs,
      cpuAsked: (outcome.milliCpuAsked ?? 0) / MILLI,
    }),
  };
}

/** An item gets the advice for its whole `foreach`, which takes time in proportion to its items. */
export function adviceField(module: ModuleRecord): Pick<ModuleView, 'requiresAdvice'> {
  const { run, item, index, template } = module;
  const expansion = run.expansions.get(item === -1 ? index : template);
  const judged = expansion === undefined ? [module] : itemsOf(run, expansion);
  const advice = requiresAdvice(judged.map((one) => ({ ...usageFields(one), phase: one.phase })));
  return advice.length === 0 ? {} : { requiresAdvice: advice };
}
