/** Sends one request to one endpoint. Every failure is a SkeinError that `classifyFailure` knows. */
import type * as Http from 'node:http';
import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { QUORUM_HEADER, QUORUM_REQUIRED } from '../../api/quorum.ts';
import { isSkeinError, tryOr, type SkeinError } from '../../errors.ts';
import { ConnectionPool } from './connection-pool.ts';
import type { Endpoint } from './endpoints.ts';
import { isRead } from './fallback.ts';
import { isTakenByOthers } from './http-token.ts';
import { openSocket } from './open-socket.ts';
import { brokenError, isClosed, Silence, socketError } from './socket-errors.ts';
import { connectTls } from './tls.ts';

// An `import` evaluates every getter of node:http, and those load Node.js's whole `fetch` library.
const { request: httpRequest } = createRequire(process.execPath)('node:http') as typeof Http;

const REQUEST_MS = 15_000;
const WRITE_MS = 35_000;
/**
 * A write's timeout grows by 1 ms per this many body bytes. A large submission may have to cross
 * one slow link to the leader and another to the followers.
 */
const WRITE_BYTES_PER_MS = 50;
/** How long a check of who listens on a port also counts for further connections. */
const LISTENER_CHECK_MS = 250;
/** A node refuses a wrong token with 401, and with 429 after many of them. */
const WRONG_TOKEN_STATUSES: ReadonlySet<number | undefined> = new Set([401, 429]);

export interface ExchangeInit {
  /**
   * The pinned certificate fingerprints. If there are any, an endpoint with a URL is used only if it
   * serves HTTPS with one of them.
   * @default []
   */
  readonly fingerprints?: readonly string[];
  /**
   * The trusted certificate authorities, in PEM format.
   * @default those that Node.js trusts
   */
  readonly ca?: string | undefined;
  /**
   * Timeout of one read attempt.
   * @default 15 s
   */
  readonly requestMs?: number;
  /**
   * Timeout of one write attempt. It exceeds the 30 s that a node waits for a leader, because the
   * node's error is more informative than a timeout.
   * @default 35 s
   */
  readonly writeMs?: number;
}

/** Where one attempt goes. */
export interface Target {
  readonly endpoint: Endpoint;
  /** Whether a node without the majority should refuse the request. */
  readonly requiresQuorum: boolean;
  /** Whether a node has responded at this endpoint before, so that its address is right. */
  readonly hasReachedNode: boolean;
  /** How long the connection may take to open. Undefined means the default of its kind. */
  readonly connectMs: number | undefined;
  /** Ends the attempt to connect. */
  readonly connectSignal: AbortSignal | undefined;
  /** Is called before anything is sent. */
  connected(): void;
  /** Is called once the response is known to come from a node, and not from a proxy. */
  responded(response: IncomingMessage): void;
}

export interface Message {
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  /** Opens a file to send instead of `body`. It is called once the connection is open. */
  readonly bytes?: () => Readable;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Set if sending the request twice does no harm, so that it may use an idle connection. */
  readonly isRepeatable?: boolean;
  /** The timeout of a write that is known to take longer than usual. */
  readonly writeMs?: number;
}

/** If a write failed on an idle connection, nobody would know whether the node had received it. */
export function isPooled({ method, path, isRepeatable }: Message): boolean {
  return isRead(method, path) || isRepeatable === true;
}

export class Exchanges {
  readonly pool = new ConnectionPool();
  readonly #init: ExchangeInit;
  /** The connections that lead to a server of this user or of root. */
  readonly #trusted = new WeakSet<Socket>();
  readonly #listenerChecks = new WeakMap<Endpoint, { isTrusted: boolean; at: number }>();

  constructor(init: ExchangeInit) {
    this.#init = init;
  }

  /** Returns the response, whatever its status, as soon as its headers have arrived. */
  async send(target: Target, message: Message): Promise<IncomingMessage> {
    const response = await this.#send(target, message);
    const { endpoint } = target;
    if (!WRONG_TOKEN_STATUSES.has(response.statusCode) || message.bytes !== undefined)
      return response;
    // A key rotation may have replaced the token since its file was read.
    const token = tryOr(() => endpoint.rereadToken?.(), undefined);
    if (token === undefined || token === endpoint.token) return response;
    response.destroy();
    return this.send({ ...target, endpoint: { ...endpoint, token } }, message);
  }

