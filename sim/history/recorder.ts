/** Records client requests and replies in chronological order. */
import type { Call, HistoryEvent, Reply } from './events.ts';

export interface RecorderInit {
  /** Returns a monotonic time in ms: virtual time or `performance.now()`. */
  readonly now: () => number;
  /**
   * Receives each event immediately as a line of JSON, for example to append it to a file that
   * survives a crash.
   */
  readonly sink?: (line: string) => void;
  /** Called with each event as soon as it is recorded. */
  readonly onEvent?: (event: HistoryEvent) => void;
}

/**
 * An operation in progress. Only its first completion is recorded, since the client has stopped
 * waiting after that.
 */
export interface Pending {
  readonly call: Call;
  returned(reply: Reply): void;
  /** Records that it is unknown whether the operation took effect. */
  lost(why: string): void;
}

export class Recorder {
  readonly #init: RecorderInit;
  readonly #events: HistoryEvent[] = [];
  #operations = 0;

  constructor(init: RecorderInit) {
    this.#init = init;
  }

  get events(): readonly HistoryEvent[] {
    return this.#events;
  }

  /**
   * Records the start of an operation. Call it before sending the request, so that the operation
   * cannot take effect earlier.
   */
  invoke(client: string, call: Call): Pending {
    this.#operations += 1;
    const op = this.#operations;
    let ended = false;
    const end = (
      rest:
        | { readonly event: 'return'; readonly reply: Reply }
        | { readonly event: 'lost'; readonly why: string },
    ): void => {
      if (ended) return;
      ended = true;
      this.#push({ at: this.#init.now(), client, op, ...rest });
    };
    this.#push({ at: this.#init.now(), client, op, event: 'invoke', call });
    return {
      call,
      returned: (reply) => end({ event: 'return', reply }),
      lost: (why) => end({ event: 'lost', why }),
    };
  }

  #push(event: HistoryEvent): void {
    this.#events.push(event);
    this.#init.sink?.(JSON.stringify(event));
    this.#init.onEvent?.(event);
  }
}
