/** Finds runs that would succeed without doing anything. */
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { conditionText } from '../../core/cell/state/conditions.ts';
import { predictedSkips } from '../../core/plan/preview/predicted-skips.ts';
import { tryOr } from '../../errors.ts';
import { compileCondition } from '../expressions/condition.ts';
import { literal, renamed } from '../expressions/renaming.ts';
import { quote } from '../text/problems.ts';

/** Whether every module is known to be skipped. A publisher then has nothing to copy. */
export function skipsEverything(modules: readonly ModuleSpec[]): boolean {
  const skipped = predictedSkips(modules);
  return modules.every(({ publishes }, at) => skipped.has(at) || publishes !== undefined);
}

/** Returns a warning if a run of the named trigger would skip every module. */
export function skippedRunWarning(spec: RunSpec, trigger: string): string | undefined {
  const modules = spec.modules.map((module) => withTriggerName(module, trigger, spec.params));
  const first = modules.find(({ condition }) => condition !== undefined);
  if (first === undefined || !skipsEverything(modules)) return undefined;
  const ref = spec.git?.branch || spec.git?.tag;
  const where = ref ? ` on ${ref}` : '';
  return `every module would be skipped${where}, so the run would succeed without doing anything; module ${quote(first.name)} has \`if: ${conditionText(first)}\``;
}

/** Decides a condition that lacks only the trigger's name, as that of an imported schedule does. */
function withTriggerName(module: ModuleSpec, name: string, params: RunSpec['params']): ModuleSpec {
  const { condition } = module;
  if (condition?.open !== true) return module;
  const text = renamed(condition.text, (context, [property]) =>
    context === 'trigger' && property === 'name'
      ? { text: `(${literal(name)})`, parts: 1 }
      : undefined,
  );
  // A condition that cannot be evaluated fails its module instead of skipping it.
  const { under } = tryOr(() => compileCondition(text, params), condition);
  return { ...module, condition: { ...condition, under } };
}
