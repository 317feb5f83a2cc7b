/** Expands a `dag` template. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { and, conditionText, not, opaque, or, type Condition } from '../conditions/condition.ts';
import { at, has, markRead } from '../yaml-access.ts';
import { readDepends, type Depends } from './depends.ts';
import { fixedIn, type Scope, type Task } from './scope.ts';
import { continuesOnFailure, expandTask } from './tasks.ts';

/** The tasks of a `dag` or `steps` template. */
export interface Body {
  readonly tasks: ReadonlyMap<string, Task>;
  readonly ends: readonly string[];
  readonly succeeded: Condition;
}

interface Vertex {
  readonly node: InputNode;
  /** Undefined if `depends` is malformed, names an unknown task, or is part of a cycle. */
  depends: Depends | undefined;
  readonly dependants: Vertex[];
  readonly continues: boolean;
  /** Whether a later task can make up for its failure. */
  isHandled: boolean;
}

export function expandDag(dag: InputNode, scope: Scope): Body {
  const { fields, modules } = scope.workflow;
  const { order, targets } = sorted(dag, scope);
  markHandled(order, targets, scope);
  // Despite Argo's manual, `failFast` stops no branch: `executeDAG` starts every task that is ready,
  // and `assessDAGPhase` reads the flag only when no task is running.
  fields.flag(dag, 'failFast');
  const tasks = new Map<string, Task>();
  // A task that does not run inherits the failures before it (`assessDAGPhase` in Argo's dag.go).
  const healthy = new Map<string, Condition>();
  /** The tasks that are omitted only after a failure. */
  const plain = new Set<string>();
  for (const [name, { node, depends, isHandled }] of order) {
    const names = depends?.names ?? [];
    const task = modules.covering(() => {
      const after =
        names.length === 0 ? scope.after : names.flatMap((each) => tasks.get(each)!.ends);
      const guard = guardOf(node, depends, tasks, scope);
      return expandTask(node, name, {
        ...scope,
        tasks,
        after,
        guard,
        mayFail: scope.mayFail || isHandled,
      });
    });
    tasks.set(name, task);
    if (
      depends?.isPlain === true &&
      names.every((each) => plain.has(each) && !order.get(each)!.continues)
    )
      plain.add(name);
    const inherited = (): Condition =>
      and(scope.guard, not(task.failed), ...names.map((each) => healthy.get(each)!));
    healthy.set(name, plain.has(name) ? task.passed : or(task.succeeded, inherited()));
  }
  const decisive = targets.filter((name) => !order.get(name)!.continues);
  return {
    tasks,
    ends: targets.length === 0 ? scope.after : targets.flatMap((name) => tasks.get(name)!.ends),
    succeeded:
      decisive.length === 0 ? scope.guard : and(...decisive.map((name) => healthy.get(name)!)),
  };
}

/** Returns the tasks that the targets need, each after its dependencies. */
function sorted(dag: InputNode, scope: Scope): { order: Map<string, Vertex>; targets: string[] } {
  const { fields, notes } = scope.workflow;
  const all = new Map<string, Vertex>();
  const nodes = fields.named(dag, 'tasks');
  if (nodes.size === 0) fields.invalid(dag, 'tasks', 'a list of tasks');
  for (const [name, node] of nodes) {
    const found = readDepends(
      fields.text(node, 'depends') ?? fields.texts(node, 'dependencies').join(' && '),
    );
    const depends = found?.names.every((each) => nodes.has(each)) === true ? found : undefined;
    all.set(name, {
      node,
      depends,
      dependants: [],
      continues: continuesOnFailure(node, scope),
      isHandled: false,
    });
  }
  let chosen = fixedIn(dag, 'target', scope)?.match(/\S+/g) ?? undefined;
  if (chosen?.every((name) => all.has(name)) === false)
    chosen = fields.invalid(at(dag, 'target')!, 'target', 'a list of tasks');
  const order = new Map<string, Vertex>();
  const open = new Set<string>();
  // The search keeps its own stack, because a chain of tasks may be long.
  const stack = [...(chosen ?? all.keys())].toReversed();
  for (let name = stack.pop(); name !== undefined; name = stack.pop()) {
    const vertex = all.get(name)!;
    if (order.has(name)) continue;
    if (open.delete(name)) {
      order.set(name, vertex);
      for (const each of vertex.depends?.names ?? []) all.get(each)!.dependants.push(vertex);
      continue;
    }
    open.add(name);
    if (vertex.depends?.names.some((each) => open.has(each)) === true) vertex.depends = undefined;
    stack.push(name, ...(vertex.depends?.names ?? []).toReversed());
  }
  for (const [name, { node }] of all)
    if (!order.has(name))
      notes.info(
        markRead(node),
        `the task ${quote(name)} is left out`,
        '`target` does not need it',
      );
  return {
    order,
    targets: chosen ?? [...order.keys()].filter((name) => order.get(name)!.dependants.length === 0),
  };
}

