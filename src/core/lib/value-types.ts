/**
 * Records what Python can tell apart in a JSON value and JavaScript cannot: `1.0` from `1`, a large
 * integer from a string of digits, and the order of keys. The record travels beside the value, so
 * other readers get the value unchanged. `skein_runner/value_types.py` writes the same format:
 *
 *     0 or null            nothing is lost
 *     1                    a float
 *     2                    an integer, whose value is a string of digits
 *     "-0.0"               any other number, as JSON text
 *     [types, …]           a list
 *     { each: types }      a list whose elements all have the same types
 *     [key, types, …]      a map, in the order of its keys
 */
import type { Json } from '../../records/json.ts';
import { own } from './own.ts';
import { isJsonNumber, memberOf, type SpelledValue } from './spelled-numbers.ts';
import type { OutputValue } from './values/opaque-json.ts';
import type { OutputValues } from './values/output-values.ts';

export type ValueTypes = Json;
/** The types of a module's outputs. Those of a large output may be opaque, like the output. */
export type OutputTypes = 0 | readonly OutputValue[];
type Values = Readonly<Record<string, Json>>;

const FLOAT = 1;
const INTEGER = 2;

/**
 * The types of an output are stored as one more output, with this prefix before its name. They are
 * thus hashed, gathered, packed and merged with it. No module can use such a name.
 */
const TYPES_PREFIX = '#types:';

export function typesName(output: string): string {
  return TYPES_PREFIX + output;
}

/** The rows of an artifact that is a table are stored, and hidden, in the same way as types. */
const ROWS_PREFIX = '#rows:';

export function rowsName(output: string): string {
  return ROWS_PREFIX + output;
}

function isHiddenName(name: string): boolean {
  return name.startsWith(TYPES_PREFIX) || name.startsWith(ROWS_PREFIX);
}

/** Returns output values without their types. It is the same object if they have none. */
export function withoutTypes<T>(values: Readonly<Record<string, T>>): Readonly<Record<string, T>> {
  if (!Object.keys(values).some(isHiddenName)) return values;
  return Object.fromEntries(Object.entries(values).filter(([name]) => !isHiddenName(name)));
}

/** Returns the types of all output values as those of one map. */
export function typesOfOutputs(values: OutputValues): OutputTypes {
  const plain = withoutTypes(values);
  if (plain === values) return 0;
  return Object.keys(plain).flatMap((name): OutputValue[] => [
    name,
    own(values, typesName(name)) ?? 0,
  ]);
}

/** Returns the types that YAML's core schema gives a value. Its keys must be in written order. */
export function typesOf(spelled: SpelledValue): ValueTypes {
  const { value, written, largeIntegers } = spelled;
  if (typeof value === 'string') return largeIntegers === true ? INTEGER : 0;
  if (typeof value === 'number') return typeof written === 'string' ? typeOfNumber(written) : 0;
  if (typeof value !== 'object' || value === null) return 0;
  const keys = Object.keys(value);
  const types = keys.map((key) => typesOf(memberOf(spelled, key)));
  const hasTypes = types.some((each) => each !== 0);
  if (Array.isArray(value)) return hasTypes ? types : 0;
  const isSorted = keys.every((key, at) => at === 0 || keys[at - 1]! < key);
  return hasTypes || !isSorted ? keys.flatMap((key, at) => [key, types[at]!]) : 0;
}

/** Returns the type of a number that is written as `text`. */
export function typeOfNumber(text: string): ValueTypes {
  const value = Number(text);
  if (/^(?:[+-]?\d+|0x[\da-f]+|0o[0-7]+)$/i.test(text))
    return Number.isSafeInteger(value) ? 0 : String(BigInt(text));
  if (Object.is(value, -0)) return '-0.0';
  return Number.isInteger(value) ? FLOAT : 0;
}

/** Returns the types of one element of a list. */
export function typesAt(types: ValueTypes | undefined, at: number): ValueTypes {
  if (typeof types !== 'object' || types === null) return 0;
  return (types as Values)[Array.isArray(types) ? at : 'each'] ?? 0;
}

/**
 * Returns JSON text from which Python reads the value with its types. Types that do not fit the
 * value are ignored.
 * @param sortedDepth The number of levels in which keys are sorted instead.
 */
export function typedJson(value: Json, types: ValueTypes, sortedDepth = 0): string {
  if (typeof value !== 'object' || value === null) return scalarJson(value, types);
  if (Array.isArray(value)) {
    const texts = value.map((each: Json, at) =>
      typedJson(each, typesAt(types, at), sortedDepth - 1),
    );
    return `[${texts.join()}]`;
  }
  const texts = Array.from(typedKeys(value, types, sortedDepth > 0), ([key, ofKey]) => {
    const text = typedJson((value as Values)[key]!, ofKey, sortedDepth - 1);
    return `${JSON.stringify(key)}:${text}`;
  });
  return `{${texts.join()}}`;
}

/** Returns the keys of a map with their types, in the order in which `typedJson` writes them. */
export function typedKeys<T>(
  map: object,
  types: T | readonly T[],
  isSorted = false,
): Map<string, T | 0> {
  const members = new Map<string, T | 0>();
  if (isSorted) for (const key of Object.keys(map).sort()) members.set(key, 0);
  const pairs = Array.isArray(types) ? (types as readonly T[]) : [];
  for (let at = 0; at < pairs.length; at += 2) {
    const key = pairs[at];
    if (typeof key === 'string' && Object.hasOwn(map, key)) members.set(key, pairs[at + 1] ?? 0);
  }
  const keys = Object.keys(map);
  if (members.size < keys.length)
    for (const key of keys.sort()) if (!members.has(key)) members.set(key, 0);
  return members;
}

function scalarJson(value: Json, types: ValueTypes): string {
  if (typeof types === 'string' && isJsonNumber(types)) return types;
  if (types === INTEGER && typeof value === 'string' && /^[+-]?\d+$/.test(value))
    return value.replace(/^\+?(-?)0*(?=\d)/, '$1');
  const text = JSON.stringify(value);
  return types === FLOAT && /^-?\d+$/.test(text) ? `${text}.0` : text;
}

/** Identifies the numbers of a value, whatever its key order. It is '' if `types` changes none. */
export function typedNumbersText(value: Json, types: ValueTypes = 0): string {
  if (types === 0) return '';
  const text = typedJson(value, types, Infinity);
  return text === typedJson(value, 0) ? '' : text;
}
