/** The HTTP API as a fastify instance without sockets: tests call it by `inject()`, src/io/http/server/listen.ts binds it. */
import type { Socket } from 'node:net';
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../../errors.ts';
import type { Observer } from '../../../ports/observer.ts';
import type { NodeApi } from '../../../runtime/api.ts';
import type { NodeBlobs } from '../../blobs/node-blobs.ts';
import { acceptLongBodies, blobRoutes } from '../routes/blobs.ts';
import { cacheRoutes } from '../routes/caches.ts';
import type { EventStream } from '../streams/event-stream.ts';
import { guard, isAdmitted } from '../auth/guard.ts';
import { HTTP_BODY_BYTES_MAX } from '../limits.ts';
import { openApiDocument } from './openapi.ts';
import { metricsRoute } from '../routes/metrics.ts';
import { pageRoutes } from './web-files.ts';
import { sessionRoute, Sessions } from '../auth/sessions.ts';
import { RETRY_AFTER_S, problemOf, type Problem } from './problem.ts';
import { route, type DeclaredOperation } from './route.ts';
import { clusterRoutes, healthPaths } from '../routes/cluster.ts';
import { queueRoutes } from '../routes/queue.ts';
import { fileRoutes } from '../routes/files.ts';
import { logRoutes } from '../routes/logs.ts';
import type { EncodedSpec } from '../../../protocol/spec-codec.ts';
import { checkPipelineText } from '../../submissions/check.ts';
import type { CompileText } from '../../submissions/compile-text.ts';
import { SUBMISSION_BYTES_MAX } from '../../submissions/limits.ts';
import { readSubmission } from '../../submissions/read.ts';
import { runRoutes } from '../routes/runs.ts';
import { tellAge } from './staleness.ts';
import { specRoutes } from '../routes/spec.ts';
import { tableRoutes } from '../routes/tables.ts';
import { submissionAgain } from '../routes/run-origin.ts';
import { submitRoutes, type CheckPipeline } from '../routes/submit.ts';

export interface HttpInit {
  readonly api: NodeApi;
  readonly blobs: NodeBlobs;
  readonly observer: Observer;
  /** Makes a run of a pipeline file sent as text. */
  readonly compile: CompileText;
  /** Reads submissions that would hold up this thread. @default this thread does it */
  readonly readElsewhere?: (body: Uint8Array<ArrayBuffer>) => Promise<EncodedSpec>;
  /** Looks at pipelines that are not submitted. @default this thread does it */
  readonly check?: CheckPipeline;
  /** Version of Skein, for the API document. */
  readonly version: string;
  /** Bearer token for TCP; '' = none. @default '' */
  readonly token?: string;
  /** Called with the connection of each TCP request that passes authentication. */
  readonly onAuthenticated?: (socket: Socket) => void;
  /** Whether the program at the other end of a TCP connection needs no token. @default all need it */
  readonly isTrusted?: (socket: Socket) => Promise<boolean>;
  /** The system user at the other end, where that is known. @default it is not */
  readonly userOf?: (socket: Socket) => Promise<number | undefined>;
  /** Names by which this node may be called in a Host header, beside addresses and localhost. @default [] */
  readonly allowedHosts?: readonly string[];
  /** @default HTTP_BODY_BYTES_MAX, and SUBMISSION_BYTES_MAX for runs */
  readonly bodyBytesMax?: number;
  /** Connections that came over the unix socket; filled by `listen`. @default none */
  readonly localSockets?: WeakSet<object>;
  /** Where the files of the page are. @default beside the program */
  readonly pageFolder?: string;
  /** What to type on another machine, behind the key, the likeliest first. @default nothing */
  readonly joinCommands?: () => readonly string[];
  /** Where HTTP listens, for `status`. @default '' */
  readonly httpUrl?: () => string;
  /** The same, and the addresses by which other machines reach it. @default none */
  readonly pageUrls?: () => readonly string[];
}

export function buildServer(init: HttpInit): FastifyInstance {
  const app = fastify({
    bodyLimit: init.bodyBytesMax ?? HTTP_BODY_BYTES_MAX,
    forceCloseConnections: true,
    exposeHeadRoutes: false,
    // Routes are checked with zod. Left to itself, fastify loads two compilers of JSON schemas that nobody would ask.
    schemaController: {
      compilersFactory: { buildValidator: noJsonSchemas, buildSerializer: noJsonSchemas },
    },
    routerOptions: { maxParamLength: 512 },
    frameworkErrors: (error, _request, reply) =>
      void sendProblem(reply as FastifyReply, problemOf(error)),
  });
  const streams = new Set<EventStream>();
  const served = collectRoutes(app);
  const { localSockets = new WeakSet(), isTrusted = async () => false } = init;
  const openPaths = new Set(healthPaths);
  const { token = '', userOf = async () => undefined } = init;
  const sessions = new Sessions(init.api.status().node.nodeId, () => performance.now());
  const guardInit = {
    token,
    hasSession: async (request: FastifyRequest) =>
      sessions.holds(request.headers.cookie, await userOf(request.raw.socket)),
    onAuthenticated: (request: FastifyRequest) => init.onAuthenticated?.(request.raw.socket),
    isTrusted: (request: FastifyRequest) => isTrusted(request.raw.socket),
    allowedHosts: init.allowedHosts ?? [],
    openPaths,
    isLocalSocket: (request: FastifyRequest) => localSockets.has(request.raw.socket),
  };

  acceptEmptyJson(app);
  acceptLongBodies(app);
  app.addHook('onRequest', (request) => guard(request, guardInit));
  app.addHook('onSend', async (request, reply) => {
    if (request.method === 'GET' && reply.statusCode < 400) tellAge(reply, init.api.asOf());
    reply.header('x-content-type-options', 'nosniff').header('referrer-policy', 'no-referrer');
    if (!reply.hasHeader('cache-control')) reply.header('cache-control', 'no-store');
  });
  app.addHook('preClose', async () => {
    for (const stream of streams) stream.end();
  });
  answerProblems(app, init.observer, served.routes);
  const { httpUrl = () => '', joinCommands = () => [] } = init;
  logRoutes(app, { api: init.api, streams });
  runRoutes(app, {
    api: init.api,
    streams,
    httpUrl,
    again: async (run, params) =>
      readSubmission(await submissionAgain(init.api, init.blobs, run, params), init),
  });
  void app.register(async (scope) =>
    submitRoutes(scope, {
      api: init.api,
      compile: init.compile,
      readElsewhere: init.readElsewhere,
      check: init.check ?? ((body, nodes) => checkPipelineText(body, nodes, init.blobs)),
      submissionBytesMax: init.bodyBytesMax ?? SUBMISSION_BYTES_MAX,
    }),
  );
  blobRoutes(app, init.blobs);
  cacheRoutes(app, init.api);
  fileRoutes(app, init.api, init.blobs);
  specRoutes(app, init.api, init.blobs);
  queueRoutes(app, init.api);
  tableRoutes(app, init.api);
  metricsRoute(app, { api: init.api, blobs: init.blobs, version: init.version });
  const admits = (request: FastifyRequest): Promise<boolean> => isAdmitted(request, guardInit);
  clusterRoutes(app, { api: init.api, httpUrl, joinCommands, isAdmitted: admits });
  const { pageUrls = () => [] } = init;
  sessionRoute(app, { sessions, token, userOf, pageUrls });
  pageRoutes(app, init.pageFolder, admits);
  documentRoute(app, init.version, served);
  return app;
}

