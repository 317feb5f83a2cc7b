/** Reads the list of a `foreach` from an output value, and gives its items their types. */
import { jsonProblem, jsonText } from '../../../lib/json-text.ts';
import {
  combinationsOfValue,
  MatrixProblem,
  type Matching,
} from '../../../lib/matrix/combinations.ts';
import { own } from '../../../lib/own.ts';
import {
  spelledList,
  parseSpelled,
  type SpelledValue,
  listAsValue,
  valueAsList,
  type SpelledList,
} from '../../../lib/spelled-numbers.ts';
import { MATRIX_COMBINATIONS_MAX } from '../../spec/limits.ts';
import type { RunRecord } from '../state.ts';
import type { ForeachSource } from '../../spec/lists/foreach-spec.ts';
import type { Json, ModuleSpec, Outcome } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { getsTypes } from '../../spec/python-number-types.ts';
import {
  typedJson,
  typesAt,
  typesName,
  typesOf,
  withoutTypes,
  type ValueTypes,
} from '../../../lib/value-types.ts';
import { isOpaque, type OpaqueJson, type OutputValue } from '../../../lib/values/opaque-json.ts';
import { plainValue } from '../../../lib/values/output-values.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

export type ValueItem = { readonly type: 'value'; readonly types?: ValueTypes } & SpelledValue;

const NAMES_SHOWN_MAX = 5;

/** The error message for a list that cannot be used. */
export interface ListProblem {
  readonly problem: string;
}

export function isProblem(list: NotedList | ListProblem): list is ListProblem {
  return 'problem' in list;
}

export type ValueSource = Extract<ForeachSource, { type: 'value' }>;

interface NotedList extends SpelledList {
  readonly types?: ValueTypes;
}

/** Memoises lists that were parsed from text. This is safe because an outcome never changes. */
const parsedLists = new WeakMap<Outcome, Map<string, NotedList | ListProblem>>();

/** Returns a dependency's list, with the types of its items if `reader` gets them. */
export function listFor(
  run: RunRecord,
  reader: ModuleSpec,
  { module: position, output, noted = false, matrix = false, loose = false }: ValueSource,
): NotedList | ListProblem {
  const { outcome } = run.modules[position]!;
  const value = own(outcome?.values, output);
  const isTyped = getsTypes(run.spec, reader);
  const types = isTyped ? (own(outcome?.values, typesName(output)) ?? 0) : 0;
  if (Array.isArray(value) && !matrix && !isOpaque(types))
    return { values: value as readonly Json[], types };
  const what = { output, module: run.spec.modules[position]!.name };
  if (value === undefined || outcome === null) return { problem: missingText(what, outcome) };
  const key = `${output} ${isTyped} ${matrix ? `matrix ${loose}` : noted ? 'noted' : ''}`;
  const lists = getOrCreate(parsedLists, outcome, () => new Map<string, NotedList | ListProblem>());
  return getOrCreate(lists, key, () =>
    listOf(plainValue(value), plainValue(types), what, { isTyped, noted, matrix, loose }),
  );
}

function listOf(
  value: Json,
  types: ValueTypes,
  what: OutputName,
  { isTyped, noted, matrix, loose }: Record<'isTyped' | 'noted' | 'matrix' | 'loose', boolean>,
): NotedList | ListProblem {
  if (Array.isArray(value) && !matrix) return { values: value as readonly Json[], types };
  if (typeof value !== 'string' && !matrix) return { problem: sentence('notList', what) };
  // The dimensions are sorted either way, so that all readers get the same order of combinations.
  const text =
    typeof value === 'string' ? value : types === 0 ? jsonText(value) : typedJson(value, types, 1);
  const parsed = matrix
    ? parsedMatrix(text, what, { isExact: !loose, isTyped })
    : parsedList(text, what, noted);
  return isTyped && !isProblem(parsed)
    ? { ...parsed, types: typesOf(listAsValue(parsed)) }
    : parsed;
}

/** Names an output of a module in error messages. */
type OutputName = { readonly output: string; readonly module: string };

function missingText(what: OutputName, outcome: Outcome | null): string {
  const names = Object.keys(withoutTypes(outcome?.values ?? {})).sort();
  if (names.length === 0) return sentence('listMissing', what);
  const some = names.slice(0, NAMES_SHOWN_MAX).join(', ');
  const more = names.length > NAMES_SHOWN_MAX ? ' …' : '';
  return sentence('listMissingAmong', { ...what, names: some + more });
}

function parsedList(text: string, what: OutputName, noted: boolean): NotedList | ListProblem {
  let value: Json;
  let spelled: SpelledValue;
  try {
    spelled = parseSpelled(text);
    // Without `noted`, stored counts and hashes are based on plain `JSON.parse`.
    value = noted ? spelled.value : (JSON.parse(text) as Json);
  } catch {
    return { problem: sentence('listNotJson', what) };
  }
  if (!Array.isArray(value)) return { problem: sentence('notList', what) };
  const problem = jsonProblem(value as Json);
  if (problem !== undefined) return { problem: sentence('listInvalid', { ...what, problem }) };
  return valueAsList({ ...spelled, value });
}

function parsedMatrix(text: string, what: OutputName, matching: Matching): NotedList | ListProblem {
  try {
    const given = parseSpelled(text);
    const problem = jsonProblem(given.value);
    return problem === undefined
      ? spelledList(combinationsOfValue(given, MATRIX_COMBINATIONS_MAX, undefined, matching))
      : { problem: sentence('listInvalid', { ...what, problem }) };
  } catch (error) {
    if (error instanceof MatrixProblem)
      return { problem: sentence('matrixInvalid', { ...what, problem: error.message }) };
    return { problem: sentence('matrixNotJson', what) };
  }
}

/** Returns the item that one item of a `foreach` dependency has reported. */
export function outputItem(
  run: RunRecord,
  reader: ModuleSpec,
  values: Outcome['values'] | undefined,
  output: string,
): ValueItem {
  const types = getsTypes(run.spec, reader) ? own(values, typesName(output)) : 0;
  return typedItem(itemValue(own(values, output) ?? null), itemValue(types ?? 0));
}

/** Memoises the values that are items, because names and hashes read all of them repeatedly. */
const parsedItems = new WeakMap<OpaqueJson, Json>();

function itemValue(value: OutputValue): Json {
  return isOpaque(value) ? getOrCreate(parsedItems, value, () => value.parse()) : value;
}

/** Omits types that change nothing, so that an item does not depend on the rest of its list. */
function typedItem(value: Json, types: ValueTypes): ValueItem {
  return types === 0 || typedJson(value, types) === jsonText(value)
    ? { type: 'value', value }
    : { type: 'value', value, types };
}

export function valueAt({ values, written, types }: NotedList, position: number): ValueItem {
  const value = values[position] ?? null;
  const text = written?.[position] ?? value;
  const item = typedItem(value, typesAt(types, position));
  // Include `written` only if the item has a number whose spelling differs from its value, such as
  // `3.10`. Most items have none.
  return written === undefined || jsonText(text) === jsonText(value)
    ? item
    : { ...item, written: text };
}
