/**
 * Matches a value of an `include` or `exclude` entry against the values of a matrix dimension. The
 * reducer uses this code, so it must not depend on a node's Unicode tables.
 */
import { jsonText } from '../json-text.ts';
import type { SpelledValue } from '../spelled-numbers.ts';
import { typedJson, typesOf } from '../value-types.ts';
import type { Json } from '../../../records/json.ts';

type Primitive = string | number | boolean | null;

/** Selects the values of one dimension. */
export class DimensionFilter {
  readonly #values: readonly SpelledValue[];
  /** The values by their JSON text. */
  readonly #equal = new Map<string, Set<SpelledValue>>();
  /** The values by their JSON text with the types of numbers. */
  #identical: Map<string, Set<SpelledValue>> | undefined;
  #folded: readonly Folded[] | undefined;

  constructor(values: readonly SpelledValue[]) {
    this.#values = values;
    for (const each of values) {
      const text = jsonText(each.value);
      this.#equal.set(text, (this.#equal.get(text) ?? new Set()).add(each));
    }
  }

  /** Returns the values that equal `wanted`, or undefined if there are none. */
  equalTo(wanted: Json): ReadonlySet<SpelledValue> | undefined {
    return this.#equal.get(jsonText(wanted));
  }

  /** Does the same as `equalTo`, but tells `1.0` from `1`. */
  identicalTo(wanted: SpelledValue): ReadonlySet<SpelledValue> | undefined {
    this.#identical ??= new Map(
      Array.from(Map.groupBy(this.#values, typedText), ([text, values]) => [text, new Set(values)]),
    );
    return this.#identical.get(typedText(wanted));
  }

  /**
   * Returns the values that match as in GitHub Actions: every string, number, boolean and null in
   * `wanted` must equal the one at the same path, as `==` compares them.
   * @param onWork Called with the number of comparisons, and may throw.
   */
  similarTo(wanted: Json, onWork?: (comparisons: number) => void): ReadonlySet<SpelledValue> {
    const pattern = folded(wanted);
    onWork?.(this.#values.length * sizeOf(wanted));
    this.#folded ??= this.#values.map(({ value }) => folded(value));
    return new Set(this.#values.filter((_, at) => isMatch(pattern, this.#folded![at]!)));
  }
}

function typedText(spelled: SpelledValue): string {
  return typedJson(spelled.value, typesOf(spelled), Infinity);
}

/** A value prepared for comparison. Keys and strings are in lower case. */
interface Folded {
  readonly value: Primitive | ReadonlyMap<string, Folded>;
  /** The value for comparisons between different types. */
  readonly number: number;
}

const missing: Folded = { value: null, number: 0 };

function folded(value: Json): Folded {
  if (typeof value === 'string')
    return { value: lowerCase(value), number: Number(/^[ -~]*$/.test(value) ? value : NaN) };
  if (typeof value !== 'object' || value === null) return { value, number: Number(value) };
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    value: new Map(entries.map(([key, each]) => [lowerCase(key), folded(each)])),
    number: NaN,
  };
}

function isMatch(pattern: Folded, actual: Folded): boolean {
  const [wanted, { value }] = [pattern.value, actual];
  if (typeof wanted !== 'object' || wanted === null)
    return typeof wanted === 'string' && typeof value === 'string'
      ? wanted === value
      : pattern.number === actual.number;
  const fields = typeof value === 'object' ? value : null;
  // An empty list or map has nothing to compare, but it must not match every value.
  if (wanted.size === 0) return fields?.size === 0;
  for (const [key, each] of wanted) if (!isMatch(each, fields?.get(key) ?? missing)) return false;
  return true;
}

function sizeOf(value: Json): number {
  return typeof value === 'object' && value !== null
    ? Object.values(value).reduce((sum: number, each) => sum + sizeOf(each), 1)
    : 1;
}

function lowerCase(text: string): string {
  return text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
