/**
 * Derives strict zod schemas from record declarations, including their limits. The schemas validate
 * HTTP requests and describe them in the API document.
 */
import * as z from 'zod';
import { passthroughFields, type PassthroughFields } from './module.ts';
import type { AnyShape, FieldsShape, StructShape, TextShape } from './shape.ts';

const wellFormed = (value: string): boolean => value.isWellFormed();

function textSchema({ min, max, pattern }: TextShape): z.ZodString {
  const text = (min === 0 ? z.string() : z.string().min(min))
    .max(max)
    .refine(wellFormed, 'must be well-formed Unicode');
  return pattern === undefined ? text : text.regex(pattern);
}

/**
 * Returns the schema of a shape.
 * @param json The schema to use for arbitrary JSON values.
 */
export function schemaOf(shape: AnyShape, json: z.ZodType): z.ZodType {
  switch (shape.kind) {
    case 'text':
      return textSchema(shape);
    case 'number': {
      const range = (shape.whole ? z.int() : z.number()).min(shape.min).max(shape.max);
      return shape.or === undefined ? range : z.union([z.literal(shape.or), range]);
    }
    case 'flag':
      return z.boolean();
    case 'mark':
      return z.literal(true).exactOptional();
    case 'choice':
      return z.enum(shape.words);
    case 'jsonList':
      return z.array(json).max(shape.countMax);
    case 'values':
      return z.array(schemaOf(shape.item, json)).max(shape.countMax);
    case 'byHand':
      throw new TypeError('a hand-written shape has a wire format but no schema');
    case 'textMap':
      return z
        .record(
          shape.nameMin === 0 ? z.string() : z.string().min(shape.nameMin),
          textSchema(shape.value),
        )
        .refine(
          (value) => Object.keys(value).length <= shape.countMax,
          `must have at most ${shape.countMax} entries`,
        );
    case 'list':
      return z.array(schemaOf(shape.item, json)).max(shape.countMax);
    case 'optional': {
      const inner = schemaOf(shape.shape, json);
      return shape.absent === null ? inner.nullable() : inner.exactOptional();
    }
    case 'added':
      return schemaOf(shape.shape, json).exactOptional();
    default:
      return recordSchema(shape, json);
  }
}

function recordSchema(shape: FieldsShape, json: z.ZodType): z.ZodType {
  switch (shape.kind) {
    case 'struct':
      return z.strictObject(fieldSchemas(shape, json));
    case 'union': {
      const variants = Object.entries(shape.variants).map(([type, variant]) =>
        z.strictObject({ type: z.literal(type), ...fieldSchemas(variant, json) }),
      );
      return z.discriminatedUnion('type', variants as [(typeof variants)[number]]);
    }
    case 'either':
      return z.union(shape.shapes.map((one) => schemaOf(one, json)));
  }
}

export function fieldSchemas(shape: StructShape, json: z.ZodType): Record<string, z.ZodType> {
  return Object.fromEntries(
    Object.entries(shape.fields).map(([name, field]) => [name, schemaOf(field, json)]),
  );
}

/**
 * Schemas of the module fields declared with `passthrough(…)`, for use in request and response schemas.
 */
export const passthroughSchemas = Object.fromEntries(
  passthroughFields.map(([name, { shape, help }]) => [
    name,
    schemaOf(shape, z.json()).exactOptional().meta({ description: help }),
  ]),
) as {
  readonly [K in keyof Required<PassthroughFields>]: z.ZodExactOptional<
    z.ZodType<Required<PassthroughFields>[K]>
  >;
};
