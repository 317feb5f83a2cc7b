/**
 * Reads recorded workflows in WfFormat, the JSON format of the WfCommons archive.
 *
 * Up to version 1.4, each task is a single object and is referred to by name. From 1.5, a task's
 * edges are under `specification` and its measurements under `execution`, joined by ID. Real
 * recordings are untidy, so only the fields that the import needs are read, and only errors that
 * would make the graph or a duration wrong are rejected.
 */
import { DURATION_MS_MAX } from '../core/cell/spec/limits.ts';
import { topologicalOrder } from '../core/cell/spec/needs.ts';
import { showCycle } from '../pipeline/check/graph.ts';
import { didYouMean, quote } from '../pipeline/text/problems.ts';
import { suggest } from '../pipeline/text/suggest.ts';
import { parseJson, type JsonField } from './json-fields.ts';
import { TASK_CORES_MAX, TASK_MEMORY_BYTES_MAX, WORKFLOW_TASKS_MAX } from './limits.ts';

export interface RecordedTask {
  /** The unique ID by which other tasks refer to this task. */
  readonly id: string;
  /** The indexes of the parent tasks, in ascending order and without duplicates. */
  readonly parents: readonly number[];
  /** Undefined if no run time was recorded. */
  readonly runtimeSeconds: number | undefined;
  /** Undefined if the core count is 0 or was not recorded. */
  readonly cores: number | undefined;
  readonly memoryBytes: number | undefined;
}

export interface RecordedWorkflow {
  readonly name: string;
  readonly schemaVersion: string;
  /** The workflow engine that ran the workflow, or '' if it was not recorded. */
  readonly engine: string;
  /** The total run time, or 0 if it was not recorded, as in synthetic workflows. */
  readonly makespanSeconds: number;
  readonly tasks: readonly RecordedTask[];
}

/** A task whose edges have not been resolved. */
interface Draft {
  readonly id: string;
  /** Another name that `parents` and `children` may use, if it is unique. */
  readonly alias: string | undefined;
  readonly task: JsonField;
  /** The map with its measurements. */
  readonly record: JsonField | undefined;
}

/**
 * Reads and validates a recorded workflow.
 * @throws SkeinError PIPELINE_INVALID listing every problem with its location.
 */
