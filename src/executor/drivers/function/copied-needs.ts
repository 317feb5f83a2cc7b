/** Gives each call its own copy of the values that the process keeps for all items of a list. */
import type { Json } from '../../../records/json.ts';

/** Defines `context.needs`. The copy is made on first use, so other calls do not pay for it. */
export function defineNeeds(context: object, copy: () => Json): void {
  let needs: { readonly value: unknown } | undefined;
  Object.defineProperty(context, 'needs', {
    configurable: true,
    enumerable: true,
    get: () => (needs ??= { value: copy() }).value,
    set: (value: unknown) => {
      needs = { value };
    },
  });
}

/** Returns a function that makes deep copies of a value. */
export function copierOf(value: Json): () => Json {
  if (!isContainer(value)) return () => value;
  if (Array.isArray(value))
    return value.some(isContainer) ? () => copyOf(value) : () => (value as Json[]).slice();
  const members = Object.entries(value).map(([name, member]) => [name, copierOf(member)] as const);
  return () => Object.fromEntries(members.map(([name, copy]) => [name, copy()]));
}

function copyOf(value: Json): Json {
  if (!isContainer(value)) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, copyOf(member)]));
}

function isContainer(value: Json): value is Extract<Json, object> {
  return typeof value === 'object' && value !== null;
}
