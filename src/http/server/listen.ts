/**
 * Binds the API to TCP (loopback by default) for browsers and programs, and to the data directory's
 * Unix socket for the local user.
 */
import { createServer, type Server } from 'node:http';
import { isIP, type Server as NetServer, type Socket } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FastifyInstance } from 'fastify';
import type { PortOption } from '../../options.ts';
import { SkeinError, optionError } from '../../errors.ts';
import { HTTP_URLS_MAX } from '../../records/capabilities.ts';
import { NAME_LENGTH_MAX } from '../../records/limits.ts';
import { Connections } from './connections.ts';
import {
  CLOSE_GRACE_MS,
  HTTP_CONNECTIONS_MAX,
  KEEP_ALIVE_MS,
  PORT_TRIES_MAX,
  REQUEST_TIMEOUT_MS,
} from '../limits.ts';
import { buildServer } from './server.ts';
import type { HttpInit } from './services.ts';
import { hostNamesOf, type Certificate, type CertificateFiles } from '../tls/certificate-files.ts';
import { acceptTls } from '../tls/shared-port.ts';

export interface ListenInit extends Omit<
  HttpInit,
  'localSockets' | 'httpUrl' | 'pageUrls' | 'onAuthenticated' | 'hasCertificate'
> {
  /**
   * The maximum number of open TCP connections.
   * @default HTTP_CONNECTIONS_MAX
   */
  readonly connectionsMax?: number;
  readonly host: string;
  readonly port: PortOption;
  /**
   * The certificate with which the port also serves HTTPS.
   * @default plain HTTP only
   */
  readonly certificate?: CertificateFiles | undefined;
  /**
   * The Unix socket: a path to bind, or a server that is already bound (the data directory's lock).
   * The caller keeps ownership of a bound server; closing HTTP only stops handling its connections.
   */
  readonly socket?: { readonly path: string } | { readonly server: NetServer };
  /**
   * Requests wait until this resolves, so that a node that is still reading its log refuses none.
   * @default requests are handled at once
   */
  readonly started?: Promise<void>;
}

export interface HttpListener {
  /**
   * The base URL of the server, such as `http://127.0.0.1:8080`. With a certificate, it uses HTTPS
   * unless it is a loopback address.
   */
  readonly url: string;
  /** The HTTPS address, and the SHA-256 fingerprint of the certificate at startup. */
  readonly https?: { readonly url: string; readonly fingerprint: string };
  /** The URLs that the node tells other nodes, starting with `url`. */
  readonly urls: readonly string[];
  readonly port: number;
  /** Returns a new link that logs one browser in as the node's user. */
  readonly loginLink: () => string;
  /**
   * Ends event streams, gives open requests a moment to finish, and closes the server. Idempotent.
   */
  close(): Promise<void>;
}

/** @throws SkeinError OPTION_INVALID when the address cannot be bound. */
export async function listenHttp(init: ListenInit): Promise<HttpListener> {
  const localSockets = new WeakSet<object>();
  const connections = new Connections(init.connectionsMax);
  const certificate = init.certificate?.current();
  const certified = certificate === undefined ? [] : hostNamesOf(certificate);
  let url = '';
  const app = buildServer({
    ...init,
    allowedHosts: [...(init.allowedHosts ?? []), init.host, hostname(), ...certified],
    localSockets,
    hasCertificate: certificate !== undefined,
    onAuthenticated: (socket) => connections.authenticated(socket),
    httpUrl: () => url,
    pageUrls: () => pageUrls(init.host, portOf(tcp), init.certificate?.current()),
  });
  // Adding the routes and compiling them take a long turn each.
  await sleep(0);
  await app.ready();
  const tcp = newServer(app, init.started);
  const closeHandshakes =
    init.certificate === undefined
      ? undefined
      : acceptTls(tcp, init.certificate, (secure, socket) => connections.secured(secure, socket));
  connections.watch(tcp);
  const local = newServer(app, init.started);
  local.maxConnections = HTTP_CONNECTIONS_MAX;
  local.on('connection', (socket: Socket) => localSockets.add(socket));
  const hand = (socket: Socket): void => void local.emit('connection', socket);
  const bound =
    init.socket !== undefined && 'server' in init.socket ? init.socket.server : undefined;

  const port = await bindTcp(tcp, init.host, init.port);
  url = pageUrls(init.host, port, certificate)[0]!;
  if (init.socket !== undefined && 'path' in init.socket)
    await bindPath(local, init.socket.path, tcp);
  bound?.on('connection', hand);

  let closing: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    bound?.off('connection', hand);
    const closed = Promise.all([tcp, local].map(closeServer));
    closeHandshakes?.();
    await app.close();
    await closed;
  };
  const urls = pageUrls(init.host, port, certificate)
    .filter(({ length }) => length <= NAME_LENGTH_MAX)
    .slice(0, HTTP_URLS_MAX);
  const loginLink = (): string => `${url}/#login=${app.newOwnerLogin()}`;
  const listener = { url, urls, port, loginLink, close: () => (closing ??= close()) };
  if (certificate === undefined) return listener;
  const httpsUrl = httpsUrls(init.host, port, certificate)[0]!;
  return { ...listener, https: { url: httpsUrl, fingerprint: certificate.leaf.fingerprint256 } };
}

