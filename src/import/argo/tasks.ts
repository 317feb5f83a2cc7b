/** Translates one step or DAG task, with its `when`, its loop and its hooks. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { and, not, or, type Condition } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import { property } from '../expression-text.ts';
import { at, markRead, textAt, without, type YamlValue } from '../yaml-access.ts';
import { enter } from './arguments.ts';
import { comparison, endedAs } from './comparisons.ts';
import { readWhen } from './expressions.ts';
import { hints } from './hints.ts';
import { expandHooks, hasHooks } from './hooks.ts';
import { isPod, placeholder, podLeaf, type LeafResult } from './leaves.ts';
import { itemsOf, itemText, loopOf, type Loop } from './loops.ts';
import { NO_OUTPUTS, textIn, type Items, type Result, type Scope, type Task } from './scope.ts';
import { absenceOf, expressionOf, withFallback, type Text } from './text.ts';

type Phases = Omit<Task, 'proceeds'>;

/** Whether `continueOn` lets the workflow continue after the task has failed. */
export function continuesOnFailure(
  node: InputNode,
  { workflow: { fields, notes } }: Scope,
): boolean {
  const continueOn = fields.map(node, 'continueOn');
  const [failed, error] = ['failed', 'error'].map((key) => fields.flag(continueOn, key) === true);
  if (error && !failed)
    notes.attention(
      continueOn!,
      '`continueOn.error` needs `failed`, because an error is a failure in Skein',
      'set `continue-on-error` to continue after both, or delete this `todo` to stop',
    );
  return failed!;
}

/** @param outer Its `guard` says when the task is reached, which is before `when` is tested. */
export function expandTask(node: InputNode, name: string, outer: Scope): Task {
  const { notes } = outer.workflow;
  const continues = continuesOnFailure(node, outer);
  const scope = {
    ...outer,
    name: outer.name === '' ? name : `${outer.name}/${name}`,
    mayFail: outer.mayFail || continues,
  };
  const loop = loopOf(node, scope);
  const task = loop === undefined ? once(node, name, scope) : repeated(node, name, loop, scope);
  notes.unread(without(node, 'inline'), hints);
  return { ...task, proceeds: continues ? or(task.completed, task.skipped) : task.passed };
}

/** Adds the task's `when` to the guard. One that cannot be translated is reported instead. */
function guarded(
  node: InputNode,
  scope: Scope,
): { readonly inner: Scope; readonly when: Condition } {
  const text = textIn(node, 'when', scope) ?? [];
  const condition = readWhen(text);
  if (condition === undefined)
    scope.workflow.notes.attention(
      at(node, 'when')!,
      `the condition ${textAt(node, 'when')} cannot be translated`,
      'add it to `if`',
    );
  const when = or(absenceOf(text), condition ?? true);
  const lacksValue = or(scope.lacksValue, absenceOf(text));
  return { when, inner: { ...scope, guard: and(scope.guard, when), lacksValue } };
}

function once(node: InputNode, name: string, scope: Scope): Phases {
  const { inner, when } = guarded(node, scope);
  const result: Result & Partial<LeafResult> = scope.workflow.expand(node, inner);
  const notRun =
    result.module === undefined
      ? not(result.succeeded)
      : endedAs(result.module, 'result', 'skipped');
  const skipped =
    when !== true && and(scope.guard, result.module === undefined ? not(when) : notRun);
  const output = (key: string): Text | undefined => {
    const value = result.output(key);
    if (value === undefined || (when === true && !scope.mayFail)) return value;
    const optional = [{ expression: expressionOf(value), absent: or(notRun, absenceOf(value)) }];
    const fallback = result.parameters?.get(key.slice('parameters.'.length));
    return fallback === undefined ? optional : withFallback(optional, fallback);
  };
  const task = { ...result, output, skipped, passed: or(result.succeeded, skipped) };
  if (!hasHooks(node)) return task;
  const tasks = new Map(scope.tasks).set(name, { ...task, proceeds: true });
  const hooks = expandHooks(node, result, `tasks.${name}.status`, { ...inner, tasks });
  return { ...task, ends: [...task.ends, ...hooks.flatMap(([, { ends }]) => ends)] };
}

function repeated(node: InputNode, name: string, loop: Loop, scope: Scope): Phases {
  const { templates } = scope.workflow;
  const template = at(node, 'inline') ?? templates.get(textAt(node, 'template') ?? '');
  if (isPod(template) && !hasHooks(node) && !loop.isUnrolled) {
    const task = asForeach(node, template, loop, scope);
    if (task !== undefined) return task;
  }
  const list = loop.list();
  if (list !== undefined) return unrolled(node, name, list, isPod(template), scope);
  const result = placeholder(
    markRead(node),
    `${quote(name)} repeats more than one container for a list that is known only at run time`,
    'write its modules, each with `foreach`',
    scope,
  );
  return { ...result, skipped: false, passed: result.succeeded };
}

