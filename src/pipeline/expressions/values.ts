/**
 * Converts between JSON and the value types of GitHub's expression library. Lists and maps are
 * converted lazily, so an expression is charged only for the data that it reads.
 */
import { data } from '@actions/expressions';
import type { Json } from '../../core/cell/spec/types.ts';
import {
  spelledList,
  spelledMap,
  rawNumber,
  type SpelledValue,
  listAsValue,
} from '../../core/lib/spelled-numbers.ts';
import { CHARACTERS_PER_STEP, type Meter } from './meter.ts';
import { isOpaque, type OpaqueJson, type OutputValue } from '../../core/lib/values/opaque-json.ts';

export type Value = data.ExpressionData;
type JsonMap = Readonly<Record<string, Json>>;
/** JSON that may contain output values. */
type Data = OutputValue | readonly Data[] | DataMap;
type DataMap = { readonly [key: string]: Data };

/** The evaluation steps charged for converting one value to or from JSON. */
const STEPS_PER_VALUE = 4;
/** The text of a longer output is copied as a whole, and its values are not charged one by one. */
const COPIED_LENGTH_MIN = 16 * 1024;

/**
 * A map whose values are converted on first access. As in GitHub Actions, keys match in any case,
 * but an exact match takes precedence. The library's `Dictionary` cannot hold keys that differ only
 * in case, and mishandles keys such as `constructor`.
 */
export class LazyMap extends data.Dictionary {
  readonly #meter: Meter;
  readonly #names: () => readonly string[];
  readonly #read: (name: string) => Value | undefined;
  /**
   * Caches converted values. Expressions compare lists and maps by identity, so a key must always
   * return the same object.
   */
  readonly #known = new Map<string, Value>();
  /** The keys by their lower-case form. It is built when a key has no exact match. */
  #spellings: ReadonlyMap<string, string> | undefined;
  #exactKey: string | undefined;

  constructor(
    meter: Meter,
    names: () => readonly string[],
    read: (name: string) => Value | undefined,
  ) {
    super();
    this.#meter = meter;
    this.#names = names;
    this.#read = read;
  }

  override get(name: string): Value | undefined {
    this.#meter.charge(STEPS_PER_VALUE);
    return this.#exact(name) ?? this.#inAnyCase(name);
  }

  /** Makes a key match only in its exact spelling. Call this before the first lookup. */
  requireExact(key: string): this {
    this.#exactKey = key;
    return this;
  }

  #inAnyCase(name: string): Value | undefined {
    // Sorting makes the choice between keys such as `Id` and `ID` independent of their order.
    this.#spellings ??= new Map(
      this.#names()
        .toSorted()
        .map((key) => {
          this.#meter.charge(1 + key.length / CHARACTERS_PER_STEP);
          return [key.toLowerCase(), key];
        }),
    );
    const key = this.#spellings.get(name.toLowerCase());
    return key === undefined || key === this.#exactKey ? undefined : this.#exact(key);
  }

  #exact(name: string): Value | undefined {
    const value = this.#known.get(name) ?? this.#read(name);
    if (value !== undefined) this.#known.set(name, value);
    return value;
  }

  override values(): Value[] {
    return this.#names().map((name) => this.get(name)!);
  }

  override pairs(): { key: string; value: Value }[] {
    return this.#names().map((key) => ({ key, value: this.get(key)! }));
  }
}

class LazyList extends data.Array {
  readonly #read: () => Value[];
  #items: Value[] | undefined;

  constructor(read: () => Value[]) {
    super();
    this.#read = read;
  }

  override get(index: number): Value {
    return this.values()[index]!;
  }

  override values(): Value[] {
    return (this.#items ??= this.#read());
  }
}

/** A number that keeps its original spelling, such as `3.10`, when it is converted to text. */
class WrittenNumber extends data.NumberData {
  readonly text: string;

  constructor(value: number, text: string) {
    super(value);
    this.text = text;
  }

