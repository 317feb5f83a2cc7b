/**
 * The wire form of output values. From level 7 on, a large value is the bytes of its JSON text. No
 * other value is bytes, so the two forms need no tag.
 */
import type { Command, Json } from '../core/cell/spec/types.ts';
import { runToCompletion, type Slice } from '../core/lib/slice.ts';
import { IrregularJson } from '../core/lib/values/json-scanner.ts';
import { isOpaque, type OpaqueJson } from '../core/lib/values/opaque-json.ts';
import { plainValue, valueOfText, type OutputValues } from '../core/lib/values/output-values.ts';
import { utf8 } from './bytes.ts';
import type { WorkMessage } from './messages.ts';
import { flat, invalid, type Reader } from './reader.ts';

export function valuesFields(values: OutputValues): unknown[] {
  return flat(values, (value) => (isOpaque(value) ? utf8(value.text) : value));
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

export function opaqueValuesIn(message: Command | WorkMessage): OpaqueJson[] {
  const found: OpaqueJson[] = [];
  const add = (values: OutputValues): void => {
    for (const name in values) if (isOpaque(values[name])) found.push(values[name]);
  };
  if (message.type === 'results') for (const { outcome } of message.items) add(outcome.values);
  if (message.type === 'assign') for (const { needs } of message.items) needs.forEach(add);
  return found;
}

/** @throws SkeinError FRAME_INVALID if an opaque value of a decoded message is not valid JSON. */
export function* checkValues(
  message: Command | WorkMessage,
  slice: Slice,
): Generator<undefined, void> {
  try {
    for (const value of opaqueValuesIn(message))
      yield* value.check(message.type === 'assign', slice);
  } catch (error) {
    throw error instanceof IrregularJson ? invalid(`an output value has ${error.message}`) : error;
  }
}

/** Runs `checkValues` without yielding. */
export function checked<M extends Command | WorkMessage>(message: M): M {
  if (opaqueValuesIn(message).length > 0) runToCompletion((slice) => checkValues(message, slice));
  return message;
}
