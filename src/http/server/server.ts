/**
 * Builds the HTTP API as a fastify instance without sockets. listen.ts binds it, and tests call it
 * with `inject()`.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import type { Observer } from '../../ports/observer.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { ClusterAccess } from '../../runtime/client/cluster-access.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import { acceptLongBodies, blobRoutes } from '../routes/blobs.ts';
import { hookRoutes } from '../automation/hooks.ts';
import type { WebhookReceiver } from '../../io/webhooks/receiver.ts';
import { cacheRoutes } from '../routes/caches.ts';
import type { EventStream } from '../streams/event-stream.ts';
import { auditChanges } from '../auth/audit-hook.ts';
import { Authenticator } from '../auth/authenticator.ts';
import { guard, hostName, isAdmitted, isLanName, type GuardInit } from '../auth/guard.ts';
import { TokenChecker } from '../auth/token-checker.ts';
import { triggerRoutes } from '../automation/triggers.ts';
import { receiverRoutes } from '../automation/receivers.ts';
import { accessRoutes } from '../routes/access.ts';
import { HTTP_BODY_BYTES_MAX } from '../limits.ts';
import { openApiDocument } from './openapi.ts';
import { metricsRoute } from '../routes/metrics.ts';
import { clientRoute } from '../client/client-route.ts';
import { compatRoutes } from '../compat/routes.ts';
import { sendHostPage } from './host-page.ts';
import { redirectBrowsers, wantsPage, webUiRoutes } from './web-files.ts';
import { Sessions } from '../auth/sessions.ts';
import { sessionRoute } from '../routes/session.ts';
import { RETRY_AFTER_S, problemOf, type Problem } from './problem.ts';
import { route, type DeclaredOperation } from './route.ts';
import { clusterRoutes } from '../routes/cluster.ts';
import { linkRoutes, type MeasureLink } from '../routes/links.ts';
import { nodeRoutes, type NodeControls } from '../routes/node.ts';
import { queueRoutes } from '../routes/queue.ts';
import { fileRoutes } from '../routes/files.ts';
import { keyRoutes, type KeyService } from '../routes/key.ts';
import { logRoutes } from '../routes/logs.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import { checkPipelineText } from '../../io/submissions/check.ts';
import { compileTriggerText } from '../../io/submissions/compile-trigger.ts';
import type { CompileText } from '../../io/submissions/compile-text.ts';
import { SUBMISSION_BYTES_MAX } from '../../io/submissions/limits.ts';
import { readSubmission } from '../../io/submissions/read.ts';
import { runRoutes } from '../routes/runs.ts';
import { setStalenessHeader } from './staleness.ts';
import { specRoutes } from '../routes/spec.ts';
import { tableRoutes } from '../routes/tables.ts';
import { rerunSubmission } from '../routes/run-origin.ts';
import { submitRoutes, type CheckPipeline, type CompileTrigger } from '../routes/submit.ts';
import { answerRoutes } from '../automation/answers.ts';
import type { ClusterSecrets } from '../../runtime/secrets/cluster-secrets.ts';
import type { HttpWorkersApi } from '../../runtime/http-workers/api.ts';
import { workerRoutes } from '../workers/routes.ts';
import { acceptJsonAs } from './json-body.ts';
import { secretRoutes } from '../automation/secrets.ts';
import { bodyError } from './body-errors.ts';

export interface HttpInit extends NodeControls {
  readonly api: NodeApi;
  readonly blobs: NodeBlobs;
  readonly observer: Observer;
  /** Compiles the text of a pipeline file into a run. */
  readonly compile: CompileText;
  /**
   * Parses submissions that would block this thread.
   * @default parse on this thread
   */
  readonly readElsewhere?: (body: Uint8Array<ArrayBuffer>) => Promise<EncodedSpec>;
  /**
   * Validates pipelines without submitting them.
   * @default validate on this thread
   */
  readonly check?: CheckPipeline;
  /**
   * Compiles pipelines into triggers.
   * @default compile on this thread
   */
  readonly compileTrigger?: CompileTrigger;
  /**
   * Measures a link between two nodes.
   * @default such requests are refused
   */
  readonly measureLink?: MeasureLink;
  /** The Skein version, for the OpenAPI document. */
  readonly version: string;
  /**
   * The bearer token for TCP, or '' for none.
   * @default ''
   */
  readonly token?: string;
  /**
   * The secret from which the key for session cookies is derived.
   * @default random, so that sessions end with the server
   */
  readonly sessionSecret?: Uint8Array;
  /**
   * The cluster's tokens and audit log.
   * @default none
   */
  readonly clusterAccess?: ClusterAccess;
  /**
   * The cluster's secrets.
   * @default their routes answer 404
   */
  readonly secrets?: ClusterSecrets;
  /**
   * The operations of HTTP workers.
   * @default their routes answer 404
   */
  readonly httpWorkers?: HttpWorkersApi;
  /** The share of runs that are traced. If it is set, executions get a trace context. */
  readonly traceRatio?: number | undefined;
  /** Called with the connection of each TCP request that passes authentication. */
  readonly onAuthenticated?: (socket: Socket) => void;
  /**
   * Returns whether the client of a TCP connection needs no token.
   * @default every client needs one
   */
  readonly isTrusted?: (socket: Socket) => Promise<boolean>;
  /**
   * Returns the uid of the client, if known.
   * @default always unknown
   */
  readonly userOf?: (socket: Socket) => Promise<number | undefined>;
  /**
   * Names to accept in the Host header, in addition to IP addresses and localhost.
   * @default []
   */
  readonly allowedHosts?: readonly string[];
  /** @default HTTP_BODY_BYTES_MAX, and SUBMISSION_BYTES_MAX for runs */
  readonly bodyBytesMax?: number;
  /**
   * The connections that came over the Unix socket; `listenHttp` adds them.
   * @default none
   */
  readonly localSockets?: WeakSet<object>;
  /**
   * The directory with the files of the web UI.
   * @default beside the program
   */
  readonly pageFolder?: string;
  /**
   * Returns the commands that add a node, without the cluster key, best first.
   * @default none
   */
  readonly joinCommands?: () => readonly string[];
  /**
   * Gives access to the cluster key.
   * @default none
   */
  readonly keys?: KeyService;
  /**
   * Handles webhook deliveries.
   * @default they are refused
   */
  readonly webhooks?: WebhookReceiver;
  /** Reads a secret that the node itself needs. The value must never reach a response. */
  readonly secretOf?: (name: string) => Promise<string>;
  /**
   * Returns the URL of the HTTP server, for the status response.
   * @default ''
   */
  readonly httpUrl?: () => string;
  /**
   * Returns the URLs of the web UI, including those for other hosts.
   * @default none
   */
  readonly pageUrls?: () => readonly string[];
}

