/**
 * Declarative routes. Each declaration validates the route's requests and generates its part of the
 * OpenAPI document (`openapi.ts`).
 */
import type { Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { SkeinError } from '../../errors.ts';
import type { RequiredRole } from '../auth/roles.ts';
import { checked } from './problem.ts';

export interface Operation {
  readonly summary: string;
  /** The least role that may call the route (`auth/roles.ts`). */
  readonly role: RequiredRole;
  /** Set if the handler verifies a signature. Any `Host` and `Origin` are then accepted. */
  readonly isSigned?: true;
  /**
   * Whether the audit log records successful requests (`auth/audit-hook.ts`).
   * @default true, unless the method is GET or the role is `viewer`
   */
  readonly isAudited?: boolean;
  /** Set if not even a digest of the body may reach the audit log. */
  readonly isBodySecret?: true;
  /**
   * The name of the action in the audit log.
   * @default derived from the path
   */
  readonly action?: string;
  /** Details that the summary and the schemas do not cover, in Markdown. */
  readonly description?: string;
  readonly query?: z.ZodObject;
  readonly headers?: Readonly<Record<string, z.ZodType>>;
  /** The request body: JSON that matches this schema, or the `bytes` of a file. */
  readonly body?: z.ZodType | 'bytes';
  /**
   * Set if the body may be large. The handler then receives the raw stream instead of parsed JSON.
   */
  readonly readsBody?: true;
  readonly bodyBytesMax?: number;
  /**
   * The response: JSON that matches this schema, a stream of `events`, the `bytes` of a file,
   * `text`, or `nothing`.
   */
  readonly answer: z.ZodType | 'events' | 'bytes' | 'text' | 'nothing';
  /**
   * The HTTP status on success.
   * @default 200
   */
  readonly status?: number;
}

/** An operation with its method and path, as listed in the OpenAPI document. */
export interface DeclaredOperation {
  readonly method: string;
  /** The path in OpenAPI syntax, such as `/runs/{run}`. */
  readonly path: string;
  readonly operation: Operation;
}

declare module 'fastify' {
  interface FastifyContextConfig {
    /**
     * The operations of this fastify route. There can be several, because fastify treats
     * `/runs/x:cancel` and `/runs/x:pause` as one route.
     */
    readonly operations?: readonly DeclaredOperation[];
    /**
     * Whether the body is a file upload. An upload may exceed the request timeout as long as data
     * keeps arriving.
     */
    readonly longBody?: boolean;
    /** Returns the operation that a request calls, or undefined if its verb is unknown. */
    readonly operationOf?: (request: FastifyRequest) => DeclaredOperation | undefined;
    /** Set for the files of the web UI, which have no operation and need no token. */
    readonly isOpen?: boolean;
  }
}

type ParamsOf<P extends string> = P extends `${string}/:${infer Name}/${infer Rest}`
  ? Name | ParamsOf<`/${Rest}`>
  : P extends `${string}/:${infer Name}`
    ? Name
    : P extends `${string}/*`
      ? '*'
      : never;

/**
 * The validated parts of a request, as passed to a handler. Parts that the operation does not
 * declare are undefined.
 */
export interface RouteInput<O extends Operation, P extends string> {
  readonly params: { readonly [K in ParamsOf<P>]: string };
  readonly query: O extends { readonly query: infer Q extends z.ZodType } ? z.output<Q> : undefined;
  readonly headers: O extends { readonly headers: infer H extends Record<string, z.ZodType> }
    ? { readonly [K in keyof H]: z.output<H[K]> | undefined }
    : undefined;
  readonly body: O extends { readonly body: infer B extends z.ZodType }
    ? z.output<B>
    : O extends { readonly body: 'bytes' }
      ? Readable
      : undefined;
  readonly request: FastifyRequest;
}

type Handler<O extends Operation, P extends string> = (
  given: RouteInput<O, P>,
  reply: FastifyReply,
) => unknown;

/**
 * Registers a route.
 * @param path In fastify syntax: `:name` is a parameter, a final `*` is the rest of the path, and
 * `::` is a literal colon.
 */
export function route<const P extends string, const O extends Operation>(
  app: FastifyInstance,
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  path: P,
  operation: O,
  handler: Handler<O, P>,
): void {
  const { bodyBytesMax, body } = operation;
  const declared = { method, path: shown(path), operation };
  app.route({
    method: method === 'GET' ? ['GET', 'HEAD'] : method,
    url: path,
    ...(bodyBytesMax === undefined ? {} : { bodyLimit: bodyBytesMax }),
    config: {
      longBody: body === 'bytes',
      operations: [declared],
      operationOf: () => declared,
    },
    handler: (request, reply) =>
      handle(operation, handler, request.params as Record<string, string>, request, reply),
  });
}

type AddVerb<P extends string> = <const O extends Operation>(
  verb: string,
  operation: O,
  handler: Handler<O, P>,
) => void;

/**
 * Registers `POST …/NAME:VERB` for actions on a resource (the custom methods of Google's API design
 * guide).
 * @returns A function that adds one verb.
 */
export function verbs<const P extends string>(
  app: FastifyInstance,
  path: P,
  bodyBytesMax?: number,
): AddVerb<P> {
  const [, param = 'verb'] = /\/:([a-z]+)$/.exec(path) ?? [];
  const byVerb = new Map<string, Verb>();
  const operations: DeclaredOperation[] = [];
  // The guard and the handler share this lookup, so that they agree on the operation. The name
  // before the colon is not checked here, because the handler's lookup rejects an empty name.
  const verbOf = (request: FastifyRequest): Verb | undefined => {
    const target = (request.params as Record<string, string>)[param]!;
    const colon = target.lastIndexOf(':');
    return colon === -1 ? undefined : byVerb.get(target.slice(colon + 1));
  };
  app.route({
    method: 'POST',
    url: param === 'verb' ? `${path}:verb` : path,
    ...(bodyBytesMax === undefined ? {} : { bodyLimit: bodyBytesMax }),
    config: { operations, operationOf: (request) => verbOf(request)?.declared },
    handler: (request, reply) => {
      const verb = verbOf(request);
      if (verb === undefined) throw unknownVerb([...byVerb.keys()]);
      return verb.perform(request, reply);
    },
  });
  return (verb, operation, handler) => {
    const declared = { method: 'POST', path: `${shown(path)}:${verb}`, operation };
    operations.push(declared);
    byVerb.set(verb, {
      declared,
      perform: (request, reply) => {
        const params = request.params as Record<string, string>;
        const name = params[param]!.slice(0, -verb.length - 1);
        return handle(operation, handler, { ...params, [param]: name }, request, reply);
      },
    });
  };
}

interface Verb {
  readonly declared: DeclaredOperation;
  readonly perform: (request: FastifyRequest, reply: FastifyReply) => unknown;
}

function unknownVerb(known: readonly string[]): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `A POST to this path must end with one of these actions: ${known.map((one) => `…:${one}`).join(', ')}`,
    { status: 404 },
  );
}