  override coerceString(): string {
    return this.text;
  }
}

/** An integer that is too large for a number. It behaves as the string of its digits. */
export class LargeInteger extends data.StringData {}

export function dataOf(
  meter: Meter,
  value: Data | undefined,
  written: Data | undefined = value,
  largeIntegers?: Json,
): Value {
  if (isOpaque(value)) return opaqueData(meter, value);
  if (value === null || value === undefined) return new data.Null();
  if (typeof value === 'string')
    return largeIntegers === true ? new LargeInteger(value) : new data.StringData(value);
  const large = largeIntegers as JsonMap | null | undefined;
  if (typeof value === 'number')
    return typeof written === 'string'
      ? new WrittenNumber(value, written)
      : new data.NumberData(value);
  if (typeof value === 'boolean') return new data.BooleanData(value);
  if (Array.isArray(value))
    return new LazyList(() => {
      meter.charge(value.length * STEPS_PER_VALUE);
      return (value as readonly Data[]).map((item, at) =>
        dataOf(meter, item, (written as readonly Json[])[at], large?.[at]),
      );
    });
  return new LazyMap(
    meter,
    () => Object.keys(value),
    (name) =>
      Object.hasOwn(value, name)
        ? dataOf(meter, (value as JsonMap)[name], (written as JsonMap)[name], large?.[name])
        : undefined,
  );
}

/** The lists and maps of large outputs, which are converted to text without reading their members. */
const sources = new WeakMap<Value, OpaqueJson>();

/** Parses a large output only if the expression looks inside it. */
function opaqueData(meter: Meter, source: OpaqueJson): Value {
  if (source.listLength === 0 && source.text.startsWith('"')) return dataOf(meter, source.parse());
  let parsed: Data | undefined;
  const read = (): Data => (parsed ??= source.elements ?? source.parse());
  const value =
    source.listLength > 0
      ? new LazyList(() => (dataOf(meter, read()) as LazyList).values())
      : mapData(meter, read as () => DataMap);
  if (source.text.length > COPIED_LENGTH_MIN) sources.set(value, source);
  return value;
}

function mapData(meter: Meter, read: () => DataMap): Value {
  return new LazyMap(
    meter,
    () => Object.keys(read()),
    (name) => (Object.hasOwn(read(), name) ? dataOf(meter, read()[name]) : undefined),
  );
}

/**
 * Returns the length of a string or of a number's original text, for charging steps. Returns 0 for
 * other values: lists and maps are charged when their elements are read.
 */
export function lengthOf(value: Value): number {
  if (value instanceof WrittenNumber) return value.text.length;
  return value instanceof data.StringData ? value.value.length : 0;
}

/**
 * Charges extra steps for comparing a non-ASCII string. Comparisons ignore case, and case
 * conversion is slow for such text, especially if it contains the Turkish dotless i (ı).
 */
export function chargeCaseFolding(meter: Meter, value: Value): void {
  if (value instanceof data.StringData && /[^\p{ASCII}]/u.test(value.value))
    meter.charge(value.value.length * (value.value.includes('ı') ? 4 : 1));
}

export function spelledValueOf(meter: Meter, value: Value): SpelledValue {
  meter.charge(STEPS_PER_VALUE);
  if (value instanceof data.Dictionary)
    return spelledMap(value.pairs().map((pair) => [pair.key, spelledValueOf(meter, pair.value)]));
  if (value instanceof data.Array)
    return listAsValue(spelledList(value.values().map((item) => spelledValueOf(meter, item))));
  if (value instanceof LargeInteger) return { value: value.value, largeIntegers: true };
  return value instanceof WrittenNumber
    ? { value: value.value, written: value.text }
    : { value: primitiveOf(value) };
}

function primitiveOf(value: Value): Json {
  if (value instanceof data.Null) return null;
  return value instanceof data.NumberData || value instanceof data.BooleanData
    ? value.value
    : value.coerceString();
}

export function jsonTextOf(meter: Meter, root: Value, indent = 0): string {
  const source = sources.get(root);
  if (source !== undefined) {
    meter.checkLength(source.text.length);
    const text = indent === 0 ? source.text : JSON.stringify(source, null, indent);
    meter.checkLength(text.length);
    if (indent > 0) meter.chargeText(source.text.length);
    return text;
  }
  // A running lower bound on the length of the JSON text. Checking it aborts the conversion before
  // a huge string is built.
  let length = 0;
  const plain = (value: Value, depth: number, key = ''): unknown => {
    meter.charge(STEPS_PER_VALUE);
    length += depth * indent + key.length + lengthOf(value);
    meter.checkLength(length);
    if (value instanceof data.Dictionary)
      return Object.fromEntries(
        value.pairs().map((pair) => [pair.key, plain(pair.value, depth + 1, pair.key)]),
      );
    if (value instanceof data.Array) return value.values().map((item) => plain(item, depth + 1));
    return value instanceof WrittenNumber ? rawNumber(value.text) : primitiveOf(value);
  };
  const text = JSON.stringify(plain(root, 0), null, indent);
  meter.checkLength(text.length);
  return text;
}

/** Converts a value to a string. Lists and maps become JSON, and null becomes ''. */
export function textOf(meter: Meter, value: Value): string {
  if (value instanceof WrittenNumber) return value.text;
  if (value instanceof data.NumberData) return String(value.value);
  if (value.primitive) return value.coerceString();
  const text = jsonTextOf(meter, value);
  meter.chargeText(text.length);
  return text;
}
