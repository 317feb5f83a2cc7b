/**
 * Authorises API requests. Any client that can open the Unix socket is allowed. Over TCP, Host must
 * be one of the node's names or an IP address, and Origin, if sent, must match Host; this blocks
 * DNS rebinding and cross-site requests. The caller (`authenticator.ts`) must then have the role
 * that the route declares, and stay within the limits of its token.
 */
import { isIP } from 'node:net';
import type { FastifyRequest } from 'fastify';
import { SkeinError } from '../../errors.ts';
import { assert } from '../../core/lib/assert.ts';
import type { RequestRates } from './request-rates.ts';
import { mayCall, type Caller } from './roles.ts';
import { checkScope } from './token-scope.ts';

export interface GuardInit {
  /** Returns who sent a request, or undefined if it has no credentials. */
  readonly authenticate: (request: FastifyRequest) => Promise<Caller | undefined>;
  readonly rates: RequestRates;
  /** Additional host names to accept. IP addresses and localhost are always accepted. */
  readonly allowedHosts: readonly string[];
  /** Returns whether the request came over the Unix socket. */
  readonly isLocalSocket: (request: FastifyRequest) => boolean;
}

const callers = new WeakMap<FastifyRequest, Caller>();
const ratesOfRequest = new WeakMap<FastifyRequest, RequestRates>();

/** Returns who sent a request. The route must require a role. */
export function callerOf(request: FastifyRequest): Caller {
  const caller = callers.get(request);
  assert(caller !== undefined, 'only a route that requires a role has a caller');
  return caller;
}

/**
 * Counts a further job of a batch towards the rate of its token.
 * @throws SkeinError LIMIT_EXCEEDED
 */
export function countAgain(request: FastifyRequest): void {
  ratesOfRequest.get(request)!.count(callerOf(request));
}

/**
 * Checks a request before its body is read.
 * @returns The caller, or undefined if the route is open to anyone.
 * @throws SkeinError UNAUTHORISED, or LIMIT_EXCEEDED after many failed logins or requests
 */
export async function guard(request: FastifyRequest, init: GuardInit): Promise<Caller | undefined> {
  const { isOpen, operationOf } = request.routeOptions.config;
  const declared = operationOf?.(request);
  const { role, isSigned } = declared?.operation ?? {};
  if (!init.isLocalSocket(request) && isSigned !== true) checkHostAndOrigin(request, init);
  if (isOpen === true || role === 'anyone') return undefined;
  const caller = await init.authenticate(request);
  // This response is unauthenticated, so it must not contain a local path.
  if (caller === undefined)
    throw new SkeinError('UNAUTHORISED', 'A bearer token is required: Authorization: Bearer …', {
      status: 401,
      hint: "Send a token from `skein token create`, or the one in the file http.token beside the cluster key. The CLI reads it from SKEIN_HTTP_TOKEN. On the node's machine, the socket node.sock needs no token, and `skein open` logs a browser in.",
    });
  init.rates.count(caller);
  // A request without a role matches no operation, and is answered with 404 or 405.
  if (declared !== undefined) checkScope(caller, declared);
  if (role !== undefined && !mayCall(caller.role, role))
    throw new SkeinError(
      'UNAUTHORISED',
      `This request requires the role ${role}, but the token ${caller.name} has the role ${caller.role}`,
      { hint: `Ask an administrator to run \`skein token create NAME --role ${role}\`.` },
    );
  callers.set(request, caller);
  ratesOfRequest.set(request, init.rates);
  return caller;
}

/** Returns whether the client may read the cluster's state. Open routes show more to such a client. */
export async function isAdmitted(request: FastifyRequest, init: GuardInit): Promise<boolean> {
  try {
    const caller = await init.authenticate(request);
    return caller !== undefined && mayCall(caller.role, 'viewer');
  } catch (error) {
    if (error instanceof SkeinError) return false;
    throw error;
  }
}

function checkHostAndOrigin(request: FastifyRequest, init: GuardInit): void {
  const { host = '', origin } = request.headers;
  const name = hostName(host);
  // Browsers always send Host. HTTP/1.0 health probes may omit it.
  if (
    host !== '' &&
    (name === undefined ||
      !(isAllowedHost(name, init.allowedHosts) || isLanName(name, init.allowedHosts)))
  ) {
    throw new SkeinError(
      'UNAUTHORISED',
      `The Host header ${quoted(host)} is not a name of this node`,
      {
        hint: 'Use the address of the node (http://127.0.0.1:8080), its --name or host name, or start it with --http-allow-host NAME.',
        unknownHost: name,
      },
    );
  }
  // A page that was loaded over plain HTTP from the same port may have been altered in transit.
  const isDowngraded = request.protocol === 'https' && origin?.startsWith('https:') === false;
  if (isDowngraded || (origin !== undefined && originHost(origin) !== host.toLowerCase()))
    throw new SkeinError(
      'UNAUTHORISED',
      `Cross-origin requests from ${quoted(origin)} are not allowed`,
    );
}

/**
 * Returns the lower-case host name of a Host header without the port, or undefined if it is
 * malformed.
 */
export function hostName(host: string | undefined): string | undefined {
  const match = /^(?:\[([0-9A-Fa-f:.]{2,45})\]|([A-Za-z0-9._-]{1,253}))(?::\d{1,5})?$/.exec(
    host ?? '',
  );
  return (match?.[1] ?? match?.[2])?.toLowerCase();
}

/** IP addresses are always allowed, because DNS rebinding works only with names. */
export function isAllowedHost(name: string, allowed: readonly string[]): boolean {
  return (
    isIP(name) !== 0 ||
    name === 'localhost' ||
    name.endsWith('.localhost') ||
    allowed.some((own) => own.toLowerCase() === name)
  );
}

/**
 * Whether a name is acceptable only as one of the node's names in a local domain, such as
 * `server.local`. Nobody can register these domains, but any device on the network can answer for
 * them. A request to such a name must therefore have credentials, even if it comes from this host.
 */
export function isLanName(name: string, allowed: readonly string[]): boolean {
  const host = /^([^.]+)\.(?:local|lan|home|home\.arpa|internal|localdomain)$/.exec(name)?.[1];
  return (
    !isAllowedHost(name, allowed) &&
    allowed.some((own) => isIP(own) === 0 && own.toLowerCase().split('.')[0] === host)
  );
}

function originHost(origin: string): string | undefined {
  try {
    const url = new URL(origin);
    return url.protocol === 'http:' || url.protocol === 'https:' ? url.host : undefined;
  } catch {
    return undefined;
  }
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 100));
}
