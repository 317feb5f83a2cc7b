/**
 * Builds the HTTP API as a fastify instance without sockets. listen.ts binds it, and tests call it
 * with `inject()`.
 */
import { randomBytes } from 'node:crypto';
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { SkeinError } from '../../errors.ts';
import type { Observer } from '../../ports/observer.ts';
import { acceptLongBodies } from '../routes/blobs.ts';
import { deliveryBodies } from '../../features/triggers/http/hooks.ts';
import type { EventStream } from '../streams/event-stream.ts';
import { auditChanges } from '../auth/audit-hook.ts';
import { Authenticator } from '../auth/authenticator.ts';
import { guard, hostName, isAdmitted, isLanName, type GuardInit } from '../auth/guard.ts';
import { OwnerStreams } from '../auth/owner-streams.ts';
import { requireHttps } from '../tls/require-https.ts';
import { checkReads } from '../auth/read-access.ts';
import { RequestRates } from '../auth/request-rates.ts';
import { TokenChecker } from '../auth/token-checker.ts';
import { HTTP_BODY_BYTES_MAX } from '../limits.ts';
import { openApiDocument } from './openapi.ts';
import { explainDotnetRoutes } from '../compat/routes.ts';
import { sendHostPage } from './host-page.ts';
import { redirectBrowsers, wantsPage, webUiRoutes } from './web-files.ts';
import { Sessions } from '../auth/sessions.ts';
import { RETRY_AFTER_S, problemOf, type Problem } from './problem.ts';
import { serve, type DeclaredOperation } from './route.ts';
import { checkPipelineText } from '../submissions/check.ts';
import { compileTriggerText } from '../submissions/compile-trigger.ts';
import { SUBMISSION_BYTES_MAX } from '../../io/submissions/limits.ts';
import { honourQuorumHeader } from './quorum.ts';
import { setStalenessHeader } from './staleness.ts';
import { acceptJsonAs } from './json-body.ts';
import type { NodeMetrics } from '../../io/metrics/node-metrics.ts';
import { operations } from '../operations.ts';
import { StatusBroadcaster } from '../streams/cluster-status.ts';
import { RunStreams } from '../streams/run-streams.ts';
import { callerApi } from '../../features/http-workers/http/caller-api.ts';
import { KnownClaims } from '../../features/http-workers/http/known-claims.ts';
import { OpenPolls } from '../../features/http-workers/http/polls.ts';
import type { AuthServices, HttpInit, Services } from './services.ts';
import { SubmissionBodies } from './submission-bodies.ts';
import { bodyError } from './body-errors.ts';

declare module 'fastify' {
  interface FastifyInstance {
    /** Returns a one-time login code for the node's user, which lasts as long as the server. */
    newOwnerLogin(): string;
  }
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
  const served = collectRoutes(app);
  app.removeContentTypeParser(['application/json', 'text/plain']);
  acceptJsonAs(app, 'application/json');
  app.addContentTypeParser('application/octet-stream', (_request, payload, done) =>
    done(null, payload),
  );
  acceptLongBodies(app);
  redirectBrowsers(app);
  const services = startServices(app, init, served);
  app.addHook('onSend', async (request, reply) => {
    if (request.method === 'GET' && reply.statusCode < 400)
      setStalenessHeader(reply, init.api.asOf());
    reply.header('x-content-type-options', 'nosniff').header('referrer-policy', 'no-referrer');
    if (!reply.hasHeader('cache-control')) reply.header('cache-control', 'no-store');
  });
  answerProblems(app, init.observer, served.routes);
  explainDotnetRoutes(app);
  serve(app, operations, services);
  webUiRoutes(app, init.pageFolder, services.isAdmitted);
  return app;
}

