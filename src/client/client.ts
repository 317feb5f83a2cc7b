/**
 * The HTTP client of the command line and of `skein/tasks`. Every request can be retried (a write
 * carries its request key), so when a node fails mid-request the client tries the next one. An event
 * stream resumes on the next node after the last event received.
 */
import { randomUUID } from 'node:crypto';
import type * as Http from 'node:http';
import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { createRequire } from 'node:module';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { StringDecoder } from 'node:string_decoder';
import { setTimeout as pause } from 'node:timers/promises';
import type { Socket } from 'node:net';
import type { RunSpec } from '../core/cell/spec/types.ts';
import { formatCount } from '../core/text/count.ts';
import { shortSpan } from '../core/text/duration.ts';
import { SkeinError, errorCodes, isSkeinError, type ErrorCode } from '../errors.ts';
import { STALENESS_HEADER } from '../http/server/staleness.ts';
import type { Endpoint } from './connection/endpoints.ts';
import { ConnectionPool, plainSocket } from './connection/connection-pool.ts';
import { Fallback, isRead } from './connection/fallback.ts';
import { RESPONSE_BYTES_MAX } from './limits.ts';
import { SseParser, type SseEvent } from './sse-parser.ts';
import { TlsRefusal, connectTls } from './connection/tls.ts';
import { routedSocket } from './connection/routed-socket.ts';
import type { Answer, Input, OperationName, WriteName } from '../http/operations.ts';
import { RATE_LIMIT_HEADER, RATE_PATIENCE_MS, rateDelayMs } from '../api/rate-limit.ts';
import { targetOf, type PathParams } from '../api/target.ts';

// An `import` evaluates every getter of node:http, and those load Node.js's whole `fetch` library.
const { request: httpRequest } = createRequire(process.execPath)('node:http') as typeof Http;

/** The empty server name saves Node.js from deriving one, which compiles a large IPv6 pattern. */
const PLAIN_HTTP = { agent: false, servername: '' };

export interface ClientInit {
  /** Returns the nodes to try. It is called again for each round of attempts. */
  readonly endpoints: () => readonly Endpoint[];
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
  /**
   * How long to retry a request while the node reports that there is no leader.
   * @default 10 s
   */
  readonly retryForMs?: number;
  /**
   * How long a stream or file transfer tries to reconnect before it fails.
   * @default 30 s
   */
  readonly reconnectMs?: number;
  /**
   * Called with the age of the data when a response comes from a node that cannot reach a quorum.
   */
  readonly stale?: (ageMs: number) => void;
  /** Called when the fallback endpoint is first used, and when a request first has to wait. */
  readonly warn?: (warning: string) => void;
}

type WaitCause = 'rate' | 'busy';
type UploadPath = '/api/v1/blobs' | '/api/v1/blobs:pack';
type Stored<P extends UploadPath> = Answer<`POST ${P}`>;
type UploadState = Pick<
  Answer<'GET /api/v1/uploads/{upload}'>,
  'received' | 'finishing' | 'stored'
>;

/** The last parameter of a function, which may be omitted if none of its fields is required. */
export type LastParameter<T> = {} extends T ? [input?: T] : [input: T];

/** The path parameters of an operation by name, beside its `query` and `body`. */
export type OperationInput<N extends OperationName> = PathParams<N> & {
  [K in keyof Input<N> as Exclude<K, 'params'>]: Sendable<Input<N>[K]>;
};

/** Optional fields may be undefined, because they are not sent. The node validates a `spec`. */
type Sendable<T> = {
  [K in keyof T]: K extends 'spec' ? RunSpec : T[K] | ({} extends Pick<T, K> ? undefined : never);
};

/** A replicated write must carry a request key, because it is retried. */
export type CallInput<N extends OperationName> = OperationInput<N> &
  Pick<Call, 'signal' | 'oneNode' | 'isRepeatable' | 'isOptional'> &
  (N extends WriteName ? { readonly requestKey: string } : unknown);

