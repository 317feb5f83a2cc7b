/**
 * Records a simulation as a hash of all events and as its last human-readable lines. Equal seeds
 * give equal hashes, so a difference proves that nondeterminism has leaked in.
 */

/** Lines kept for the report of a failing seed. */
export const TRACE_LINES_MAX = 400;

export class TraceHash {
  #high = 0x811c9dc5;
  #low = 0x9e3779b9;
  readonly #real = new Float64Array(1);
  readonly #words = new Uint32Array(this.#real.buffer);

  number(value: number): void {
    this.#real[0] = value;
    this.#word(this.#words[0] as number);
    this.#word(this.#words[1] as number);
  }

  text(value: string): void {
    for (let i = 0; i < value.length; i += 1) this.#word(value.charCodeAt(i));
  }

  /**
   * Hashes only the length and the last bytes. Together with event times and order, that suffices
   * to detect diverging histories.
   */
  bytes(value: Uint8Array): void {
    for (let i = Math.max(0, value.length - 8); i < value.length; i += 1)
      this.#high = Math.imul(this.#high ^ (value[i] as number), 0x01000193);
    this.#word(value.length);
  }

  /** Returns the hash as 16 hex digits. */
  digest(): string {
    return [this.#high, this.#low]
      .map((word) => (word >>> 0).toString(16).padStart(8, '0'))
      .join('');
  }

  #word(word: number): void {
    this.#high = Math.imul(this.#high ^ word, 0x01000193);
    this.#low = Math.imul((this.#low << 5) ^ (this.#low >>> 27) ^ word ^ this.#high, 0x85ebca6b);
  }
}

export interface TraceLine {
  /** Virtual time in ms. */
  readonly time: number;
  /** The source of the line: `world`, a node's name or `client`. */
  readonly who: string;
  readonly text: string;
}

/**
 * A cheap ring buffer of the lines written by the environment and the nodes, with optional
 * listeners.
 */
export class Trace {
  /** Called for each line. The timeline, if there is one, listens here. */
  onLine: ((line: TraceLine) => void) | undefined;
  readonly #lines: TraceLine[] = [];
  readonly #print: ((line: string) => void) | undefined;
  #next = 0;

  constructor(print?: (line: string) => void) {
    this.#print = print;
  }

  line(time: number, who: string, text: string): void {
    const line = { time, who, text };
    this.#lines[this.#next % TRACE_LINES_MAX] = line;
    this.#next += 1;
    this.#print?.(formatLine(line));
    this.onLine?.(line);
  }

  /** Returns the last `count` lines, oldest first. */
  last(count: number): string[] {
    const kept = Math.min(count, this.#next, TRACE_LINES_MAX);
    const lines: string[] = [];
    for (let i = this.#next - kept; i < this.#next; i += 1)
      lines.push(formatLine(this.#lines[i % TRACE_LINES_MAX] as TraceLine));
    return lines;
  }
}

export function formatLine({ time, who, text }: TraceLine): string {
  return `${(time / 1000).toFixed(4).padStart(11)} s  ${who.padEnd(7)} ${text}`;
}