function shown(path: string): string {
  return path
    .replaceAll(/\/:([a-z]+)/g, '/{$1}')
    .replaceAll('::', ':')
    .replace(/\*$/, '{path}');
}

function handle<O extends Operation, P extends string>(
  operation: O,
  handler: Handler<O, P>,
  params: Readonly<Record<string, string>>,
  request: FastifyRequest,
  reply: FastifyReply,
): unknown {
  const { query, headers = {}, status } = operation;
  const given = {
    params,
    query: query && checked(query, request.query, 'The query'),
    headers: Object.fromEntries(
      Object.entries(headers).map(([name, schema]) => [name, headerOf(request, name, schema)]),
    ),
    body: bodyOf(operation, request.body),
    request,
  };
  if (status !== undefined) reply.code(status);
  return handler(given as unknown as RouteInput<O, P>, reply);
}

/**
 * Validates a header. An empty `Last-Event-ID`, which browsers send before their first event,
 * counts as absent.
 */
function headerOf(request: FastifyRequest, name: string, schema: z.ZodType): unknown {
  const value = request.headers[name.toLowerCase()];
  if (value === undefined || (value === '' && name === 'Last-Event-ID')) return undefined;
  return checked(schema, value, `The ${name} header`);
}

/** Checks the body against its declaration. @throws SkeinError REQUEST_INVALID */
function bodyOf({ body, readsBody }: Operation, value: unknown): unknown {
  if (body === undefined || readsBody === true) return value;
  const isStream = typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
  if (isStream === (body === 'bytes'))
    return body === 'bytes' ? value : checked(body, value, 'The body');
  throw new SkeinError(
    'REQUEST_INVALID',
    isStream
      ? 'The body must be JSON, with content-type application/json'
      : 'The body must be the bytes of the file, with content-type application/octet-stream',
    { status: 415 },
  );
}