/** @param started Requests wait until this resolves. */
export function newServer(app: FastifyInstance, started?: Promise<void>): Server {
  let pending: Promise<void> | undefined = started?.then(() => void (pending = undefined));
  return createServer(
    { headersTimeout: REQUEST_TIMEOUT_MS, requestTimeout: 0, keepAliveTimeout: KEEP_ALIVE_MS },
    (request, response) => {
      if (pending === undefined) app.routing(request, response);
      else void pending.then(() => request.destroyed || app.routing(request, response));
    },
  );
}

/**
 * Binds the port. If a default port is in use the next ones are tried, but an explicit port is
 * never changed.
 */
async function bindTcp(server: Server, host: string, wanted: PortOption): Promise<number> {
  const tries = wanted.fixed || wanted.port === 0 ? 1 : PORT_TRIES_MAX;
  for (let i = 0; i < tries; i++) {
    const port = wanted.port + i;
    const error = await tryListen(server, { host, port });
    if (error === undefined) return portOf(server);
    if (error.code !== 'EADDRINUSE' && error.code !== 'EACCES')
      throw new SkeinError(
        'OPTION_INVALID',
        `HTTP cannot listen on ${host}:${port}: ${error.message}`,
        { option: 'http-host' },
        { cause: error },
      );
    if (tries === 1) {
      const why = error.code === 'EACCES' ? 'permission denied' : 'another process is using it';
      throw new SkeinError(
        'OPTION_INVALID',
        `--http-port ${port} cannot be used: ${why}`,
        {
          option: 'http-port',
          hint: 'Choose another port, or omit the option to use the next free one.',
        },
        { cause: error },
      );
    }
  }
  throw optionError(
    'http-port',
    `No free port from ${wanted.port} to ${wanted.port + tries - 1} for HTTP`,
  );
}

async function bindPath(server: Server, path: string, other: Server): Promise<void> {
  const error = await tryListen(server, { path });
  if (error === undefined) return;
  other.close();
  throw new SkeinError(
    'DATA_DIR_LOCKED',
    `The socket ${path} cannot be bound: ${error.message}`,
    {},
    { cause: error },
  );
}

function tryListen(
  server: Server,
  where: { host: string; port: number } | { path: string },
): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const failed = (error: Error): void => resolve(error);
    server.once('error', failed);
    server.listen(where, () => {
      server.off('error', failed);
      resolve(undefined);
    });
  });
}

export function portOf(server: Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

/** Returns the URLs of the web UI, the local one first. With a certificate, only loopback uses plain HTTP. */
function pageUrls(host: string, port: number, certificate: Certificate | undefined): string[] {
  const own = shownHost(host);
  const others = otherAddresses(host);
  if (certificate === undefined) return [own, ...others].map((name) => `http://${name}:${port}`);
  if (!/^(?:127\.|localhost$|\[::1\]$)/.test(own)) return httpsUrls(host, port, certificate);
  return [
    `http://${own}:${port}`,
    ...(others.length > 0 ? httpsUrls(host, port, certificate) : []),
  ];
}

/** Returns at least one HTTPS URL, and prefers hosts for which the certificate is valid. */
function httpsUrls(host: string, port: number, certificate: Certificate): string[] {
  const others = otherAddresses(host);
  const bound = others.length > 0 ? others : [shownHost(host)];
  const covered = bound.filter((shown) => {
    const name = shown.replaceAll(/^\[|(?:%.*)?\]$/g, '');
    const { leaf } = certificate;
    return (isIP(name) === 0 ? leaf.checkHost(name) : leaf.checkIP(name)) !== undefined;
  });
  const hosts = [covered, hostNamesOf(certificate).slice(0, 1)].find(({ length }) => length > 0);
  return (hosts ?? bound).map((name) => `https://${name}:${port}`);
}

/** Returns the addresses that other hosts can use, if the server listens on all addresses. */
function otherAddresses(host: string): string[] {
  if (host !== '0.0.0.0' && host !== '::') return [];
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, family }) => !internal && family === 'IPv4')
    .map(({ address }) => address);
}

export function shownHost(host: string): string {
  if (host === '0.0.0.0' || host === '::') return '127.0.0.1';
  return host.includes(':') ? `[${host}]` : host;
}

export function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    const force = setTimeout(() => server.closeAllConnections(), CLOSE_GRACE_MS);
    const done = (): void => {
      clearTimeout(force);
      resolve();
    };
    if (server.listening) server.close(done);
    else {
      server.closeAllConnections();
      done();
    }
    server.closeIdleConnections();
  });
}
