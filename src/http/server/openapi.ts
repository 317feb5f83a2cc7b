/** Builds the OpenAPI 3.1 document from the route declarations. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as z from 'zod';
import type { DeclaredOperation, Operation } from './route.ts';
import { CID_EXAMPLE } from './schemas.ts';
import { problemSchema } from '../views/common.ts';

type Schema = Readonly<Record<string, unknown>>;

/** The description and an example for each path parameter. */
const pathParameters: Readonly<Record<string, Schema>> = {
  cid: { description: 'Content identifier of a blob', example: CID_EXAMPLE },
  claim: { description: 'The `claimId` of a claim', example: 'CLAIM' },
  event: { description: 'Name of an event that a module waits for', example: 'uploaded' },
  key: { description: 'Key of a row', example: 'queue' },
  module: { description: 'Name of a module, or a unique prefix of it', example: 'encode[3]' },
  node: {
    description: 'Name or ID of a node, a unique prefix of either, or a unique suffix of the ID',
    example: 'anser',
  },
  path: { description: 'Relative path of a file, which may contain slashes', example: 'out/a.txt' },
  receiver: { description: 'Name of a receiver of notifications', example: 'phone' },
  run: { description: 'ID of a run, a unique prefix of it, or `latest`', example: 'ab3d' },
  secret: { description: 'Name of a secret', example: 'DEPLOY_TOKEN' },
  table: { description: 'Name of a replicated table', example: 'pauses' },
  token: { description: 'Name of a token', example: 'ci' },
  task: { description: "Name of a task's trigger, or of a task without one", example: 'mail' },
  trigger: { description: 'Name or ID of a trigger', example: 'nightly' },
  upload: {
    description: 'Name that the client gave to a resumable upload',
    example: 'film-2026-03-01',
  },
  worker: { description: 'ID of an HTTP worker', example: 'box-1' },
};

export async function openApiDocument(
  version: string,
  operations: readonly DeclaredOperation[],
): Promise<Schema & { readonly openapi: string }> {
  const components = new Map<string, Schema>();
  const paths: Record<string, Record<string, unknown>> = {};
  for (const declared of operations) {
    // Converting all schemas at once could block a busy leader past its election timeout.
    await nextTurn();
    const { path, method } = declared;
    paths[path] = { ...paths[path], [method.toLowerCase()]: describe(declared, components) };
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Skein',
      version,
      description:
        'Any node can serve any request. Errors are application/problem+json (RFC 9457) with a `code`.',
    },
    paths,
    components: {
      schemas: Object.fromEntries(components),
      securitySchemes: {
        token: {
          type: 'http',
          scheme: 'bearer',
          description:
            'Required over TCP. Local programs of the user who runs the node are exempt, unless SKEIN_HTTP_TOKEN is set',
        },
      },
    },
    security: [{}, { token: [] }],
  };
}

function describe(
  { method, path, operation }: DeclaredOperation,
  components: Map<string, Schema>,
): Schema {
  const { answer, body, query, headers = {}, status = 200 } = operation;
  const schemaOf = (schema: z.ZodType): Schema => jsonSchema(schema, components);
  const parameters = [
    ...Array.from(path.matchAll(/\{(\w+)\}/g), ([, name = '']) => ({
      name,
      in: 'path',
      required: true,
      ...pathParameters[name],
      schema: { type: 'string' },
    })),
    ...Object.entries(query?.shape ?? {}).map(([name, schema]) => ({
      name,
      in: 'query',
      schema: schemaOf(schema as z.ZodType),
    })),
    ...Object.entries(headers).map(([name, schema]) => ({
      name,
      in: 'header',
      schema: schemaOf(schema),
    })),
  ];
  const content = contentOf(answer, schemaOf);
  return {
    summary: operation.summary,
    ...(operation.description === undefined ? {} : { description: operation.description }),
    'x-role': operation.role,
    operationId: `${method.toLowerCase()}${path.replaceAll(/[^A-Za-z0-9]+(\w)?/g, (_all, letter: string | undefined) => (letter ?? '').toUpperCase())}`,
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: { content: contentOf(body, schemaOf) } }),
    responses: {
      [status]: { description: 'Success', ...(content === undefined ? {} : { content }) },
      default: {
        description: 'Problem',
        content: { 'application/problem+json': { schema: schemaOf(problemSchema) } },
      },
    },
  };
}

function contentOf(
  what: NonNullable<Operation['answer']>,
  schemaOf: (schema: z.ZodType) => Schema,
): Schema | undefined {
  if (what === 'nothing') return undefined;
  if (what === 'events') return { 'text/event-stream': { schema: { type: 'string' } } };
  if (what === 'text') return { 'text/plain': { schema: { type: 'string' } } };
  if (what === 'bytes')
    return { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };
  return { 'application/json': { schema: schemaOf(what) } };
}

/** Converts a zod schema. Named schemas are added to `components` and replaced by references. */
function jsonSchema(schema: z.ZodType, components: Map<string, Schema>): Schema {
  const made = z.toJSONSchema(schema, {
    io: 'input',
    unrepresentable: 'any',
    reused: 'inline',
  }) as Record<string, unknown>;
  const { $schema: _dialect, $defs = {}, ...rest } = made;
  for (const [name, definition] of Object.entries($defs as Record<string, Schema>))
    components.set(name, rebase(withoutId(definition)));
  const id = rest['id'];
  if (typeof id !== 'string') return rebase(rest);
  components.set(id, rebase(withoutId(rest)));
  return { $ref: `#/components/schemas/${id}` };
}

function withoutId(schema: Schema): Schema {
  const { id: _id, ...rest } = schema;
  return rest;
}

function rebase(schema: Schema): Schema {
  return JSON.parse(
    JSON.stringify(schema).replaceAll('"#/$defs/', '"#/components/schemas/'),
  ) as Schema;
}
