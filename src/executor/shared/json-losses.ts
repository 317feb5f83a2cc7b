/** Finds the data that a function's return value would lose as JSON. `losses.py` does the same for Python. */
import { excerpt } from '../../core/text/phrase.ts';
import { tryOr } from '../../errors.ts';
import { isError } from './error-value.ts';
import { VALUE_DEPTH_MAX } from './limits.ts';

const LOSSES_MAX = 5;
/** This leaves room for the remedy in a module's note. */
const PATH_LENGTH_MAX = 80;

type Key = string | number;

/**
 * Describes each kind of loss once, with its first path and its remedy, or returns ''. The value
 * must have passed `valuesOfReturn`, which bounds its size.
 */
export function jsonLosses(returned: unknown): string {
  if (returned === undefined) return '';
  const losses = new Map<string, string>();
  const path: Key[] = [];
  const add = (loss: string): void => {
    if (losses.size < LOSSES_MAX && !losses.has(loss)) losses.set(loss, subjectOf(path));
  };
  const visitMember = (key: Key, member: unknown): void => {
    path.push(key);
    // A getter may return something deeper than it did for the conversion.
    if (path.length <= VALUE_DEPTH_MAX + 1) visit(member);
    path.pop();
  };
  const visit = (given: unknown): void => {
    const value = hasOwnJsonForm(given) ? given.toJSON(String(path.at(-1) ?? '')) : given;
    const loss = lossOf(value);
    if (loss !== '') add(loss);
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
    if (Array.isArray(value)) {
      for (let index = 0; index < value.length; index++) visitMember(index, value[index]);
      return;
    }
    for (const key of Object.keys(value)) {
      const member = (value as Record<string, unknown>)[key];
      // A method is not data.
      if (typeof member !== 'function') visitMember(key, member);
    }
  };
  // A getter that throws only when it is read again must not fail the call.
  tryOr(() => visit(returned), undefined);
  return Array.from(losses, ([loss, subject]) => `${subject} ${loss}`).join('; ');
}

/** Whether the value's author has chosen its JSON form, which then counts as its content. */
function hasOwnJsonForm(value: unknown): value is { toJSON(key: string): unknown } {
  if (typeof value !== 'object' || value === null) return false;
  if (typeof (value as { toJSON?: unknown }).toJSON !== 'function') return false;
  return !(value instanceof Date || value instanceof URL || Buffer.isBuffer(value));
}

function subjectOf(path: readonly Key[]): string {
  if (path.length === 0) return 'the value itself';
  const steps = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${key}`)).join('');
  return `"${excerpt(typeof path[0] === 'number' ? `value${steps}` : steps.slice(1), PATH_LENGTH_MAX)}"`;
}

/** Returns the rest of a sentence about the value, or ''. Its members are not examined. */
function lossOf(value: unknown): string {
  switch (typeof value) {
    case 'number':
      return Number.isFinite(value) ? '' : `is ${value}, which becomes null: return null or text`;
    case 'function':
    case 'symbol':
      return `is a ${typeof value}, which is dropped: return only data`;
    case 'object':
      return value === null ? '' : lossOfObject(value);
    default:
      return '';
  }
}

function lossOfObject(value: object): string {
  if (Array.isArray(value))
    return Object.values(value).length > value.length
      ? 'is an array, which loses its named properties: return those separately, and use [...array]'
      : '';
  return inheritsMembers(value) ? lossOfInstance(value) : '';
}

/** A class without methods or getters, such as a database driver's row, is only data. */
function inheritsMembers(value: object): boolean {
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype === null || prototype === Object.prototype) return false;
  // This recognises the `Object.prototype` of another realm.
  if (Object.hasOwn(prototype, 'isPrototypeOf')) return false;
  const hasMembers = Reflect.ownKeys(prototype).some((key) => key !== 'constructor');
  return hasMembers || inheritsMembers(prototype);
}

function lossOfInstance(value: object): string {
  if (value instanceof Set) return 'is a Set, which becomes {}: use [...set]';
  if (value instanceof Map) return 'is a Map, which becomes {}: use Object.fromEntries(map)';
  if (value instanceof Promise) return 'is a Promise, which becomes {}: await it';
  if (value instanceof RegExp) return 'is a RegExp, which becomes {}: return its source';
  if (value instanceof URL) return '';
  if (value instanceof Date)
    return Number.isNaN(value.getTime())
      ? 'is an invalid Date, which becomes null: return null'
      : '';
  if (isError(value)) return 'is an Error, which loses its message: return the message';
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer)
    return 'is binary data, which becomes a plain object: return an array or base64 text';
  if (Symbol.iterator in value) return 'is an iterable, which loses its items: use Array.from()';
  if (Object.keys(value).length > 0 && !exposesPrivateFields(value)) return '';
  const name = excerpt(value.constructor?.name || 'a class', 30);
  return `is an instance of ${name}, whose data is not in its own properties: return a plain object, or add toJSON()`;
}

/** Whether a getter of the value's class reads a private field, which JSON leaves out. */
function exposesPrivateFields(value: object): boolean {
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype === null) return false;
  const members = Object.values(Object.getOwnPropertyDescriptors(prototype));
  const hasGetter = members.some((member) => member.get?.toString().includes('.#') === true);
  return hasGetter || exposesPrivateFields(prototype);
}