export function readWfFormat(file: string, text: string): RecordedWorkflow {
  const { root, problems } = parseJson(file, text);
  const workflow = root.at('workflow');
  if (root.map() !== undefined) workflow.map();
  problems.throwIfAny();
  const schemaVersion = readVersion(root.at('schemaVersion'));
  const isSplit = ['specification', 'execution'].some((key) => workflow.optional(key));
  const execution = isSplit ? workflow.optional('execution')?.map() : workflow;
  const drafts = isSplit ? splitTasks(workflow, execution) : wholeTasks(workflow);
  const tasks = joinTasks(drafts);
  if (problems.count === 0 && tasks.length === 0)
    workflow.report('the workflow has no tasks', { allowed: 'at least one task' });
  if (problems.count === 0) refuseCycle(tasks, drafts);
  problems.throwIfAny();
  // These fields only describe the workflow, so an invalid one is ignored.
  const name = root.at('name').value;
  const engine = (root.optional('runtimeSystem') ?? root.at('wms')).at('name').value;
  const makespans = ['makespanInSeconds', 'makespan'].map((key) => execution?.at(key).value);
  const makespanSeconds = makespans.find((value) => typeof value === 'number') ?? 0;
  return { name: textOf(name), schemaVersion, engine: textOf(engine), makespanSeconds, tasks };
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Some files omit the version, so the layout is detected from the document's shape instead. */
function readVersion(field: JsonField): string {
  const version = textOf(field.value) || JSON.stringify(field.value ?? '').replaceAll('"', '');
  if (version !== '' && !/^1\.[0-6](?:$|[.-])/.test(version))
    field.report(`WfFormat ${quote(version)} is not supported`, { allowed: '1.0 to 1.6' });
  return version;
}

function tasksIn(field: JsonField | undefined): JsonField[] {
  const list = field?.list() ?? [];
  if (list.length <= WORKFLOW_TASKS_MAX) return list.flatMap((_, i) => field!.at(i).map() ?? []);
  field!.report(`the workflow has too many tasks (${list.length})`, {
    allowed: `at most ${WORKFLOW_TASKS_MAX}`,
  });
  return [];
}

/** @param keys The keys of a task's ID and of its alias. The alias stands in for a missing ID. */
function draftsIn(list: JsonField | undefined, keys: readonly string[]): Draft[] {
  return tasksIn(list).flatMap((task) => {
    const [id, alias] = keys.flatMap((key) => task.optional(key)?.text() ?? []);
    if (id) return { id, alias, task, record: task };
    task.report(`${task.label} has no name`, { allowed: 'a non-empty `id` or `name`' });
    return [];
  });
}

/** Reads the layout of WfFormat 1.5 and later, which separates `specification` from `execution`. */
function splitTasks(workflow: JsonField, execution: JsonField | undefined): Draft[] {
  const specification = workflow.at('specification').map();
  if (specification === undefined) return [];
  const drafts = draftsIn(specification.at('tasks'), ['id', 'name']);
  const ids = new Set(drafts.map(({ id }) => id));
  const records = new Map<string, JsonField>();
  for (const record of tasksIn(execution?.optional('tasks'))) {
    const field = record.optional('id');
    const id = field?.text();
    if (id === undefined) continue;
    if (records.has(id))
      record.report(`${record.label}: task ${quote(id)} has two execution records`, {
        allowed: 'one record per task',
      });
    if (!ids.has(id))
      field!.report(
        `task ${quote(id)} has an execution record but is not in \`workflow.specification.tasks\``,
        { hint: didYouMean(suggest(id, ids)) },
      );
    records.set(id, record);
  }
  return drafts.map((draft) => ({ ...draft, record: records.get(draft.id) }));
}

/**
 * Reads tasks in the layout of WfFormat 1.4 and earlier (called `jobs` up to 1.2). Tasks are
 * identified by name, or by ID if only the IDs are unique.
 */
function wholeTasks(workflow: JsonField): Draft[] {
  const list = workflow.optional('tasks') ?? workflow.optional('jobs') ?? workflow.at('tasks');
  const drafts = draftsIn(list, ['name', 'id']);
  const differ = (key: 'id' | 'alias'): boolean =>
    new Set(drafts.flatMap((draft) => draft[key] ?? [])).size === drafts.length;
  if (differ('id') || !differ('alias')) return drafts;
  return drafts.map((draft) => ({ ...draft, id: draft.alias!, alias: draft.id }));
}

function measuredOf(record: JsonField | undefined): Omit<RecordedTask, 'id' | 'parents'> {
  const amount = (unit: string, max: number, key: string, older = key): number | undefined =>
    (record?.optional(key) ?? record?.optional(older))?.amount(unit, max);
  const kilobytes = amount('kilobytes', TASK_MEMORY_BYTES_MAX / 1000, 'memory') ?? 0;
  const bytes = amount('bytes', TASK_MEMORY_BYTES_MAX, 'memoryInBytes') ?? kilobytes * 1000;
  return {
    runtimeSeconds: amount('seconds', DURATION_MS_MAX, 'runtimeInSeconds', 'runtime'),
    cores: amount('cores', TASK_CORES_MAX, 'coreCount', 'cores') || undefined,
    memoryBytes: Math.ceil(bytes) || undefined,
  };
}

/** Resolves task names to indexes. An edge exists if either the parent or the child lists it. */
function joinTasks(drafts: readonly Draft[]): RecordedTask[] {
  const positions = new Map<string, number>();
  for (const [i, { id, task }] of drafts.entries()) {
    const first = drafts[positions.get(id) ?? -1]?.task;
    if (first === undefined) positions.set(id, i);
    else
      task.report(`two tasks are named ${quote(id)}: ${first.label} and ${task.label}`, {
        allowed: 'a unique name for each task',
      });
  }
  for (const [alias, all] of Map.groupBy(drafts.keys(), (i) => drafts[i]!.alias))
    if (alias !== undefined && all.length === 1 && !positions.has(alias))
      positions.set(alias, all[0]!);
  const resolve = ({ id, task }: Draft, key: string, what: string): number[] =>
    (task.optional(key)?.list() ?? []).flatMap((value, i) => {
      const found = positions.get(value as string);
      if (found !== undefined) return found;
      const item = task.at(key).at(i);
      const name = item.text();
      if (name !== undefined)
        item.report(`task ${quote(id)}: the ${what} ${quote(name)} does not exist`, {
          allowed: 'the id of a task',
          hint: didYouMean(suggest(name, positions.keys())),
        });
      return [];
    });
  const parents = drafts.map((draft) => new Set(resolve(draft, 'parents', 'parent')));
  for (const [i, draft] of drafts.entries())
    for (const child of resolve(draft, 'children', 'child')) parents[child]!.add(i);
  return drafts.map(({ id, record }, i) => ({
    id,
    ...measuredOf(record),
    parents: [...parents[i]!].toSorted((a, b) => a - b),
  }));
}

/** Reports a dependency cycle. A task that cannot be ordered is on one, or downstream of one. */
function refuseCycle(tasks: readonly RecordedTask[], drafts: readonly Draft[]): void {
  const ordered = new Set(topologicalOrder(tasks.map(({ parents }) => ({ needs: parents }))));
  let at = tasks.findIndex((_, i) => !ordered.has(i));
  if (at === -1) return;
  const path = new Set<number>();
  for (; !path.has(at); at = tasks[at]!.parents.find((each) => !ordered.has(each))!) path.add(at);
  const cycle = [...path].slice([...path].indexOf(at)).map((task) => tasks[task]!.id);
  drafts[at]!.task.at('parents').report(`the tasks form a dependency cycle: ${showCycle(cycle)}`, {
    allowed: 'a graph without cycles',
  });
}
