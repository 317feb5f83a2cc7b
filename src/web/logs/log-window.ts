/**
 * A sliding window over a module's log. It grows at both ends and drops lines far from the reading
 * position, so memory use is bounded for a log of any length. This file has no side effects.
 */
import type { LogEventJson } from '../../http/views/events.ts';
import { utf8Length } from '../../core/lib/json-text.ts';
import { collapseOverwrites } from '../../core/lib/terminal-text.ts';

export interface LogLine {
  /** The byte offset of the line in the execution's output. */
  readonly offset: number;
  readonly text: string;
  /** When the line was printed, in ISO 8601 form. It is absent if the log has no timestamps. */
  readonly at?: string;
}

/**
 * Consecutive lines of one execution that are rendered together. Blocks are immutable, so a changed
 * block is always a new object.
 */
export interface LogBlock {
  readonly fence: number;
  readonly lines: readonly LogLine[];
}

export interface Execution {
  readonly fence: number;
  readonly attempt: number;
  readonly node: string;
  /** The error code of the execution, or '' if there is none or it is unknown. */
  readonly code: string;
  /**
   * The reason the rest of the execution's output is unavailable. It is absent if no output is
   * missing.
   */
  readonly lost?: 'node' | 'dropped' | 'silent';
}

const BLOCK_LINES = 200;
/**
 * Limits on how much of the log the browser keeps in memory. They are far above what fits on a
 * screen.
 */
const LINES_MAX = 4000;
const CHARACTERS_MAX = 4_000_000;
/**
 * An unterminated line longer than this is assumed to be a progress bar, and its overwritten text
 * is discarded.
 */
const OPEN_LENGTH_MAX = 64 * 1024;

export class LogWindow {
  #blocks: LogBlock[] = [];
  readonly #executions = new Map<number, Execution>();
  #lines = 0;
  #added = 0;
  #characters = 0;
  /** Whether the last line is still unterminated. */
  #isOpen = false;
  /**
   * The position of the next expected byte, in the form `fence.offset`, or '' before the first
   * event.
   */
  #next = '';

  get blocks(): readonly LogBlock[] {
    return this.#blocks;
  }

  /** The executions seen so far, oldest first. */
  get executions(): readonly Execution[] {
    return [...this.#executions.values()].toSorted((a, b) => a.fence - b.fence);
  }

  /** The position of the first line, or '' if the window is empty. */
  get start(): string {
    const [first] = this.#blocks;
    return first === undefined ? '' : logPositionOf(first.fence, first.lines[0]!.offset);
  }

  get next(): string {
    return this.#next;
  }

  get lines(): number {
    return this.#lines;
  }

  /** The total number of lines appended, including lines that were dropped later. */
  get added(): number {
    return this.#added;
  }

  get isFull(): boolean {
    return this.#lines > LINES_MAX || this.#characters > CHARACTERS_MAX;
  }

  has(place: string): boolean {
    return this.#blocks.some(({ fence, lines }) =>
      lines.some(({ offset }) => logPositionOf(fence, offset) === place),
    );
  }

