/**
 * A value together with the original spelling of its numbers. `3.10` may be meant as a version, and
 * `01067` and `1234567890123456789` lose information as numbers. `written` is a copy of `value` in
 * which each number that JavaScript would print differently is replaced by its source text. It is
 * omitted if there is no such number.
 */
import type { Json } from '../../records/json.ts';

export interface SpelledValue {
  readonly value: Json;
  readonly written?: Json;
  /**
   * Has the shape of `value`, with `true` for each string that was written as an integer. It is
   * omitted if there is no such string, and is never stored.
   */
  readonly largeIntegers?: Json;
}

export interface SpelledList {
  readonly values: readonly Json[];
  readonly written?: readonly Json[];
  readonly largeIntegers?: Json;
}

/** Returns an element of a list, or a field of a map. */
export function memberOf(
  { value, written = value, largeIntegers = null }: SpelledValue,
  key: string | number,
): SpelledValue {
  const at = (whole: Json): Json => (whole as Readonly<Record<string, Json>> | null)?.[key] ?? null;
  const large = at(largeIntegers);
  return {
    value: at(value),
    written: at(written),
    ...(large !== null && { largeIntegers: large }),
  };
}

export function listAsValue({ values, ...spelling }: SpelledList): SpelledValue {
  return { ...spelling, value: values };
}

/** The value must be a list. */
export function valueAsList({ value, ...spelling }: SpelledValue): SpelledList {
  return { ...spelling, values: value } as SpelledList;
}

/** Whether JavaScript prints this number exactly as it is spelled in `text`. */
export function isAsWritten(text: string): boolean {
  return String(Number(text)) === text;
}

/**
 * Parses a number, or returns the text unchanged if it would overflow, underflow or lose integer
 * precision.
 */
export function numberOrText(text: string): number | string {
  const value = Number(text);
  const isHeld =
    Number.isFinite(value) &&
    (value !== 0 || !/^[^e]*[1-9]/i.test(text)) &&
    (Number.isSafeInteger(value) || !/^[+-]?\d+$/.test(text));
  return isHeld ? value : text;
}

export function spelledList(items: readonly SpelledValue[]): SpelledList {
  return valueAsList(collected(items, (parts) => parts));
}

export function spelledMap(entries: readonly (readonly [string, SpelledValue])[]): SpelledValue {
  return collected(
    entries.map(([, item]) => item),
    (parts) => Object.fromEntries(entries.map(([key], at) => [key, parts[at]!])),
  );
}

function collected(items: readonly SpelledValue[], join: (parts: Json[]) => Json): SpelledValue {
  return {
    value: join(items.map(({ value }) => value)),
    ...(items.some(({ written }) => written !== undefined) && {
      written: join(items.map(({ value, written = value }) => written)),
    }),
    ...(items.some(({ largeIntegers }) => largeIntegers !== undefined) && {
      largeIntegers: join(items.map(({ largeIntegers = null }) => largeIntegers)),
    }),
  };
}

/** Whether `text` is a decimal integer that JavaScript may round. */
export function isLargeInteger(text: string): boolean {
  return /^[+-]?\d+$/.test(text) && !Number.isSafeInteger(Number(text));
}

export function spelledNumber(text: string): SpelledValue {
  if (isAsWritten(text)) return { value: Number(text) };
  return {
    value: numberOrText(text),
    written: text,
    ...(isLargeInteger(text) && { largeIntegers: true }),
  };
}

type Reviver = (key: string, value: unknown, context: { readonly source?: string }) => unknown;

const zerosInFront = /(?<![\w.+-])-?0\d[\d.eE+-]*/;
const stringOrNumber = new RegExp(
  String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"|${zerosInFront.source}`,
  'g',
);

/**
 * Parses JSON and preserves the spelling of numbers. Numbers with leading zeros, which commands may
 * print, become strings.
 * @throws SyntaxError
 */
export function parseSpelled(text: string): SpelledValue {
  const json = zerosInFront.test(text)
    ? text.replaceAll(stringOrNumber, (found) => (found.startsWith('"') ? found : `"${found}"`))
    : text;
  let isNoted = false;
  let hasLarge = false;
  const reading =
    (ofNumber: (source: string) => Json): Reviver =>
    (_key, value, { source }) => {
      if (typeof value !== 'number' || source === undefined || isAsWritten(source)) return value;
      isNoted = true;
      hasLarge ||= isLargeInteger(source);
      return ofNumber(source);
    };
  const parsed = (ofNumber: (source: string) => Json): Json =>
    JSON.parse(json, reading(ofNumber) as () => unknown) as Json;
  const written = parsed((source) => source);
  if (!isNoted) return { value: written };
  const spelled = { value: parsed(numberOrText), written };
  return hasLarge ? { ...spelled, largeIntegers: parsed(isLargeInteger) } : spelled;
}

/**
 * Parses JSON, replacing each number that JavaScript would print differently with its source text.
 * @throws SyntaxError
 */
export function parseAsWritten(text: string): Json {
  const { value, written = value } = parseSpelled(text);
  return written;
}

/**
 * Preserves the spelling of the numeric `params` in a request, so that `3.10` stays `3.10` until
 * the pipeline determines its type.
 * @param text The JSON from which `body` was parsed.
 */
export function withWrittenParams(body: unknown, text: string): unknown {
  const { params } = (body ?? {}) as Readonly<Record<string, unknown>>;
  if (!/\d/.test(JSON.stringify(params ?? null))) return body;
  const { params: written } = parseAsWritten(text) as Readonly<Record<string, Json>>;
  return { ...(body as object), params: written };
}

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;

export function isJsonNumber(text: string): boolean {
  return jsonNumber.test(text);
}

/**
 * Returns a value that `JSON.stringify` emits as the number spelled in `text`, or as a string if
 * that is not a valid JSON number.
 */
export function rawNumber(text: string): unknown {
  const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => unknown };
  return jsonNumber.test(text) ? rawJSON(text) : text;
}
