/**
 * Prints a thrown value without the objects that it refers to. The errors of HTTP clients carry
 * their request and response, whose headers hold credentials that no mask knows.
 */
import { inspect } from 'node:util';
import { isError } from './error-value.ts';

/** A longer text is left out, because a secret that is cut off could not be masked. */
const FIELD_LENGTH_MAX = 256;
const FIELDS_MAX = 100;
const DEPTH_MAX = 8;
const ERRORS_MAX = 100;
const STANDARD_KEYS = new Set(['name', 'message', 'stack', 'cause']);

/** Returns the stack and the short scalar fields of an error, and of each error that it holds. */
export function errorReport(thrown: unknown): string {
  const seen = new Set<unknown>();
  const print = (value: unknown, depth: number): string => {
    if (!isError(value)) return valueReport(value);
    if (seen.has(value) || seen.size >= ERRORS_MAX || depth > DEPTH_MAX) return `[${value.name}]`;
    seen.add(value);
    const inner = (member: unknown): string => print(member, depth + 1);
    const members: unknown[] = value instanceof AggregateError ? value.errors : [];
    const lines = [
      ...fieldsOf(value)
        .filter(([key, field]) => !STANDARD_KEYS.has(key) && field !== members)
        .map(([key, field]) => `${key}: ${isError(field) ? inner(field) : fieldText(field)}`),
      ...(value.cause === undefined ? [] : [`[cause]: ${inner(value.cause)}`]),
    ];
    if (members.length > 0)
      lines.push(`[errors]: [${indented(members.slice(0, ERRORS_MAX).map(inner))}]`);
    if (lines.length === 0) return stackOf(value);
    return `${stackOf(value)} {${indented(lines)}}`;
  };
  return print(thrown, 0);
}

/** Returns one line for a thrown value or a cause that is not an error. */
export function valueReport(value: unknown): string {
  if (typeof value !== 'object' || value === null) return scalarText(value);
  if (ArrayBuffer.isView(value)) return fieldText(value);
  if (Array.isArray(value)) return `[ ${value.slice(0, FIELDS_MAX).map(fieldText).join(', ')} ]`;
  const fields = fieldsOf(value).map(
    ([key, field]) => `${key}: ${key === 'message' ? messageText(field) : fieldText(field)}`,
  );
  return fields.length === 0 ? fieldText(value) : `{ ${fields.join(', ')} }`;
}

function indented(entries: readonly string[]): string {
  return `\n${entries.join(',\n').replaceAll(/^/gm, '  ')}\n`;
}

/** The stack lacks a name or a message that was assigned after the error was created. */
function stackOf({ name, message, stack, constructor }: Error): string {
  const text = typeof stack === 'string' ? stack : '';
  const shownName = (name === 'Error' && constructor.name) || name;
  if (text.includes(shownName) && text.includes(message)) return text;
  const frames = text.split('\n').filter((line) => /^\s+at /.test(line));
  return [message === '' ? shownName : `${shownName}: ${message}`, ...frames].join('\n');
}

/** Calls no getter, because one may throw. */
function fieldsOf(owner: object): [key: string, value: unknown][] {
  return Object.keys(owner)
    .slice(0, FIELDS_MAX)
    .map((key): [string, unknown] => [key, Object.getOwnPropertyDescriptor(owner, key)?.value])
    .filter(([, value]) => value !== undefined);
}

function messageText(value: unknown): string {
  return typeof value === 'string' ? scalarText(value) : fieldText(value);
}

function fieldText(value: unknown): string {
  if (typeof value === 'string' && value.length > FIELD_LENGTH_MAX)
    return `[${value.length} characters]`;
  if (typeof value !== 'object' || value === null) return scalarText(value);
  if (isError(value)) return `[${value.name}: ${value.message}]`;
  if (value instanceof Date) return inspect(new Date(value));
  return `[${(value.constructor as { name?: string } | undefined)?.name || 'Object'}]`;
}

function scalarText(value: unknown): string {
  if (typeof value === 'function') return '[Function]';
  return inspect(value, { maxStringLength: null, breakLength: Infinity });
}