interface Call {
  readonly body?: unknown;
  /**
   * Opens a file to send instead of `body`. It is called once for each node that accepts the
   * connection.
   */
  readonly bytes?: () => Readable;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /**
   * Set if the request changes only the node that receives it. Such a request is not repeated on
   * another node.
   */
  readonly oneNode?: true;
  /** Set if sending the request twice does no harm, so that it may use an idle connection. */
  readonly isRepeatable?: boolean;
  /** Set for a poll that fails at once if the node is busy or the token's rate is exceeded. */
  readonly isOptional?: true;
}

const REQUEST_MS = 15_000;
const WRITE_MS = 35_000;
/**
 * A write's timeout grows by 1 ms per this many body bytes. A large submission may have to cross
 * one slow link to the leader and another to the followers.
 */
const WRITE_BYTES_PER_MS = 50;
const PATIENCE_MS = 10_000;
/** How long a request is repeated when the node refuses it because it is busy with other submissions. */
const BUSY_PATIENCE_MS = 300_000;
const RECONNECT_MS = 30_000;
/** Streams send a keepalive comment every 15 s, so a longer silence means that the node is gone. */
const SILENCE_MS = 40_000;
const RETRY_MS = 250;

/** A node did not respond within the timeout. */
class Silence extends Error {}

export class Client {
  readonly createdAt = Date.now();
  readonly #init: ClientInit;
  readonly #fallback: Fallback;
  readonly #pool = new ConnectionPool();
  readonly #explainedWaits = new Set<WaitCause>();
  /** The endpoint that responded last, which is tried first. */
  #last: Endpoint | undefined;
  /** When `reconnecting` first failed, unless it has succeeded since. */
  #lostAt: number | undefined;
  /** Whether any node has ever responded. */
  hasReachedNode = false;

  constructor(init: ClientInit) {
    this.#init = init;
    this.#fallback = new Fallback(init.warn);
  }

  /** Returns the data directory of the node in use, if that node is reached through its socket. */
  async dataDir(): Promise<string | undefined> {
    if (this.#last === undefined && this.#init.endpoints()[0]?.dataDir !== undefined) {
      // The first socket may belong to a node that was killed. The next request reports any error.
      const response = await this.#anyEndpoint('GET', '/livez', {}).catch(() => undefined);
      response?.resume();
    }
    return this.#last?.dataDir;
  }

  /**
   * The origin of the node that responded last, unless it is reached through its socket. Behind a
   * published port or a tunnel, this differs from the address that the node reports.
   */
  get origin(): string | undefined {
    return this.#last?.url?.origin;
  }

