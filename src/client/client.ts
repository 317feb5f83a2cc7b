/**
 * The HTTP client of the command line and of `skein/tasks`. Every request can be retried (a write
 * carries its request key), so when a node cannot serve it the client tries the next one. This file
 * says how long each kind of call keeps trying, and `retry/` does the rest.
 */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import type { RunSpec } from '../core/cell/spec/types.ts';
import { isSkeinError, type SkeinError } from '../errors.ts';
import { STALENESS_HEADER } from '../http/server/staleness.ts';
import type { Endpoint } from './connection/endpoints.ts';
import { Exchanges, isPooled, type ExchangeInit, type Message } from './connection/exchange.ts';
import { bytesIn, checkSuccess, jsonIn, jsonOfNewRoute } from './connection/responses.ts';
import { isNotUnderstood, oldNodeError } from './old-node.ts';
import { Failover, type Plan } from './retry/failover.ts';
import { factsOf } from './retry/failure.ts';
import { resultOf, retrying, streamOf, type Patience } from './retry/retry-loop.ts';
import {
  downloadAttempt,
  streamAttempt,
  uploadAttempt,
  type Subscription,
} from './retry/transfers.ts';
import type { SseEvent } from './sse-parser.ts';
import type { Answer, Input, OperationName, WriteName } from '../http/operations.ts';
import { targetOf, type PathParams } from '../api/target.ts';

export { isOutcomeUnknown, isTransient } from './retry/failure.ts';

export interface ClientInit extends ExchangeInit {
  /** Returns the nodes to try. It is called again for each round of attempts. */
  readonly endpoints: () => readonly Endpoint[];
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

type UploadPath = '/api/v1/blobs' | '/api/v1/blobs:pack';
type Stored<P extends UploadPath> = Answer<`POST ${P}`>;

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
  Omit<Call, 'body' | 'headers'> &
  (N extends WriteName ? { readonly requestKey: string } : unknown);

interface Call extends Pick<Message, 'body' | 'headers' | 'signal' | 'isRepeatable' | 'writeMs'> {
  /**
   * Ends any pause or attempt to connect, unless a node may have received the request. Use it instead
   * of `signal` if you need the response in order to undo a write.
   */
  readonly signalUntilSent?: AbortSignal | undefined;
  /**
   * Set if the request changes only the node that receives it. Such a request is not repeated on
   * another node.
   */
  readonly oneNode?: true;
  /** Set for a poll that fails at once if the node is busy or the token's rate is exceeded. */
  readonly isOptional?: true;
  /**
   * Set if the caller can do without this route. A proxy's 403 or 404 is then reported at once as
   * REQUEST_INVALID.
   */
  readonly isNewRoute?: true;
}

interface DownloadOptions extends Pick<Call, 'body' | 'signal'> {
  /** Set to send a GET only to the nodes that are known to lack the majority. */
  readonly fromMinority?: boolean;
}

interface StreamOptions extends Subscription {
  readonly signal: AbortSignal;
  /**
   * How long to reconnect, and after which errors.
   * @default for 30 s, after transient errors
   */
  readonly patience?: Pick<Partial<Patience>, 'ms' | 'alsoRetries'>;
}

const PATIENCE_MS = 10_000;
const RECONNECT_MS = 30_000;
/** Each endpoint is tried once. */
const ONE_ROUND: Patience = { ms: 0, waitsFor: ['rate'] };

export class Client {
  readonly createdAt = Date.now();
  readonly #init: ClientInit;
  readonly #exchanges: Exchanges;
  readonly #failover: Failover;
  /** When `reconnecting` or a download first failed, unless a request has succeeded since. */
  #lostAt: number | undefined;
  /** The check of the node's version, which is made only after a failure. */
  #oldNode: Promise<SkeinError | undefined> | undefined;

