/**
 * Keeps the last bytes of an unbounded stream in constant memory, and returns them as text without
 * splitting a character.
 */
import { isUtf8 } from 'node:buffer';
import { TAIL_BYTES_MAX } from './limits.ts';

/**
 * The buffer holds twice as many bytes as the returned tail, so that the tail can be made to begin
 * at the start of a line.
 */
const KEEP_BYTES = 2 * TAIL_BYTES_MAX;
/** How many bytes may be skipped so that a truncated tail begins at the start of a line. */
const LINE_SEARCH_BYTES = 256;
/** The space reserved for the longest marker, `[18014398509481984 bytes cut]\n`. */
const MARK_BYTES_MAX = 32;
const ESCAPE = 0x1b;
const NEWLINE = 0x0a;

export class Tail {
  #kept: Buffer | undefined;
  #length = 0;
  #total = 0;

  get empty(): boolean {
    return this.#total === 0;
  }

  /** Whether `text` returns the complete output, byte for byte. */
  get isWhole(): boolean {
    return (
      this.#kept === undefined ||
      (this.#total <= TAIL_BYTES_MAX && isUtf8(this.#kept.subarray(0, this.#length)))
    );
  }

  /** Returns the bytes from `offset` on, or from a later offset if earlier ones were dropped. */
  since(offset: number): { readonly offset: number; readonly bytes: Uint8Array } {
    const first = this.#total - this.#length;
    const from = Math.min(this.#total, Math.max(first, offset));
    return {
      offset: from,
      bytes: Uint8Array.from(this.#kept?.subarray(from - first, this.#length) ?? []),
    };
  }

  append(bytes: Uint8Array): void {
    this.#total += bytes.length;
    this.#kept ??= Buffer.allocUnsafe(KEEP_BYTES);
    if (bytes.length >= KEEP_BYTES) {
      this.#kept.set(bytes.subarray(bytes.length - KEEP_BYTES));
      this.#length = KEEP_BYTES;
      return;
    }
    const overflow = this.#length + bytes.length - KEEP_BYTES;
    if (overflow > 0) {
      this.#kept.copyWithin(0, overflow, this.#length);
      this.#length -= overflow;
    }
    this.#kept.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  appendText(text: string): void {
    if (text === '') return;
    // Only the end is kept, so avoid encoding all of a huge string.
    const end = text.length > KEEP_BYTES ? text.slice(-KEEP_BYTES) : text;
    this.append(Buffer.from(end));
    this.#total += text.length - end.length;
  }

  clear(): void {
    this.#length = 0;
    this.#total = 0;
  }

  /**
   * Returns at most TAIL_BYTES_MAX bytes of UTF-8, beginning with `[N bytes cut]` if output was
   * dropped.
   */
  text(): string {
    if (this.#kept === undefined) return '';
    return boundedText(this.#kept.subarray(0, this.#length), this.#total - this.#length);
  }
}

/**
 * Decodes the end of `bytes` into at most TAIL_BYTES_MAX bytes of text.
 * @param cutBytes The number of bytes already dropped before `bytes`.
 */
export function boundedText(bytes: Buffer, cutBytes: number): string {
  if (cutBytes === 0 && bytes.length <= TAIL_BYTES_MAX) {
    const whole = bytes.toString('utf8');
    // Invalid UTF-8 grows when it is decoded, so the text may need to be cut after all.
    if (Buffer.byteLength(whole) <= TAIL_BYTES_MAX) return whole;
  }
  const room = TAIL_BYTES_MAX - MARK_BYTES_MAX;
  const decoded = isUtf8(bytes) ? bytes : Buffer.from(bytes.toString('utf8'));
  const start = cutPoint(decoded, Math.max(0, decoded.length - room));
  // Count the dropped bytes in terms of the original output. Decoding invalid UTF-8 may have made
  // the text longer.
  const cut = cutBytes + Math.round((start / decoded.length) * bytes.length);
  return `[${cut} bytes cut]\n${decoded.toString('utf8', start)}`;
}

/**
 * Moves `from` forward to the next line if that is near, or else past any partial character or
 * colour escape sequence.
 */
function cutPoint(bytes: Buffer, from: number): number {
  let start = from;
  while (start < bytes.length && ((bytes[start] ?? 0) & 0xc0) === 0x80) start++;
  if (start === 0) return 0;
  const newline = bytes.subarray(start - 1, start + LINE_SEARCH_BYTES).indexOf(NEWLINE);
  if (newline >= 0) return start + newline;
  const escape = bytes.subarray(Math.max(0, start - 16), start).lastIndexOf(ESCAPE);
  if (escape < 0) return start;
  let at = Math.max(0, start - 16) + escape + 2;
  while (at < bytes.length && ((bytes[at] ?? 0) < 0x40 || (bytes[at] ?? 0) > 0x7e)) at++;
  return Math.max(start, at + 1);
}

/** Truncates text to at most `bytesMax` bytes of UTF-8 without splitting a character. */
export function clipText(text: string, bytesMax: number): string {
  if (text.length * 3 <= bytesMax || Buffer.byteLength(text) <= bytesMax)
    return text.toWellFormed();
  const bytes = Buffer.from(text.slice(0, bytesMax));
  let end = Math.min(bytes.length, bytesMax - 3);
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  return `${bytes.toString('utf8', 0, end)}…`;
}
