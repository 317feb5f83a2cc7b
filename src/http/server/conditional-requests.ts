/** Conditional and range requests (RFC 9110, sections 13 and 14). */
import type { IncomingHttpHeaders } from 'node:http';

export interface ByteRange {
  readonly from: number;
  /** The end offset, exclusive. */
  readonly to: number;
}

/**
 * Returns whether `If-None-Match` matches.
 * @param tag The current ETag, with its quotes.
 */
export function matchesIfNoneMatch(headers: IncomingHttpHeaders, tag: string): boolean {
  const known = headers['if-none-match'];
  if (known === undefined) return false;
  return known.split(',').some((one) => ['*', tag, `W/${tag}`].includes(one.trim()));
}

/**
 * Parses the `Range` header.
 * @returns `whole` if there is no single valid range or `If-Range` does not match, because a full
 * response is always allowed; `none` if the range is outside the file.
 */
export function parseRangeHeader(
  headers: IncomingHttpHeaders,
  tag: string,
  size: number,
): ByteRange | 'whole' | 'none' {
  const { range, 'if-range': ifRange } = headers;
  const [, first = '', last = ''] = /^bytes=\s*(\d*)-(\d*)\s*$/i.exec(range ?? '') ?? [];
  if (first + last === '' || size === 0 || (ifRange !== undefined && ifRange !== tag))
    return 'whole';
  if (first === '')
    return Number(last) === 0 ? 'none' : { from: Math.max(0, size - Number(last)), to: size };
  if (last !== '' && Number(last) < Number(first)) return 'whole';
  const from = Number(first);
  return from >= size
    ? 'none'
    : { from, to: last === '' ? size : Math.min(Number(last) + 1, size) };
}
