/** Translates a task and all that it needs into an ordinary pipeline of `uses` modules. */
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ELEMENTS_OUTPUT } from '../core/text/task-elements.ts';
import { SkeinError } from '../errors.ts';
import { definePipeline, type DefinedPipeline, type RetryEnd } from '../pipeline/builder.ts';
import { FINAL_ERRORS_VARIABLE, TASK_EXPORT } from '../core/cell/spec/task-modules.ts';
import { TEXT_INPUT } from '../pipeline/jobs/text-input.ts';
import { dependenciesOf, type TaskDefinition } from './definition.ts';
import {
  INPUT_FILE,
  INPUT_PARAM,
  MODE_VARIABLE,
  RESULT_OUTPUT,
  TASK_VARIABLE,
  type Mode,
} from './names.ts';
import { moduleKeys, pipelineKeys, type AcceptedModule, type PipelineOptions } from './types.ts';
import { isRecord } from '../records/json.ts';

/** How a run gets its input: in a parameter of either type, or as the items of a map. */
export type InputForm = 'text' | 'file' | 'items';

/** Unlike the default, `success()`, this condition holds after a dependency was skipped. */
const NOTHING_FAILED = '!failure() && !cancelled()';
const INPUT_EXPRESSION = `\${{ params.${INPUT_PARAM} }}`;
/** Any other entry of `retry.never` is checked as a code. */
const ERROR_NAME = /^(?!MODULE_)[\p{L}_$][\p{L}\d_$.: -]*$/u;
const taskKeys = [
  'fn',
  'needs',
  'after',
  'if',
  'inputs',
  'outputs',
  'continue-on-error',
  'on',
  'keep-keys',
  ...moduleKeys,
];

const paramsByForm = {
  text: { [INPUT_PARAM]: TEXT_INPUT },
  file: { [INPUT_PARAM]: { type: 'file' } },
  items: {},
} as const;

interface Layout {
  readonly directory: string;
  readonly form: InputForm;
  readonly modes: ReadonlyMap<TaskDefinition, Mode>;
  readonly hasConditions: boolean;
}

/**
 * The last module is that of `final`. For a map, its `foreach` has one placeholder item.
 * @throws SkeinError PIPELINE_INVALID
 */
export function pipelineOf(final: TaskDefinition, form: InputForm = 'text'): DefinedPipeline {
  const tasks = tasksOfRun(final);
  for (const task of tasks) checkOptions(task, final);
  const layout: Layout = {
    directory: path.dirname(final.file),
    form,
    modes: modesOf(tasks),
    hasConditions: tasks.some(({ condition }) => condition !== undefined),
  };
  const modules = tasks.flatMap((task) => [
    ...(typeof task.condition === 'function' ? [conditionModule(task, layout)] : []),
    taskModule(task, layout),
  ]);
  const params = paramsByForm[form];
  const on = onOf(final);
  return {
    ...definePipeline({ ...final.pipeline, ...(on && { on }), name: final.name, params, modules }),
    file: final.file,
  };
}

/** A task's own `on` replaces that of its file, apart from `keep-keys`. */
function onOf({ on, pipeline, keepKeys }: TaskDefinition): PipelineOptions['on'] {
  const events = on ?? pipeline.on;
  const time = keepKeys ?? keepKeysOf(on) ?? keepKeysOf(pipeline.on);
  const isMap = events === undefined || isRecord(events);
  return time === undefined || !isMap ? events : { ...(events as object), 'keep-keys': time };
}

function keepKeysOf(on: unknown): TaskDefinition['keepKeys'] {
  return (on as { 'keep-keys'?: TaskDefinition['keepKeys'] } | undefined)?.['keep-keys'];
}

/** Returns the tasks of a run, each after its dependencies. */
export function tasksOfRun(final: TaskDefinition): TaskDefinition[] {
  const byName = new Map<string, TaskDefinition>();
  const visit = (task: TaskDefinition): void => {
    if (byName.get(task.name) === task) return;
    for (const earlier of [...dependenciesOf(task), ...task.after]) visit(earlier);
    const other = byName.get(task.name);
    if (other !== undefined) refuse(task, `${other.file} has a task of the same name; rename one`);
    byName.set(task.name, task);
  };
  visit(final);
  return [...byName.values()];
}

function checkOptions(task: TaskDefinition, final: TaskDefinition): void {
  const checkKeys = (options: object, allowed: readonly string[], of: string): void => {
    const unknown = Object.keys(options).find((key) => !allowed.includes(key));
    if (unknown !== undefined)
      refuse(task, `\`${unknown}\` is not an option of ${of}; allowed: ${allowed.join(', ')}`);
  };
  checkKeys(task.module, taskKeys, 'a task');
  checkKeys(task.pipeline, pipelineKeys, 'defineTasks');
  // A run has one `source`, and its paths are relative to one directory.
  const { source } = task.pipeline;
  const isBeside = path.dirname(task.file) === path.dirname(final.file);
  if (source !== undefined && !(isBeside && isDeepStrictEqual(source, final.pipeline.source)))
    refuse(
      task,
      `its \`source\` differs from that of ${final.file}, which applies to the whole run; give both files the same \`source\` and directory`,
    );
}

function refuse({ file, name }: TaskDefinition, problem: string): never {
  throw new SkeinError('PIPELINE_INVALID', `${file}: task "${name}": ${problem}`, { hint: '' });
}

