/** Parses the wire format of server-sent events. This file has no side effects. */
import { createParser } from 'eventsource-parser';

export interface StreamEvent {
  readonly type: string;
  readonly id: string;
  readonly data: string;
}

/** An incremental parser that accepts text split at any point and returns the completed events. */
export class EventParser {
  readonly #events: StreamEvent[] = [];
  readonly #parser = createParser({
    onEvent: ({ event = 'message', id = '', data }) => this.#events.push({ type: event, id, data }),
  });

  push(text: string): StreamEvent[] {
    this.#parser.feed(text);
    return this.#events.splice(0);
  }
}
