/** Converts, measures and hashes output values, of which the large ones are `OpaqueJson`. */
import type { Json } from '../../../records/json.ts';
import { getOrCreate } from '../collections/get-or-create.ts';
import { Hasher } from '../hash.ts';
import { jsonText, utf8Length } from '../json-text.ts';
import { IrregularJson, JsonScanner } from './json-scanner.ts';
import { isOpaque, OPAQUE_LENGTH_MIN, OpaqueJson, type OutputValue } from './opaque-json.ts';

export type OutputValues = Readonly<Record<string, OutputValue>>;
type PlainValues = Readonly<Record<string, Json>>;

export function hasOpaque(values: OutputValues): boolean {
  for (const name in values) if (isOpaque(values[name])) return true;
  return false;
}

/** Whether a value may be or contain a map. A large one is not parsed to find out. */
export function mayHoldMap(value: OutputValue | undefined): boolean {
  if (isOpaque(value)) return !value.text.startsWith('"') && value.text.includes('{');
  if (Array.isArray(value)) return (value as readonly Json[]).some(mayHoldMap);
  return typeof value === 'object' && value !== null;
}

/** Returns the total length of the values that are held as text. */
export function opaqueLength(values: OutputValues = {}): number {
  let length = 0;
  for (const name in values) if (isOpaque(values[name])) length += values[name].text.length;
  return length;
}

/** Returns the value in the form in which it is held. It must have passed `jsonProblem`. */
export function heldValue(value: OutputValue): OutputValue {
  if (isOpaque(value) || (typeof value !== 'object' && typeof value !== 'string')) return value;
  const text = JSON.stringify(value);
  return (text.length < OPAQUE_LENGTH_MIN ? undefined : valueOfText(text)) ?? value;
}

/** Applies `heldValue` to each value. It is the same object if that changes none. */
export function heldValues(values: OutputValues): OutputValues {
  let held: Record<string, OutputValue> | undefined;
  for (const name in values) {
    const value = heldValue(values[name]!);
    if (value !== values[name]) (held ??= { ...values })[name] = value;
  }
  return held ?? values;
}

/** Returns a list of valid values in the form in which it is held. */
export function heldList(elements: readonly OutputValue[]): OutputValue {
  if (!elements.some(isOpaque)) {
    const text = JSON.stringify(elements);
    const isShort = text.length < OPAQUE_LENGTH_MIN;
    return isShort ? (elements as Json) : OpaqueJson.list(elements, text, utf8Length(text));
  }
  // V8 does not copy the pieces of this string unless somebody reads it.
  let text = '';
  let bytes = 1;
  for (const element of elements) {
    const own = isOpaque(element) ? element.text : JSON.stringify(element);
    text += (text === '' ? '[' : ',') + own;
    bytes += 1 + (isOpaque(element) ? element.bytes : utf8Length(own));
  }
  return OpaqueJson.list(elements, `${text}]`, bytes);
}

export function plainValue<T>(value: T | OpaqueJson): T | Json {
  return isOpaque(value) ? value.parse() : value;
}

/** Parses each value. It is the same object if none is opaque. */
export function plainValues(values: OutputValues): PlainValues {
  if (!hasOpaque(values)) return values as PlainValues;
  return Object.fromEntries(Object.entries(values).map(([name, one]) => [name, plainValue(one)]));
}

/** Sorts the names of the outputs, but not the keys inside their values. */
export function sortedByName(values: OutputValues): OutputValues {
  return Object.fromEntries(Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Returns the size of a valid value's JSON text in UTF-8. */
export function valueBytes(value: OutputValue): number {
  return isOpaque(value) ? value.bytes : utf8Length(JSON.stringify(value));
}

/** Returns what `JSON.stringify` does, without parsing the opaque values in the data. */
export function stringify(data: unknown): string {
  if (isOpaque(data)) return data.text;
  if (!holdsOpaque(data)) return JSON.stringify(data);
  if (Array.isArray(data)) return `[${data.map((element) => stringify(element ?? null)).join()}]`;
  let text = '';
  for (const [key, member] of Object.entries(data as object))
    if (member !== undefined)
      text += `${text === '' ? '{' : ','}${JSON.stringify(key)}:${stringify(member)}`;
  return `${text}}`;
}

function holdsOpaque(data: unknown): boolean {
  if (typeof data !== 'object' || data === null) return false;
  if (isOpaque(data)) return true;
  if (Array.isArray(data)) return data.some(holdsOpaque);
  for (const key in data) if (holdsOpaque((data as Record<string, unknown>)[key])) return true;
  return false;
}

/** Reads a value without parsing a large one. Returns undefined if `JsonScanner` refuses the text. */
export function valueOfText(text: string): OutputValue | undefined {
  return scan(text, (scanner) => OpaqueJson.read(scanner, text));
}

/**
 * Like `JSON.parse`, but the large members of a map stay opaque if `JsonScanner` accepts the text.
 * @param levels The number of maps that enclose the values.
 * @throws SyntaxError
 */
export function parseValues(text: string, levels = 1): unknown {
  const read = (scanner: JsonScanner, left: number): unknown => {
    if (left === 0) return OpaqueJson.read(scanner, text);
    const members: [string, unknown][] = [];
    for (let more = scanner.open('{'); more; more = scanner.next('}'))
      members.push([scanner.key(), read(scanner, left - 1)]);
    return Object.fromEntries(members);
  };
  const isShort = text.length < OPAQUE_LENGTH_MIN;
  return (isShort ? undefined : scan(text, (scanner) => read(scanner, levels))) ?? JSON.parse(text);
}

function scan<T>(text: string, read: (scanner: JsonScanner) => T): T | undefined {
  try {
    const scanner = new JsonScanner(text);
    const value = read(scanner);
    scanner.end();
    return value;
  } catch (error) {
    if (error instanceof IrregularJson) return undefined;
    throw error;
  }
}

const hashers = new WeakMap<OutputValues, Hasher>();

/** Returns a new hasher that has been given the `jsonText` of the values. */
export function hasherOfValues(values: OutputValues): Hasher {
  const hash = (): Hasher => new Hasher().text(jsonText(values));
  return hasOpaque(values) ? getOrCreate(hashers, values, hash).copy() : hash();
}

/**
 * Hashes large values as they enter the state. Otherwise the claim that gathers many of them would
 * have to hash them all at once.
 */
export function hashedAhead(values: OutputValues): OutputValues {
  if (hasOpaque(values)) hasherOfValues(values);
  return values;
}
