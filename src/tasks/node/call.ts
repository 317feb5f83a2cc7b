/** Calls a task's function for its module: decodes what it receives, and encodes its result. */
import { readFileSync } from 'node:fs';
import { ELEMENTS_OUTPUT } from '../../core/text/task-elements.ts';
import type { ModuleContext, NeededModule } from '../../ports/module-function.ts';
import type { Json } from '../../records/json.ts';
import type { TaskDefinition, TaskFunction } from '../definition.ts';
import {
  INPUT_FILE,
  INPUT_PARAM,
  MODE_VARIABLE,
  POSTPONED_MS,
  RESULT_OUTPUT,
  TASK_VARIABLE,
  type Mode,
} from '../names.ts';
import type { ItemContext } from '../types.ts';
import { decode } from '../values/decode.ts';
import { encode } from '../values/encode.ts';
import { execIn, type CommandPlace } from './exec.ts';
import { FINAL_ERRORS_VARIABLE } from '../../core/cell/spec/task-modules.ts';
import type { TaskHost } from '../../ports/task-host.ts';

export type Outputs = Readonly<Record<string, Json>>;

export async function callTask(
  task: TaskDefinition,
  module: ModuleContext,
  place: CommandPlace,
  host: Pick<TaskHost, 'markFinal' | 'postpone'>,
): Promise<Outputs> {
  const mode = module.env[MODE_VARIABLE] as Mode | undefined;
  const context = contextOf(task, module, place);
  const fn = mode === 'condition' ? (task.condition as TaskFunction) : task.fn;
  const isItem = module.item !== undefined;
  let result: unknown;
  try {
    result = await fn(isItem ? decode(module.item as string, 'the item') : context.input, context);
  } catch (error) {
    const delayMs: unknown = Reflect.get(Object(error), POSTPONED_MS);
    if (typeof delayMs === 'number') host.postpone?.(delayMs);
    else if (hasName(error, module.env[FINAL_ERRORS_VARIABLE]?.split(',') ?? [])) host.markFinal();
    throw error;
  }
  // The work is done, so it must not be repeated if its result cannot be sent.
  host.markFinal();
  if (mode === 'condition') return { [RESULT_OUTPUT]: Boolean(result) };
  if (!isItem) return outputsOf(result, mode);
  const text = encode(result, 'result');
  return { [RESULT_OUTPUT]: text, ...(mode === 'both' && { [ELEMENTS_OUTPUT]: text }) };
}

/** Whether an error's `name`, its class or one of its base classes is among `names`. */
function hasName(error: unknown, names: readonly string[]): boolean {
  if (names.length === 0 || typeof error !== 'object' || error === null) return false;
  for (let link: object | null = error; link !== null; link = Reflect.getPrototypeOf(link))
    if (names.includes(link.constructor?.name)) return true;
  return names.includes((error as Error).name);
}

function outputsOf(result: unknown, mode: Mode | undefined): Outputs {
  // A module without outputs passes on what it was given to the cache keys of its dependents.
  if (mode === undefined)
    return result === undefined ? {} : { [RESULT_OUTPUT]: encode(result, 'result') };
  return {
    [ELEMENTS_OUTPUT]: encodeElements(result, 'result'),
    ...(mode === 'both' && { [RESULT_OUTPUT]: encode(result, 'result') }),
  };
}

export function encodeElements(list: unknown, name: string): string[] {
  if (!Array.isArray(list)) throw new TypeError(`${name} must be an array for task.each`);
  return Array.from(list, (element, index) => encode(element, `${name}[${index}]`));
}

/** The getters spare a call the work for what it does not read. */
function contextOf(task: TaskDefinition, module: ModuleContext, place: CommandPlace): ItemContext {
  const { log, attempt, runId, idempotencyKey, fence, workDir, checkpointDir } = module;
  const {
    [TASK_VARIABLE]: _task,
    [MODE_VARIABLE]: _mode,
    [INPUT_FILE]: _input,
    [FINAL_ERRORS_VARIABLE]: _finalErrors,
    ...env
  } = module.env;
  let needs: unknown;
  let input: unknown;
  return {
    log,
    progress: checkedProgress(module),
    attempt,
    runId,
    idempotencyKey,
    fence,
    workDir,
    checkpointDir,
    env,
    exec: execIn(place, module),
    inputs: Object.fromEntries(
      task.inputs.map(([key, from]) => {
        const isMissing =
          typeof from !== 'string' && !hasResult(from.task, module.needs[from.task.name]!);
        return [key, isMissing ? undefined : module.inputs[key]];
      }),
    ),
    get signal() {
      return module.signal;
    },
    get needs() {
      return (needs ??= Object.fromEntries(
        task.needs.map(([key, need]) => [key, neededResult(need, module.needs[need.name]!)]),
      ));
    },
    get input() {
      return (input ??= readInput(module));
    },
  };
}

/** Other queues take a percentage or an object. That mistake is not worth failing a task for. */
function checkedProgress({ progress, log }: ModuleContext): ModuleContext['progress'] {
  let hasWarned = false;
  return (fraction, message) => {
    // Rounding hides the error of a sum of fractions.
    if (!hasWarned && (typeof fraction !== 'number' || Math.round(fraction) > 1)) {
      hasWarned = true;
      log('warning: progress() takes a number from 0 to 1, but got', fraction);
    }
    progress(fraction, message);
  };
}

function readInput({ inputs, params }: ModuleContext): unknown {
  const file = inputs[INPUT_FILE];
  const text = file === undefined ? params[INPUT_PARAM] : readFileSync(file, 'utf8');
  return typeof text === 'string' ? decode(text, 'the input') : undefined;
}

/** With `continue-on-error`, `task.each` has a result although some items have failed. */
function hasResult(task: TaskDefinition, { result, outcome }: NeededModule): boolean {
  return ((task.list === undefined ? outcome : result) ?? 'success') === 'success';
}

/** Returns a task's result as its dependents see it. */
export function neededResult(task: TaskDefinition, ended: NeededModule): unknown {
  if (!hasResult(task, ended)) return undefined;
  const read = (text: Json): unknown => decode(text as string, `the result of "${task.name}"`);
  const stored = ended.outputs[RESULT_OUTPUT] ?? ended.outputs[ELEMENTS_OUTPUT];
  if (stored === undefined) return task.list === undefined ? undefined : [];
  return Array.isArray(stored) ? stored.map(read) : read(stored);
}