export function newApp(bodyLimit = HTTP_BODY_BYTES_MAX): FastifyInstance {
  return fastify({
    bodyLimit,
    forceCloseConnections: true,
    exposeHeadRoutes: false,
    // Routes are validated with zod, so stop fastify from loading its two JSON schema compilers.
    schemaController: {
      compilersFactory: { buildValidator: noJsonSchemas, buildSerializer: noJsonSchemas },
    },
    routerOptions: { maxParamLength: 512 },
    frameworkErrors: (error, _request, reply) =>
      void sendProblem(reply as FastifyReply, problemOf(error)),
  });
}

export function buildServer(init: HttpInit): FastifyInstance {
  const app = newApp(init.bodyBytesMax);
  const streams = new Set<EventStream>();
  const served = collectRoutes(app);
  app.removeContentTypeParser(['application/json', 'text/plain']);
  acceptJsonAs(app, 'application/json');
  acceptLongBodies(app);
  redirectBrowsers(app);
  const guardInit = protect(app, init);
  app.addHook('onSend', async (request, reply) => {
    if (request.method === 'GET' && reply.statusCode < 400)
      setStalenessHeader(reply, init.api.asOf());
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
    again: async (run, params, options) =>
      readSubmission(await rerunSubmission(init.api, init.blobs, run, params, options), init),
  });
  void app.register(async (scope) =>
    submitRoutes(scope, {
      api: init.api,
      compile: init.compile,
      readElsewhere: init.readElsewhere,
      check: init.check ?? ((body, nodes) => checkPipelineText(body, nodes, init.blobs)),
      compileTrigger: init.compileTrigger ?? ((body) => compileTriggerText(body, init.blobs)),
      submissionBytesMax: init.bodyBytesMax ?? SUBMISSION_BYTES_MAX,
    }),
  );
  blobRoutes(app, init.blobs);
  answerRoutes(app, init.api);
  cacheRoutes(app, init.api);
  receiverRoutes(app, init.api);
  hookRoutes(app, init.webhooks);
  fileRoutes(app, init.api, init.blobs);
  specRoutes(app, init.api, init.blobs);
  queueRoutes(app, init.api);
  triggerRoutes(app, init);
  nodeRoutes(app, init);
  linkRoutes(app, init);
  tableRoutes(app, init.api);
  keyRoutes(app, init.keys, guardInit.isLocalSocket);
  metricsRoute(app, { api: init.api, blobs: init.blobs, version: init.version });
  const admits = (request: FastifyRequest): Promise<boolean> => isAdmitted(request, guardInit);
  clusterRoutes(app, { api: init.api, httpUrl, joinCommands, isAdmitted: admits });
  accessRoutes(app, init.api, init.clusterAccess);
  secretRoutes(app, init.api, init.secrets);
  workerRoutes(app, init.httpWorkers, init.blobs, init.traceRatio);
  compatRoutes(app, init);
  clientRoute(app);
  webUiRoutes(app, init.pageFolder, admits);
  documentRoute(app, init.version, served);
  return app;
}

