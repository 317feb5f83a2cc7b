/**
 * Looks for text in all that a module printed, as it is seen on a terminal: colours within a word do not hide it, and what was
 * written over is not found. Bytes are looked at as one character each, and many at a time: that takes a tenth of the time.
 */
import { lastWritten, withoutColours } from '../../../core/lib/seen-text.ts';
import type { LogEvent, LogPosition } from '../../../runtime/api.ts';
import { LOG_HITS_MAX } from '../limits.ts';

/** Looked at together. Node.js keeps texts of more than a mebibyte outside its heap, so they cost no collection of garbage. */
const BLOCK_BYTES = 2 * 1024 * 1024;
/** A longer line is looked at in parts, and what lies across two of them is not found. */
const LINE_BYTES_MAX = 8 * 1024 * 1024;
const NEWLINE = 0x0a;

export interface LogHits {
  /** All of them. */
  readonly count: number;
  /** Lines that have one or more. */
  readonly lines: number;
  /** Where the last of these lines begin. */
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
  /** Not looked at yet; the first of them begins a line. */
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
    // A mark stands for what was cut out, and is shorter than that.
    const isMark = next - offset !== bytes.byteLength;
    if (isMark) this.endLine();
    if (this.#bytes === 0) this.#at = { fence, offset };
    this.#pieces.push(bytes);
    this.#bytes += bytes.byteLength;
    if (isMark) this.endLine();
    else if (this.#bytes >= this.#wantedBytes) this.#lookAtLines();
  }

  /** What comes next is printed by another execution, or after a gap. */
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

  /** Whole lines. Both texts have the same ones, in other lengths. */
  #look(printed: string): void {
    const seen = withoutColours(lastWritten(printed));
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

/** A character in upper and lower case, as the bytes of its UTF-8. */
function eitherCase(character: string): string {
  const forms = new Set([character, character.toLowerCase(), character.toUpperCase()]);
  const bytes = Array.from(forms, (form) =>
    Array.from(Buffer.from(form), (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join(''),
  );
  return bytes.every((form) => form.length === 4)
    ? `[${bytes.join('')}]`
    : `(?:${bytes.join('|')})`;
}