  /**
   * Repeats a read while a node that has responded before is restarting. Until it responds, all
   * reads share one timeout, so that a node that stays away is not awaited again for each file.
   */
  async reconnecting<T>(read: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    // Other requests may succeed meanwhile, which must not extend this read's timeout.
    let lostAt: number | undefined;
    for (;;) {
      try {
        const result = await read();
        this.#lostAt = undefined;
        return result;
      } catch (error) {
        const isAway =
          isSkeinError(error, 'API_UNREACHABLE') || isSkeinError(error, 'NODE_STOPPING');
        if (!isAway || !this.hasReachedNode) throw error;
        this.#lostAt ??= Date.now();
        lostAt ??= this.#lostAt;
        if (Date.now() - lostAt > this.#reconnectMs) throw error;
        await pause(RETRY_MS, undefined, signal === undefined ? {} : { signal });
      }
    }
  }

  /** Calls an operation of the HTTP API, such as `GET /api/v1/runs/{run}`. */
  call<N extends OperationName>(name: N, ...input: LastParameter<CallInput<N>>): Promise<Answer<N>>;
  call(name: string, input: Call & { query?: object; requestKey?: string } = {}): Promise<unknown> {
    const { method, path } = targetOf(name, { params: input, query: input.query });
    const headers = input.requestKey === undefined ? {} : { 'idempotency-key': input.requestKey };
    return this.request(method, path, { ...input, headers });
  }

  /**
   * Uploads a stream that can be read only once to the first node that accepts the connection.
   * @throws SkeinError API_UNREACHABLE if the connection breaks
   */
  async upload<P extends UploadPath>(path: P, bytes: Readable): Promise<Stored<P>> {
    return this.#sent(path, () => bytes, false);
  }

  /**
   * Uploads a buffer, and retries from the start if the connection breaks.
   * @param wrap Wraps the stream of each attempt, for example to measure progress.
   */
  async uploadBytes<P extends UploadPath>(
    path: P,
    bytes: Uint8Array,
    wrap: (content: Readable) => Readable = (content) => content,
  ): Promise<Stored<P>> {
    const end = Date.now() + this.#reconnectMs;
    for (let reached = false; ;) {
      try {
        return await this.#sent(path, () => wrap(Readable.from([bytes])));
      } catch (error) {
        reached ||= !isUnreached(error);
        if (!isTransient(error) || !reached || Date.now() > end) throw error;
        await pause(RETRY_MS);
      }
    }
  }

  /**
   * Uploads a file, and resumes the upload if the connection breaks.
   * @param open Opens the file at a byte offset. It must report read errors as a SkeinError.
   * @param resumed Called with the offset at which the upload resumes.
   */
  async uploadFile(
    path: '/api/v1/blobs',
    open: (offset: number) => Readable,
    resumed: (offset: number) => void = () => undefined,
  ): Promise<Stored<typeof path>> {
    const key = randomUUID();
    let end = Date.now() + this.#reconnectMs;
    let most = 0;
    let reached = false;
    for (let offset = 0; ;) {
      try {
        return await this.#sent(`${path}?upload=${key}&offset=${offset}`, () => open(offset));
      } catch (error) {
        const broke = !isUnreached(error);
        reached ||= broke;
        if (!isTransient(error) || !reached) throw error;
        for (;;) {
          await pause(RETRY_MS);
          const state = await this.#uploadState(key);
          if (state !== undefined && state.stored !== null) return state.stored;
          // Extend the deadline as long as each attempt makes progress.
          if (state !== undefined && (state.received > most || state.finishing))
            end = Date.now() + this.#reconnectMs;
          most = Math.max(most, state?.received ?? 0);
          offset = state?.received ?? offset;
          if (state?.finishing === false) break;
          if (Date.now() > end) throw error;
        }
        if (Date.now() > end) throw error;
        if (broke) resumed(offset);
      }
    }
  }

  get #reconnectMs(): number {
    return this.#init.reconnectMs ?? RECONNECT_MS;
  }

