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

export function spelledList(items: readonly SpelledValue[]): {
  readonly values: readonly Json[];
  readonly written?: readonly Json[];
} {
  const values = items.map(({ value }) => value);
  return items.some(({ written }) => written !== undefined)
    ? { values, written: items.map(({ value, written = value }) => written) }
    : { values };
}

export function spelledMap(entries: readonly (readonly [string, SpelledValue])[]): SpelledValue {
  const value = Object.fromEntries(entries.map(([key, item]) => [key, item.value]));
  return entries.some(([, { written }]) => written !== undefined)
    ? {
        value,
        written: Object.fromEntries(
          entries.map(([key, item]) => [key, item.written ?? item.value]),
        ),
      }
    : { value };
}

export function spelledNumber(text: string): SpelledValue {
  return isAsWritten(text) ? { value: Number(text) } : { value: numberOrText(text), written: text };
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
  const reading =
    (ofNumber: (source: string) => Json): Reviver =>
    (_key, value, { source }) => {
      if (typeof value !== 'number' || source === undefined || isAsWritten(source)) return value;
      isNoted = true;
      return ofNumber(source);
    };
  const written = JSON.parse(json, reading((source) => source) as () => unknown) as Json;
  return isNoted
    ? { value: JSON.parse(json, reading(numberOrText) as () => unknown) as Json, written }
    : { value: written };
}

/**
 * Parses JSON, replacing each number that JavaScript would print differently with its source text.
 * @throws SyntaxError
 */
export function parseAsWritten(text: string): Json {
  const { value, written = value } = parseSpelled(text);
  return written;
}

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;

/**
 * Returns a value that `JSON.stringify` emits as the number spelled in `text`, or as a string if
 * that is not a valid JSON number.
 */
export function rawNumber(text: string): unknown {
  const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => unknown };
  return jsonNumber.test(text) ? rawJSON(text) : text;
}
