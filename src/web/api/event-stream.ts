/**
 * Reads server-sent events by `fetch`: unlike EventSource it can say where to begin, and hears why the node refuses. A stream
 * that breaks off is taken up again after its last event.
 */
import { effect } from '@preact/signals';
import { ask, Refusal } from './api.ts';
import { EventParser, type StreamEvent } from './event-parser.ts';
import { holdStream, type HeldStream } from './held-streams.ts';

interface StreamInit {
  /** Id of the last event that is known already; '' = none. */
  readonly after: string;
  /** Events that came together. */
  readonly events: (events: readonly StreamEvent[]) => void;
  /** Event after which nothing more comes. @default never */
  readonly last?: string;
  readonly failed?: (refusal: Refusal) => void;
  /** It has begun, or begun again: without an id before it, something may have been missed. */
  readonly begun?: () => void;
  /** It is asked again after others had their turn, in which nothing could be heard. */
  readonly asked?: () => void;
  /** Anything came: the node lives, also when nothing happens. */
  readonly heard?: () => void;
  /** The node is not there, or was lost. It is asked again. */
  readonly lost?: () => void;
}

const RETRY_MS = 500;
const RETRY_MS_MAX = 5000;
/** Who reads in turns has read all that there is when nothing has come for so long, */
const QUIET_MS = 100;
/** or makes room after this, */
const TURN_MS = 1000;
/** and comes back later: soon enough for who takes a silent node for gone. */
const AGAIN_MS = 500;

/** @returns ends it. */
export function followEvents(
  path: string,
  { after, events, last = '', failed, begun, asked, heard, lost }: StreamInit,
): () => void {
  const ended = new AbortController();
  const place = holdStream();
  let id = after;
  const read = async (turn: Turn): Promise<boolean> => {
    const response = await ask(path, {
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
    let wait = RETRY_MS;
    while (!ended.signal.aborted) {
      const began = performance.now();
      const turn = new Turn(place, ended.signal);
      try {
        if (await read(turn)) return;
      } catch (error) {
        if (error instanceof Refusal && error.status < 500) return failed?.(error);
      } finally {
        turn.end();
      }
      if (turn.isOver) {
        await sleep(AGAIN_MS);
        asked?.();
        continue;
      }
      if (!ended.signal.aborted) lost?.();
      if (performance.now() - began > RETRY_MS_MAX) wait = RETRY_MS;
      await sleep(wait);
      wait = Math.min(2 * wait, RETRY_MS_MAX);
    }
  })().finally(() => place.end());
  return () => ended.abort();
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** One request: it lasts as long as the stream, or until all was read when other tabs need the connection. */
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
