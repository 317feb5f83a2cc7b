/** Renders the OpenAPI document as the pages of docs/reference/api. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { anchorOf } from '../support/pages.ts';
import { fromTemplate, joinBlocks, tableOf } from './generated.ts';

/** The subset of JSON Schema that the page shows. */
interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly description?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly default?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
}

type Content = Readonly<Record<string, { readonly schema: Schema }>>;

interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly description?: string;
  readonly schema: Schema;
}

interface Operation {
  readonly summary: string;
  readonly 'x-role': string;
  readonly description?: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>;
}

export interface ApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Record<string, Schema> };
}

/** Each resource has a page. A route belongs to the one with the longest match. */
const resources: readonly (readonly [page: string, title: string, paths: RegExp])[] = [
  ['runs', 'Runs', /^\/api\/v1\/(?:runs|history|pipelines|retention)/],
  ['modules', 'Modules', /^\/api\/v1\/runs\/\{run\}\/modules/],
  ['logs', 'Logs', /^\/api\/v1\/runs\/.*\/log/],
  ['events', 'Events', /^\/api\/v1\/.*events/],
  ['queue', 'Queue', /^\/api\/v1\/queue/],
  [
    'cluster',
    'Cluster and nodes',
    /^\/api\/(?:workers|v1\/(?:status|join|key|node|links|activity|cluster))/,
  ],
  ['workers', 'HTTP workers', /^\/api\/v1\/(?:workers|claims|nodes\/\{worker\})/],
  ['blobs', 'Blobs and caches', /^\/api\/v1\/(?:blobs|uploads|caches)/],
  ['shares', 'Shares', /^\/api\/v1\/shares/],
  ['triggers', 'Triggers', /^\/api\/v1\/triggers/],
  ['secrets', 'Secrets', /^\/api\/v1\/secrets/],
  ['notifications', 'Notifications', /^\/api\/v1\/receivers/],
  ['webhooks', 'Webhooks', /^\/hooks/],
  ['tables', 'Replicated tables', /^\/api\/v1\/tables/],
  ['tokens', 'Tokens and audit log', /^\/api\/v1\/(?:tokens|audit)/],
  ['login', 'Login and OpenAPI', /^\/api\/v1\/(?:session|openapi)/],
  ['job-queue', 'Job queue API', /^\/(?:jobs|nodes|results)/],
  ['distributed', 'Distributed orchestration API', /^\/api\/distributed/],
  ['python-client', 'Python client', /^\/client\//],
  ['health', 'Health checks', /livez|readyz|health/],
  ['metrics', 'Metrics', /^\/metrics/],
];

/** A page with fewer routes needs no table of contents. */
const INDEXED_ROUTES_MIN = 5;

/** A smaller schema could be part of an unrelated one by coincidence. */
const BASE_FIELDS_MIN = 6;

/** @param metrics The response of `GET /metrics`. */
export function apiPages(document: ApiDocument, metrics: string): Record<string, string> {
  // The first pass links to every named schema, which shows the ones that have a single use.
  const linked = joinBlocks(Object.values(new Reference(document, new Set()).pages(metrics)));
  const usedOnce = Object.keys(document.components.schemas).filter(
    (name) => linked.split(link(name)).length === 2 && linked.includes(`**: ${link(name)}\n`),
  );
  return new Reference(document, new Set(usedOnce)).pages(metrics);
}

/** Returns the text about a whole resource, if test/docs/templates/api has one. */
function introductionOf(page: string): string {
  const name = `api/${page}.md`;
  const hasTemplate = existsSync(new URL(`../templates/${name}`, import.meta.url));
  return hasTemplate ? fromTemplate(name).trim() : '';
}

class Reference {
  readonly #schemas: Readonly<Record<string, Schema>>;
  readonly #inlined: ReadonlySet<string>;
  readonly #routes: readonly { method: string; path: string; operation: Operation }[];

  /** @param inlined The named schemas to show under their route instead of in schemas.md. */
  constructor({ paths, components }: ApiDocument, inlined: ReadonlySet<string>) {
    this.#schemas = components.schemas;
    this.#inlined = inlined;
    this.#routes = Object.entries(paths).flatMap(([path, operations]) =>
      Object.entries(operations).map(([method, operation]) => ({ method, path, operation })),
    );
  }

  pages(metrics: string): Record<string, string> {
    const index = [...resources, ['schemas', 'Schemas'] as const].map(
      ([page, title]) => `- [${title}](${page}.md)`,
    );
    const pages = Object.fromEntries(
      resources.map(([page, title]) => [page, this.#resourcePage(page, title)]),
    );
    return {
      README: fromTemplate('api.md', {
        index: index.join('\n'),
        pathParameters: this.#pathParameters(),
      }),
      ...pages,
      metrics: joinBlocks([pages['metrics']!, metricsTable(metrics)]),
      schemas: this.#schemasPage(),
    };
  }

  #resourcePage(page: string, title: string): string {
    const routes = this.#routes
      .filter(({ path }) => pageOf(path) === page)
      .map(({ method, path, operation }) => ({
        name: `\`${method.toUpperCase()} ${path}\``,
        operation,
      }));
    const index = routes.map(({ name, operation }) => [
      `[${name}](#${anchorOf(name)})`,
      operation.summary,
    ]);
    return joinBlocks([
      `# HTTP API: ${title}`,
      'See the [overview](README.md) for authentication, errors and notation.',
      introductionOf(page),
      routes.length < INDEXED_ROUTES_MIN ? '' : tableOf(['Route', 'Purpose'], index),
      ...routes.flatMap(({ name, operation }) => [`## ${name}`, ...this.#operation(operation)]),
    ]);
  }

  #schemasPage(): string {
    const shared = Object.keys(this.#schemas).filter((name) => !this.#inlined.has(name));
    return joinBlocks([
      '# HTTP API: Schemas',
      ...shared.toSorted().flatMap((name) => {
        const schema = this.#schemas[name]!;
        return [`## ${name}`, sentence(schema.description), this.#fields(schema).join('\n')];
      }),
    ]);
  }

  #pathParameters(): string {
    const rows = this.#routes
      .flatMap(({ operation }) => operation.parameters ?? [])
      .filter((parameter) => parameter.in === 'path')
      .map(({ name, description }) => `| \`{${name}}\` | ${description} |`);
    return ['| path parameter | meaning |', '|---|---|', ...new Set(rows)].join('\n');
  }

  #operation({
    summary,
    description,
    parameters = [],
    requestBody,
    responses,
    'x-role': role,
  }: Operation): string[] {
    if (summary.startsWith('Alias of ')) return [sentence(summary)];
    const placed = (place: string): readonly Parameter[] =>
      parameters.filter((parameter) => parameter.in === place);
    const query = Object.fromEntries(placed('query').map(({ name, schema }) => [name, schema]));
    const headers = placed('header').map(({ name }) => `\`${name}\``);
    const [status, { content }] = Object.entries(responses)[0]!;
    const lines = [
      `- **Role**: ${role}`,
      ...(Object.keys(query).length === 0
        ? []
        : [
            '- **Query**',
            ...indented(this.#fields({ properties: query, required: Object.keys(query) })),
          ]),
      ...(headers.length === 0 ? [] : [`- **Headers**: ${headers.join(', ')}`]),
      ...(requestBody === undefined ? [] : this.#content('Body', requestBody.content)),
      ...this.#content(`Response ${status}`, content),
    ];
    return [`${sentence(summary)} ${description ?? ''}`.trim(), lines.join('\n')];
  }

  #content(title: string, content: Content = {}): string[] {
    const head = `- **${title}**`;
    const given = content['application/json']?.schema;
    if (given === undefined)
      return [`${head}: ${Object.keys(content).map((type) => `\`${type}\``)[0] ?? 'no content'}`];
    const name = nameOf(given);
    if (name !== undefined && !this.#inlined.has(name)) return [`${head}: ${link(name)}`];
    const schema = name === undefined ? given : this.#schemas[name]!;
    const note = choicesOf(schema).some(isNull) ? ' (optional)' : '';
    const text = schema.description === undefined ? '' : `: ${sentence(schema.description)}`;
    return [`${head}${note}${text}`, ...indented(this.#fields(schema))];
  }

  /** Returns the list of the fields of the objects in `schema`, or nothing if it has none. */
  #fields(schema: Schema): string[] {
    const choices = choicesOf(schema).filter((choice) => !isNull(choice));
    if (choices.length > 1) {
      const lists = choices.map((choice) => this.#nested(choice));
      if (lists.every((list) => list.length === 0)) return [];
      return choices.flatMap((choice, at) => [
        `- ${at === 0 ? 'either' : 'or'} ${this.#type(choice)}${described(choice)}`,
        ...indented(lists[at]!),
      ]);
    }
    const [only = schema] = choices;
    const element = only.items ?? valuesOf(only);
    if (element !== undefined) return this.#nested(element);
    const base = this.#baseOf(only);
    const lines = base === undefined ? [] : [`- all fields of ${link(base)}`];
    // Consecutive fields without a description or fields of their own share a line.
    let isOpen = false;
    const firstWith = new Map<string, string>();
    for (const [name, field] of Object.entries(only.properties ?? {})) {
      if (base !== undefined && name in this.#schemas[base]!.properties!) continue;
      const own = this.#nested(field);
      const first = own.length > 1 ? firstWith.get(own.join()) : undefined;
      if (first === undefined) firstWith.set(own.join(), name);
      const nested = first === undefined ? own : [`- the same fields as \`${first}\``];
      const mark = only.required?.includes(name) === true ? '' : '?';
      const preset = field.default === undefined ? '' : `, default ${literal(field.default)}`;
      const text = `\`${name}${mark}\` (${this.#type(field)}${preset})${described(field)}`;
      const isShort = nested.length === 0 && described(field) === '';
      lines.push(isOpen && isShort ? `${lines.pop()}, ${text}` : `- ${text}`, ...indented(nested));
      isOpen = isShort;
    }
    return lines;
  }

  /** Like `#fields`, but returns nothing for a schema that is shown as a link. */
  #nested(schema: Schema): string[] {
    return this.#linkedName(schema) === undefined ? this.#fields(schema) : [];
  }

  #type(schema: Schema): string {
    const name = this.#linkedName(schema);
    if (name !== undefined) return link(name);
    const choices = choicesOf(schema);
    if (choices.length > 1) {
      const types = [...new Set(choices.map((choice) => this.#type(choice)))];
      return types.includes('time') ? 'time' : types.join(' or ');
    }
    if (schema.const !== undefined) return literal(schema.const);
    if (schema.enum !== undefined) return schema.enum.map(literal).join(', ');
    if (schema.format === 'date-time') return 'time';
    if (schema.items !== undefined) {
      const type = this.#type(schema.items);
      return type.includes(' ') ? `array of ${type}` : `${type}[]`;
    }
    const values = valuesOf(schema);
    if (values !== undefined) return `map of ${this.#type(values)}`;
    return [schema.type ?? 'any'].flat().join(' or ');
  }

  /** Returns the named schema that `schema` refers to or is a copy of. */
  #linkedName(schema: Schema): string | undefined {
    const base = this.#baseOf(schema);
    const isCopy = base !== undefined && sizeOf(this.#schemas[base]!) === sizeOf(schema);
    return nameOf(schema) ?? (isCopy ? base : undefined);
  }

  /** Returns the smallest other named schema whose fields `schema` also has. */
  #baseOf(schema: Schema): string | undefined {
    return Object.entries(this.#schemas)
      .filter(
        ([, base]) =>
          base !== schema &&
          sizeOf(base) >= BASE_FIELDS_MIN &&
          Object.entries(base.properties!).every(([name, field]) =>
            isDeepStrictEqual(field, schema.properties?.[name]),
          ),
      )
      .toSorted(([, a], [, b]) => sizeOf(a) - sizeOf(b))[0]?.[0];
  }
}

function pageOf(path: string): string {
  const lengthOf = (paths: RegExp): number => paths.exec(path)?.[0].length ?? 0;
  const [page, , paths] = resources.toSorted(([, , a], [, , b]) => lengthOf(b) - lengthOf(a))[0]!;
  assert.ok(paths.test(path), `${path} belongs to no resource`);
  return page;
}

function metricsTable(metrics: string): string {
  const rows = Array.from(
    metrics.matchAll(/^# HELP ((?:skein|cicd)_\w+) (.*)\n# TYPE \w+ (\w+)/gm),
    ([, name, help, type]) => `| \`${name}\` | ${type} | ${help} |`,
  );
  return [
    'Names that start with `cicd_` follow OpenTelemetry. The standard `process_*` and `nodejs_*` metrics are exported too. Gauges about the cluster are the same on every node, so do not sum them. A gauge is absent while its value is unknown.',
    '',
    '| metric | type | meaning |',
    '|---|---|---|',
    ...rows.toSorted(),
  ].join('\n');
}

function choicesOf(schema: Schema): readonly Schema[] {
  return (schema.anyOf ?? schema.oneOf)?.flatMap(choicesOf) ?? [schema];
}

function valuesOf({ properties, additionalProperties: values }: Schema): Schema | undefined {
  return properties === undefined && typeof values === 'object' ? values : undefined;
}

function isNull({ type }: Schema): boolean {
  return type === 'null';
}

function sizeOf({ properties = {} }: Schema): number {
  return Object.keys(properties).length;
}

function nameOf({ $ref }: Schema): string | undefined {
  return $ref?.split('/').at(-1);
}

function link(schema: string): string {
  return `[${schema}](schemas.md#${anchorOf(schema)})`;
}

function literal(value: unknown): string {
  return `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``;
}

function sentence(text = ''): string {
  return text === '' || text.endsWith('.') ? text : `${text}.`;
}

function described({ description }: Schema): string {
  return description === undefined ? '' : `: ${sentence(description)}`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