/** Adds the hooks that authorise and audit all requests, and the routes with which browsers log in. */
function protect(app: FastifyInstance, init: HttpInit): GuardInit {
  const { token = '', clusterAccess, localSockets, allowedHosts = [], pageUrls = () => [] } = init;
  const { isTrusted = async () => false, userOf = async () => undefined } = init;
  const { nodeId, name: node } = init.api.status().node;
  const sessions = new Sessions({
    node: nodeId,
    token,
    secret: init.sessionSecret ?? randomBytes(32),
    now: Date.now,
  });
  const tokens = clusterAccess && new TokenChecker(clusterAccess);
  const isLocalSocket = ({ raw }: FastifyRequest): boolean =>
    localSockets?.has(raw.socket) === true;
  const authenticator = new Authenticator({
    node,
    token,
    tokens,
    sessions,
    isLocalSocket,
    isSpoofable: ({ headers }) => isLanName(hostName(headers.host) ?? '', allowedHosts),
    isTrusted,
    userOf,
  });
  const guardInit: GuardInit = {
    authenticate: (request) => authenticator.callerOf(request),
    allowedHosts,
    isLocalSocket,
  };
  app.addHook('onRequest', async (request, reply) => {
    const caller = await guard(request, guardInit);
    if (caller === undefined) return;
    if (!isLocalSocket(request)) init.onAuthenticated?.(request.raw.socket);
    // A deletion is left to finish, so that a token can revoke itself and get the response.
    if (caller.sha256 !== undefined && request.method !== 'DELETE')
      tokens?.watch(caller.sha256, reply.raw);
  });
  app.addHook('onClose', async () => tokens?.close());
  if (clusterAccess !== undefined) auditChanges(app, (change) => clusterAccess.record(change));
  sessionRoute(app, { sessions, authenticator, userOf, pageUrls });
  return guardInit;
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
    {
      summary: 'Get the OpenAPI 3.1 document',
      role: 'viewer',
      answer: z.looseObject({ openapi: z.string() }),
    },
    () => (document ??= openApiDocument(version, served.operations)),
  );
}

interface Route {
  readonly method: string;
  readonly pattern: RegExp;
}

interface Served {
  /** All routes, used to distinguish a wrong method (405) from a wrong path (404). */
  readonly routes: readonly Route[];
  /** The operations for the OpenAPI document. The list is complete once the server is ready. */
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
    const pattern = new RegExp(
      `^${url
        .replaceAll('.', '\\.')
        .replaceAll(/:[a-z]+/g, '[^/]+')
        .replace(/\*$/, '.+')}$`,
    );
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

export function answerProblems(
  app: FastifyInstance,
  observer: Observer,
  routes: readonly Route[],
): void {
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
    const unknownHost = error instanceof SkeinError && error.data['unknownHost'];
    if (typeof unknownHost === 'string' && wantsPage(request.headers))
      return sendHostPage(reply, unknownHost);
    const problem = problemOf(bodyError(error, request) ?? error);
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
