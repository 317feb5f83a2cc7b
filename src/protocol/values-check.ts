/** Checks that the large output values of a decoded message or command are valid JSON. */
import { runToCompletion, type Slice } from '../core/lib/slice.ts';
import { IrregularJson } from '../core/lib/values/json-scanner.ts';
import { isOpaque, type OpaqueJson } from '../core/lib/values/opaque-json.ts';
import type { OutputValues } from '../core/lib/values/output-values.ts';
import { invalid } from './encoding/reader.ts';

/** A command or a work message. Their declarations import this file, so it cannot import them. */
interface Message {
  readonly type: string;
}

interface Results extends Message {
  readonly items: ReadonlyArray<{ readonly outcome: { readonly values: OutputValues } }>;
}

interface Assign extends Message {
  readonly items: ReadonlyArray<{ readonly needs: readonly OutputValues[] }>;
}

export function opaqueValuesIn(message: Message): OpaqueJson[] {
  const found: OpaqueJson[] = [];
  const add = (values: OutputValues): void => {
    for (const name in values) if (isOpaque(values[name])) found.push(values[name]);
  };
  if (message.type === 'results')
    for (const { outcome } of (message as Results).items) add(outcome.values);
  if (message.type === 'assign')
    for (const { needs } of (message as Assign).items) needs.forEach(add);
  return found;
}

/** @throws SkeinError FRAME_INVALID if an opaque value of a decoded message is not valid JSON. */
export function* checkValues(message: Message, slice: Slice): Generator<undefined, void> {
  try {
    for (const value of opaqueValuesIn(message))
      yield* value.check(message.type === 'assign', slice);
  } catch (error) {
    throw error instanceof IrregularJson ? invalid(`an output value has ${error.message}`) : error;
  }
}

/** Runs `checkValues` without yielding. */
export function checked<M extends Message>(message: M): M {
  if (opaqueValuesIn(message).length > 0) runToCompletion((slice) => checkValues(message, slice));
  return message;
}
