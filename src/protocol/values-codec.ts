/**
 * The wire form of output values. A large value is the bytes of its JSON text. No
 * other value is bytes, so the two forms need no tag.
 */
import type { Json } from '../core/cell/spec/types.ts';
import { isOpaque } from '../core/lib/values/opaque-json.ts';
import { plainValue, valueOfText, type OutputValues } from '../core/lib/values/output-values.ts';
import { utf8 } from './encoding/bytes.ts';
import { flat, invalid, type Reader } from './encoding/reader.ts';

export function valuesFields(values: OutputValues, keepsOrder = false): unknown[] {
  const field = (value: OutputValues[string]): unknown =>
    isOpaque(value) ? utf8(value.text) : value;
  if (!keepsOrder) return flat(values, field);
  return Object.entries(values).flatMap(([name, value]) => [name, field(value)]);
}

/** Reads values. The decoder of the whole message or command checks the opaque ones. */
export function readValues(reader: Reader): OutputValues {
  return reader.entries((value) => value.outputValue());
}

/** Reads a value in either form, and checks and parses it at once. */
export function readParsedValue(reader: Reader): Json {
  const value = reader.outputValue();
  const valid = isOpaque(value) ? valueOfText(value.text) : value;
  if (valid === undefined) throw invalid('a value has unexpected JSON text');
  return plainValue(valid);
}