  constructor(init: ClientInit) {
    this.#init = init;
    this.#exchanges = new Exchanges(init);
    this.#failover = new Failover({
      endpoints: init.endpoints,
      hasIdle: (endpoint) => this.#exchanges.pool.hasIdle(endpoint),
      warn: init.warn,
      onResponse: ({ headers }) => {
        const staleMs = Number(headers[STALENESS_HEADER] ?? 0);
        if (staleMs > 0) init.stale?.(staleMs);
      },
    });
  }

  /** Whether any node has ever responded. */
  get hasReachedNode(): boolean {
    return this.#failover.hasReachedNode;
  }

  /** Whether the node in use is known to lack the majority. */
  get usesMinority(): boolean {
    return this.#failover.usesMinority;
  }

  /** Whether the client has changed from a node that lacks the majority to another one. */
  get hasLeftMinority(): boolean {
    return this.#failover.knowsMinority && !this.usesMinority;
  }

  /** Stays with the node in use for as long as it responds, even if it lacks the majority. */
  keepNode(): void {
    this.#failover.acceptsMinority = true;
  }

  /** Returns the data directory of the node in use, if that node is reached through its socket. */
  async dataDir(): Promise<string | undefined> {
    if (this.#failover.last === undefined && this.#init.endpoints()[0]?.dataDir !== undefined) {
      // The first socket may belong to a node that was killed. The next request reports any error.
      const message = { method: 'GET', path: '/livez' };
      await this.#json(message, { patience: ONE_ROUND }).catch(() => undefined);
    }
    return this.#failover.last?.dataDir;
  }

  /**
   * The origin of the node that responded last, unless it is reached through its socket. Behind a
   * published port or a tunnel, this differs from the address that the node reports.
   */
  get origin(): string | undefined {
    return this.#failover.last?.url?.origin;
  }

  /** Calls an operation of the HTTP API, such as `GET /api/v1/runs/{run}`. */
  call<N extends OperationName>(name: N, ...input: LastParameter<CallInput<N>>): Promise<Answer<N>>;
  call(name: string, input: Call & { query?: object; requestKey?: string } = {}): Promise<unknown> {
    const { method, path } = targetOf(name, { params: input, query: input.query });
    const headers = input.requestKey === undefined ? {} : { 'idempotency-key': input.requestKey };
    return this.request(method, path, { ...input, headers });
  }

  /** Sends a request with retries, and returns its JSON. Commands use `call`, which is typed. */
  async request(method: string, path: string, call: Call = {}): Promise<unknown> {
    const json = await this.#json({ ...call, method, path }, this.#requestRules(call)).catch(
      async (error: unknown) => {
        if (!isNotUnderstood(error)) throw error;
        const body = (await import('../core/cell/spec/previous-release.ts')).withoutNewFields(
          call.body,
        );
        if (body === undefined) throw await this.explain(error);
        return this.request(method, path, { ...call, body });
      },
    );
    this.#lostAt = undefined;
    return json;
  }

  /** Returns the error that names both versions if the node is too old, and otherwise `error`. */
  async explain(error: unknown): Promise<unknown> {
    if (!this.hasReachedNode) return error;
    const message = { method: 'GET', path: '/api/v1/nodes' };
    this.#oldNode ??= this.#json(message, { patience: { ms: 0 }, acceptsMinority: true })
      .then((list) => oldNodeError(list as Answer<'GET /api/v1/nodes'>))
      .catch(() => undefined);
    const refusal = await this.#oldNode;
    if (refusal === undefined) return error;
    // The node may be upgraded while this client lives.
    this.#oldNode = undefined;
    return refusal;
  }

  async remove(path: string): Promise<void> {
    const plan = { oneNode: true, patience: ONE_ROUND } as const;
    (await this.#open({ method: 'DELETE', path }, plan)).resume();
  }

  /** Repeats a read for up to 30 s while a cluster that has responded before cannot serve it. */
  patiently<T>(read: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    return repeated(read, this.#throughOutage, signal);
  }

  /**
   * Is like `patiently`, but until a node responds, all reads share one timeout. A node that stays
   * away is therefore not awaited again for each file.
   */
  async reconnecting<T>(read: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const patience = { ...this.#throughOutage, since: () => (this.#lostAt ??= Date.now()) };
    const result = await repeated(read, patience, signal);
    this.#lostAt = undefined;
    return result;
  }

  /**
   * Uploads a stream that can be read only once.
   * @throws SkeinError API_UNREACHABLE if the connection breaks
   */
  async upload<P extends UploadPath>(
    path: P,
    content: Readable,
    signal?: AbortSignal,
  ): Promise<Stored<P>> {
    if (this.#init.endpoints().length > 1) await this.#chooseNode(signal);
    let isSpent = false;
    const bytes = (): Readable => {
      isSpent = true;
      return content;
    };
    const plan = { patience: { ms: 0 }, acceptsMinority: true, isSpent: () => isSpent };
    return (await this.#json({ method: 'POST', path, bytes, signal }, plan)) as Stored<P>;
  }

  /** Finds a node that would take an upload, with a request that is safe to repeat. */
  async #chooseNode(signal: AbortSignal | undefined): Promise<void> {
    try {
      const message = { method: 'GET', path: `/api/v1/uploads/${randomUUID()}`, signal };
      await this.#json(message, this.#requestRules({}));
    } catch (error) {
      // The expected answer is that there is no such upload.
      if (factsOf(error).isFromNode !== true) throw error;
    }
  }

  /**
   * Uploads a buffer, and retries from the start if the connection breaks.
   * @param wrap Wraps the stream of each attempt, for example to measure progress.
   */
  async uploadBytes<P extends UploadPath>(
    path: P,
    content: Uint8Array,
    wrap: (content: Readable) => Readable = (same) => same,
    signal?: AbortSignal,
  ): Promise<Stored<P>> {
    const bytes = (): Readable => wrap(Readable.from([content]));
    const message = { method: 'POST', path, bytes, isRepeatable: true, signal };
    return (await this.#json(message, this.#uploadRules)) as Stored<P>;
  }

  /**
   * Uploads a file, and resumes the upload if the connection breaks.
   * @param open Opens the file at a byte offset. It must report read errors as a SkeinError.
   * @param resumed Called with the offset at which the upload resumes.
   * @param size Lets the node refuse a file that cannot fit before it stores any of it.
   */
  async uploadFile(
    path: '/api/v1/blobs',
    open: (offset: number) => Readable,
    resumed: (offset: number) => void = () => undefined,
    signal?: AbortSignal,
    size?: number,
  ): Promise<Stored<typeof path>> {
    const message = { method: 'POST', path, isRepeatable: true, signal };
    const plan = planOf(message, { ...this.#uploadRules, resumesOnSameNode: true });
    const attempt = uploadAttempt(this.#exchanges, { path, open, resumed, signal, size });
    return (await this.#failover.run(plan, attempt)) as Stored<typeof path>;
  }

  /**
   * Streams a response body. If the connection breaks during a GET, the download resumes on any
   * node. A broken POST, or a file that no node serves any more, fails with API_UNREACHABLE.
   */
  async download(
    path: string,
    { body, signal, fromMinority = false }: DownloadOptions = {},
  ): Promise<Readable> {
    if (body !== undefined) {
      const message = { method: 'POST', path, body, signal };
      const response = await this.#open(message, { patience: ONE_ROUND });
      return Readable.from(bytesIn(response), { objectMode: false });
    }
    let hasBegun = false;
    const since = (): number => (hasBegun ? Date.now() : (this.#lostAt ??= Date.now()));
    const patience: Patience = { ...this.#throughOutage, since, waitsFor: ['rate'] };
    const bytes = this.#failover.stream(
      planOf({ method: 'GET', path, signal }, { patience, fromMinority }),
      downloadAttempt(this.#exchanges, path, signal),
    );
    // The first buffer is empty. Waiting for it makes this call report a file that is missing.
    await bytes.next();
    hasBegun = true;
    this.#lostAt = undefined;
    return Readable.from(bytes, { objectMode: false });
  }

  /**
   * Yields the events of a stream, and reconnects until a connection has carried the `final` event
   * and ended. It throws the signal's reason.
   */
  subscribe(path: string, options: StreamOptions): AsyncGenerator<SseEvent, void, void> {
    const { signal } = options;
    const patience: Patience = {
      ms: this.#reconnectMs,
      outlastsOutage: () => this.hasReachedNode || options.patience?.ms === Infinity,
      waitsFor: ['rate'],
      ...options.patience,
    };
    const plan = { ...planOf({ method: 'GET', path }, { patience }), signal };
    const attempt = streamAttempt(this.#exchanges, this.#failover, plan, options);
    return this.#failover.stream(plan, attempt);
  }

  /**
   * Yields the events of a stream until the `final` event arrives or the signal aborts. It resumes
   * after the last event received.
   * @param after Events up to and including this sequence number are skipped.
   */
  async *events(
    path: string,
    after: number,
    signal: AbortSignal,
  ): AsyncGenerator<SseEvent, void, void> {
    let last = String(after);
    const events = this.subscribe(path, {
      signal,
      headers: () => ({ 'last-event-id': last }),
      // A node that has just joined may not have the run yet.
      patience: { alsoRetries: (error) => isSkeinError(error, 'RUN_NOT_FOUND') },
    });
    try {
      for await (const event of events) {
        if (event.id !== '') last = event.id;
        yield event;
        if (event.event === 'final') return;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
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
    yield* this.events(withResults ? `${path}?results=true` : path, 0, signal);
  }

  get #reconnectMs(): number {
    return this.#init.reconnectMs ?? RECONNECT_MS;
  }

  /** If no node has ever responded, the address is probably wrong, so waiting is useless. */
  get #throughOutage(): Patience {
    return { ms: this.#reconnectMs, outlastsOutage: () => this.hasReachedNode };
  }

  #requestRules(call: Call): Rules {
    const startedAt = Date.now();
    return {
      oneNode: call.oneNode,
      signalUntilSent: call.signalUntilSent,
      hasRequestKey: call.headers?.['idempotency-key'] !== undefined,
      patience: {
        ms: this.#init.retryForMs ?? PATIENCE_MS,
        since: () => startedAt,
        outlastsOutage: () => false,
        waitsFor: call.isOptional ? [] : ['rate', 'busy'],
      },
    };
  }

  get #uploadRules(): Rules {
    return { patience: { ms: this.#reconnectMs, waitsFor: ['rate'] }, isBulky: true };
  }

  #json(message: Message & Pick<Call, 'isNewRoute'>, rules: Rules): Promise<unknown> {
    return this.#failover.run(planOf(message, rules), async (turn) => {
      // A pinned request has passed the proxy, and another route could take its work to another node.
      const read = message.isNewRoute === true && !turn.isPinned ? jsonOfNewRoute : jsonIn;
      return read(turn, await this.#exchanges.send(turn, message));
    });
  }

  /** Returns a successful response whose body has not been read. */
  #open(message: Message, rules: Rules): Promise<IncomingMessage> {
    return this.#failover.run(planOf(message, rules), async (turn) => {
      const response = await this.#exchanges.send(turn, message);
      await checkSuccess(turn, response);
      return response;
    });
  }
}

/** The part of a plan that does not follow from the request. */
type Rules = Omit<Plan, 'method' | 'path' | 'signal' | 'isPooled'>;

function planOf(message: Message, rules: Rules): Plan {
  const { method, path, signal } = message;
  return { ...rules, method, path, signal, isPooled: isPooled(message) };
}

function repeated<T>(
  work: () => Promise<T>,
  patience: Patience,
  signal: AbortSignal | undefined,
): Promise<T> {
  return resultOf(retrying({ patience, signal: () => signal }, () => streamOf(work)));
}
