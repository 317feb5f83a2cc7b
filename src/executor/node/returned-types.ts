/** Reads what the Python runner sends beside output values: their types. */
import { sentence } from '../../core/cell/spec/sentences.ts';
import { jsonProblem } from '../../core/lib/json-text.ts';
import { typesName, withoutTypes } from '../../core/lib/value-types.ts';
import {
  ERROR_MESSAGE_BYTES_MAX,
  VALUE_BYTES_MAX,
  VALUES_BYTES_MAX,
  VALUES_MAX,
} from '../shared/limits.ts';
import { clipText } from '../shared/tail.ts';
import { checkValues, type ValuesResult } from '../shared/values.ts';
import { heldValue, stringify } from '../../core/lib/values/output-values.ts';
import type { OutputValue } from '../../core/lib/values/opaque-json.ts';

/** Validates output values. Their types count towards the same limits, and are dropped beyond them. */
export function checkTypedValues(
  body: Readonly<Record<string, unknown>>,
): ValuesResult & { readonly remark?: string } {
  const checked = checkValues(withoutTypes(body));
  if (!checked.ok) return checked;
  const { values } = checked;
  const losses: string[] = [];
  let room: number | undefined;
  for (const name of Object.keys(values)) {
    const entry = typesName(name);
    const types = body[entry];
    if (types === undefined) continue;
    room ??= VALUES_BYTES_MAX - bytesOf(values);
    const bytes = jsonProblem(types) === undefined ? bytesOf({ [entry]: types }) : Infinity;
    if (bytes > Math.min(room, VALUE_BYTES_MAX) || Object.keys(values).length >= VALUES_MAX) {
      losses.push(`"${name}" loses its number types and key order at the limit for outputs`);
      continue;
    }
    room -= bytes;
    values[entry] = heldValue(types as OutputValue);
  }
  if (losses.length === 0) return checked;
  const warning = sentence('valueLoses', { losses: losses.join('; ').toWellFormed() });
  return {
    ...checked,
    remark: clipText(sentence('warning', { warning }), ERROR_MESSAGE_BYTES_MAX),
  };
}

/** @param value See `Execution.untyped`. */
export function untypedRemark(value: string | undefined): string {
  return value === undefined
    ? ''
    : sentence('warning', { warning: sentence('untypedRun', { value }) });
}

function bytesOf(value: unknown): number {
  return Buffer.byteLength(stringify(value));
}