/** Creates the state that the handlers share, and releases it when the server closes. */
function startServices(app: FastifyInstance, init: HttpInit, served: Served): Services {
  const { api, blobs, version, httpUrl = () => '' } = init;
  const streams = new Set<EventStream>();
  const [polls, agentPolls] = [new OpenPolls(), new OpenPolls()];
  let metrics: Promise<NodeMetrics> | undefined;
  let document: ReturnType<typeof openApiDocument> | undefined;
  const loadMetrics = async (): Promise<NodeMetrics> => {
    const { NodeMetrics: Metrics } = await import('../../io/metrics/node-metrics.ts');
    return new Metrics({ api, blobs, version });
  };
  app.addHook('preClose', async () => {
    for (const stream of streams) stream.end();
    polls.close();
    agentPolls.close();
  });
  app.addHook('onClose', async () => (await metrics)?.close());
  // This precedes authentication, because a node that is cut off may not know a new token.
  honourQuorumHeader(app, () => api.lacksMajority(), streams);
  return {
    ...init,
    ...protect(app, init),
    check: init.check ?? ((body, nodes) => checkPipelineText(body, nodes, blobs)),
    compileTrigger: init.compileTrigger ?? ((body) => compileTriggerText(body, blobs)),
    httpUrl,
    streams,
    runStreams: new RunStreams(api, streams, new StatusBroadcaster(api, httpUrl)),
    submissions: new SubmissionBodies(init.bodyBytesMax ?? SUBMISSION_BYTES_MAX),
    deliveries: deliveryBodies(),
    workersOf: (request) => callerApi(init.httpWorkers, request),
    claims: new KnownClaims(),
    polls,
    agentPolls,
    metrics: () => (metrics ??= loadMetrics()),
    openApi: () => (document ??= openApiDocument(version, served.operations)),
  };
}

/** Adds the hooks that authorise and audit all requests. */
function protect(app: FastifyInstance, init: HttpInit): AuthServices {
  const { token: given = '', clusterAccess, localSockets, allowedHosts = [] } = init;
  const token = typeof given === 'string' ? () => given : given;
  const { isTrusted = async () => false, userOf = async () => undefined } = init;
  const { nodeId, name: node } = init.api.status().node;
  const sessions = new Sessions({
    node: nodeId,
    token,
    secret: init.sessionSecret ?? randomBytes(32),
    now: Date.now,
    store: init.endedSessions,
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
    rates: new RequestRates(() => performance.now()),
    allowedHosts,
    isLocalSocket,
  };
  const ownerStreams = new OwnerStreams(token);
  if (init.hasCertificate === true) requireHttps(app, isLocalSocket);
  app.addHook('onRequest', async (request, reply) => {
    const caller = await guard(request, guardInit);
    if (caller === undefined) return;
    if (!isLocalSocket(request)) init.onAuthenticated?.(request.raw.socket);
    if (caller.sha256 === undefined && request.method === 'GET' && !isLocalSocket(request))
      ownerStreams.watch(reply.raw);
    // A deletion is left to finish, so that a token can revoke itself and get the response.
    if (caller.sha256 !== undefined && request.method !== 'DELETE')
      tokens?.watch(caller.sha256, reply.raw);
  });
  checkReads(app, init.api);
  app.addHook('onClose', async () => tokens?.close());
  app.decorate('newOwnerLogin', () => sessions.newLink(authenticator.user, Infinity));
  if (clusterAccess !== undefined) auditChanges(app, clusterAccess);
  const admits = (request: FastifyRequest): Promise<boolean> => isAdmitted(request, guardInit);
  return { nodeId, sessions, authenticator, isLocalSocket, isAdmitted: admits };
}

function noJsonSchemas(): never {
  throw new Error(
    'JSON schemas are not supported: declare the route with `operation` and zod schemas',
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
  const declared: DeclaredOperation[] = [];
  app.addHook('onRoute', ({ method, url, config }) => {
    if (config?.operations === undefined)
      throw new TypeError(
        `${String(method)} ${url} declares no operation: add it to operations.ts`,
      );
    const pattern = new RegExp(
      `^${url
        .replaceAll('.', '\\.')
        .replaceAll(/:[a-z]+/g, '[^/]+')
        .replace(/\*$/, '.+')}$`,
    );
    for (const one of [method].flat()) routes.push({ method: one, pattern });
    declared.push(...config.operations);
  });
  return { routes, operations: declared };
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
