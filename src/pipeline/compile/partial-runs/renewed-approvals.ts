/** Makes a resume ask for an approval again, if work that has succeeded behind it has to repeat. */
import { cacheScope } from '../../../core/cell/cache/scope.ts';
import { usesPins } from '../../../core/cell/images/pins.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { scriptOf } from '../../../records/actions.ts';
import { reachable, withDependents } from '../dependents.ts';
import { approvedWork, isApproval, type EarlierModule } from './old-approvals.ts';
import type { Overrides, Verdict } from './resume-plan.ts';

/** The outputs in which two approvals can differ. */
const VARYING_OUTPUTS = ['by', 'at', 'comment'];

/**
 * Returns the overrides with which to plan the resume again, or undefined if all approvals hold.
 * @param verdicts The plan that follows from `overrides`.
 */
export function withRenewedApprovals(
  spec: RunSpec,
  verdicts: readonly Verdict[],
  earlier: readonly EarlierModule[],
  overrides: Overrides,
): Overrides | undefined {
  const { modules } = spec;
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
    if (verdict.entry === undefined || verdict.hasMovedItems || followsChange)
      repeated.set(at, name);
  }
  if (repeated.size === 0) return undefined;
  const renewed = new Map<string, string>();
  for (const [at, cause] of reachable(repeated, (position) => modules[position]!.needs))
    if (isApproval(modules[at]!)) renewed.set(modules[at]!.name, cause);
  const reuse = new Set([...overrides.reuse, ...unaffectedModules(spec, verdicts, renewed)]);
  return { rerun: overrides.rerun, reuse, renewed };
}

/** Returns the modules that would repeat only because a new answer has other outputs, such as its time. */
function unaffectedModules(
  spec: RunSpec,
  verdicts: readonly Verdict[],
  renewed: ReadonlyMap<string, string>,
): string[] {
  const { modules } = spec;
  const succeeded = new Set(verdicts.map(({ name }) => name));
  const behindRenewed = withDependents(modules, ({ name }) => renewed.has(name));
  const isAskedAgain = (at: number): boolean => behindRenewed.has(at) && isApproval(modules[at]!);
  const mayChange = (module: ModuleSpec, at: number): boolean => {
    const { name, needs, wait, effectful, condition } = module;
    const seesAnswer = needs.some(isAskedAgain);
    // The new answer may enable a module that was skipped.
    if (seesAnswer && !succeeded.has(name) && /\bneeds\b/i.test(condition?.text ?? '')) return true;
    // An event is awaited again, and may bring other values.
    if (wait !== undefined) return !isApproval(module) && behindRenewed.has(at);
    // An effect stands. Only the cluster can tell whether an image has changed.
    return !effectful && (usesPins(module) || (seesAnswer && mayReadAnswer(spec, at)));
  };
  const affected = withDependents(modules, mayChange);
  return verdicts
    .filter(({ entry, dependsOn, hasMovedItems }) => {
      if (entry === undefined || dependsOn !== undefined || hasMovedItems) return false;
      return !affected.has(entry.module) && modules[entry.module]!.needs.some(isAskedAgain);
    })
    .map(({ name }) => name);
}

/** A function receives all outputs of its dependencies, and a command only those that it names. */
function mayReadAnswer(spec: RunSpec, at: number): boolean {
  const isCommand = scriptOf(spec.modules[at]!.action) !== undefined;
  return !isCommand || VARYING_OUTPUTS.some(cacheScope(spec, at).namesValue);
}
