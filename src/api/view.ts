/** Derives from a response schema what a handler must return, and its conversion to JSON. */
import * as z from 'zod';
import type { Json } from '../records/json.ts';

/** A time. A view may give it in Unix milliseconds, which become RFC 3339 text in JSON. */
export const time: z.ZodType<string | null, number | string | null> = z.iso.datetime().nullable();

/**
 * Formats wall-clock ms as RFC 3339. Returns null for 0 and for times outside the range of `Date`.
 */
export function timeText(ms: number): string | null {
  return ms > 0 && ms < 8.64e15 ? new Date(ms).toISOString() : null;
}

type Frozen<T> = Json extends T ? T : FrozenParts<T>;
type FrozenParts<T> = T extends readonly (infer Element)[]
  ? readonly Frozen<Element>[]
  : T extends string | number
    ? T
    : { readonly [K in keyof T]: Frozen<T[K]> };

/** A read-only value that fits a schema once its times are formatted. */
export type View<S extends z.ZodType> = Frozen<z.input<S>>;

/**
 * Returns a function that formats the times of a view. It copies only the objects and arrays that
 * contain times, and keeps all fields in their order. It does not look into unions or records.
 */
export function presenter<S extends z.ZodType>(schema: S): (view: View<S>) => z.output<S> {
  return (converter(schema) ?? ((view) => view)) as (view: View<S>) => z.output<S>;
}

/** Returns undefined if the schema contains no time. */
function converter(schema: z.core.$ZodType): ((value: unknown) => unknown) | undefined {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  // The copies that `meta` makes of a schema share its definition.
  if (def === time.def) return (value) => (typeof value === 'number' ? timeText(value) : value);
  if ('innerType' in def) return converter(def.innerType);
  if (def.type === 'array') {
    const convert = converter(def.element);
    return convert && ((list) => list && (list as unknown[]).map(convert));
  }
  if (def.type !== 'object') return undefined;
  const fields = Object.entries(def.shape).flatMap(([key, field]) => {
    const convert = converter(field);
    return convert ? [{ key, convert }] : [];
  });
  if (fields.length === 0) return undefined;
  return (view) => {
    if (view === null || view === undefined) return view;
    const json: Record<string, unknown> = { ...view };
    for (const { key, convert } of fields) if (key in json) json[key] = convert(json[key]);
    return json;
  };
}

/** Returns only the top-level fields that a schema declares, in the schema's order. */
export function declaredFields<S extends z.ZodObject>(schema: S, view: View<S>): View<S> {
  const fields: Record<string, unknown> = {};
  for (const key of Object.keys(schema.shape)) {
    const value = (view as Record<string, unknown>)[key];
    if (value !== undefined) fields[key] = value;
  }
  return fields as View<S>;
}
