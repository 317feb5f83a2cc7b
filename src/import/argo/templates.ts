/** Expands the template that a task, a hook or the workflow names. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { and, not } from '../conditions/condition.ts';
import { STEPS_PER_EXPANSION } from '../limits.ts';
import { at, has, itemsOf, markRead, textAt } from '../yaml-access.ts';
import { enter, outputsOf } from './arguments.ts';
import { expandDag, type Body } from './dag.ts';
import { scalarOf } from './fields.ts';
import { hints } from './hints.ts';
import { expandLeaf, placeholder } from './leaves.ts';
import { integerIn, type Result, type Scope, type Task } from './scope.ts';
import { expandTask } from './tasks.ts';

/** The deepest nesting of templates, which is also Argo's limit. */
const DEPTH_MAX = 100;

export function isNested(template: InputNode | undefined): boolean {
  return has(template, 'dag') || has(template, 'steps');
}

/**
 * @param caller A task or a hook. For `entrypoint` and `onExit`, it is the name of the template,
 * which then gets the arguments of the workflow.
 */
export function expand(caller: InputNode, outer: Scope): Result {
  const { fields, templates } = outer.workflow;
  chargePipeline(STEPS_PER_EXPANSION, 'expanding its templates');
  const isName = caller.kind !== 'map';
  const name = (isName ? scalarOf(caller) : fields.text(caller, 'template')) ?? '';
  const template = (name === '' ? fields.map(caller, 'inline') : undefined) ?? templates.get(name);
  const scope =
    outer.name === '' && !isNested(template) ? { ...outer, name: name || 'main' } : outer;
  const refuse = (what: string, instead: string): Result => {
    for (const key of ['arguments', 'templateRef']) markRead(at(caller, key));
    return placeholder(caller, what, instead, { ...scope, name: scope.name || 'main' });
  };
  if (has(caller, 'templateRef')) {
    const [file, part] = ['name', 'template'].map(
      (key) => textAt(caller, 'templateRef', key) ?? '',
    );
    return refuse(
      `the template ${quote(`${file}/${part}`)} is in another resource`,
      'copy it into the workflow, and import again',
    );
  }
  if (template === undefined)
    return refuse(`the template ${quote(name)} is not defined`, 'write the command in `run`');
  if (scope.within.includes(template) || scope.within.length >= DEPTH_MAX)
    return refuse(
      `the template ${quote(name)} is recursive`,
      'write the loop as one command, or use `retry`',
    );
  const inner = enter(template, isName ? undefined : caller, scope);
  return isNested(template) ? expandNested(template, inner) : expandLeaf(template, inner);
}

function expandNested(template: InputNode, outer: Scope): Result {
  const { fields, notes } = outer.workflow;
  const scope = { ...outer, limit: limitOf(template, outer) };
  for (const node of fields.named(fields.map(template, 'inputs'), 'artifacts').values()) {
    // A path has no meaning without a container.
    fields.text(node, 'path');
    fields.flag(node, 'optional');
  }
  const dag = fields.map(template, 'dag');
  const { tasks, ends, succeeded } =
    dag === undefined ? expandSteps(template, scope) : expandDag(dag, scope);
  const outputs = outputsOf(template, { ...scope, tasks });
  notes.unread(template, hints);
  return {
    ...outputs,
    ends,
    succeeded,
    failed: and(scope.guard, not(succeeded)),
    completed: scope.guard,
  };
}

/** Groups of steps run one after another, and the steps of a group run in parallel. */
function expandSteps(template: InputNode, scope: Scope): Body {
  const { fields, modules } = scope.workflow;
  const tasks = new Map<string, Task>();
  let { after, guard } = scope;
  for (const group of fields.list(template, 'steps')) {
    if (group.kind !== 'list') fields.invalid(group, 'steps', 'a list of lists');
    const steps = [...fields.named(undefined, 'steps', itemsOf(group))].map(
      ([name, node]) =>
        [
          name,
          modules.covering(() => expandTask(node, name, { ...scope, tasks, after, guard })),
        ] as const,
    );
    if (steps.length === 0) continue;
    for (const [name, step] of steps) tasks.set(name, step);
    after = steps.flatMap(([, step]) => step.ends);
    guard = and(...steps.map(([, step]) => step.proceeds));
  }
  return { tasks, ends: after, succeeded: guard };
}

/** Translates `parallelism`, which limits the tasks of one use of a template. */
function limitOf(template: InputNode, scope: Scope): Scope['limit'] {
  const { notes, project, templates } = scope.workflow;
  const max = integerIn(template, 'parallelism', scope);
  if (max === undefined || max === 0) return undefined;
  const place = at(template, 'parallelism')!;
  const groups = has(template, 'dag')
    ? [at(template, 'dag', 'tasks')]
    : itemsOf(at(template, 'steps'));
  const isShared = (tasks: readonly InputNode[]): boolean =>
    tasks.length > 1 &&
    tasks.some((task) =>
      isNested(at(task, 'inline') ?? templates.get(textAt(task, 'template') ?? '')),
    );
  if (groups.map(itemsOf).some(isShared))
    notes.attention(
      place,
      '`parallelism` cannot count nested templates beside other tasks',
      'order them with `after`, or set `limit`',
    );
  notes.info(
    place,
    '`parallelism` is shared by all runs of this pipeline',
    'see `limit` on the modules',
  );
  const key = [project, textAt(template, 'name') ?? '', scope.name]
    .filter((part) => part !== '')
    .join('/');
  return { key: key.replaceAll(/[^\w./-]/g, '-').slice(-128), max };
}
