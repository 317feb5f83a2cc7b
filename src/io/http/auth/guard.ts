/**
 * Authorises API requests. Any client that can open the Unix socket is allowed. Over TCP, Host must
 * be one of the node's names or an IP address, and Origin, if sent, must match Host; this blocks
 * DNS rebinding and cross-site requests. The request must then carry a token or come directly from
 * a trusted local program.
 */
import { timingSafeEqual, createHash } from 'node:crypto';
import { isIP } from 'node:net';
import type { FastifyRequest } from 'fastify';
import { SkeinError } from '../../../errors.ts';

export interface GuardInit {
  /** The required token, or '' if none is required. */
  readonly token: string;
  /** Called for each request over TCP that passes authentication. */
  readonly onAuthenticated: (request: FastifyRequest) => void;
  /**
   * Returns whether the client is a program that needs no token. Called only if the request has no
   * valid token.
   */
  readonly isTrusted: (request: FastifyRequest) => Promise<boolean>;
  /** Additional host names to accept. IP addresses and localhost are always accepted. */
  readonly allowedHosts: readonly string[];
  /** Returns whether the request came over the Unix socket. */
  readonly isLocalSocket: (request: FastifyRequest) => boolean;
  /** Returns whether the request has a valid session cookie. */
  readonly hasSession: (request: FastifyRequest) => Promise<boolean>;
  /** Paths that load balancers probe without a token. */
  readonly openPaths: ReadonlySet<string>;
}

/** @throws SkeinError UNAUTHORISED */
export async function guard(request: FastifyRequest, init: GuardInit): Promise<void> {
  if (init.isLocalSocket(request)) return;
  const { host = '', origin } = request.headers;
  const name = hostName(host);
  // Browsers always send Host. HTTP/1.0 health probes may omit it.
  if (host !== '' && (name === undefined || !isAllowedHost(name, init.allowedHosts))) {
    throw new SkeinError(
      'UNAUTHORISED',
      `The Host header ${quoted(host)} is not a name of this node`,
      {
        hint: 'Use the address of the node (http://127.0.0.1:8080), its --name or host name, or start it with --http-allow-host NAME.',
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
  if (
    request.routeOptions.config.isOpen === true ||
    (['GET', 'HEAD'].includes(request.method) &&
      init.openPaths.has(request.url.split('?')[0] ?? ''))
  )
    return;
  if (await isAdmitted(request, init)) return init.onAuthenticated(request);
  // This response is unauthenticated, so it must not contain a local path.
  throw new SkeinError('UNAUTHORISED', 'A bearer token is required: Authorization: Bearer …', {
    status: 401,
    hint: 'Ask the owner of the node for the token: it is in the file http.token beside the cluster key, unless the node was started with SKEIN_HTTP_TOKEN. The CLI reads it from SKEIN_HTTP_TOKEN, and needs no token for a local node of the same user.',
  });
}

/** Returns whether the request is authenticated. Any one of the methods is sufficient. */
export async function isAdmitted(request: FastifyRequest, init: GuardInit): Promise<boolean> {
  return (
    init.isLocalSocket(request) ||
    init.token === '' ||
    hasToken(request.headers.authorization, init.token) ||
    (request.headers.cookie !== undefined && (await init.hasSession(request))) ||
    (!isForwarded(request.headers) && (await init.isTrusted(request)))
  );
}

/**
 * Returns whether the request came through a proxy. Such a request needs a token even if the proxy
 * runs as a trusted user, because the real client is unknown.
 */
function isForwarded(headers: FastifyRequest['headers']): boolean {
  return Object.keys(headers).some((name) =>
    /^(?:forwarded|via|x-real-ip|x-forwarded-.*)$/.test(name),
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

function originHost(origin: string): string | undefined {
  try {
    const url = new URL(origin);
    return url.protocol === 'http:' || url.protocol === 'https:' ? url.host : undefined;
  } catch {
    return undefined;
  }
}

function hasToken(header: string | undefined, token: string): boolean {
  return isToken(/^Bearer (.+)$/i.exec(header ?? '')?.[1] ?? '', token);
}

/** Compares tokens in constant time. */
export function isToken(given: string, token: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(given), digest(token));
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 100));
}
