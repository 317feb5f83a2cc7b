/**
 * Reads a finished log by offsets in the original output, so that a live reader can resume at the
 * same offset even if the middle has since been truncated. A marker stands in for the truncated
 * section.
 */
import type { LogRef } from '../../core/cell/spec/types.ts';
import { utf8Length } from '../../core/lib/json-text.ts';
import { truncationMarker } from '../../core/lib/truncation-marker.ts';

export interface LogPart {
  /** The offset of the part's first byte in the original output. */
  readonly offset: number;
  /** The offset of the next part. */
  readonly next: number;
  readonly bytes: Uint8Array;
}

/**
 * The retained range of an execution's output, in original offsets: everything up to `end`, except
 * `cut` bytes at `cutAt`.
 */
export interface RetainedRange {
  readonly end: number;
  readonly cutAt: number;
  /** The number of truncated bytes; 0 if none. */
  readonly cut: number;
}

/** The byte range of the blob to read for the next part. */
export interface PartPlace {
  readonly offset: number;
  readonly from: number;
  readonly length: number;
  readonly isMark: boolean;
}

/** Maps an offset in the original output to a range of the blob. Returns undefined at the end. */
export function placeInBlob(
  { size, cut, cutAt }: LogRef,
  offset: number,
  lengthMax: number,
): PartPlace | undefined {
  const mark = cut === 0 ? 0 : utf8Length(truncationMarker(cut));
  const place = (from: number, end: number, isMark: boolean): PartPlace | undefined =>
    from >= end
      ? undefined
      : { offset, from, length: isMark ? end - from : Math.min(lengthMax, end - from), isMark };
  if (cut === 0) return place(offset, size, false);
  if (offset < cutAt) return place(offset, cutAt, false);
  if (offset < cutAt + cut) return place(cutAt, cutAt + mark, true);
  return place(offset - cut + mark, size, false);
}

/** Returns the retained range of a finished execution's output. */
export function retainedRangeOf({
  log,
  tail,
}: {
  readonly log: LogRef | null;
  readonly tail: string;
}): RetainedRange {
  if (log === null) {
    const { before, total } = readTail(tail);
    return { end: total, cutAt: 0, cut: before };
  }
  const { size, cut, cutAt } = log;
  return { end: cut === 0 ? size : size - utf8Length(truncationMarker(cut)) + cut, cutAt, cut };
}

/**
 * Returns the part of a log tail (the last output, stored with the result) that starts at `offset`.
 * A tail that begins with `[N bytes cut]` lacks the first N bytes of the output.
 */
export function partOfTail(tail: string, offset: number): LogPart | undefined {
  const { bytes, before, mark, total } = readTail(tail);
  if (offset >= total) return undefined;
  const from = offset < before ? 0 : mark + offset - before;
  return { offset, next: total, bytes: bytes.subarray(from) };
}

const CUT_MARKER = /^\[(\d+) bytes cut\]\n/;

export function isCutTail(tail: string): boolean {
  return CUT_MARKER.test(tail);
}

function readTail(tail: string) {
  const cut = CUT_MARKER.exec(tail);
  const before = cut === null ? 0 : Number(cut[1]);
  const bytes = new TextEncoder().encode(tail);
  const mark = cut === null ? 0 : utf8Length(cut[0]);
  return { bytes, before, mark, total: before + bytes.byteLength - mark };
}

/**
 * Returns the length of the longest prefix that ends on a character boundary, or the full length if
 * the end is not valid UTF-8.
 */
export function wholeCharacters(bytes: Uint8Array): number {
  const { length } = bytes;
  for (let back = 1; back <= Math.min(3, length); back++) {
    const byte = bytes[length - back]!;
    if ((byte & 0xc0) === 0x80) continue;
    const needs = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1;
    return needs > back ? length - back : length;
  }
  return length;
}
