/** Writes output values with their Python types (`value-types.ts`), in slices if they are large. */
import type { Json } from '../../../records/json.ts';
import { runToCompletion, type Slice } from '../slice.ts';
import { typedJson, typedKeys, typesAt, type OutputTypes } from '../value-types.ts';
import {
  isOpaque,
  VALUE_LENGTH_PER_STEP,
  type OpaqueJson,
  type OutputValue,
} from './opaque-json.ts';
import { plainValue, type OutputValues } from './output-values.ts';

/** The members of a longer list or map are assumed to be small, unless they are long lists. */
const FEW_MEMBERS_MAX = 100;

/** Memoises the text of large values, because all items of a `foreach` get the same ones. */
const texts = new WeakMap<OpaqueJson, { readonly types: OutputValue; readonly text: string }>();

/** Returns what `typedJson` does for the parsed values. */
export function typedOutputs(values: OutputValues, types: OutputTypes): string {
  let text = '';
  for (const [name, ofName] of typedKeys<OutputValue>(values, types)) {
    const value = values[name]!;
    const own = isOpaque(value)
      ? runToCompletion((slice) => typedOpaque(value, ofName, slice))
      : typedJson(value, plainValue(ofName));
    text += `${text === '' ? '' : ','}${JSON.stringify(name)}:${own}`;
  }
  return `{${text}}`;
}

/** Does the slow part of `typedOutputs` ahead of time. */
export function* prepareTypedOutputs(
  values: OutputValues,
  types: OutputTypes,
  slice: Slice,
): Generator<undefined, void> {
  for (const [name, ofName] of typedKeys<OutputValue>(values, types)) {
    const value = values[name];
    if (isOpaque(value)) yield* typedOpaque(value, ofName, slice);
  }
}

function* typedOpaque(
  value: OpaqueJson,
  types: OutputValue,
  slice: Slice,
): Generator<undefined, string> {
  const known = texts.get(value);
  if (known?.types === types) return known.text;
  const text = yield* typedText(value, types, slice);
  texts.set(value, { types, text });
  return text;
}

function* typedText(
  given: OutputValue,
  givenTypes: OutputValue,
  slice: Slice,
): Generator<undefined, string> {
  if (isOpaque(given) && given.elements === undefined && (givenTypes ?? 0) === 0) {
    if (slice.spent(given.text.length / VALUE_LENGTH_PER_STEP)) yield undefined;
    return given.sorted;
  }
  const value = yield* opened(given, slice);
  const types = yield* opened(givenTypes, slice);
  if (typeof value !== 'object' || value === null) return typedJson(value, types);
  const isList = Array.isArray(value);
  const keys = isList ? undefined : [...typedKeys<OutputValue>(value, types)];
  const length = keys?.length ?? (value as readonly Json[]).length;
  const pieces: string[] = [];
  for (let at = 0; at < length; at++) {
    const [key, ofMember] = keys?.[at] ?? [at, typesAt(types, at)];
    const member = (value as OutputValues)[key]!;
    const text =
      length <= FEW_MEMBERS_MAX || isOpaque(member) || isLongList(member)
        ? yield* typedText(member, ofMember, slice)
        : typedJson(member, plainValue(ofMember));
    pieces.push(isList ? text : `${JSON.stringify(key)}:${text}`);
    if (slice.spent(text.length)) yield undefined;
  }
  return isList ? `[${pieces.join()}]` : `{${pieces.join()}}`;
}

/** Parses a value. The elements of a gathered list stay opaque, which the caller must expect. */
function* opened(value: OutputValue, slice: Slice): Generator<undefined, Json> {
  if (!isOpaque(value)) return value;
  if (value.elements !== undefined) return value.elements as Json;
  if (slice.spent(value.text.length / VALUE_LENGTH_PER_STEP)) yield undefined;
  return value.parse();
}

function isLongList(value: Json): boolean {
  return Array.isArray(value) && value.length > FEW_MEMBERS_MAX;
}
