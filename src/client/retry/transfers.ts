/** The attempts of the calls that resume where the last attempt failed: files and event streams. */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { Answer } from '../../http/operations.ts';
import type { Exchanges } from '../connection/exchange.ts';
import { bytesIn, checkSuccess, eventsIn, jsonIn } from '../connection/responses.ts';
import type { SseEvent } from '../sse-parser.ts';
import type { Failover, Plan, Turn } from './failover.ts';
import { isOutcomeUnknown } from './failure.ts';
import { pause, RETRY_MS } from './retry-loop.ts';

/** Streams send a keepalive comment every 15 s, so a longer silence means that the node is gone. */
const SILENCE_MS = 40_000;

type UploadState = Pick<
  Answer<'GET /api/v1/uploads/{upload}'>,
  'received' | 'finishing' | 'stored'
>;

export interface FileUpload {
  readonly path: string;
  /** Opens the file at a byte offset. */
  readonly open: (offset: number) => Readable;
  /** Is called with the offset at which the upload resumes after its connection broke. */
  readonly resumed: (offset: number) => void;
  readonly signal: AbortSignal | undefined;
  /** The size of the whole file, with which the node can refuse it at once. */
  readonly size: number | undefined;
}

/** Returns the attempt of a file's upload, which continues after the bytes that its node has. */
export function uploadAttempt(
  exchanges: Exchanges,
  { path, open, resumed, signal, size }: FileUpload,
): (turn: Turn) => Promise<unknown> {
  const key = randomUUID();
  /** The most bytes that each endpoint has had. */
  const received = new Map<string, number>();
  let hasBroken = false;

  const stateAt = async (turn: Turn): Promise<UploadState> => {
    try {
      const message = { method: 'GET', path: `/api/v1/uploads/${key}`, signal };
      const state = (await jsonIn(turn, await exchanges.send(turn, message))) as UploadState;
      const most = received.get(turn.endpoint.shown) ?? 0;
      received.set(turn.endpoint.shown, Math.max(most, state.received));
      if (state.received > most || state.finishing) turn.progressed();
      return state;
    } catch (error) {
      // The node has no record of the upload, because it is a different node or has restarted.
      if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
      return { received: 0, finishing: false, stored: null };
    }
  };

  return async (turn) => {
    let state = hasBroken ? await stateAt(turn) : undefined;
    while (state?.finishing === true && state.stored === null) {
      await pause(RETRY_MS, signal);
      state = await stateAt(turn);
    }
    if (state !== undefined && state.stored !== null) return state.stored;
    const offset = state?.received ?? 0;
    if (hasBroken) resumed(offset);
    const response = exchanges.send(turn, {
      method: 'POST',
      path: `${path}?upload=${key}&offset=${offset}`,
      // With Content-Length, the node would store a file that has changed before the client notices.
      headers: size === undefined ? {} : { 'upload-length': String(size) },
      bytes: () => open(offset),
      isRepeatable: true,
      signal,
    });
    try {
      return await jsonIn(turn, await response);
    } catch (error) {
      if (!isOutcomeUnknown(error)) throw error;
      hasBroken = true;
      // A node that is still there and has kept the bytes is better than one that has none.
      await stateAt(turn).catch(() => undefined);
      throw error;
    }
  };
}

/**
 * Returns the attempt of a download, which requests the bytes that are still missing. It yields an
 * empty buffer when the response begins.
 */
export function downloadAttempt(
  exchanges: Exchanges,
  path: string,
  signal: AbortSignal | undefined,
): (turn: Turn) => AsyncGenerator<Buffer, void, void> {
  let received = 0;
  return async function* (turn) {
    const headers = received === 0 ? {} : { range: `bytes=${received}-` };
    const response = await exchanges.send(turn, { method: 'GET', path, headers, signal });
    try {
      // The connection broke after the last byte.
      if (received > 0 && response.statusCode === 416) return;
      await checkSuccess(turn, response);
      // A proxy may ignore the Range header and send the whole file, so skip the bytes already
      // received.
      let known = response.statusCode === 206 ? 0 : received;
      yield Buffer.alloc(0);
      for await (const bytes of bytesIn(response)) {
        const fresh = bytes.subarray(Math.min(known, bytes.byteLength));
        known -= bytes.byteLength - fresh.byteLength;
        received += fresh.byteLength;
        if (fresh.byteLength > 0) turn.progressed();
        yield fresh;
      }
    } finally {
      response.destroy();
    }
  };
}

export interface Subscription {
  /** Returns the headers of the next connection, such as `last-event-id`. */
  readonly headers?: () => Readonly<Record<string, string>>;
  /** Is called with true when a connection opens, and with false when it ends. */
  readonly onConnection?: (isOpen: boolean, response: IncomingMessage) => void;
}

/** Returns the attempt of an event stream, which fails unless it includes the `final` event. */
export function streamAttempt(
  exchanges: Exchanges,
  failover: Failover,
  plan: Plan & { readonly signal: AbortSignal },
  { headers, onConnection }: Subscription,
): (turn: Turn) => AsyncGenerator<SseEvent, void, void> {
  const open = async (turn: Turn, signal: AbortSignal): Promise<IncomingMessage> => {
    const response = await exchanges.send(turn, {
      method: 'GET',
      path: plan.path,
      headers: { ...headers?.(), accept: 'text/event-stream' },
      signal,
    });
    await checkSuccess(turn, response);
    return response;
  };

  /** Ends the stream once a node with the majority can serve it. Returns a function that cancels. */
  const leaveForMajority = (response: IncomingMessage): (() => void) => {
    const search = new AbortController();
    const { signal } = search;
    failover
      .majorityFound({ ...plan, signal }, async (turn) => void (await open(turn, signal)).destroy())
      .then(
        () => response.destroy(),
        () => undefined,
      );
    return () => search.abort();
  };

  return async function* (turn) {
    const response = await open(turn, plan.signal);
    response.setTimeout(SILENCE_MS, () => response.destroy());
    const stopSearch = turn.isLastResort ? leaveForMajority(response) : undefined;
    let isComplete = false;
    try {
      onConnection?.(true, response);
      for await (const event of eventsIn(response)) {
        turn.progressed();
        isComplete ||= event.event === 'final';
        yield event;
      }
    } finally {
      stopSearch?.();
      onConnection?.(false, response);
    }
    if (isComplete) return;
    // The stream was connected until now, even if it carried no events for a long time.
    turn.progressed();
    throw new SkeinError('API_UNREACHABLE', 'The event stream ended early', { answered: true });
  };
}