/** Returns undefined if the items turn out to need a module each. */
function asForeach(
  node: InputNode,
  template: InputNode,
  loop: Loop,
  scope: Scope,
): Phases | undefined {
  const { items, ready } = loop.open();
  const reached = and(scope.guard, ready);
  const { inner, when } = guarded(node, { ...scope, guard: reached, item: items.item });
  const leaf = podLeaf(template, enter(template, node, inner));
  if (loop.isUnrolled) return undefined;
  const result = leaf(new Draft().set('foreach', items.foreach).set('fail-fast', false));
  // In Argo, a loop without items is skipped, and one whose items are all skipped succeeds.
  const passed = or(
    result.succeeded,
    when !== true && and(reached, endedAs(result.module, 'result', 'skipped')),
  );
  const failed = or(result.failed, and(scope.guard, not(ready)));
  return {
    ...NO_OUTPUTS,
    // Argo's lists have only the items that succeeded.
    output: (key) => (when === true && !scope.mayFail ? aggregated(result, key) : undefined),
    ends: result.ends,
    passed,
    failed,
    succeeded: and(passed, not(items.isEmpty)),
    skipped: and(passed, items.isEmpty),
    completed: when === true && ready === true ? result.completed : or(passed, failed),
    loop: {
      anySucceeded: result.anySucceeded,
      allFailed: () => (when === true ? and(result.failed, not(result.anySucceeded())) : undefined),
      over: (output) => (scope.mayFail ? undefined : gathered(result, output)),
    },
  };
}

/**
 * Returns the JSON list of what the items wrote to an output. Argo embeds results as JSON, and
 * parameters only if they are maps or lists.
 */
function aggregated(result: LeafResult, output: string): Text | undefined {
  const text = result.output(output);
  if (text === undefined) return undefined;
  const list = expressionOf(text);
  const embedded = `format('[{0}]', join(${list}))`;
  if (output === 'result') return [{ expression: `fromJSON(${embedded})`, isList: true }];
  const expression = `matches(${list}[0], '^[{[]') && fromJSON(${embedded}) || ${list}`;
  return [{ expression: `(${expression})`, isList: true }];
}

/** Returns a loop over the values that the items of another loop wrote. */
function gathered(result: LeafResult, output: string): Items | undefined {
  const listOf = (name: string): string | undefined => {
    const text = result.output(name);
    return text && expressionOf(text);
  };
  const [first] = result.parameters.keys();
  const list = listOf(output === 'parameters' ? `parameters.${first}` : output);
  if (list === undefined) return undefined;
  const items = itemsOf(list, comparison(`toJSON(${list})`, '==', "'[]'"));
  const item = (path: string): Text | undefined => {
    if (output !== 'parameters')
      return path === '' ? items.item(path) : [{ expression: property('fromJSON(item)', path) }];
    if (path === first) return items.item('');
    const values = listOf(`parameters.${path}`);
    return values === undefined ? undefined : [{ expression: `${values}[item.index]` }];
  };
  return { ...items, item };
}

function unrolled(
  node: InputNode,
  name: string,
  list: readonly YamlValue[],
  isLeaf: boolean,
  scope: Scope,
): Phases {
  const parts: Phases[] = [];
  for (const [index, value] of list.entries()) {
    const item = (path: string): Text | undefined => {
      const text = itemText(value, path);
      return text === undefined ? undefined : [text];
    };
    // `limit` counts modules, so a nested template waits for an earlier copy instead.
    const earlier =
      isLeaf || scope.limit === undefined ? [] : (parts[index - scope.limit.max]?.ends ?? []);
    parts.push(
      once(node, name, {
        ...scope,
        name: `${scope.name}.${index}`,
        after: [...scope.after, ...earlier],
        item,
      }),
    );
  }
  if (parts.length === 0) {
    // The module keeps the task visible, and gives a workflow without other tasks something to run.
    markRead(node);
    scope.workflow.notes.info(node, `${quote(name)} has no items`, 'it is always skipped');
    scope.workflow.modules.add({ ...scope, guard: false }, () => new Draft().set('run', 'true'));
  }
  const passed = and(parts.length > 0 || scope.guard, ...parts.map((part) => part.passed));
  const failed = or(...parts.map((part) => part.failed));
  return {
    ...NO_OUTPUTS,
    ends: parts.length === 0 ? scope.after : parts.flatMap(({ ends }) => ends),
    passed,
    failed,
    succeeded: parts.length > 0 && passed,
    skipped: parts.length === 0 && passed,
    completed: parts.length > 0 && scope.guard,
    loop: {
      anySucceeded: () => or(...parts.map((part) => part.succeeded)),
      allFailed: () => and(parts.length > 0, ...parts.map((part) => part.failed)),
      over: () => undefined,
    },
  };
}