  /**
   * Appends an event to the window.
   * @param linesMax The maximum number of lines to take from the event.
   */
  take(event: LogEventJson, linesMax = Infinity): void {
    if (event.type === 'execution' || event.type === 'lost') {
      this.#isOpen = false;
      this.#note(event);
      this.#next ||= logPositionOf(event.fence, event.type === 'execution' ? (event.from ?? 0) : 0);
    }
    if (event.type !== 'output') return;
    const { fence } = event;
    const enough = this.#added + linesMax;
    for (const part of partsOf(event)) {
      if (this.#added >= enough && !this.#isOpen) {
        this.#next = logPositionOf(fence, part.offset);
        return;
      }
      const last = this.#blocks.at(-1);
      const open = this.#isOpen && last?.fence === fence ? last.lines.at(-1) : undefined;
      if (open === undefined) this.#add(fence, part);
      else {
        const text = open.text + part.text;
        const kept = text.length > OPEN_LENGTH_MAX ? collapseOverwrites(text) : text;
        this.#blocks[this.#blocks.length - 1] = {
          fence,
          lines: [...last!.lines.slice(0, -1), { ...open, text: kept }],
        };
        this.#characters += kept.length - open.text.length;
      }
      this.#isOpen = !part.isEnded;
    }
    this.#next = logPositionOf(fence, event.next);
  }

  /** Prepends earlier events to the window and returns the number of lines added. */
  takeBefore(events: readonly LogEventJson[]): number {
    const earlier = new LogWindow();
    for (const event of events) earlier.take(event);
    for (const execution of earlier.executions)
      if (!this.#executions.has(execution.fence)) this.#executions.set(execution.fence, execution);
    this.#blocks = [...earlier.#blocks, ...this.#blocks];
    this.#lines += earlier.#lines;
    this.#characters += earlier.#characters;
    this.#next ||= earlier.#next;
    return earlier.#lines;
  }

  /**
   * Drops blocks from the start until the window fits its limits. Returns whether any were dropped.
   */
  dropFirst(): boolean {
    return this.#drop(() => this.#blocks.shift()!);
  }

  /**
   * Drops blocks from the end until the window fits its limits, and moves `next` back to the first
   * dropped line.
   */
  dropLast(): boolean {
    const dropped = this.#drop(() => {
      const block = this.#blocks.pop()!;
      this.#next = logPositionOf(block.fence, block.lines[0]!.offset);
      return block;
    });
    if (dropped) this.#isOpen = false;
    return dropped;
  }

  #drop(take: () => LogBlock): boolean {
    const before = this.#blocks.length;
    while (this.isFull && this.#blocks.length > 1) {
      const { lines } = take();
      this.#lines -= lines.length;
      for (const { text } of lines) this.#characters -= text.length;
    }
    return this.#blocks.length < before;
  }

  #note(event: Extract<LogEventJson, { type: 'execution' | 'lost' }>): void {
    const { fence, attempt, node } = event;
    const code = event.type === 'execution' ? (event.code ?? '') : '';
    const known = { fence, attempt, node, code };
    this.#executions.set(fence, event.type === 'lost' ? { ...known, lost: event.why } : known);
  }

  #add(fence: number, { offset, text, at }: LogLine): void {
    const last = this.#blocks.at(-1);
    const line = { offset, text, ...(at !== undefined && { at }) };
    if (last?.fence === fence && last.lines.length < BLOCK_LINES)
      this.#blocks[this.#blocks.length - 1] = { fence, lines: [...last.lines, line] };
    else this.#blocks.push({ fence, lines: [line] });
    this.#lines++;
    this.#added++;
    this.#characters += text.length;
  }
}

/** Formats a log position in the form that the API uses. */
export function logPositionOf(fence: number, offset: number): string {
  return `${fence}.${offset}`;
}

interface Part extends LogLine {
  readonly isEnded: boolean;
}

function partsOf(event: Extract<LogEventJson, { type: 'output' }>): Part[] {
  const { offset, next, text, base64 = '', times = [] } = event;
  const parts = text === undefined ? textsOf(bytesOf(base64)) : textsOf(text);
  // If the text's length does not match the event's byte range, the text is a marker for omitted
  // output. Every line of the marker gets the offset at which the omission starts.
  const length = parts.reduce((sum, part) => sum + part.bytes, 0);
  let at = offset;
  let mark = 0;
  return parts.map((part) => {
    while ((times[mark + 1]?.offset ?? Infinity) <= at) mark++;
    const time = times[mark];
    const own = {
      offset: at,
      text: part.text,
      isEnded: part.isEnded,
      ...(time && { at: time.at }),
    };
    if (length === next - offset) at += part.bytes;
    return own;
  });
}

interface Piece {
  readonly text: string;
  readonly bytes: number;
  readonly isEnded: boolean;
}

/** Splits output into lines. Invalid UTF-8 is decoded with replacement characters. */
function textsOf(printed: string | Uint8Array): Piece[] {
  const pieces: Piece[] = [];
  for (let at = 0; at < printed.length;) {
    const end = typeof printed === 'string' ? printed.indexOf('\n', at) : printed.indexOf(10, at);
    const isEnded = end !== -1;
    const to = isEnded ? end : printed.length;
    const text =
      typeof printed === 'string'
        ? printed.slice(at, to)
        : new TextDecoder().decode(printed.subarray(at, to));
    const bytes = typeof printed === 'string' ? utf8Length(text) : to - at;
    pieces.push({ text, bytes: bytes + (isEnded ? 1 : 0), isEnded });
    at = to + 1;
  }
  return pieces;
}

function bytesOf(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (sign) => sign.codePointAt(0)!);
}

const ends = {
  node: (node: string) => `Node ${node} was lost, along with the rest of this log`,
  dropped: (node: string) => `The module was stopped or requeued on ${node}`,
  silent: (node: string) =>
    `Node ${node} is not responding, so the rest of this log is unavailable`,
} as const;

/**
 * Returns the note to show between the logs of two executions, such as "Attempt 1 failed; restarted
 * on anser", or '' for none. `before` is undefined at the start of the log, and `after` at its end.
 */
export function noteBetween(before: Execution | undefined, after: Execution | undefined): string {
  const end =
    before?.lost !== undefined
      ? ends[before.lost](before.node)
      : before === undefined
        ? ''
        : `Attempt ${before.attempt} failed${before.code === '' ? '' : ` (${before.code})`}`;
  if (after === undefined) return before?.lost === undefined ? '' : end;
  if (end === '') return after.attempt > 1 ? `Attempt ${after.attempt} on ${after.node}` : '';
  return `${end}; restarted on ${after.node}`;
}
