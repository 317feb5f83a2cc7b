/** Gives views the output values of a module. */
import type { Json } from '../../../records/json.ts';
import type { Slice } from '../slice.ts';
import { typesOfOutputs, withoutTypes } from '../value-types.ts';
import { isOpaque, VALUE_LENGTH_PER_STEP } from './opaque-json.ts';
import { hasOpaque, plainValue, type OutputValues } from './output-values.ts';
import { prepareTypedOutputs, typedOutputs } from './typed-outputs.ts';

/** A longer value is parsed only when it is read, so that a view never holds all of a run's. */
const PARSED_LENGTH_MAX = 16 * 1024;

type PlainValues = Readonly<Record<string, Json>>;

/** Returns stored output values as the API shows them. */
export function shownValues(stored: OutputValues = {}): {
  values: PlainValues;
  valuesJson?: string;
} {
  const values = withoutTypes(stored);
  return values === stored
    ? { values: lazyValues(values) }
    : { values: lazyValues(values), valuesJson: typedOutputs(values, typesOfOutputs(stored)) };
}

/**
 * Does the slow part of `shownValues` ahead of time. It is needed only if a value is opaque.
 * @returns The cost of the rest, in steps of a `Slice`.
 */
export function* prepareShownValues(
  stored: OutputValues,
  slice: Slice,
): Generator<undefined, number> {
  const values = withoutTypes(stored);
  if (values !== stored) yield* prepareTypedOutputs(values, typesOfOutputs(stored), slice);
  let parsed = 0;
  for (const value of Object.values(values))
    if (isOpaque(value) && value.text.length <= PARSED_LENGTH_MAX) parsed += value.text.length;
  return parsed / VALUE_LENGTH_PER_STEP;
}

function lazyValues(values: OutputValues): PlainValues {
  if (!hasOpaque(values)) return values as PlainValues;
  const shown = {};
  for (const [name, value] of Object.entries(values)) {
    const access =
      isOpaque(value) && value.text.length > PARSED_LENGTH_MAX
        ? {
            get: () => value.parse(),
            set: (other: Json) => define(shown, name, { value: other, writable: true }),
          }
        : { value: plainValue(value), writable: true };
    define(shown, name, access);
  }
  return shown;
}

function define(record: object, name: string, access: PropertyDescriptor): void {
  Object.defineProperty(record, name, { ...access, enumerable: true, configurable: true });
}
