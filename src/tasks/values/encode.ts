/**
 * Writes a value as text that people can read and `decode` restores. The text is JSON, with these
 * additions, most of which look as they do in `console.log`:
 *
 *     undefined, NaN, Infinity, -Infinity, 12n
 *     2030-01-31T12:00:00.000Z, Invalid Date
 *     Set {1, 2}, Map {"a" => 1}
 *     Buffer "aGk="                   and ArrayBuffer and the typed arrays, in base64
 *     URL "https://…", RegExp "/a/g"
 *     TypeError {"message": "…"}      and the other built-in errors
 *     Dictionary {"a": 1}             an object without a prototype
 *
 * Runs store this text, so it can gain forms but never lose one.
 */
import { types } from 'node:util';
import { DEPTH_MAX, errorClasses, viewClasses } from './classes.ts';

/** Shared objects are written once for each reference, so a small value can expand greatly. */
const VALUES_MAX = 20_000_000;
/** A refusal shows at most this many steps of its path. */
const PATH_STEPS_MAX = 20;

/**
 * @param name The start of the path in a refusal, such as `input`.
 * @throws TypeError if a part of the value would not arrive as it is.
 */
export function encode(value: unknown, name: string): string {
  return new Encoder(name).write(value);
}

/** A property, an index, or the key or value at a position in a Map or Set. */
type Step = string | number | readonly [method: 'keys' | 'values', index: number];

class Encoder {
  readonly #name: string;
  readonly #path: Step[] = [];
  readonly #ancestors = new Set<object>();
  #count = 0;

  constructor(name: string) {
    this.#name = name;
  }

  write(value: unknown): string {
    if (++this.#count > VALUES_MAX) this.#refuse(`past the limit of ${VALUES_MAX} values`);
    switch (typeof value) {
      case 'undefined':
        return 'undefined';
      case 'string':
      case 'boolean':
        return JSON.stringify(value);
      case 'number':
        return Object.is(value, -0) ? '-0' : String(value);
      case 'bigint':
        return `${value}n`;
      case 'object':
        return value === null ? 'null' : this.#nested(value);
      default:
        return this.#refuse(`a ${typeof value}`);
    }
  }

  #nested(value: object): string {
    if (this.#ancestors.has(value)) this.#refuse('a circular reference');
    if (this.#ancestors.size >= DEPTH_MAX) this.#refuse(`nested over ${DEPTH_MAX} levels deep`);
    this.#ancestors.add(value);
    const text = this.#object(value);
    this.#ancestors.delete(value);
    return text;
  }

  /** Classes are compared by name, because a test runner may have its own copies of them. */
  #object(value: object): string {
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === null) return `Dictionary ${this.#members(value)}`;
    const kind = Object.hasOwn(prototype, 'constructor') ? prototype.constructor.name : '';
    if (kind === 'Object') return this.#members(value);
    if (kind === 'Array' && Array.isArray(value)) return this.#array(value);
    if (errorClasses.has(kind) && types.isNativeError(value))
      return `${kind} ${this.#members(value, Object.getOwnPropertyNames(value))}`;
    if ((kind === 'Buffer' || viewClasses.has(kind)) && ArrayBuffer.isView(value))
      return `${kind} "${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')}"`;
    const text = this.#builtIn(kind, value);
    const [extra] = Object.keys(value);
    return extra === undefined
      ? text
      : this.#refuse(`a ${kind} with the extra property "${extra}"`);
  }

  #builtIn(kind: string, value: object): string {
    if (kind === 'Date' && types.isDate(value)) return value.toJSON() ?? 'Invalid Date';
    if (kind === 'Set' && types.isSet(value))
      return `Set {${Array.from(value, (member, at) => this.#at(['values', at], member)).join(', ')}}`;
    if (kind === 'Map' && types.isMap(value)) {
      const entries = Array.from(
        value,
        ([key, member], at) =>
          `${this.#at(['keys', at], key)} => ${this.#at(['values', at], member)}`,
      );
      return `Map {${entries.join(', ')}}`;
    }
    if (kind === 'ArrayBuffer' && types.isArrayBuffer(value))
      return `${kind} "${Buffer.from(value).toString('base64')}"`;
    if ((kind === 'URL' && value instanceof URL) || (kind === 'RegExp' && types.isRegExp(value)))
      return `${kind} ${JSON.stringify(value.toString())}`;
    if (types.isPromise(value)) this.#refuse('a Promise', '; await it');
    return this.#refuse(
      `an instance of ${kind || 'an unnamed class'}`,
      '; convert it to plain data',
    );
  }

  #array(list: readonly unknown[]): string {
    const keys = Object.keys(list);
    if (keys.length !== list.length || (keys.at(-1) ?? '-1') !== String(list.length - 1))
      this.#refuse('an array with holes or extra properties', '; copy it with [...array]');
    return `[${list.map((element, index) => this.#at(index, element)).join(', ')}]`;
  }

  #members(value: object, keys = Object.keys(value)): string {
    for (const symbol of Object.getOwnPropertySymbols(value))
      if (Object.prototype.propertyIsEnumerable.call(value, symbol))
        this.#refuse(`an object with the key ${String(symbol)}`);
    const members = keys.map(
      (key) => `${JSON.stringify(key)}: ${this.#at(key, Reflect.get(value, key))}`,
    );
    return `{${members.join(', ')}}`;
  }

  #at(step: Step, value: unknown): string {
    this.#path.push(step);
    const text = this.write(value);
    this.#path.pop();
    return text;
  }

  #refuse(what: string, remedy = ''): never {
    const path = this.#path.slice(0, PATH_STEPS_MAX).map(stepText).join('');
    const rest = this.#path.length > PATH_STEPS_MAX ? '…' : '';
    throw new TypeError(`${this.#name}${path}${rest} is ${what}, which cannot be sent${remedy}`);
  }
}

function stepText(step: Step): string {
  if (typeof step === 'object') return `.${step[0]}()[${step[1]}]`;
  return /^[A-Za-z_$][\w$]*$/.test(String(step)) ? `.${step}` : `[${JSON.stringify(step)}]`;
}