  async #send(target: Target, message: Message): Promise<IncomingMessage> {
    const body = message.body === undefined ? undefined : JSON.stringify(message.body);
    const idle = isPooled(message) ? this.pool.take(target.endpoint) : undefined;
    try {
      if (idle !== undefined) return await this.#sendOn(idle, target, message, body);
    } catch (error) {
      if (message.bytes !== undefined || !isClosed(error)) throw socketError(error, true);
      // The node closed the connection while it was idle, for example by restarting.
      this.pool.close(target.endpoint);
    }
    const isTrusted = this.#isTrusted(target.endpoint);
    const socket = await this.#connect(target).catch((error: unknown) => {
      throw socketError(error, idle !== undefined && !isRead(message.method, message.path));
    });
    if (isTrusted) this.#trusted.add(socket);
    return this.#sendOn(socket, target, message, body).catch((error: unknown) => {
      throw socketError(error, true);
    });
  }

  /** Whether a new connection may carry a token from a file. Simultaneous ones share the answer. */
  #isTrusted(endpoint: Endpoint): boolean {
    const { url, rereadToken } = endpoint;
    if (rereadToken === undefined) return false;
    const known = this.#listenerChecks.get(endpoint);
    if (known !== undefined && performance.now() - known.at < LISTENER_CHECK_MS)
      return known.isTrusted;
    const isTrusted = !isTakenByOthers(url!);
    this.#listenerChecks.set(endpoint, { isTrusted, at: performance.now() });
    return isTrusted;
  }

  #connect({ endpoint, connectMs, connectSignal }: Target): Promise<Socket> {
    const { fingerprints = [], ca, requestMs = REQUEST_MS } = this.#init;
    const { url } = endpoint;
    if (url === undefined || (url.protocol === 'http:' && fingerprints.length === 0))
      return openSocket(endpoint, connectMs, connectSignal);
    const open = (): Promise<Socket> => openSocket(endpoint, connectMs ?? requestMs, connectSignal);
    return connectTls(url, open, fingerprints, requestMs, connectSignal, ca);
  }

  #sendOn(
    socket: Socket,
    target: Target,
    message: Message,
    body: string | undefined,
  ): Promise<IncomingMessage> {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const { method, bytes } = message;
    target.connected();
    const { token = '', rereadToken } = target.endpoint;
    const isWithheld = rereadToken !== undefined && !this.#trusted.has(socket);
    const request = newRequest(socket, target, message, body, isWithheld ? '' : token);
    let response: IncomingMessage | undefined;
    request.once('response', (begun) => {
      response = begun;
      // A node that has refused the request discards the rest of its body.
      begun.once('end', () => void (request.writableFinished || request.destroy()));
      resolve(begun);
    });
    if (bytes === undefined) request.on('error', reject).end(body);
    const isOurTurn = bytes === undefined ? () => false : sendBytes(request, bytes, reject);
    const patience =
      method === 'GET'
        ? (this.#init.requestMs ?? REQUEST_MS)
        : (message.writeMs ??
          this.#init.writeMs ??
          WRITE_MS + Math.ceil((body?.length ?? 0) / WRITE_BYTES_PER_MS));
    request.setTimeout(patience);
    // The timer restarts if the client itself causes the idleness: received data is still unread,
    // or the upload is waiting for input.
    const timedOut = (): void => {
      if (isOurTurn() || (response?.readableLength ?? 0) > 0) socket.setTimeout(patience);
      else (response ?? request).destroy(new Silence('the request timed out'));
    };
    // Listen on the socket, because the request emits only the first timeout.
    socket.on('timeout', timedOut);
    // Node.js emits `free` when the response has been read and the connection can be used again.
    if (isPooled(message))
      socket.once('free', () => {
        // The token file may be newer than the connection, so the next request checks again.
        if (isWithheld) socket.destroy();
        else this.pool.release(target.endpoint, socket.off('timeout', timedOut));
      });
    return promise;
  }
}

function newRequest(
  socket: Socket,
  { endpoint: { url }, requiresQuorum }: Target,
  message: Message,
  body: string | undefined,
  token: string,
): ClientRequest {
  const { method, path, signal } = message;
  const headers: Record<string, string> = { accept: 'application/json', ...message.headers };
  if (body !== undefined) headers['content-type'] = 'application/json';
  if (body !== undefined) headers['content-length'] = String(Buffer.byteLength(body));
  if (message.bytes !== undefined) headers['content-type'] = 'application/octet-stream';
  if (token !== '') headers['authorization'] = `Bearer ${token}`;
  if (requiresQuorum) headers[QUORUM_HEADER] = QUORUM_REQUIRED;
  if (isPooled(message)) headers['connection'] = 'keep-alive';
  const options: RequestOptions = {
    method,
    headers,
    createConnection: () => socket,
    protocol: 'http:',
    defaultPort: url?.protocol === 'https:' ? 443 : 80,
    ...(signal === undefined ? {} : { signal }),
  };
  try {
    if (url === undefined) return httpRequest({ ...options, path, host: 'localhost' });
    // The path is passed separately, because URL parsing would resolve a `..` segment.
    return httpRequest(url, { ...options, path: url.pathname.replace(/\/$/, '') + path });
  } catch (error) {
    socket.destroy();
    throw socketError(error, false);
  }
}

/**
 * Sends the request body.
 * @returns A function that reports whether the upload is waiting for more input, for example from
 * stdin.
 */
function sendBytes(
  request: ClientRequest,
  bytes: () => Readable,
  failed: (error: SkeinError) => void,
): () => boolean {
  let sent = false;
  const broken = (error: unknown): void =>
    failed(isSkeinError(error) ? error : brokenError('during an upload', error));
  request.on('error', broken);
  request.once('socket', () => void pipeline(bytes(), request).then(() => (sent = true), broken));
  request.flushHeaders();
  return () => !sent && request.writableLength === 0;
}
