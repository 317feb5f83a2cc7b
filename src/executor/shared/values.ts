/**
 * Validates the output values of an execution, and converts a function's return value into them.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { excerpt } from '../../core/text/phrase.ts';
import { errorMessage } from '../../errors.ts';
import { isRecord } from '../../records/json.ts';
import {
  VALUE_BYTES_MAX,
  VALUE_DEPTH_MAX,
  VALUE_NAME_LENGTH_MAX,
  VALUES_BYTES_MAX,
  VALUES_MAX,
} from './limits.ts';
import { isOpaque, type OutputValue } from '../../core/lib/values/opaque-json.ts';
import { heldValue, valueOfText } from '../../core/lib/values/output-values.ts';

/** Large values are opaque, so write them with `stringify`. */
export type Values = Record<string, OutputValue>;
export type ValuesResult<T = Values> =
  | { readonly ok: true; readonly values: T }
  | { readonly ok: false; readonly message: string };

const namePattern = /^[A-Za-z_][A-Za-z0-9_.-]*$/;

/** Returns the reason a value's name is invalid, or '' if it is valid. */
export function problemOfName(name: string): string {
  if (name === '__proto__') return 'a value cannot be named "__proto__"';
  if (name.length > VALUE_NAME_LENGTH_MAX)
    return `the name "${excerpt(name, 40)}" is longer than ${VALUE_NAME_LENGTH_MAX} characters`;
  if (!namePattern.test(name))
    return `"${excerpt(name, 40)}" is not a valid value name: use letters, digits, "_", "-" and ".", and start with a letter or "_"`;
  return '';
}

/**
 * Validates named values, such as those from a message or the SKEIN_OUTPUT file, and returns them
 * as JSON values.
 */
export function checkValues(values: Readonly<Record<string, unknown>>): ValuesResult {
  return checkEach(values, (text, value) => (isOpaque(value) ? value : keptValue(text)));
}

/** @param convert Receives each valid value with its JSON text. */
function checkEach<T>(
  values: Readonly<Record<string, unknown>>,
  convert: (text: string, value: unknown) => T,
): ValuesResult<Record<string, T>> {
  const kept: Record<string, T> = {};
  let bytes = 0;
  let count = 0;
  for (const name of Object.keys(values)) {
    const value = values[name];
    if (value === undefined) continue;
    const nameProblem = problemOfName(name);
    if (nameProblem !== '') return refuse(nameProblem);
    if (++count > VALUES_MAX) return refuse(`a module cannot have more than ${VALUES_MAX} values`);
    const encoded = encode(value);
    if (!encoded.ok) return refuse(`value "${name}" ${encoded.message}`);
    const valueBytes = Buffer.byteLength(encoded.text);
    if (valueBytes > VALUE_BYTES_MAX) {
      return refuse(
        `value "${name}" takes ${valueBytes} bytes as JSON; the limit is ${VALUE_BYTES_MAX}: write larger results to a file and list it under \`outputs\``,
      );
    }
    bytes += valueBytes + name.length;
    if (bytes > VALUES_BYTES_MAX)
      return refuse(
        `the values together take more than ${VALUES_BYTES_MAX} bytes (reached at "${name}")`,
      );
    kept[name] = convert(encoded.text, value);
  }
  return { ok: true, values: kept };
}

/**
 * Converts a return value. An object gives one output per key, any other JSON value gives the
 * output `value`, and undefined gives none.
 */
export function valuesOfReturn(returned: unknown): ValuesResult {
  return checkValues(namedValues(returned));
}

/** Like `valuesOfReturn`, but gives JSON text, whose receiver must apply `checkValues`. */
export function jsonOfReturn(returned: unknown): ValuesResult<string> {
  const result = checkEach(namedValues(returned), (text) => text);
  if (!result.ok) return result;
  // A valid name has no character that JSON escapes.
  const members = Object.keys(result.values).map((name) => `"${name}":${result.values[name]}`);
  return { ok: true, values: `{${members.join()}}` };
}

function namedValues(returned: unknown): Readonly<Record<string, unknown>> {
  return isPlainObject(returned) ? returned : { value: returned };
}

/**
 * Whether a value is an object, possibly of a class, whose keys are its data. Arrays, Dates, Maps
 * and Buffers are not.
 */
function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (!isRecord(value)) return false;
  if (
    value instanceof Map ||
    value instanceof Set ||
    ArrayBuffer.isView(value) ||
    value instanceof ArrayBuffer
  )
    return false;
  return !('toJSON' in value && typeof value.toJSON === 'function');
}

function encode(value: unknown): { ok: true; text: string } | { ok: false; message: string } {
  if (
    value instanceof Map ||
    value instanceof Set ||
    ArrayBuffer.isView(value) ||
    value instanceof ArrayBuffer
  ) {
    return {
      ok: false,
      message: `is a ${value.constructor.name}, which cannot be converted to JSON`,
    };
  }
  let text: string | undefined;
  try {
    text = isOpaque(value) ? value.text : JSON.stringify(value);
  } catch (error) {
    return { ok: false, message: `cannot be converted to JSON: ${firstLine(error)}` };
  }
  if (text === undefined)
    return { ok: false, message: `is a ${typeof value}, which cannot be converted to JSON` };
  if (text.length <= VALUE_BYTES_MAX && deeperThan(text, VALUE_DEPTH_MAX))
    return { ok: false, message: `is nested deeper than ${VALUE_DEPTH_MAX} levels` };
  return { ok: true, text };
}

/**
 * Measures depth by counting brackets outside strings, so that a module's data cannot cause deep
 * recursion.
 */
function deeperThan(json: string, depthMax: number): boolean {
  let depth = 0;
  let inString = false;
  for (let at = 0; at < json.length; at++) {
    const char = json[at];
    if (inString) {
      if (char === '\\') at++;
      else if (char === '"') inString = false;
    } else if (char === '"') inString = true;
    else if (char === '[' || char === '{') {
      if (++depth > depthMax) return true;
    } else if (char === ']' || char === '}') depth--;
  }
  return false;
}

function keptValue(text: string): OutputValue {
  // Only text with a lone surrogate is refused here.
  return valueOfText(text) ?? heldValue(wellFormed(JSON.parse(text) as Json));
}

/**
 * Replaces lone surrogates, which have no UTF-8 form, so that every replica stores the same text.
 * The depth has already been checked.
 */
function wellFormed(value: Json): Json {
  if (typeof value === 'string') return value.toWellFormed();
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item: Json) => wellFormed(item));
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key.toWellFormed(), wellFormed(item)]),
  );
}

function firstLine(error: unknown): string {
  return errorMessage(error).split('\n', 1)[0] ?? '';
}

function refuse(message: string): ValuesResult<never> {
  return { ok: false, message };
}
