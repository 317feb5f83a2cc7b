/**
 * Reads decoded CBOR field by field and validates each field, so that unchecked data from a peer
 * never reaches the rest of the node. Messages are positional arrays, because a CBOR map costs
 * eight times as much. Objects with arbitrary keys are sent as flat key-value lists, so that a
 * peer's keys cannot pollute a prototype.
 */
import { decode, type DecodeOptions } from 'cborg';
import { errorMessage, SkeinError } from '../../errors.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import { wireCbor } from './wire-cbor.ts';
import { JSON_DEPTH_MAX, LIST_LENGTH_MAX, NAME_LENGTH_MAX, TEXT_LENGTH_MAX } from '../limits.ts';
import { NameTokenizer } from './names.ts';
import { OpaqueJson, type OutputValue } from '../../core/lib/values/opaque-json.ts';

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function invalid(message: string): SkeinError {
  return new SkeinError('FRAME_INVALID', message);
}

/** Records whether the data had more fields than this version knows. */
export interface Surplus {
  found: boolean;
}

/**
 * Decodes a message from its CBOR array. Fields that a later version has appended to the message or
 * to a nested record are ignored.
 * @throws SkeinError FRAME_INVALID
 */
export function decodeMessage(bytes: Uint8Array): Reader {
  return decodeWire(bytes, ignoredSurplus);
}

/**
 * Passing this object makes a reader tolerate unknown trailing fields. Its `found` flag is never
 * read.
 */
const ignoredSurplus: Surplus = { found: false };

/**
 * Decodes a CBOR array.
 * @param surplus Records whether unknown trailing fields were found. If omitted, such fields are an
 * error.
 * @throws SkeinError FRAME_INVALID
 */
export function decodeWire(bytes: Uint8Array, surplus?: Surplus): Reader {
  return new Reader(decodeCbor(bytes, wireCbor), surplus);
}

function decodeCbor(bytes: Uint8Array, options: DecodeOptions): unknown {
  try {
    return decode(bytes, { ...options, tokenizer: new NameTokenizer(bytes, options) });
  } catch (error) {
    throw invalid(`not CBOR: ${errorMessage(error)}`);
  }
}

/**
 * A cursor over one positional array. Every method throws SkeinError FRAME_INVALID if the next
 * field is missing or invalid.
 */
export class Reader {
  readonly #fields: readonly unknown[];
  readonly #surplus: Surplus | undefined;
  #position = 0;

  /**
   * @param surplus Records whether unknown trailing fields were found. If omitted, such fields are
   * an error.
   */
  constructor(value: unknown, surplus?: Surplus) {
    if (!Array.isArray(value)) throw invalid('expected a list');
    this.#fields = value;
    this.#surplus = surplus;
  }

  get remaining(): number {
    return this.#fields.length - this.#position;
  }

  #next(): unknown {
    if (this.#position >= this.#fields.length) throw invalid(`field ${this.#position} is missing`);
    return this.#fields[this.#position++];
  }

