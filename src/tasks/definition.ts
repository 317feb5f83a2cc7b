/** What a task is at run time, and how `task(…)` makes one. */
import type { ModuleDefinition } from '../pipeline/builder.ts';
import type {
  AnyTask,
  CleanupCondition,
  InputFiles,
  ModuleOptions,
  PipelineOptions,
  TaskBuilder,
  TaskOptions,
} from './types.ts';

export type TaskFunction = (input: unknown, context: object) => unknown;

type Options = TaskOptions<
  TaskFunction,
  Readonly<Record<string, AnyTask>>,
  InputFiles,
  string,
  readonly AnyTask[],
  TaskFunction | CleanupCondition,
  boolean
>;

export interface TaskDefinition {
  readonly name: string;
  /** The absolute path of the file that defines the task. It means nothing on a node. */
  readonly file: string;
  readonly pipeline: PipelineOptions;
  readonly fn: TaskFunction;
  readonly condition: Options['if'];
  readonly needs: readonly (readonly [key: string, task: TaskDefinition])[];
  readonly after: readonly TaskDefinition[];
  readonly inputs: readonly (readonly [key: string, from: string | ProducedFiles])[];
  /** For `task.each`, the task whose result has the elements. */
  readonly list: TaskDefinition | undefined;
  readonly on: Options['on'];
  readonly keepKeys: Options['keep-keys'];
  /** The options that become keys of the module unchanged. */
  readonly module: ModuleOptions & Pick<ModuleDefinition, 'outputs' | 'continue-on-error'>;
}

interface ProducedFiles {
  readonly task: TaskDefinition;
  readonly output: string;
}

/** The symbol is global, because a program may load several copies of this library. */
const DEFINITION = Symbol.for('skein.task');
const NAME_PATTERN = /^\w[\w.-]{0,99}$/;

/** @param what The subject of the error, if the value is no task. */
export function definitionOf(task: unknown, what = 'the first argument'): TaskDefinition {
  const found = (task as { [DEFINITION]?: TaskDefinition } | undefined)?.[DEFINITION];
  if (found !== undefined) return found;
  throw new TypeError(
    `${what} must be a task, as returned by task(…), but its type is ${typeof task}`,
  );
}

/** @param onTask Called with each new task. */
export function taskBuilder(
  file: string,
  pipeline: PipelineOptions,
  onTask: (definition: TaskDefinition, task: object) => void,
): TaskBuilder {
  const names = new Set<string>();
  const define = (name: string, options: Options, list?: TaskDefinition): object => {
    if (typeof name !== 'string' || !NAME_PATTERN.test(name))
      throw new TypeError(
        `${JSON.stringify(name)} cannot name a task; use up to 100 letters, digits, "_", "-" and "."`,
      );
    if (names.has(name)) throw new TypeError(`two tasks are named "${name}"; rename one`);
    const definition = { name, file, pipeline, list, ...readOptions(name, options) };
    names.add(name);
    const task = { name, outputs: {}, [DEFINITION]: definition };
    task.outputs = Object.fromEntries(
      Object.keys(options.outputs ?? {}).map((output) => [output, { task, output }]),
    );
    onTask(definition, task);
    return task;
  };
  return Object.assign((name: string, options: Options) => define(name, options), {
    each: (name: string, list: AnyTask, options: Options) =>
      define(name, options, definitionOf(list, `task "${name}": the list`)),
  }) as unknown as TaskBuilder;
}

function readOptions(
  name: string,
  options: Options,
): Omit<TaskDefinition, 'name' | 'file' | 'pipeline' | 'list'> {
  const where = `task "${name}":`;
  if (typeof options?.fn !== 'function' && Object.hasOwn(options ?? {}, 'wait'))
    throw new TypeError(
      `${where} \`wait\` is not an option of a task; start a job with \`delay\`, or a second job when the event arrives`,
    );
  if (typeof options?.fn !== 'function')
    throw new TypeError(`${where} the option \`fn\` must be a function`);
  const { fn, if: condition, needs = {}, after = [], inputs = {}, ...rest } = options;
  const { on, 'keep-keys': keepKeys, ...module } = rest;
  if (typeof condition !== 'function' && ![undefined, 'always()', 'failure()'].includes(condition))
    throw new TypeError(`${where} \`if\` must be a function, 'always()' or 'failure()'`);
  if (typeof needs !== 'object' || Array.isArray(needs) || DEFINITION in needs)
    throw new TypeError(`${where} \`needs\` must be an object of tasks, such as { load }`);
  return {
    fn,
    condition,
    on,
    keepKeys,
    module,
    needs: Object.entries(needs).map(([key, need]) => [
      key,
      definitionOf(need, `${where} needs.${key}`),
    ]),
    after: [after].flat().map((task) => definitionOf(task, `${where} each entry of \`after\``)),
    inputs: Object.entries(inputs).map(([key, from]) => {
      if (typeof from === 'string') return [key, from];
      if (from?.task === undefined)
        throw new TypeError(
          `${where} inputs.${key} must be TASK.outputs.NAME or 'share:NAME/PATH'`,
        );
      return [key, { task: definitionOf(from.task), output: from.output }];
    }),
  };
}

/** Returns the tasks whose results or files a task receives. */
export function dependenciesOf({ needs, inputs, list }: TaskDefinition): TaskDefinition[] {
  const producers = inputs.flatMap(([, from]) => (typeof from === 'string' ? [] : from.task));
  return [...new Set([...needs.map(([, need]) => need), ...producers, ...(list ? [list] : [])])];
}

/** Whether one run can call the task with many inputs. Other modules would get none of them. */
export function isMappable(task: AnyTask): boolean {
  const definition = definitionOf(task);
  const { after, condition } = definition;
  return dependenciesOf(definition).length + after.length === 0 && condition === undefined;
}
