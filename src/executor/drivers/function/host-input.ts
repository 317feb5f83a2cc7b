/**
 * Orders what the supervisor reads from a pooled process. Messages and output arrive separately, so
 * a message that ends a call waits until that call's output has been read, and later ones wait
 * behind it.
 */
import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';
import type { Line } from '../../shared/lines.ts';

/** The pause between two reads of a busy stream. Without it, each result would wake the supervisor. */
const REST_MS = 2;
const KINDS_AFTER_OUTPUT: ReadonlySet<string> = new Set(['end', 'next']);

interface Source {
  pause(): unknown;
  resume(): unknown;
}

type Entry = Line | (() => unknown);

export class HostInput {
  readonly #onLine: (line: Line) => void;
  readonly #sources: Source[] = [];
  /** The entries that wait for output to be read, and those behind them. */
  #held: Entry[] | undefined;
  #pauses = 0;
  #onResume: (() => void)[] = [];
  #isResting = false;

  constructor(onLine: (line: Line) => void) {
    this.#onLine = onLine;
  }

  add(source: Source): void {
    this.#sources.push(source);
  }

  receive(line: Line): void {
    this.#handle(line, false);
  }

  /** Calls back once all that the process has written so far has been handled. */
  afterOutput(callback: () => unknown): void {
    this.#whenRead(() => this.#handle(callback, false));
  }

  /** Stops reading until the returned function is called. */
  pause(): () => void {
    if (this.#pauses++ === 0) for (const source of this.#sources) source.pause();
    return () => {
      if (--this.#pauses > 0) return;
      for (const source of this.#sources) source.resume();
      for (const callback of this.#onResume.splice(0)) callback();
    };
  }

  /** Stops reading for REST_MS. */
  rest(): void {
    if (this.#isResting) return;
    this.#isResting = true;
    const resume = this.pause();
    setTimeout(() => {
      this.#isResting = false;
      resume();
    }, REST_MS);
  }

  /** @param hasOutput Whether the output that preceded the entry has been read. */
  #handle(entry: Entry, hasOutput: boolean): void {
    if (this.#held !== undefined) this.#held.push(entry);
    else if (typeof entry === 'function') entry();
    else if (hasOutput || !KINDS_AFTER_OUTPUT.has(entry.kind)) this.#onLine(entry);
    else this.#hold(entry);
  }

  #hold(first: Line): void {
    const held: Entry[] = [first];
    this.#held = held;
    let countWithOutput = 0;
    this.#whenRead(
      () => {
        this.#held = undefined;
        held.forEach((entry, at) => this.#handle(entry, at < countWithOutput));
      },
      () => (countWithOutput = held.length),
    );
  }

  /**
   * Calls back after one whole turn of the event loop during which reading is not paused.
   * @param onTurn Called when that turn begins.
   */
  #whenRead(callback: () => void, onTurn?: () => void): void {
    const again = (): void => void this.#onResume.push(() => this.#whenRead(callback, onTurn));
    setImmediate(() => {
      if (this.#pauses > 0) return again();
      onTurn?.();
      setImmediate(() => (this.#pauses > 0 ? again() : callback()));
    });
  }
}

/**
 * Makes the sockets that `create` opens stop reading when they are paused. By default they first
 * fill a buffer, and `spawn` has no option for its size.
 */
export function withoutReadAhead(create: () => void): void {
  const bytes = getDefaultHighWaterMark(false);
  setDefaultHighWaterMark(false, 0);
  try {
    create();
  } finally {
    setDefaultHighWaterMark(false, bytes);
  }
}
