/** Registers operations (`operation.ts`) as fastify routes, and validates their requests. */
import type { Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import type { AuditAction } from '../../core/text/audit.ts';
import { splitName, type PathParams } from '../../api/target.ts';
import type { WriteOptions } from '../../runtime/api.ts';
import { SkeinError } from '../../errors.ts';
import { callerOf } from '../auth/guard.ts';
import type { RequiredRole } from '../auth/roles.ts';
import { checked } from './problem.ts';

export interface Operation {
  readonly summary: string;
  /** The least role that may call the route (`auth/roles.ts`). */
  readonly role: RequiredRole;
  /**
   * Opens the operation to tokens whose scope has this right (`auth/token-scope.ts`). The handler or
   * the reducer must then check the trigger. With `read`, it is open to every scope, and the handler
   * leaves out other triggers and their runs. A GET of one run or trigger needs no declaration,
   * because `auth/read-access.ts` checks its path.
   */
  readonly scoped?: 'start' | 'approve' | 'read';
  /** Set if the response refers to the files of the run in its path. The handler must ask `hidesFiles`. */
  readonly showsFiles?: true;
  /**
   * Set for a replicated write. It accepts an `Idempotency-Key`, and its response gets the partition
   * warning if `answer` has the field `warning`.
   */
  readonly isWrite?: true;
  /** Set if the handler verifies a signature. Any `Host` and `Origin` are then accepted. */
  readonly isSigned?: true;
  /**
   * Whether the audit log records successful requests (`auth/audit-hook.ts`).
   * @default true, unless the method is GET or the role is `viewer`
   */
  readonly isAudited?: boolean;
  /**
   * Set if the action is not one write to the replicated log, so that its start is recorded first.
   * Every other audited operation must pass `call.write` on to its write, which carries the entry.
   */
  readonly isAuditedFirst?: true;
  /** Set if not even a digest of the body may reach the audit log. */
  readonly isBodySecret?: true;
  /**
   * The name of the action in the audit log. Every action has a sentence in `core/text/audit.ts`.
   * @default derived from the path
   */
  readonly action?: AuditAction;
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
  /**
   * Keeps `POST /collection:verb` out of the route that the collection's other verbs share. Those
   * have one `scope` and one `bodyBytesMax`, and are listed in the error for an unknown verb.
   */
  readonly hasOwnRoute?: true;
  /** Sets up body parsers or hooks. Operations with the same function share a fastify scope. */
  readonly scope?: (scope: FastifyInstance) => void;
}

/** An operation with its method and path, as listed in the OpenAPI document. */
export interface DeclaredOperation {
  readonly method: string;
  /** The path in OpenAPI syntax, such as `/runs/{run}`. */
  readonly path: string;
  readonly operation: Operation;
}

declare module 'fastify' {
  interface FastifyRequest {
    /** Makes the audit entry for the write of an audited request (`auth/audit-hook.ts`). */
    audit?: WriteOptions['audit'];
    /** Records the start of an operation that has `isAuditedFirst`. */
    auditStart?: () => Promise<void>;
  }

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

type Parsed<S> = S extends z.ZodType ? z.output<S> : S extends 'bytes' ? Readable : unknown;

/** The second argument of a handler: the validated parts of a request. */
export interface Call<Name extends string = string, Q = unknown, B = unknown, H = unknown> {
  readonly params: PathParams<Name>;
  readonly query: Parsed<Q>;
  readonly body: Parsed<B>;
  readonly headers: { readonly [K in keyof H]: Parsed<H[K]> | undefined };
  /** The request key and the audit entry of a write, and whether its client has hung up. */
  readonly write: WriteOptions;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

/** An operation that can be served with the services `S`. */
export interface Servable<S> extends Operation {
  /** The method and the path in OpenAPI syntax. A final `{path}` is the rest of the path. */
  readonly name: string;
  readonly respond: (services: S, call: Call) => unknown;
}

export function serve<S>(app: FastifyInstance, all: readonly Servable<S>[], services: S): void {
  for (const [setUp, inScope] of Map.groupBy(all, ({ scope }) => scope)) {
    const addRoutes = (scope: FastifyInstance): void => {
      setUp?.(scope);
      for (const [route, operations] of Map.groupBy(inScope, routeOf))
        addRoute(scope, route, operations, services);
    };
    if (setUp === undefined) addRoutes(app);
    else void app.register(async (scope) => addRoutes(scope));
  }
}

/**
 * Returns the method and the path in fastify syntax, where `::` is a literal colon. The verb of
 * `POST …/NAME:VERB` (a custom method in Google's API design guide) is part of the last parameter.
 */
function routeOf({ name, hasOwnRoute }: Servable<never>): string {
  return name
    .replace(/:\w+$/, hasOwnRoute ? ':$&' : name.includes('}:') ? '' : ':verb')
    .replace('{path}', '*')
    .replaceAll(/\{(\w+)\}/g, ':$1');
}

/** @param sharing One operation, or all verbs of one resource. */
function addRoute<S>(
  app: FastifyInstance,
  route: string,
  sharing: readonly Servable<S>[],
  services: S,
): void {
  const { method, path: url } = splitName(route);
  const { name, hasOwnRoute, body, bodyBytesMax } = sharing[0]!;
  const verbParam = name.includes(':') && !hasOwnRoute ? url.split(':').at(-1) : undefined;
  const operations = sharing.map((operation) => ({
    ...splitName(operation.name),
    verb: operation.name.split(':')[1] ?? '',
    operation,
  }));
  // The guard and the handler share this lookup, so that they agree on the operation. The name
  // before the colon is not checked here, because the handler's lookup rejects an empty name.
  const operationOf = (request: FastifyRequest): (typeof operations)[number] | undefined => {
    if (verbParam === undefined) return operations[0];
    const target = (request.params as Record<string, string>)[verbParam]!;
    return operations.find(({ verb }) => target.endsWith(`:${verb}`));
  };
  app.route({
    method: method === 'GET' ? ['GET', 'HEAD'] : method,
    url,
    ...(bodyBytesMax === undefined ? {} : { bodyLimit: bodyBytesMax }),
    config: { longBody: body === 'bytes', operations, operationOf },
    handler: (request, reply) => {
      const found = operationOf(request);
      if (found === undefined) throw unknownVerb(operations.map(({ verb }) => verb));
      const { operation, verb } = found;
      const { '*': path, ...params } = request.params as Record<string, string>;
      if (path !== undefined) params['path'] = path;
      if (verbParam !== undefined)
        params[verbParam] = params[verbParam]!.slice(0, -verb.length - 1);
      const call = callOf(operation, params, reply);
      if (operation.status !== undefined) reply.code(operation.status);
      const respond = (): unknown => operation.respond(services, call);
      return request.auditStart === undefined ? respond() : request.auditStart().then(respond);
    },
  });
}

function unknownVerb(known: readonly string[]): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `A POST to this path must end with one of these actions: ${known.map((one) => `…:${one}`).join(', ')}`,
    { status: 404 },
  );
}

function callOf(operation: Operation, params: Call['params'], reply: FastifyReply): Call {
  const { request } = reply;
  const { socket } = request.raw;
  const query = operation.query && checked(operation.query, request.query, 'The query');
  const headers: Record<string, unknown> = {};
  for (const [name, schema] of Object.entries(operation.headers ?? {}))
    headers[name] = headerOf(request, name, schema);
  const key = headers['Idempotency-Key'];
  const write = {
    ...(typeof key === 'string' && { requestKey: key.replaceAll('"', '') }),
    isAbandoned: () => socket.destroyed,
    audit: request.audit,
    isAdmin: operation.role !== 'anyone' && callerOf(request).role === 'admin',
  };
  return { params, query, headers, body: bodyOf(operation, request.body), write, request, reply };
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
