/** Makes a resume ask for an approval again, if work that has succeeded behind it has to repeat. */
import { usesPins } from '../../../core/cell/images/pins.ts';
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import { reachable, withDependents } from '../dependents.ts';
import { approvedWork, isApproval, type EarlierModule } from './old-approvals.ts';
import type { Overrides, Verdict } from './resume-plan.ts';

/**
 * Returns the overrides with which to plan the resume again, or undefined if all approvals hold.
 * @param verdicts The plan that follows from `overrides`.
 */
export function withRenewedApprovals(
  modules: readonly ModuleSpec[],
  verdicts: readonly Verdict[],
  earlier: readonly EarlierModule[],
  overrides: Overrides,
): Overrides | undefined {
  const entries = verdicts.flatMap(({ entry }) => entry ?? []);
  const { guarded, changed } = approvedWork(modules, entries, earlier);
  const verdictByName = new Map(verdicts.map((verdict) => [verdict.name, verdict]));
  const repeated = new Map<number, string>();
  for (const at of guarded) {
    const { name, needs } = modules[at]!;
    const verdict = verdictByName.get(name);
    if (verdict === undefined || verdict.hasOnlyNewItems || overrides.rerun.has(name)) continue;
    const followsChange =
      verdict.dependsOn !== undefined && needs.some((need) => changed.has(need));
    if (verdict.entry === undefined || followsChange) repeated.set(at, name);
  }
  if (repeated.size === 0) return undefined;
  const renewed = new Map<string, string>();
  for (const [at, cause] of reachable(repeated, (position) => modules[position]!.needs))
    if (isApproval(modules[at]!)) renewed.set(modules[at]!.name, cause);
  const reuse = new Set([...overrides.reuse, ...unaffectedModules(modules, verdicts, renewed)]);
  return { rerun: overrides.rerun, reuse, renewed };
}

/** Returns the modules that would repeat only because a new answer has other outputs, such as its time. */
function unaffectedModules(
  modules: readonly ModuleSpec[],
  verdicts: readonly Verdict[],
  renewed: ReadonlyMap<string, string>,
): string[] {
  const behindRenewed = withDependents(modules, ({ name }) => renewed.has(name));
  const isAskedAgain = (at: number): boolean => behindRenewed.has(at) && isApproval(modules[at]!);
  // Only the cluster can tell whether an image has changed.
  const behindImage = withDependents(modules, (module) => !module.effectful && usesPins(module));
  return verdicts
    .filter(({ entry, dependsOn, hasMovedItems }) => {
      if (entry === undefined || dependsOn !== undefined || hasMovedItems) return false;
      return !behindImage.has(entry.module) && modules[entry.module]!.needs.some(isAskedAgain);
    })
    .map(({ name }) => name);
}