  #fail(expected: string): SkeinError {
    return invalid(`field ${this.#position - 1} is not ${expected}`);
  }

  /** Reads a non-negative safe integer. */
  int(): number {
    const value = this.#next();
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0)
      throw this.#fail('a non-negative integer');
    return value;
  }

  intOrNull(): number | null {
    const value = this.#next();
    if (value === null) return null;
    if (typeof value !== 'number' || !Number.isSafeInteger(value))
      throw this.#fail('an integer or null');
    return value;
  }

  /** Reads a finite number. */
  number(): number {
    const value = this.#next();
    if (typeof value !== 'number' || !Number.isFinite(value)) throw this.#fail('a finite number');
    return value;
  }

  numberOrNull(): number | null {
    if (this.#fields[this.#position] !== null) return this.number();
    this.#position += 1;
    return null;
  }

  boolean(): boolean {
    const value = this.#next();
    if (typeof value !== 'boolean') throw this.#fail('true or false');
    return value;
  }

  string(lengthMax = NAME_LENGTH_MAX): string {
    const value = this.#next();
    if (typeof value !== 'string') throw this.#fail('a string');
    if (value.length > lengthMax) throw this.#fail(`a string of at most ${lengthMax} characters`);
    return value;
  }

  text(): string {
    return this.string(TEXT_LENGTH_MAX);
  }

  oneOf<const T extends string>(allowed: readonly T[]): T {
    const value = this.#next();
    if (typeof value !== 'number' || !Number.isInteger(value)) throw this.#fail('an enum value');
    const found = allowed[value];
    if (found === undefined) throw this.#fail(`an enum value below ${allowed.length}`);
    return found;
  }

  bytes(lengthMax: number): Uint8Array {
    const value = this.#next();
    if (!(value instanceof Uint8Array)) throw this.#fail('bytes');
    if (value.length > lengthMax) throw this.#fail(`at most ${lengthMax} bytes`);
    return value;
  }

  bytesOrNull(lengthMax: number): Uint8Array | null {
    if (this.#fields[this.#position] !== null) return this.bytes(lengthMax);
    this.#position += 1;
    return null;
  }

  list<T>(item: (reader: Reader) => T, lengthMax = LIST_LENGTH_MAX): T[] {
    const value = this.#next();
    if (!Array.isArray(value)) throw this.#fail('a list');
    if (value.length > lengthMax) throw this.#fail(`a list of at most ${lengthMax} items`);
    return value.map((entry) => item(new Reader(entry, this.#surplus)));
  }

  strings(countMax = 4096, lengthMax = NAME_LENGTH_MAX): string[] {
    return this.sub().rest(countMax, lengthMax);
  }

  /** Reads all remaining fields as strings. */
  rest(countMax: number, lengthMax = NAME_LENGTH_MAX): string[] {
    if (this.remaining > countMax) throw this.#fail(`a list of at most ${countMax} items`);
    const out: string[] = [];
    while (this.remaining > 0) out.push(this.string(lengthMax));
    return out;
  }

  ints(countMax = LIST_LENGTH_MAX): number[] {
    const reader = this.sub();
    if (reader.remaining > countMax) throw this.#fail(`a list of at most ${countMax} items`);
    const out: number[] = [];
    while (reader.remaining > 0) out.push(reader.int());
    return out;
  }

  sub(lengthMax = Infinity): Reader {
    const value = this.#next();
    if (!Array.isArray(value)) throw this.#fail('a list');
    if (value.length > lengthMax) throw this.#fail(`a list of at most ${lengthMax} items`);
    return new Reader(value, this.#surplus);
  }

  /** Reads a nullable nested list. */
  maybe<T>(item: (reader: Reader) => T): T | null {
    const value = this.#next();
    return value === null ? null : item(new Reader(value, this.#surplus));
  }

  record<T>(value: (reader: Reader) => T, countMax = 4096): Record<string, T> {
    const reader = this.sub();
    if (reader.remaining > countMax * 2)
      throw this.#fail(`a record of at most ${countMax} entries`);
    return reader.entries(value);
  }

  /** Reads all remaining fields as pairs of a key and a value. */
  entries<T>(value: (reader: Reader) => T): Record<string, T> {
    const entries: Array<[string, T]> = [];
    while (this.remaining > 0) entries.push([this.string(), value(this)]);
    return Object.fromEntries(entries);
  }

  json(): Json {
    return toJson(this.#next(), 0);
  }

  /** Reads an output value. A large one is the bytes of its JSON text, which the caller must check. */
  outputValue(): OutputValue {
    const value = this.#next();
    if (!(value instanceof Uint8Array)) return toJson(value, 0);
    try {
      return OpaqueJson.unchecked(strictUtf8.decode(value));
    } catch {
      throw this.#fail('text in UTF-8');
    }
  }

  end(): void {
    if (this.remaining === 0) return;
    if (this.#surplus === undefined)
      throw invalid(`the record has ${this.remaining} unexpected trailing fields`);
    this.#surplus.found = true;
  }
}

function toJson(value: unknown, depth: number): Json {
  if (depth > JSON_DEPTH_MAX) throw invalid(`a value is nested deeper than ${JSON_DEPTH_MAX}`);
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return value;
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) throw invalid('a number is not finite');
    return value;
  }
  if (Array.isArray(value)) return value.map((item) => toJson(item, depth + 1));
  if (value instanceof Map) {
    const entries: Array<[string, Json]> = [];
    for (const [key, item] of value) {
      if (typeof key !== 'string') throw invalid('a key is not a string');
      entries.push([key, toJson(item, depth + 1)]);
    }
    return Object.fromEntries(entries);
  }
  throw invalid('a value is not JSON');
}

/**
 * Encodes a record as a flat key-value list. The keys are sorted so that equal records have equal
 * bytes.
 */
export function flat<T>(
  record: Readonly<Record<string, T>>,
  value: (item: T) => unknown = (item) => item,
): unknown[] {
  const entries = Object.entries(record);
  if (entries.length > 1) entries.sort(([a], [b]) => (a < b ? -1 : 1));
  const out: unknown[] = [];
  for (const [key, item] of entries) out.push(key, value(item));
  return out;
}
