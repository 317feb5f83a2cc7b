/**
 * An incremental parser for server-sent events (WHATWG HTML standard), with a limit on the size of
 * an event.
 */
import { createParser, type EventSourceParser } from 'eventsource-parser';
import { SkeinError } from '../errors.ts';
import { SSE_EVENT_LENGTH_MAX } from './limits.ts';

export interface SseEvent {
  /** The event type, or `message` if the stream gives none. */
  readonly event: string;
  readonly data: string;
  /** The most recent event ID in the stream, or '' if there was none. */
  readonly id: string;
}

export class SseParser {
  /** The reconnection delay that the stream requested with `retry:`, if any. */
  retryMs: number | undefined;
  readonly #parser: EventSourceParser;
  readonly #events: SseEvent[] = [];

  constructor(lengthMax: number = SSE_EVENT_LENGTH_MAX) {
    let id = '';
    this.#parser = createParser({
      maxBufferSize: lengthMax,
      onId: (latest) => (id = latest),
      onRetry: (ms) => (this.retryMs = ms),
      onEvent: ({ event = 'message', data }) => this.#events.push({ event, data, id }),
      onError: ({ type }) => {
        if (type === 'max-buffer-size-exceeded')
          throw new SkeinError(
            'API_UNREACHABLE',
            `The server is not a Skein node: it sent an event of more than ${lengthMax} characters`,
          );
      },
    });
  }

  /**
   * Parses a chunk and returns the events that it completes.
   * @throws SkeinError API_UNREACHABLE if an event exceeds the size limit, which means that the
   * server is not a Skein node
   */
  push(chunk: string): SseEvent[] {
    this.#parser.feed(chunk);
    return this.#events.splice(0);
  }
}