function noJsonSchemas(): never {
  throw new Error('JSON schemas are not supported: declare the route with `route` and zod schemas');
}

function documentRoute(app: FastifyInstance, version: string, served: Served): void {
  let document: unknown;
  route(
    app,
    'GET',
    '/api/v1/openapi.json',
    { summary: 'Get the OpenAPI 3.1 document', answer: z.looseObject({ openapi: z.string() }) },
    () => (document ??= openApiDocument(version, served.operations)),
  );
}

/** `curl -X POST -H 'content-type: application/json'` without a body is what people type for a verb. */
function acceptEmptyJson(app: FastifyInstance): void {
  const parse = app.getDefaultJsonParser('error', 'error');
  app.removeContentTypeParser(['application/json', 'text/plain']);
  app.addContentTypeParser('application/json', { parseAs: 'string' }, (request, body, done) => {
    if (body === '') return done(null, undefined);
    void parse(request, String(body), (error, value) =>
      done(error === null ? null : invalidJson(String(body), error), value),
    );
  });
}

/** The parser's own message says where the text stops making sense. */
function invalidJson(text: string, fallback: Error): SkeinError {
  let message = fallback.message;
  try {
    JSON.parse(text);
  } catch (error) {
    if (error instanceof Error) message = error.message;
  }
  return new SkeinError('REQUEST_INVALID', `The body is not valid JSON: ${message.slice(0, 300)}`);
}

interface Route {
  readonly method: string;
  readonly pattern: RegExp;
}

interface Served {
  /** So that a wrong method can be told from a wrong path. */
  readonly routes: readonly Route[];
  /** For the API document, whole when the server is ready. */
  readonly operations: readonly DeclaredOperation[];
}

function collectRoutes(app: FastifyInstance): Served {
  const routes: Route[] = [];
  const verbs: (readonly DeclaredOperation[])[] = [];
  app.addHook('onRoute', ({ method, url, config }) => {
    if (config?.operations === undefined)
      throw new TypeError(
        `${String(method)} ${url} declares no operation: register it with the functions in route.ts`,
      );
    const pattern = new RegExp(`^${url.replaceAll('.', '\\.').replaceAll(/:[a-z]+/g, '[^/]+')}$`);
    for (const one of [method].flat()) routes.push({ method: one, pattern });
    verbs.push(config.operations);
  });
  return {
    routes,
    get operations() {
      return verbs.flat();
    },
  };
}

function answerProblems(app: FastifyInstance, observer: Observer, routes: readonly Route[]): void {
  app.setNotFoundHandler((request) => {
    const path = request.url.split('?')[0] ?? '';
    const allowed = routes.filter((route) => route.pattern.test(path)).map((route) => route.method);
    const shown = `${request.method} ${path.slice(0, 200)}`;
    if (allowed.length === 0)
      throw new SkeinError('REQUEST_INVALID', `No such route: ${shown}`, { status: 404 });
    throw new SkeinError(
      'REQUEST_INVALID',
      `Method not allowed: ${shown}; allowed: ${allowed.join(', ')}`,
      { status: 405, headers: { allow: allowed.join(', ') } },
    );
  });
  app.setErrorHandler((error, request, reply) => {
    const problem = problemOf(error);
    if (problem.status >= 500 && problem.code === undefined) {
      observer.notify({
        level: 'error',
        event: 'http-failed',
        message: `${request.method} ${request.url.slice(0, 200)} failed`,
        data: { err: error },
      });
    }
    if (problem.status === 401) reply.header('www-authenticate', 'Bearer');
    if (problem.status === 429 || problem.status === 503)
      reply.header('retry-after', String(RETRY_AFTER_S));
    if (error instanceof SkeinError && typeof error.data['headers'] === 'object')
      reply.headers({ ...error.data['headers'] });
    return sendProblem(reply, problem);
  });
}

function sendProblem(reply: FastifyReply, problem: Problem): FastifyReply {
  return reply.code(problem.status).type('application/problem+json').send(JSON.stringify(problem));
}
