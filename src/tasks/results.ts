/** Reads the results of tasks from a run, and writes the input of a trigger. */
import { SkeinError } from '../errors.ts';
import { checkInputSize } from '../pipeline/jobs/text-input.ts';
import { INPUT_PARAM, RESULT_OUTPUT } from './names.ts';
import { decode } from './values/decode.ts';
import { encode } from './values/encode.ts';

export interface EndedModule {
  readonly name: string;
  readonly phase: string;
  readonly item: { readonly of: string; readonly index: number } | null;
  readonly items: number | null;
  readonly values: Readonly<Record<string, unknown>>;
  readonly valuesUnavailable?: true | undefined;
}

interface SucceededRun {
  readonly moduleList: readonly EndedModule[];
}

const SUCCESSES = new Set(['succeeded', 'cached']);

/** Returns the result of the task that a run was submitted for. */
export function resultOf(run: SucceededRun): unknown {
  const final = finalModule(run);
  if (final.items === null || final.phase === 'skipped') return valueOf(final);
  return itemsOf(run, final)
    .filter(({ phase }) => SUCCESSES.has(phase))
    .map(valueOf);
}

/** Returns the modules whose values `resultOf` reads. */
export function resultModules(run: SucceededRun): EndedModule[] {
  const final = finalModule(run);
  return final.items === null ? [final] : itemsOf(run, final);
}

/** Whether a module has succeeded and shows no values. A stored run may have lost them. */
export function showsNoValues({ phase, values }: EndedModule): boolean {
  return SUCCESSES.has(phase) && Object.keys(values).length === 0;
}

/** The compiler appends modules such as `publish build`. No task has a space in its name. */
export function finalModule({ moduleList }: SucceededRun): EndedModule {
  return moduleList.findLast(({ item, name }) => item === null && !name.includes(' '))!;
}

function itemsOf({ moduleList }: SucceededRun, { name }: EndedModule): EndedModule[] {
  return moduleList
    .filter(({ item }) => item?.of === name)
    .sort((a, b) => a.item!.index - b.item!.index);
}

/** Returns the result of one task or item. */
export function valueOf({
  name,
  phase,
  values,
  valuesUnavailable,
}: Omit<EndedModule, 'item' | 'items'>): unknown {
  if (!SUCCESSES.has(phase)) return undefined;
  if (valuesUnavailable)
    throw new SkeinError('BLOB_NOT_FOUND', `no online node has the result of "${name}"`);
  const text = values[RESULT_OUTPUT] ?? 'undefined';
  if (typeof text !== 'string') throw new TypeError(`module "${name}" is not a task`);
  return decode(text, `the result of "${name}"`);
}

/** Returns the parameters that start a registered task with an input. */
export function inputParams(input: unknown): Record<string, string> {
  if (input === undefined) return {};
  const text = encode(input, 'input');
  checkInputSize(text);
  return { [INPUT_PARAM]: text };
}