  /** Returns the progress of a resumable upload, or undefined if no node is reachable. */
  async #uploadState(key: string): Promise<UploadState | undefined> {
    try {
      return await this.call('GET /api/v1/uploads/{upload}', { upload: key });
    } catch (error) {
      // The responding node has no record of the upload, because it is a different node or has
      // restarted. Start again from byte 0.
      if (isSkeinError(error, 'BLOB_NOT_FOUND'))
        return { received: 0, finishing: false, stored: null };
      if (isTransient(error)) return undefined;
      throw error;
    }
  }

  async #sent<T>(path: string, bytes: () => Readable, isRepeatable = true): Promise<T> {
    const response = await this.#anyEndpoint('POST', path, { bytes, isRepeatable });
    if ((response.statusCode ?? 0) >= 300) throw await failure(response);
    return (await readJson(response)) as T;
  }

  /**
   * Streams a response body. If the connection breaks during a GET, the download resumes on any
   * node. A broken POST, or a file that no node serves any more, fails with API_UNREACHABLE.
   */
  async download(
    path: string,
    { body, signal }: Pick<Call, 'body' | 'signal'> = {},
  ): Promise<Readable> {
    const open = async (method: string): Promise<IncomingMessage> => {
      const response = await this.#anyEndpoint(method, path, { body, signal });
      if (response.statusCode !== 200) throw await failure(response);
      return response;
    };
    const bytes =
      body === undefined
        ? this.#toTheEnd(path, await this.reconnecting(() => open('GET'), signal), signal)
        : untilItBreaks(await open('POST'));
    return Readable.from(bytes, { objectMode: false });
  }

  async *#toTheEnd(
    path: string,
    begun: IncomingMessage,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Buffer, void, void> {
    let response: IncomingMessage | undefined = begun;
    let received = 0;
    let end = Date.now() + this.#reconnectMs;
    while (response !== undefined) {
      // Older nodes ignore the Range header and send the whole file, so skip the bytes already
      // received.
      let known = response.statusCode === 200 ? received : 0;
      try {
        for await (const bytes of untilItBreaks(response)) {
          const fresh = bytes.subarray(Math.min(known, bytes.byteLength));
          known -= bytes.byteLength - fresh.byteLength;
          received += fresh.byteLength;
          if (fresh.byteLength > 0) end = Date.now() + this.#reconnectMs;
          yield fresh;
        }
        return;
      } catch (error) {
        signal?.throwIfAborted();
        response = await this.#rest(path, received, signal, end, error);
      }
    }
  }

  /** Requests the remainder of a broken download. Returns undefined if no bytes remain. */
  async #rest(
    path: string,
    received: number,
    signal: AbortSignal | undefined,
    end: number,
    broke: unknown,
  ): Promise<IncomingMessage | undefined> {
    const headers = { range: `bytes=${received}-` };
    for (;;) {
      if (Date.now() > end) throw broke;
      await pause(RETRY_MS, undefined, signal === undefined ? {} : { signal });
      try {
        const response = await this.#anyEndpoint('GET', path, { headers, signal });
        if (response.statusCode === 206 || response.statusCode === 200) return response;
        if (response.statusCode === 416) return undefined;
        throw await failure(response);
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
    }
  }

  async remove(path: string): Promise<void> {
    const response = await this.#anyEndpoint('DELETE', path, { oneNode: true });
    if ((response.statusCode ?? 0) >= 300) throw await failure(response);
    response.resume();
  }

  /**
   * Yields the events of a stream, reconnecting as needed, until the `final` event arrives or the
   * signal aborts.
   * @param after Events up to and including this sequence number are skipped.
   */
  async *events(
    path: string,
    after: number,
    signal: AbortSignal,
  ): AsyncGenerator<SseEvent, void, void> {
    let last = String(after);
    let lostSince = Date.now();
    while (!signal.aborted) {
      try {
        for await (const event of await this.openStream(path, { 'last-event-id': last }, signal)) {
          lostSince = Date.now();
          if (event.id !== '') last = event.id;
          yield event;
          if (event.event === 'final') return;
        }
        // The stream was connected until now, even if it carried no events for a long time.
        lostSince = Date.now();
      } catch (error) {
        if (signal.aborted) return;
        // A node that has just joined may not have the run yet.
        const passing = isTransient(error) || isSkeinError(error, 'RUN_NOT_FOUND');
        if (!passing || Date.now() - lostSince > this.#reconnectMs) throw error;
      }
      await pause(RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  /**
   * Yields the events of a run from its start.
   * @param withResults Whether to request the `result` of each module that finishes.
   */
  async *runEvents(
    run: string,
    signal: AbortSignal,
    withResults = false,
  ): AsyncGenerator<SseEvent, void, void> {
    const path = `/api/v1/runs/${encodeURIComponent(run)}/events`;
    try {
      if (withResults) return yield* this.events(`${path}?results=true`, 0, signal);
    } catch (error) {
      // An older node refuses the parameter.
      if (!isSkeinError(error, 'REQUEST_INVALID')) throw error;
    }
    yield* this.events(path, 0, signal);
  }

  /** Opens an event stream, which ends when its connection does. */
  async openStream(
    path: string,
    headers: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<AsyncIterable<SseEvent>> {
    const response = await this.#anyEndpoint('GET', path, {
      headers: { ...headers, accept: 'text/event-stream' },
      signal,
    });
    if (response.statusCode !== 200) throw await failure(response);
    response.setTimeout(SILENCE_MS, () => response.destroy());
    return eventsIn(response);
  }

  /** Sends a request with retries, and returns its JSON. Commands use `call`, which is typed. */
  async request(method: string, path: string, call: Call = {}): Promise<unknown> {
    const end = Date.now() + (this.#init.retryForMs ?? PATIENCE_MS);
    const busyEnd = call.isOptional ? 0 : Date.now() + BUSY_PATIENCE_MS;
    let mayBeDelivered = false;
    const unanswered = (): void => void (mayBeDelivered = true);
    for (;;) {
      try {
        const response = await this.#anyEndpoint(method, path, call, unanswered);
        if ((response.statusCode ?? 0) >= 300) throw await failure(response);
        const body = await readJson(response);
        this.#lostAt = undefined;
        return body;
      } catch (error) {
        mayBeDelivered ||= isOutcomeUnknown(error);
        const isBusy =
          isSkeinError(error) && error.data['retryable'] === true && Date.now() <= busyEnd;
        if (!isBusy && (!isTransient(error) || isUnreached(error) || Date.now() > end)) {
          // This attempt was not recorded, but a node may have received an earlier one.
          if (mayBeDelivered && isSkeinError(error) && isUnrecorded(error))
            throw new SkeinError(error.code, error.message, { ...error.data, mayBeDelivered });
          throw error;
        }
        if (isBusy)
          this.#explainWait(
            'busy',
            `retrying for up to ${shortSpan(BUSY_PATIENCE_MS)}: ${error.message}`,
          );
        this.#last = undefined;
        await pause(RETRY_MS, undefined, call.signal === undefined ? {} : { signal: call.signal });
      }
    }
  }

  /**
   * Sends the request to each endpoint in turn until one responds.
   * @param unanswered Called if an endpoint may have received the request without responding.
   * @throws SkeinError API_UNREACHABLE if none does
   */
  async #anyEndpoint(
    method: string,
    path: string,
    call: Call,
    unanswered?: () => void,
  ): Promise<IncomingMessage> {
    const failures: string[] = [];
    let starting = false;
    let hint: string | undefined;
    let mayBeDelivered = false;
    for (const endpoint of this.#endpoints(isPooled(method, path, call))) {
      const problem = endpoint.problem || this.#fallback.refusal(endpoint, method, path);
      if (problem !== '') {
        failures.push(`${endpoint.shown}: ${problem}`);
        continue;
      }
      try {
        const response = await this.#withinRate(endpoint, method, path, call);
        this.#last = endpoint;
        this.hasReachedNode = true;
        this.#fallback.responded(endpoint, failures);
        const staleMs = Number(response.headers[STALENESS_HEADER] ?? 0);
        if (staleMs > 0) this.#init.stale?.(staleMs);
        return response;
      } catch (error) {
        call.signal?.throwIfAborted();
        // Another node cannot be tried: the upload was partly sent, or its source cannot be read.
        if (isSkeinError(error)) throw error;
        if (error instanceof TlsRefusal) hint ??= error.hint;
        starting ||= isClosed(error);
        failures.push(`${endpoint.shown}: ${reasonOf(error)}`);
        mayBeDelivered ||= isClosed(error) || error instanceof Silence;
        if (mayBeDelivered) unanswered?.();
        if (mayBeDelivered && call.oneNode === true) break;
      }
    }
    const tried =
      failures.length === 0
        ? 'no local node was found for this user, and no address was given'
        : failures.join('; ');
    throw new SkeinError('API_UNREACHABLE', `Cannot reach a node (${tried})`, {
      answered: starting,
      mayBeDelivered,
      ...(hint === undefined ? {} : { hint }),
    });
  }

  /**
   * Yields the endpoints in the order in which they are tried. Finding the local nodes takes dozens
   * of system calls, so it is put off while a connection to the last one is open.
   */
  *#endpoints(mayUseIdle: boolean): Generator<Endpoint, void, void> {
    const last = this.#last;
    const isOpen = mayUseIdle && last?.socketPath !== undefined && this.#pool.hasIdle(last);
    if (isOpen) yield last;
    const found = this.#init.endpoints();
    if (!isOpen) yield* found.filter(({ shown }) => shown === last?.shown);
    yield* found.filter(({ shown }) => shown !== last?.shown);
  }

  /** Returns a connection to the endpoint, or undefined if it needs neither TLS nor a proxy. */
  async #connect({ url }: Endpoint, { signal }: Call): Promise<Socket | undefined> {
    const { fingerprints = [], ca, requestMs = REQUEST_MS } = this.#init;
    if (url === undefined) return undefined;
    if (url.protocol === 'http:' && fingerprints.length === 0) return routedSocket(url, signal);
    return connectTls(url, fingerprints, requestMs, signal, ca);
  }

  /** Sends a request, and sends it again after `Retry-After` if it exceeds the token's rate. */
  async #withinRate(
    endpoint: Endpoint,
    method: string,
    path: string,
    call: Call,
  ): Promise<IncomingMessage> {
    const isReadOnce = call.bytes !== undefined && call.isRepeatable !== true;
    const end = call.isOptional || isReadOnce ? 0 : Date.now() + RATE_PATIENCE_MS;
    for (;;) {
      const response = await this.#once(endpoint, method, path, call);
      const delayMs = rateDelayMs((name) => response.headers[name]);
      if (delayMs === 0 || Date.now() + delayMs > end) return response;
      response.destroy();
      const rate = Number(response.headers[RATE_LIMIT_HEADER]);
      this.#explainWait(
        'rate',
        `the token has reached its limit of ${formatCount(rate, 'request')} a minute; waiting ${shortSpan(delayMs)}, and again whenever needed`,
      );
      await pause(delayMs, undefined, call.signal === undefined ? {} : { signal: call.signal });
    }
  }

  /** Warns once for each cause, because a command may send hundreds of requests. */
  #explainWait(cause: WaitCause, warning: string): void {
    if (!this.#explainedWaits.has(cause)) this.#init.warn?.(warning);
    this.#explainedWaits.add(cause);
  }

  async #once(
    endpoint: Endpoint,
    method: string,
    path: string,
    call: Call,
  ): Promise<IncomingMessage> {
    const body = call.body === undefined ? undefined : JSON.stringify(call.body);
    const headers: Record<string, string> = { accept: 'application/json', ...call.headers };
    if (body !== undefined) headers['content-type'] = 'application/json';
    if (body !== undefined) headers['content-length'] = String(Buffer.byteLength(body));
    if (call.bytes !== undefined) headers['content-type'] = 'application/octet-stream';
    if ((endpoint.token ?? '') !== '') headers['authorization'] = `Bearer ${endpoint.token}`;
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const keepsAlive = isPooled(method, path, call);
    if (keepsAlive) headers['connection'] = 'keep-alive';
    const idle = keepsAlive ? this.#pool.take(endpoint) : undefined;
    const opened = idle ?? (await this.#connect(endpoint, call));
    const defaultPort = endpoint.url?.protocol === 'https:' ? 443 : 80;
    const options: RequestOptions = {
      method,
      headers,
      ...(opened === undefined && !keepsAlive
        ? PLAIN_HTTP
        : {
            createConnection: () => opened ?? plainSocket(endpoint),
            protocol: 'http:',
            defaultPort,
          }),
      ...(call.signal === undefined ? {} : { signal: call.signal }),
    };
    const request =
      endpoint.url === undefined
        ? httpRequest(
            { ...options, path, socketPath: endpoint.socketPath, host: 'localhost' },
            resolve,
          )
        : // The path is passed separately, because URL parsing would resolve a `..` segment.
          httpRequest(
            endpoint.url,
            { ...options, path: endpoint.url.pathname.replace(/\/$/, '') + path },
            resolve,
          );
    const patience =
      method === 'GET'
        ? (this.#init.requestMs ?? REQUEST_MS)
        : (this.#init.writeMs ?? WRITE_MS + Math.ceil((body?.length ?? 0) / WRITE_BYTES_PER_MS));
    let response: IncomingMessage | undefined;
    request.once('response', (begun) => (response = begun));
    const { bytes } = call;
    if (bytes === undefined) request.on('error', reject).end(body);
    const isOurTurn =
      bytes === undefined ? () => false : sendBytes(request, opened !== undefined, bytes, reject);
    // The timeout handler below restarts this timer if the client itself causes the idleness:
    // received data is still unread, or the upload is waiting for input.
    request.setTimeout(patience);
    // Listen on the socket, because the request emits only the first timeout.
    request.once('socket', (socket) => {
      const connected = (): void => this.#fallback.connected(endpoint, method, path);
      if (opened !== undefined) connected();
      else socket.once('connect', connected);
      if (socket.connecting) socket.setTimeout(endpoint.connectMs ?? 0);
      const timedOut = (): void => {
        if (socket.connecting) request.destroy(new Error('the connection timed out'));
        else if (isOurTurn() || (response?.readableLength ?? 0) > 0) socket.setTimeout(patience);
        else (response ?? request).destroy(new Silence('the request timed out'));
      };
      socket.on('timeout', timedOut);
      if (!keepsAlive) return;
      // Node.js emits `free` when the response has been read and the connection can be used again.
      socket.once('free', () => this.#pool.release(endpoint, socket.off('timeout', timedOut)));
    });
    if (idle === undefined) return promise;
    return promise.catch((error: unknown) => {
      if (!isClosed(error)) throw error;
      // The node closed the connection while it was idle, for example by restarting.
      this.#pool.close(endpoint);
      return this.#once(endpoint, method, path, call);
    });
  }
}

/** If a write failed on an idle connection, nobody would know whether the node had received it. */
function isPooled(method: string, path: string, call: Call): boolean {
  return isRead(method, path) || call.isRepeatable === true;
}

/**
 * Sends the request body once the socket has connected, so that a failed connection leaves the
 * stream unread for the next node.
 * @returns A function that reports whether the upload is waiting for more input, for example from
 * stdin.
 */
function sendBytes(
  request: ClientRequest,
  isConnected: boolean,
  bytes: () => Readable,
  failed: (error: unknown) => void,
): () => boolean {
  let sending = false;
  let sent = false;
  const broken = (error: unknown): void => {
    if (!sending || isSkeinError(error)) failed(error);
    else
      failed(
        new SkeinError(
          'API_UNREACHABLE',
          `The connection broke during an upload (${reasonOf(error)})`,
          { answered: true },
          { cause: error },
        ),
      );
  };
  request.on('error', broken);
  const send = (): void => {
    sending = true;
    pipeline(bytes(), request).then(() => (sent = true), broken);
  };
  request.once('socket', (socket) => (isConnected ? send() : socket.once('connect', send)));
  request.flushHeaders();
  return () => sending && !sent && request.writableLength === 0;
}

/** Whether a retry may succeed, on another node or on the same one a moment later. */
export function isTransient(error: unknown): boolean {
  return (
    isSkeinError(error) &&
    [
      'API_UNREACHABLE',
      'NO_LEADER',
      'NO_QUORUM',
      'CELL_CLOSED',
      'NODE_STOPPING',
      'VERSION_MISMATCH',
    ].includes(error.code)
  );
}

/** Whether a write that failed with this error may still have been recorded. */
export function isOutcomeUnknown(error: unknown): boolean {
  if (!isSkeinError(error) || error.code === 'VERSION_MISMATCH') return false;
  return isTransient(error) && (!isUnrecorded(error) || error.data['mayBeDelivered'] === true);
}

/** Whether the last attempt reached no node, or one that says that it did not record it. */
function isUnrecorded(error: SkeinError): boolean {
  return isUnreached(error) || error.data['unrecorded'] === true;
}

/** Whether the request failed because no node accepted the connection. */
function isUnreached(error: unknown): boolean {
  return isSkeinError(error, 'API_UNREACHABLE') && error.data['answered'] !== true;
}

async function* eventsIn(response: IncomingMessage): AsyncGenerator<SseEvent, void, void> {
  const parser = new SseParser();
  const decoder = new StringDecoder('utf8');
  try {
    for await (const chunk of response as AsyncIterable<Buffer>)
      yield* parser.push(decoder.write(chunk));
  } catch (error) {
    if (isSkeinError(error)) throw error;
    // The connection broke. All complete events were yielded, and the next node sends the rest.
  } finally {
    response.destroy();
  }
}

async function* untilItBreaks(response: IncomingMessage): AsyncGenerator<Buffer, void, void> {
  try {
    yield* response as AsyncIterable<Buffer>;
  } catch (cause) {
    throw new SkeinError(
      'API_UNREACHABLE',
      `The connection broke during a download (${reasonOf(cause)})`,
      { answered: true },
      { cause },
    );
  }
}

async function readText(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      length += chunk.length;
      if (length > RESPONSE_BYTES_MAX)
        throw new SkeinError(
          'REQUEST_TOO_LARGE',
          `The response is larger than ${RESPONSE_BYTES_MAX} bytes`,
        );
      chunks.push(chunk);
    }
  } catch (error) {
    if (isSkeinError(error)) throw error;
    throw new SkeinError(
      'API_UNREACHABLE',
      `The connection broke while reading the response (${reasonOf(error)})`,
      { answered: true },
      { cause: error },
    );
  }
  return Buffer.concat(chunks).toString('utf8');
}

async function readJson(response: IncomingMessage): Promise<unknown> {
  const text = await readText(response);
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new SkeinError(
      'API_UNREACHABLE',
      `The server is not a Skein node: its response is not JSON (${JSON.stringify(text.slice(0, 60))})`,
      {},
      { cause },
    );
  }
}

