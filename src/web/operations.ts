/**
 * Converts the node's OpenAPI document to the data for the API page. This file does not use the
 * DOM, so it can be tested without a browser.
 */
import { singleQuote } from '../core/text/shell-quote.ts';

export interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly default?: unknown;
  readonly examples?: readonly unknown[];
}

type Content = Readonly<Record<string, { readonly schema: Schema }>>;

interface Parameter {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header';
  readonly example?: string;
  readonly schema: Schema;
}

interface Described {
  readonly summary: string;
  readonly operationId: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>;
}

export interface ApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Described>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

export interface Field {
  readonly name: string;
  /** The nesting depth of the field; 0 is the top level. */
  readonly depth: number;
  readonly type: string;
  readonly text: string;
}

export interface ApiOperation {
  readonly id: string;
  readonly group: string;
  readonly method: string;
  readonly path: string;
  readonly summary: string;
  readonly parameters: readonly Parameter[];
  /** The media type and schema of the request body. */
  readonly body: readonly [type: string, schema: Schema] | undefined;
  readonly status: string;
  readonly answer: readonly [type: string, schema: Schema] | undefined;
}

/** Nested objects are listed down to this depth. */
const DEPTH_MAX = 3;

export function operationsOf({ paths }: ApiDocument): ApiOperation[] {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, described]): ApiOperation => {
      const { operationId: id, summary, parameters = [], requestBody, responses } = described;
      const [status = ''] = Object.keys(responses);
      return {
        id,
        group: /^\/api\/v1\/(\w+)/.exec(path)?.[1] ?? 'other',
        method: method.toUpperCase(),
        path,
        summary,
        parameters,
        body: firstOf(requestBody?.content),
        status,
        answer: firstOf(responses[status]?.content),
      };
    }),
  );
}

function firstOf(content: Content | undefined): readonly [string, Schema] | undefined {
  const [first] = Object.entries(content ?? {});
  return first && [first[0], first[1].schema];
}

export class Schemas {
  readonly #named: Readonly<Record<string, Schema>>;

  constructor({ components }: ApiDocument) {
    this.#named = components.schemas;
  }

  /** Resolves references and unwraps nullable types. */
  resolve(schema: Schema): Schema {
    const name = schema.$ref?.split('/').at(-1);
    if (name !== undefined) return this.resolve(this.#named[name] ?? {});
    const choices = (schema.anyOf ?? schema.oneOf ?? []).filter(({ type }) => type !== 'null');
    return choices.length === 1 ? this.resolve(choices[0]!) : schema;
  }

  /** Returns an example value for a schema. */
  example(schema: Schema, depth = 0): unknown {
    if (schema.examples !== undefined) return schema.examples[0];
    const plain = this.resolve(schema);
    if (plain.examples !== undefined) return plain.examples[0];
    if (plain.const !== undefined) return plain.const;
    if (plain.enum !== undefined) return plain.enum[0];
    const [choice] = plain.anyOf ?? plain.oneOf ?? [];
    if (choice !== undefined) return this.example(choice, depth);
    if (plain.properties !== undefined)
      return depth > DEPTH_MAX
        ? {}
        : Object.fromEntries(
            Object.entries(plain.properties).map(([name, field]) => [
              name,
              this.example(field, depth + 1),
            ]),
          );
    if (plain.type === 'array')
      return plain.items === undefined ? [] : [this.example(plain.items, depth + 1)];
    if (plain.type === 'object') return {};
    if (plain.type === 'integer' || plain.type === 'number') return 1;
    if (plain.type === 'boolean') return true;
    return plain.format === 'date-time' ? '2026-03-01T12:00:00.000Z' : 'text';
  }

  fields(schema: Schema, depth = 0): Field[] {
    const plain = this.resolve(schema);
    const inner = plain.type === 'array' && plain.items ? this.resolve(plain.items) : plain;
    if (inner.properties === undefined && inner.anyOf !== undefined && depth < DEPTH_MAX)
      return inner.anyOf.flatMap((choice) => this.fields(choice, depth));
    return Object.entries(inner.properties ?? {}).flatMap(([name, field]) => [
      {
        name,
        depth,
        type: this.typeText(field),
        text: field.description ?? this.resolve(field).description ?? '',
      },
      ...(depth < DEPTH_MAX ? this.fields(field, depth + 1) : []),
    ]);
  }

  typeText(schema: Schema): string {
    const choices = schema.anyOf ?? schema.oneOf ?? [];
    const orNull = choices.some(({ type }) => type === 'null') ? ' or null' : '';
    const plain = this.resolve(schema);
    return `${this.#plainType(plain)}${orNull}`;
  }

  #plainType({ enum: words, const: word, type, items, format, anyOf }: Schema): string {
    if (words !== undefined) return words.join(' | ');
    if (word !== undefined) return JSON.stringify(word);
    if (type === 'array') return `list of ${items === undefined ? 'any' : this.typeText(items)}`;
    if (anyOf !== undefined) return 'one of several types';
    if (format === 'date-time') return 'time';
    return type === undefined ? 'any' : [type].flat().join(' or ');
  }
}

/**
 * Returns a `curl` command for an operation.
 * @param known Real values for path parameters, by parameter name.
 */
export function curlOf(
  { method, path, parameters, body, answer }: ApiOperation,
  schemas: Schemas,
  origin: string,
  known: Readonly<Record<string, string>>,
): string {
  const filled = pathOf({ path, parameters }, known);
  const [type = '', schema = {}] = body ?? [];
  const sent =
    body === undefined
      ? []
      : type === 'application/json'
        ? [`-d ${singleQuote(JSON.stringify(schemas.example(schema)))}`]
        : ['--data-binary @FILE'];
  return [
    'curl',
    '-H "Authorization: Bearer $SKEIN_HTTP_TOKEN"',
    ...(answer?.[0] === 'text/event-stream' ? ['-N'] : []),
    ...(answer?.[0] === 'application/octet-stream' ? ['-o FILE'] : []),
    ...(method === 'GET' ? [] : [`-X ${method}`]),
    ...(body === undefined ? [] : [`-H ${singleQuote(`content-type: ${type}`)}`]),
    ...sent,
    singleQuote(`${origin}${filled}`),
  ].join(' ');
}

export function pathOf(
  { path, parameters }: Pick<ApiOperation, 'path' | 'parameters'>,
  known: Readonly<Record<string, string>>,
): string {
  return path.replaceAll(/\{(\w+)\}/g, (_all, name: string) =>
    encodeURIComponent(
      known[name] ?? parameters.find((one) => one.name === name)?.example ?? name.toUpperCase(),
    ),
  );
}

/** Whether the operation's method, path and summary contain every word of the search text. */
export function matchesSearch({ method, path, summary }: ApiOperation, wanted: string): boolean {
  const text = `${method} ${path} ${summary}`.toLowerCase();
  return wanted
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}
