/**
 * Converts between JSON and the values of the expression library. Lists and maps are converted when they are read, so an
 * expression pays only for the data that it touches.
 */
import { data } from '@actions/expressions';
import type { Json } from '../../core/cell/spec/types.ts';
import {
  spelledList,
  spelledMap,
  rawNumber,
  type SpelledValue,
} from '../../core/lib/spelled-numbers.ts';
import type { Meter } from './meter.ts';

export type Value = data.ExpressionData;
type JsonMap = Readonly<Record<string, Json>>;

/** The cost of converting one value, in either direction. */
const STEPS_PER_VALUE = 4;

/** Names are matched exactly. The library's own dictionary ignores case and mishandles names such as `constructor`. */
export class LazyMap extends data.Dictionary {
  readonly #meter: Meter;
  readonly #names: () => readonly string[];
  readonly #read: (name: string) => Value | undefined;
  /** Lists and maps are compared by identity, so each is converted once. */
  readonly #known = new Map<string, Value>();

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

export function dataOf(
  meter: Meter,
  value: Json | undefined,
  written: Json | undefined = value,
): Value {
  if (value === null || value === undefined) return new data.Null();
  if (typeof value === 'string') return new data.StringData(value);
  if (typeof value === 'number')
    return typeof written === 'string'
      ? new WrittenNumber(value, written)
      : new data.NumberData(value);
  if (typeof value === 'boolean') return new data.BooleanData(value);
  if (Array.isArray(value))
    return new LazyList(() => {
      meter.charge(value.length * STEPS_PER_VALUE);
      return (value as readonly Json[]).map((item, at) =>
        dataOf(meter, item, (written as readonly Json[])[at]),
      );
    });
  return new LazyMap(
    meter,
    () => Object.keys(value),
    (name) =>
      Object.hasOwn(value, name)
        ? dataOf(meter, (value as JsonMap)[name], (written as JsonMap)[name])
        : undefined,
  );
}

/** The number of characters that an operation on this value may have to read. Lists and maps are charged as they are read. */
export function lengthOf(value: Value): number {
  if (value instanceof WrittenNumber) return value.text.length;
  return value instanceof data.StringData ? value.value.length : 0;
}

/** Comparisons ignore case. Converting the case of non-ASCII text is slow, and the library is slower still with a dotless i. */
export function chargeCaseFolding(meter: Meter, value: Value): void {
  if (value instanceof data.StringData && /[^\p{ASCII}]/u.test(value.value))
    meter.charge(value.value.length * (value.value.includes('ı') ? 4 : 1));
}

export function spelledValueOf(meter: Meter, value: Value): SpelledValue {
  meter.charge(STEPS_PER_VALUE);
  if (value instanceof data.Dictionary)
    return spelledMap(value.pairs().map((pair) => [pair.key, spelledValueOf(meter, pair.value)]));
  if (value instanceof data.Array) {
    const { values, written } = spelledList(
      value.values().map((item) => spelledValueOf(meter, item)),
    );
    return written === undefined ? { value: values } : { value: values, written };
  }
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
  // This lower bound on the length stops the conversion before a huge text is built.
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

/** Lists and maps become JSON, null becomes empty text. */
export function textOf(meter: Meter, value: Value): string {
  if (value instanceof WrittenNumber) return value.text;
  if (value instanceof data.NumberData) return String(value.value);
  if (value.primitive) return value.coerceString();
  const text = jsonTextOf(meter, value);
  meter.chargeText(text.length);
  return text;
}
