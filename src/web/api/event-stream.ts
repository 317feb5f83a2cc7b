/**
 * Reads server-sent events with `fetch`. Unlike EventSource, `fetch` can start from a given event
 * ID and can read error responses. A broken stream resumes after its last event.
 */
import { effect } from '@preact/signals';
import { backoffMs } from '../../core/lib/backoff.ts';
import { apiFetch, ApiError } from './api.ts';
import { EventParser, type StreamEvent } from './event-parser.ts';
import { holdStream, type HeldStream } from './held-streams.ts';

interface StreamInit {
  /** The ID of the last event that the caller already has, or '' to start without one. */
  readonly after: string;
  /** Called with each batch of events that arrived together. */
  readonly events: (events: readonly StreamEvent[]) => void;
  /** The event type that ends the stream. By default the stream never ends. */
  readonly last?: string;
  readonly failed?: (refusal: ApiError) => void;
  /**
   * Called on each connection and reconnection. Events may have been missed if there was no ID to
   * resume from.
   */
  readonly begun?: () => void;
  /**
   * Called before a stream in polling mode reconnects. The browser closed the previous connection
   * on purpose, so the gap does not mean that the node is down.
   */
  readonly asked?: () => void;
  /** Called when any data arrives, including heartbeats, which shows that the node is alive. */
  readonly heard?: () => void;
  /** Called when the connection fails or drops. The stream then reconnects. */
  readonly lost?: () => void;
}

const RETRY_MS = 500;
const RETRY_MS_MAX = 5000;
/**
 * In polling mode, a stream disconnects after this long without data, because it has then received
 * all pending events.
 */
const QUIET_MS = 100;
/**
 * In polling mode, a stream disconnects after this long even if data is still arriving, so that
 * other tabs can use the connection.
 */
const TURN_MS = 1000;
/**
 * In polling mode, a stream waits this long before it reconnects. The delay is short enough that
 * the node is not reported as unresponsive.
 */
const AGAIN_MS = 500;

/** Subscribes to an event stream and returns a function that unsubscribes. */
export function followEvents(
  url: string,
  { after, events, last = '', failed, begun, asked, heard, lost }: StreamInit,
): () => void {
  const ended = new AbortController();
  const place = holdStream();
  let id = after;
  const read = async (turn: Turn): Promise<boolean> => {
    const response = await apiFetch(url, {
      signal: turn.signal,
      headers: { accept: 'text/event-stream', ...(id === '' ? {} : { 'last-event-id': id }) },
    });
    begun?.();
    const parser = new EventParser();
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return false;
      turn.heard();
      heard?.();
      const found = parser.push(value);
      if (found.length === 0) continue;
      id = found.findLast((event) => event.id !== '')?.id ?? id;
      events(found);
      if (found.some(({ type }) => type === last)) return true;
    }
  };
  void (async () => {
    let failures = 0;
    while (!ended.signal.aborted) {
      const began = performance.now();
      const turn = new Turn(place, ended.signal);
      try {
        if (await read(turn)) return;
      } catch (error) {
        if (error instanceof ApiError && error.status < 500) return failed?.(error);
      } finally {
        turn.end();
      }
      if (turn.isOver) {
        await sleep(AGAIN_MS);
        asked?.();
        continue;
      }
      if (!ended.signal.aborted) lost?.();
      if (performance.now() - began > RETRY_MS_MAX) failures = 0;
      await sleep(backoffMs(RETRY_MS, RETRY_MS_MAX, failures++));
    }
  })().finally(() => place.end());
  return () => ended.abort();
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/**
 * One HTTP request of an event stream. Browsers limit the connections per host, so only some
 * streams may stay connected (see tab-slots.ts). The others poll: each request ends once it has
 * received the pending events.
 */
class Turn {
  readonly #place: HeldStream;
  readonly #over = new AbortController();
  readonly signal: AbortSignal;
  readonly #endWatch: () => void;
  #beganAt = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(place: HeldStream, ended: AbortSignal) {
    this.#place = place;
    this.signal = AbortSignal.any([ended, this.#over.signal]);
    this.#endWatch = effect(() => {
      void place.isHeld.value;
      this.#look();
    });
  }

  get isOver(): boolean {
    return this.#over.signal.aborted;
  }

  heard(): void {
    this.#beganAt ||= performance.now();
    this.#look();
  }

  #look(): void {
    clearTimeout(this.#timer);
    if (this.#beganAt === 0 || this.#place.isHeld.peek()) return;
    const left = this.#beganAt + TURN_MS - performance.now();
    this.#timer = setTimeout(() => this.#over.abort(), Math.min(QUIET_MS, left));
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#endWatch();
  }
}
