/**
 * Searches a module's log as a terminal would show it: colour codes inside a word do not prevent a
 * match, and overwritten text is not found. For a tenfold speed-up, the log is decoded as Latin-1
 * and searched in large blocks.
 */
import { collapseOverwrites, withoutColours } from '../../core/lib/terminal-text.ts';
import type { LogEvent, LogPosition } from '../../runtime/api.ts';
import { LOG_HITS_MAX } from '../limits.ts';

/**
 * The size of a search block. Node.js stores strings over 1 MiB outside the heap, so they add no
 * garbage collection work.
 */
const BLOCK_BYTES = 2 * 1024 * 1024;
/** Longer lines are searched in pieces, and a match that spans two pieces is missed. */
const LINE_BYTES_MAX = 8 * 1024 * 1024;
const NEWLINE = 0x0a;

export interface LogHits {
  /** The total number of matches. */
  readonly count: number;
  /** The number of lines with at least one match. */
  readonly lines: number;
  /** The start positions of the last LOG_HITS_MAX matching lines. */
  readonly places: readonly LogPosition[];
}

export async function findInLog(events: AsyncIterable<LogEvent>, text: string): Promise<LogHits> {
  const search = new LogSearch(text);
  for await (const event of events) {
    if (event.type === 'output') search.take(event);
    else search.endLine();
  }
  search.endLine();
  return search.hits;
}

class LogSearch {
  readonly #pattern: RegExp;
  #count = 0;
  #lines = 0;
  #places: LogPosition[] = [];
  /** Data that has not been searched yet. It starts at the beginning of a line. */
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #wantedBytes = BLOCK_BYTES;
  #at: LogPosition = { fence: 0, offset: 0 };

  constructor(text: string) {
    this.#pattern = new RegExp(Array.from(text, eitherCase).join(''), 'g');
  }

  get hits(): LogHits {
    return { count: this.#count, lines: this.#lines, places: this.#places.slice(-LOG_HITS_MAX) };
  }

  take({ fence, offset, next, bytes }: Extract<LogEvent, { type: 'output' }>): void {
    // Detect the marker that stands in for a truncated part of the log. Its byte length differs
    // from the range of offsets that it covers.
    const isMark = next - offset !== bytes.byteLength;
    if (isMark) this.endLine();
    if (this.#bytes === 0) this.#at = { fence, offset };
    this.#pieces.push(bytes);
    this.#bytes += bytes.byteLength;
    if (isMark) this.endLine();
    else if (this.#bytes >= this.#wantedBytes) this.#lookAtLines();
  }

  /** Ends the current line, because the next data belongs to another execution or follows a gap. */
  endLine(): void {
    if (this.#bytes > 0) this.#look(Buffer.concat(this.#pieces).toString('latin1'));
    this.#rest(new Uint8Array(0));
  }

  #lookAtLines(): void {
    const bytes = Buffer.concat(this.#pieces);
    const whole = bytes.length > LINE_BYTES_MAX ? bytes.length : bytes.lastIndexOf(NEWLINE) + 1;
    this.#look(bytes.toString('latin1', 0, whole));
    const { fence, offset } = this.#at;
    this.#at = { fence, offset: offset + whole };
    this.#rest(bytes.subarray(whole));
  }

  #rest(bytes: Uint8Array): void {
    this.#pieces = bytes.byteLength === 0 ? [] : [bytes];
    this.#bytes = bytes.byteLength;
    this.#wantedBytes = BLOCK_BYTES + this.#bytes;
  }

  /**
   * Searches a block of complete lines. `printed` is the raw output, and `seen` is the text that a
   * terminal would show. Both have the same number of lines, but at different offsets.
   */
  #look(printed: string): void {
    const seen = withoutColours(collapseOverwrites(printed));
    const { fence, offset } = this.#at;
    let [seenLine, printedLine, lastFound] = [0, 0, -1];
    for (const { index } of seen.matchAll(this.#pattern)) {
      for (
        let end = seen.indexOf('\n', seenLine);
        end !== -1 && end < index;
        end = seen.indexOf('\n', seenLine)
      ) {
        seenLine = end + 1;
        printedLine = printed.indexOf('\n', printedLine) + 1;
      }
      this.#count++;
      if (lastFound === seenLine) continue;
      lastFound = seenLine;
      this.#lines++;
      this.#places.push({ fence, offset: offset + printedLine });
    }
    if (this.#places.length > 2 * LOG_HITS_MAX) this.#places = this.#places.slice(-LOG_HITS_MAX);
  }
}

/** Returns a pattern that matches the UTF-8 bytes of a character in either case. */
function eitherCase(character: string): string {
  const forms = new Set([character, character.toLowerCase(), character.toUpperCase()]);
  const bytes = Array.from(forms, (form) =>
    Array.from(Buffer.from(form), (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join(''),
  );
  return bytes.every((form) => form.length === 4)
    ? `[${bytes.join('')}]`
    : `(?:${bytes.join('|')})`;
}
