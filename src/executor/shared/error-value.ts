/**
 * Converts a thrown value to an output value and back, so that a client can throw a task's own
 * error. An error becomes `{ name, message, stack, cause?, errors?, fields? }`, and anything else
 * `{ thrown }`. All text stays readable, because the node must find the secrets in it.
 */
import { EventEmitter } from 'node:events';
import { types } from 'node:util';
import { tryOr } from '../../errors.ts';
import { isRecord, type Json } from '../../records/json.ts';

/** A function on which this property is true reports its error as the output `ERROR_OUTPUT`. */
export const REPORTS_ERROR = Symbol.for('skein.reportsError');
export const ERROR_OUTPUT = 'error';

/** Once an encoded error has this many characters of JSON, all further members are omitted. */
const LENGTH_MAX = 16 * 1024;
const TEXT_LENGTH_MAX = 2 * 1024;
const DEPTH_MAX = 8;
/** This stands for the punctuation and the number, if any, of each member. */
const MEMBER_LENGTH = 24;
const OMITTED = '…';

const STANDARD_KEYS = new Set(['name', 'message', 'stack', 'cause']);
/** HTTP clients attach the exchange under these names. Its headers hold credentials. */
const EXCHANGE_KEY = /^[$_]?(?:req(?:uest)?|res(?:ponse)?|config|options|\w*headers)$/i;
const BUILT_IN_CLASSES = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];

/** Unlike `instanceof`, this also recognises the errors of another realm. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

/**
 * Never throws. A field that JSON cannot hold becomes text. Requests, responses and connections are
 * left out, because every viewer can read the value.
 * @param cleanStack Rewrites each stack trace.
 */
export function encodeError(thrown: unknown, cleanStack = (stack: string) => stack): Json {
  return tryOr(() => new Encoder(cleanStack).thrown(thrown), { thrown: OMITTED });
}

/** Rebuilds a thrown value. An error of a custom class becomes an `Error` with the same `name`. */
export function decodeError(encoded: unknown): unknown {
  if (!isRecord(encoded)) return undefined;
  const { name, message, stack, cause, errors, fields, thrown } = encoded;
  if (typeof message !== 'string') return thrown;
  const options = cause === undefined ? {} : { cause: decodeError(cause) };
  const ErrorClass = BUILT_IN_CLASSES.find((builtIn) => builtIn.name === name) ?? Error;
  const error = Array.isArray(errors)
    ? new AggregateError(errors.map(decodeError), message, options)
    : new ErrorClass(message, options);
  if (typeof name === 'string' && name !== error.name) error.name = name;
  if (typeof stack === 'string') error.stack = stack;
  if (isRecord(fields)) Object.defineProperties(error, Object.getOwnPropertyDescriptors(fields));
  return error;
}

/** A list of `options` is data, as in the issues of a validation error. */
function isExchange(key: string, value: unknown): boolean {
  if (typeof value !== 'object' || value === null || !EXCHANGE_KEY.test(key)) return false;
  return key !== 'options' || !Array.isArray(value);
}

class Encoder {
  readonly #cleanStack: (stack: string) => string;
  readonly #ancestors: object[] = [];
  #length = 0;

  constructor(cleanStack: (stack: string) => string) {
    this.#cleanStack = cleanStack;
  }

  thrown(value: unknown): Json {
    if (value === undefined) return {};
    return isError(value) ? this.#value(value) : { thrown: this.#value(value) };
  }

  #value(value: unknown): Json {
    if (value === null || value === undefined) return null;
    if (typeof value === 'boolean' || Number.isFinite(value)) return value as Json;
    if (typeof value === 'function') return '[Function]';
    if (typeof value !== 'object') return this.#text(value);
    if (this.#ancestors.includes(value)) return '[Circular]';
    if (this.#ancestors.length >= DEPTH_MAX || this.#length > LENGTH_MAX) return OMITTED;
    this.#ancestors.push(value);
    const encoded = tryOr(() => this.#object(value), OMITTED);
    this.#ancestors.pop();
    return encoded;
  }

  #object(value: object): Json {
    if (isError(value)) return this.#error(value);
    if (value instanceof EventEmitter) return OMITTED;
    // A secret could not be masked in a list of bytes.
    if (ArrayBuffer.isView(value)) return `[${value.byteLength} bytes]`;
    if (value instanceof Date || value instanceof URL) return this.#value(value.toJSON());
    if (Array.isArray(value) || value instanceof Set || value instanceof Map)
      return this.#members<unknown, Json>(value, (member) => this.#value(member));
    return this.#fields(value, Object.keys(value));
  }

  #error(error: Error): Json {
    const keys = Object.keys(error).filter((key) => !STANDARD_KEYS.has(key));
    return {
      name: this.#text(error.name),
      message: this.#text(error.message),
      stack: this.#text(this.#cleanStack(error.stack ?? '')),
      ...(error.cause !== undefined && { cause: this.thrown(error.cause) }),
      ...(error instanceof AggregateError && {
        errors: this.#members(error.errors, (member) => this.thrown(member)),
      }),
      ...(keys.length > 0 && { fields: this.#fields(error, keys) }),
    };
  }

  /** Scalars come first, so that a large object such as a socket cannot displace a status code. */
  #fields(owner: object, keys: readonly string[]): Json {
    const fields = keys
      .map((key) => ({ key, value: tryOr((): unknown => Reflect.get(owner, key), OMITTED) }))
      .filter(({ key, value }) => value !== undefined && !isExchange(key, value))
      .sort((a, b) => Number(typeof a.value === 'object') - Number(typeof b.value === 'object'));
    return Object.fromEntries(
      this.#members(fields, ({ key, value }) => [this.#text(key), this.#value(value)] as const),
    );
  }

  #members<From, To>(members: Iterable<From>, encode: (member: From) => To): To[] {
    const encoded: To[] = [];
    for (const member of members) {
      this.#length += MEMBER_LENGTH;
      if (this.#length > LENGTH_MAX) break;
      encoded.push(encode(member));
    }
    return encoded;
  }

  #text(value: unknown): string {
    const whole = String(value);
    const text = whole.length > TEXT_LENGTH_MAX ? whole.slice(0, TEXT_LENGTH_MAX) + OMITTED : whole;
    this.#length += JSON.stringify(text).length;
    return text.toWellFormed();
  }
}
