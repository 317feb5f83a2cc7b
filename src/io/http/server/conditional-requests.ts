/** Requests for less than a whole file (RFC 9110, sections 13 and 14): what is there already, and what is missing of it. */
import type { IncomingHttpHeaders } from 'node:http';

export interface Part {
  readonly from: number;
  /** The first byte behind it. */
  readonly to: number;
}

/** @param tag of what is there now, with its quotes. */
export function hasAlready(headers: IncomingHttpHeaders, tag: string): boolean {
  const known = headers['if-none-match'];
  if (known === undefined) return false;
  return known.split(',').some((one) => ['*', tag, `W/${tag}`].includes(one.trim()));
}

/**
 * One part of a file: the first bytes, the last ones, or some between. @returns `whole` also where a program asks for several
 * parts, or for one of another file: it may always be given the whole one. `none`: the file ends before.
 */
export function partOf(
  headers: IncomingHttpHeaders,
  tag: string,
  size: number,
): Part | 'whole' | 'none' {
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