/** Converts an error response (an RFC 9457 problem document) into a SkeinError. */
async function failure(response: IncomingMessage): Promise<SkeinError> {
  const problem = (await readJson(response)) as Readonly<Record<string, unknown>> | null;
  const { code, detail, hint, problems, retryable, unrecorded } = problem ?? {};
  const status = response.statusCode ?? 0;
  if (typeof code === 'string' && Object.hasOwn(errorCodes, code)) {
    const data = {
      status,
      ...(typeof hint === 'string' ? { hint } : {}),
      ...(Array.isArray(problems) ? { problems } : {}),
      ...(retryable === true ? { retryable } : {}),
      ...(unrecorded === true ? { unrecorded } : {}),
    };
    return new SkeinError(code as ErrorCode, String(detail), data);
  }
  return new SkeinError(
    'API_UNREACHABLE',
    `The request failed with HTTP status ${status}: ${typeof detail === 'string' ? detail : 'no details were given'}`,
  );
}

/**
 * Whether the connection was accepted and then dropped, as happens while a node starts or stops.
 */
function isClosed(error: unknown): boolean {
  const { code } = (error ?? {}) as { code?: string };
  return code === 'EPIPE' || code === 'ECONNRESET';
}

function reasonOf(error: unknown): string {
  if (isClosed(error)) return 'connection closed, the node may be starting or stopping';
  const { code, message } = (error ?? {}) as { code?: string; message?: string };
  if (code === 'ECONNREFUSED' || code === 'ENOENT') return 'nothing is listening';
  return message === undefined || message === '' ? (code ?? 'unknown error') : message;
}