function markHandled(
  order: ReadonlyMap<string, Vertex>,
  targets: readonly string[],
  { workflow }: Scope,
): void {
  const last = new Set(targets.map((name) => order.get(name)));
  for (const vertex of [...order.values()].toReversed()) {
    const { dependants, continues } = vertex;
    vertex.isHandled = dependants.some(
      (each) =>
        each.isHandled || each.depends?.isPlain === false || (each.continues && last.has(each)),
    );
    // A skipped task passes a failure on, even one that `continueOn` allows.
    const maySkip = ({ node }: Vertex): boolean =>
      ['when', 'withParam', 'withSequence'].some((key) => has(node, key));
    if (vertex.isHandled || (continues && dependants.some(maySkip)))
      workflow.hasHandledFailures = true;
  }
}

function guardOf(
  node: InputNode,
  depends: Depends | undefined,
  tasks: ReadonlyMap<string, Task>,
  scope: Scope,
): Condition {
  const { notes } = scope.workflow;
  const place = at(node, 'depends') ?? node;
  if (depends === undefined)
    notes.attention(
      place,
      'the dependencies are malformed, unknown or circular',
      'write `needs` and `if`',
    );
  if (depends === undefined || depends.names.length === 0) return scope.guard;
  let isKnown = true;
  const condition = depends.evaluate((name, result) => {
    const task = tasks.get(name)!;
    const isError = result === 'Errored' && singlesOutErrors(depends, name);
    const found = isError ? undefined : resultOf(task, result);
    if (found === undefined)
      notes.attention(
        place,
        `${quote(`${name}.${result}`)} cannot be translated`,
        'write the `if`',
      );
    isKnown &&= found !== undefined;
    return found ?? true;
  });
  // A condition that can hold without any task having run must also test that the DAG has started.
  const holdsAlone = depends.evaluate((_, result) => result === 'Omitted') !== false;
  return and(!isKnown || holdsAlone ? scope.guard : true, !isKnown || condition);
}

/** Whether `depends` treats an error of a task differently from its failure, which Skein cannot. */
function singlesOutErrors(depends: Depends, task: string): boolean {
  const [failed, errored] = ['Failed', 'Errored'].map((phase) =>
    conditionText(
      depends.evaluate((name, result) =>
        name === task && result !== '' ? result === phase : opaque(`${name}.${result}`),
      ),
    ),
  );
  return failed !== errored;
}

function resultOf(task: Task, result: string): Condition | undefined {
  switch (result) {
    case '':
      return task.proceeds;
    case 'Succeeded':
      return task.succeeded;
    case 'Failed':
      return task.failed;
    case 'Skipped':
      return task.skipped;
    case 'Omitted':
      return not(or(task.passed, task.failed));
    case 'AnySucceeded':
      return task.loop?.anySucceeded() ?? false;
    case 'AllFailed':
      return task.loop === undefined ? false : task.loop.allFailed();
    default:
      // `Failed` includes `Errored`, and a daemon has a `todo`.
      return false;
  }
}
