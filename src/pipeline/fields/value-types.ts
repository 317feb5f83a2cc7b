/**
 * Describes the keys of the pipeline format and the types of their values. The JSON Schema and
 * docs/reference/pipeline are generated from these descriptions. Validation is done by each
 * field's reader, which gives better messages than a schema can.
 */
import { REQUIRES_MAX } from '../limits.ts';
import type { ReferenceText } from './reference-text.ts';

export interface Key {
  readonly type: ValueType;
  /** Complete sentences in Markdown. Editors and the reference page show them. */
  readonly description: string;
  /** Details that the reference shows, but editors do not. */
  readonly reference?: ReferenceText;
  /** What applies when the key is omitted, in Markdown. */
  readonly default?: string;
  readonly required?: true;
  /** Whether the value may contain `${{ … }}`. */
  readonly expressions?: true;
}

export type Keys<Name extends string = string> = Readonly<Record<Name, Key>>;

export type JsonSchema = Readonly<Record<string, unknown>>;

export interface ValueType {
  /**
   * The type names shown on the reference page. A union has several, such as `string` and `list`.
   */
  readonly names: readonly string[];
  readonly schema: JsonSchema;
  /** The nested keys, if the value is or contains a map with fixed keys. */
  readonly keys?: Keys | undefined;
}

interface TextBounds {
  readonly minLength?: number;
  readonly maxLength?: number;
}

interface ListBounds {
  readonly minItems?: number;
  readonly maxItems?: number;
}

export function text(bounds: TextBounds = {}): ValueType {
  return { names: ['string'], schema: { type: 'string', ...bounds } };
}

export function nonEmptyText(maxLength?: number): ValueType {
  return text({ minLength: 1, ...(maxLength === undefined ? {} : { maxLength }) });
}

export function matching(pattern: RegExp, name = 'string'): ValueType {
  return { names: [name], schema: { type: 'string', pattern: pattern.source } };
}

export function choice(words: readonly string[]): ValueType {
  return { names: words.map((word) => `\`${word}\``), schema: { type: 'string', enum: words } };
}

export function integer(minimum: number, maximum: number): ValueType {
  return { names: ['integer'], schema: { type: 'integer', minimum, maximum } };
}

export function number(
  bounds: { readonly minimum?: number; readonly maximum?: number } = {},
): ValueType {
  return { names: ['number'], schema: { type: 'number', ...bounds } };
}

export function list(item: ValueType, bounds: ListBounds = {}): ValueType {
  const schema = { type: 'array', items: item.schema, ...bounds };
  return { names: ['list'], schema, keys: item.keys };
}

export function oneOrList(item: ValueType, bounds: ListBounds = {}): ValueType {
  return anyOf(item, list(item, bounds));
}

/** A map with fixed keys. */
export function map(keys: Keys): ValueType {
  const entries = Object.entries(keys);
  const required = entries.filter(([, key]) => key.required).map(([name]) => name);
  const schema = {
    type: 'object',
    properties: Object.fromEntries(entries.map(([name, key]) => [name, schemaOf(key)])),
    ...(required.length === 0 ? {} : { required }),
    additionalProperties: false,
  };
  return { names: ['map'], schema, keys };
}

/** A map whose keys are names that the user chooses. */
export function mapOf(
  name: ValueType,
  value: ValueType,
  bounds: { readonly minProperties?: number; readonly maxProperties?: number } = {},
): ValueType {
  const schema = {
    type: 'object',
    propertyNames: name.schema,
    additionalProperties: value.schema,
    ...bounds,
  };
  return { names: ['map'], schema, keys: value.keys };
}

export function anyOf(...types: readonly ValueType[]): ValueType {
  const schemas = types.map(({ schema }) => schema);
  const areBare = schemas.every((schema) => Object.keys(schema).join() === 'type');
  return {
    names: [...new Set(types.flatMap(({ names }) => names))],
    schema: areBare ? { type: schemas.flatMap(({ type }) => type) } : { anyOf: schemas },
    keys: types.find(({ keys }) => keys !== undefined)?.keys,
  };
}

export const boolean: ValueType = { names: ['boolean'], schema: { type: 'boolean' } };
export const nothing: ValueType = { names: ['null'], schema: { type: 'null' } };
export const anything: ValueType = { names: ['any'], schema: {} };
export const scalar = anyOf(text(), number(), boolean);
export const strings = oneOrList(text(), { maxItems: REQUIRES_MAX });
export const duration = matching(/^\d{1,15}(\.\d{1,9})? ?(ms|s|m|h|d)$/, 'duration');
export const size = matching(/^\d{1,15}(\.\d{1,9})? ?(B|[KMGT]i?B?)$/, 'size');
export const variableName = matching(/^(?!SKEIN_)[A-Za-z_][A-Za-z0-9_]*$/);
/** A string that consists of exactly one expression. */
export const expression = matching(/^\s*\$\{\{.*\}\}\s*$/, 'expression');

/** Returns the names of a map's fixed keys, in the order of their declaration. */
export function keyNames({ keys = {} }: ValueType): readonly string[] {
  return Object.keys(keys);
}

/** Whether the key, or any key nested in it, accepts expressions. */
export function acceptsExpressions({ expressions, type }: Key): boolean {
  return expressions === true || Object.values(type.keys ?? {}).some(acceptsExpressions);
}

function schemaOf({ type, description, default: fallback }: Key): JsonSchema {
  // An editor cannot follow a link into the manual.
  const plain = description.replaceAll(/\[([^\]]+)\]\(docs\/[^)]+\)/g, '$1');
  return {
    description: fallback === undefined ? plain : `${plain} Default: ${fallback}.`,
    ...type.schema,
  };
}
