/** Translates exit handlers and lifecycle hooks into modules behind a task or the workflow. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { and, or, type Condition } from '../conditions/condition.ts';
import { entriesOf, at, has, markRead } from '../yaml-access.ts';
import { readExpression, readWhen } from './expressions.ts';
import { hints } from './hints.ts';
import { resolve, type Result, type Scope } from './scope.ts';

export function hasHooks(owner: InputNode): boolean {
  return has(owner, 'onExit') || has(owner, 'hooks');
}

/**
 * Adds the hooks of a task or of the workflow, and returns their results by name.
 * @param scope The scope in which the subject started. It must resolve the subject's status.
 * @param status The name of that status, which is `workflow.status` or `tasks.NAME.status`.
 */
export function expandHooks(
  owner: InputNode,
  subject: Result,
  status: string,
  scope: Scope,
): (readonly [string, Result])[] {
  const { fields, modules, notes, expand, spec } = scope.workflow;
  const prefix = owner === spec ? '' : `${scope.name}/`;
  // Only the workflow's exit handler can fail the workflow.
  const placeOf = (name: string): Scope => ({
    ...scope,
    name: `${prefix}${name}`,
    after: subject.ends,
    isCleanup: scope.isCleanup || name === 'exit',
    mayFail: owner !== spec || name !== 'exit',
    lacksValue: false,
  });
  const hooks = fields.map(owner, 'hooks');
  const results = entriesOf(hooks).flatMap(({ key: name }) => {
    const hook = fields.map(hooks, name);
    if (hook === undefined) return [];
    return modules.covering(() => {
      const expression = fields.text(hook, 'expression');
      const place = placeOf(name);
      const found =
        name === 'exit'
          ? onExit(expression, place)
          : onPhase(expression ?? '', status, subject, place, scope);
      if (found === undefined)
        notes.attention(
          hook,
          `the condition of the hook ${quote(name)} cannot be translated`,
          `write an \`if\` for ${expression ?? 'it'}`,
        );
      const result = expand(hook, found ?? place);
      notes.unread(hook, hints);
      return [[name, result] as const];
    });
  });
  // `onExit` is the older spelling of the hook `exit`.
  const handler = at(owner, 'onExit');
  if (handler !== undefined)
    results.push(['exit', modules.covering(() => expand(markRead(handler), placeOf('exit')))]);
  return results;
}

function onExit(expression: string | undefined, place: Scope): Scope | undefined {
  if (expression === undefined) return place;
  const text = readExpression(expression, (name) => resolve(name, place));
  const condition = text && readWhen(text);
  return condition === undefined ? undefined : { ...place, guard: and(place.guard, condition) };
}

/**
 * Argo evaluates a hook's expression throughout the run. Only tests for a phase have a fixed time:
 * the start or the end of the subject.
 */
function onPhase(
  expression: string,
  status: string,
  subject: Result,
  place: Scope,
  start: Scope,
): Scope | undefined {
  const phases = expression.split('||').map((test) => {
    const [, name = '', phase] = /^([^\s=]+)\s*==\s*["'](\w+)["']$/.exec(test.trim()) ?? [];
    return name.replaceAll(/\[['"](.*?)['"]\]/g, '.$1').replace(/^steps\./, 'tasks.') === status
      ? phase
      : undefined;
  });
  if (phases.length === 1 && phases[0] === 'Running') return { ...place, after: start.after };
  const ends = new Map<string | undefined, Condition>([
    ['Succeeded', subject.succeeded],
    ['Failed', subject.failed],
    ['Error', false],
  ]);
  if (!phases.every((phase) => ends.has(phase))) return undefined;
  if (phases.includes('Error') && !phases.includes('Failed')) return undefined;
  return { ...place, guard: or(...phases.map((phase) => ends.get(phase)!)) };
}
