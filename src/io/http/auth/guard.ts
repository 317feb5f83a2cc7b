/**
 * Who may talk to the API. Over the unix socket: whoever may open the file. Over TCP: a browser must not be led here by
 * a foreign page (DNS rebinding, cross-site requests), so Host must be one of our own names or a plain address, and
 * Origin, when sent, must be the same place. Then the request shows a token, or comes straight from a program that may
 * do without.
 */
import { timingSafeEqual, createHash } from 'node:crypto';
import { isIP } from 'node:net';
import type { FastifyRequest } from 'fastify';
import { SkeinError } from '../../../errors.ts';

export interface GuardInit {
  /** '' = none asked for. */
  readonly token: string;
  /** Called for each request over TCP that passes authentication. */
  readonly onAuthenticated: (request: FastifyRequest) => void;
  /** The connection was made by a program that needs no token. Asked only if there is none in the request. */
  readonly isTrusted: (request: FastifyRequest) => Promise<boolean>;
  /** Further host names by which this node may be called; addresses and localhost always may. */
  readonly allowedHosts: readonly string[];
  /** The connection came in over the unix socket. */
  readonly isLocalSocket: (request: FastifyRequest) => boolean;
  /** The request comes from a browser that has shown the token before. */
  readonly hasSession: (request: FastifyRequest) => Promise<boolean>;
  /** Paths that load balancers probe without a token. */
  readonly openPaths: ReadonlySet<string>;
}

/** @throws SkeinError UNAUTHORISED */
export async function guard(request: FastifyRequest, init: GuardInit): Promise<void> {
  if (init.isLocalSocket(request)) return;
  const { host = '', origin } = request.headers;
  const name = hostName(host);
  // Every browser says where it means to be. Probes that speak HTTP/1.0 do not.
  if (host !== '' && (name === undefined || !isAllowedHost(name, init.allowedHosts))) {
    throw new SkeinError(
      'UNAUTHORISED',
      `The Host header ${quoted(host)} is not a name of this node`,
      {
        hint: 'Use the address of the node (http://127.0.0.1:8080), its --name or host name, or start it with --http-allow-host NAME.',
      },
    );
  }
  if (origin !== undefined && originHost(origin) !== host.toLowerCase())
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
  // Anybody can read this response, so it must not contain a local path.
  throw new SkeinError('UNAUTHORISED', 'A bearer token is required: Authorization: Bearer …', {
    status: 401,
    hint: 'Ask the owner of the node for the token: it is in the file http.token beside the cluster key, unless the node was started with SKEIN_HTTP_TOKEN. The CLI reads it from SKEIN_HTTP_TOKEN, and needs no token for a local node of the same user.',
  });
}

/** Each way in stands for itself. */
export async function isAdmitted(request: FastifyRequest, init: GuardInit): Promise<boolean> {
  return (
    init.isLocalSocket(request) ||
    init.token === '' ||
    hasToken(request.headers.authorization, init.token) ||
    (request.headers.cookie !== undefined && (await init.hasSession(request))) ||
    (!isForwarded(request.headers) && (await init.isTrusted(request)))
  );
}

/** A proxy speaks for somebody else, whoever it runs as. */
function isForwarded(headers: FastifyRequest['headers']): boolean {
  return Object.keys(headers).some((name) =>
    /^(?:forwarded|via|x-real-ip|x-forwarded-.*)$/.test(name),
  );
}

/** Host header without the port, lower case; undefined if it is none. */
export function hostName(host: string | undefined): string | undefined {
  const match = /^(?:\[([0-9A-Fa-f:.]{2,45})\]|([A-Za-z0-9._-]{1,253}))(?::\d{1,5})?$/.exec(
    host ?? '',
  );
  return (match?.[1] ?? match?.[2])?.toLowerCase();
}

/** An address literal cannot be rebound to another machine, so only names have to be known. */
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

/** Takes the same time whatever is given. */
export function isToken(given: string, token: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(given), digest(token));
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 100));
}
