/**
 * Metered replacements for those functions of GitHub's expression library that can build large
 * values or take more than linear time, and Skein's own functions, such as `matches`.
 */
import { data, wellKnownFunctions } from '@actions/expressions';
import type { FunctionDefinition } from '@actions/expressions/funcs/info';
import { equals } from '@actions/expressions/result';
import { parseSpelled, type SpelledValue } from '../../core/lib/spelled-numbers.ts';
import { excerpt } from '../../core/text/phrase.ts';
import { compareExactly, exactText } from './large-integers.ts';
import type { Meter } from './meter.ts';
import { compilePattern, type Pattern } from './patterns.ts';
import { chargeCaseFolding, dataOf, jsonTextOf, lengthOf, textOf, type Value } from './values.ts';
import { FROM_JSON_DEPTH_MAX } from '../limits.ts';

/**
 * The evaluation steps charged for each value that `fromJSON` parses. This includes preserving the
 * spelling of numbers.
 */
const STEPS_PER_PARSED_VALUE = 30;
const STEPS_PER_COMPARISON = 4;
const STEPS_PER_JOINED_ITEM = 3;
const STEPS_PER_PLACEHOLDER = 8;
/**
 * `contains` passes at most this many characters to `indexOf`, which can take quadratic time for
 * longer search strings.
 */
const SEARCH_PREFIX_LENGTH = 128;
const SLUG_LENGTH_MAX = 63;
const SHOWN_LENGTH_MAX = 80;

export type Functions = Readonly<Record<string, (...args: Value[]) => Value>>;

/**
 * Returns the expression functions, which charge their work to `meter`. The parser has already
 * checked the number of arguments.
 * @param more Additional functions, by lower-case name.
 */
export function meteredFunctions(meter: Meter, more: Functions): Map<string, FunctionDefinition> {
  // Cache the last `fromJSON` result, because a condition often parses the same text for every
  // item.
  let parsed: { readonly text: string; readonly noted: SpelledValue } | undefined;
  const patterns = new Map<string, Pattern>();
  const patternOf = (written: Value): Pattern => {
    const pattern = textOf(meter, written);
    if (!patterns.has(pattern)) patterns.set(pattern, compilePattern(meter, pattern));
    return patterns.get(pattern)!;
  };
  const comparing =
    (name: string) =>
    (...operands: Value[]): Value => {
      for (const operand of operands) chargeCaseFolding(meter, operand);
      return wellKnownFunctions[name]!.call(...operands);
    };
  const functions: Functions = {
    startswith: comparing('startswith'),
    endswith: comparing('endswith'),
    tojson: (value) => new data.StringData(jsonTextOf(meter, value, 2)),
    fromjson: (value) => {
      const text = value.coerceString();
      if (parsed?.text !== text) parsed = { text, noted: parseJson(meter, text) };
      return dataOf(meter, parsed.noted.value, parsed.noted.written, parsed.noted.largeIntegers);
    },
    join: (list, separator?: Value) => new data.StringData(join(meter, list, separator)),
    format: (form, ...values) => new data.StringData(format(meter, form.coerceString(), values)),
    contains: (whole, part) => new data.BooleanData(contains(meter, whole, part)),
    equals: (a, b) =>
      new data.BooleanData(
        a instanceof data.Null === b instanceof data.Null && textOf(meter, a) === textOf(meter, b),
      ),
    matches: (text, pattern) => new data.BooleanData(patternOf(pattern).test(textOf(meter, text))),
    extract: (text, pattern) =>
      new data.StringData(patternOf(pattern).extract(textOf(meter, text))),
    slug: (text) => new data.StringData(slug(textOf(meter, text))),
    ...more,
  };
  return new Map(
    Object.entries(functions).map(([name, call]) => [
      name,
      { name, minArgs: 0, maxArgs: Infinity, call },
    ]),
  );
}

/** Returns text that is valid as a label of a host name, as GitLab does for `CI_COMMIT_REF_SLUG`. */
function slug(text: string): string {
  const start = text.slice(0, 2 * SLUG_LENGTH_MAX).toLowerCase();
  return start
    .replaceAll(/[^a-z\d]/gu, '-')
    .slice(0, SLUG_LENGTH_MAX)
    .replaceAll(/^-+|-+$/g, '');
}

function join(meter: Meter, list: Value, separator: Value | undefined): string {
  const items = list instanceof data.Array ? list.values() : [list];
  meter.charge(items.length * STEPS_PER_JOINED_ITEM);
  return meter.join(
    items.map((item) => textOf(meter, item)),
    separator === undefined ? ',' : textOf(meter, separator),
  );
}

function format(meter: Meter, form: string, values: readonly Value[]): string {
  const pieces: string[] = [];
  let copied = 0;
  for (const { 0: token, 1: number, index } of form.matchAll(
    /\{\{|\}\}|\{(\d+)(?!\d)[^}]*\}|[{}]/g,
  )) {
    meter.charge(STEPS_PER_PLACEHOLDER);
    if (token.length === 1)
      throw new Error(`The following format string is invalid: ${excerpt(form, SHOWN_LENGTH_MAX)}`);
    const piece = number === undefined ? token[0] : values[Number(number)]?.coerceString();
    if (piece === undefined)
      throw new Error(
        `The following format string references more arguments than were supplied: ${excerpt(form, SHOWN_LENGTH_MAX)}`,
      );
    pieces.push(form.slice(copied, index), piece);
    copied = index + token.length;
  }
  return meter.join([...pieces, form.slice(copied)]);
}

function contains(meter: Meter, whole: Value, part: Value): boolean {
  if (whole instanceof data.Array)
    return whole.values().some((item) => {
      meter.charge(STEPS_PER_COMPARISON);
      meter.chargeText(lengthOf(item) + lengthOf(part));
      for (const operand of [part, item]) chargeCaseFolding(meter, operand);
      return equals(part, item) && compareExactly('==', part, item) !== false;
    });
  if (!whole.primitive || !part.primitive) return false;
  for (const operand of [whole, part]) chargeCaseFolding(meter, operand);
  const text = exactText(whole).toLowerCase();
  const wanted = exactText(part).toLowerCase();
  const prefix = wanted.slice(0, SEARCH_PREFIX_LENGTH);
  for (let at = text.indexOf(prefix); at !== -1; at = text.indexOf(prefix, at + 1)) {
    meter.chargeText(wanted.length);
    if (text.startsWith(wanted, at)) return true;
  }
  return false;
}

function parseJson(meter: Meter, text: string): SpelledValue {
  const isClosed = chargeJson(meter, text);
  try {
    if (isClosed) return parseSpelled(text);
  } catch {
    // Fall through to the "not JSON" error. It quotes the text, which is more helpful than the
    // parser's message.
  }
  throw new Error(`fromJSON: not JSON: ${excerpt(text, SHOWN_LENGTH_MAX)}`);
}

/**
 * Scans JSON text before it is parsed, charging steps for each value and enforcing the nesting
 * limit. Returns false if the text has an unterminated string.
 */
function chargeJson(meter: Meter, text: string): boolean {
  meter.chargeText(2 * text.length);
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '"') isInString = !isInString;
    else if (isInString) at += char === '\\' ? 1 : 0;
    else if (char === ']' || char === '}') depth--;
    else if (char === ',' || char === '[' || char === '{') {
      meter.charge(STEPS_PER_PARSED_VALUE);
      if (char !== ',' && ++depth > FROM_JSON_DEPTH_MAX)
        throw new Error(`fromJSON: the nesting exceeds the limit of ${FROM_JSON_DEPTH_MAX} levels`);
    }
  }
  return !isInString;
}