function modesOf(tasks: readonly TaskDefinition[]): Map<TaskDefinition, Mode> {
  const modes = new Map<TaskDefinition, Mode>();
  for (const { list, needs } of tasks) {
    if (list === undefined) continue;
    if (needs.some(([, need]) => need === list)) modes.set(list, 'both');
    // The results of `task.each` are gathered into a list of texts anyway.
    else if (!modes.has(list) && list.list === undefined) modes.set(list, 'elements');
  }
  return modes;
}

/** Returns the keys that a task's module shares with that of its condition. */
function commonKeys(task: TaskDefinition, layout: Layout, mode: Mode | undefined) {
  const relative = (file: string): string =>
    `./${path.relative(layout.directory, path.resolve(path.dirname(task.file), file)).replaceAll(path.sep, '/')}`;
  const { module, pipeline } = task;
  const needs = dependenciesOf(task);
  const after = task.after.filter((earlier) => !needs.includes(earlier));
  const envFiles = [pipeline['env-file'] ?? [], module['env-file'] ?? []].flat();
  const { retry, finalErrors } = splitRetry(task);
  return {
    uses: `${relative(task.file)}#${TASK_EXPORT}`,
    needs: needs.map(({ name }) => name),
    ...(after.length > 0 && { after: after.map(({ name }) => name) }),
    ...(needs.length > 0 && { 'failed-values': 'omit' as const }),
    ...(layout.hasConditions && needs.length > 0 && { if: NOTHING_FAILED }),
    ...(layout.form === 'file' && { inputs: { [INPUT_FILE]: INPUT_EXPRESSION } }),
    ...(envFiles.length > 0 && { 'env-file': envFiles.map(relative) }),
    ...(module.secrets !== undefined && { secrets: module.secrets }),
    ...(retry !== undefined && { retry }),
    env: {
      ...pipeline.env,
      ...module.env,
      [TASK_VARIABLE]: task.name,
      ...(mode && { [MODE_VARIABLE]: mode }),
      ...(finalErrors.length > 0 && { [FINAL_ERRORS_VARIABLE]: finalErrors.join() }),
      // A strict cache withholds the parameters that no expression names.
      ...([module.cache].flat().includes('strict') &&
        layout.form === 'text' && { [INPUT_FILE]: INPUT_EXPRESSION }),
    },
  } satisfies AcceptedModule;
}

/** Takes the names of errors out of `retry.never`, because only the task's process can match them. */
function splitRetry(task: TaskDefinition): {
  retry: AcceptedModule['retry'];
  finalErrors: string[];
} {
  const { retry } = task.module;
  const { never = [], ...others } = typeof retry === 'object' ? { ...retry } : {};
  const entries: unknown[] = [never].flat();
  const errorClass = entries.find((entry) => typeof entry === 'function');
  if (errorClass !== undefined)
    refuse(task, `\`retry.never\` takes names, not classes; write '${errorClass.name}' in quotes`);
  const finalErrors = entries.filter(isErrorName);
  if (finalErrors.length === 0) return { retry: retry as AcceptedModule['retry'], finalErrors };
  const codes = entries.filter((entry) => !isErrorName(entry)) as RetryEnd[];
  return { retry: { ...others, ...(codes.length > 0 && { never: codes }) }, finalErrors };
}

function isErrorName(entry: unknown): entry is string {
  return typeof entry === 'string' && ERROR_NAME.test(entry);
}

export function conditionName({ name }: TaskDefinition): string {
  return `${name}:if`;
}

function conditionModule(task: TaskDefinition, layout: Layout): AcceptedModule {
  return { name: conditionName(task), ...commonKeys(task, layout, 'condition'), source: false };
}

function taskModule(task: TaskDefinition, layout: Layout): AcceptedModule {
  const { name, condition } = task;
  const { retry: _retry, ...keys } = task.module;
  const { 'max-parallel': _parallel, 'fail-fast': _failFast, ...withoutItems } = keys;
  const common = commonKeys(task, layout, layout.modes.get(task));
  const foreach = foreachOf(task, layout);
  const inputs = task.inputs.map(
    ([key, from]) =>
      [
        key,
        typeof from === 'string' ? from : `\${{ ${outputOf(from.task.name, from.output)} }}`,
      ] as const,
  );
  return {
    name,
    ...(foreach === undefined ? withoutItems : { ...keys, foreach }),
    ...common,
    ...(inputs.length > 0 && { inputs: { ...common.inputs, ...Object.fromEntries(inputs) } }),
    ...(typeof condition === 'string' && { if: condition }),
    ...(typeof condition === 'function' && {
      needs: [...common.needs, conditionName(task)],
      if: `${NOTHING_FAILED} && ${outputOf(conditionName(task), RESULT_OUTPUT)} == true`,
    }),
  };
}

function foreachOf({ list }: TaskDefinition, { form, modes }: Layout): AcceptedModule['foreach'] {
  if (form === 'items') return ['undefined'];
  return (
    list && `\${{ ${outputOf(list.name, modes.has(list) ? ELEMENTS_OUTPUT : RESULT_OUTPUT)} }}`
  );
}

function outputOf(module: string, output: string): string {
  return `needs['${module}'].outputs['${output}']`;
}
