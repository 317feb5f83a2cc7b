/** Searches a piece of a stream for fixed patterns, optionally ignoring some of its characters. */

export type Range = readonly [start: number, end: number];

export interface Found {
  readonly ranges: Range[];
  /** The offset from which the text may be the beginning of a pattern, or else its length. */
  readonly openFrom: number;
}

/** A text from which some parts were removed. */
interface Reduced {
  readonly text: string;
  /** Converts offsets in `text` to offsets in the original. */
  inOriginal(found: Found): Found;
}

export function search(text: string, patterns: readonly string[]): Found {
  const ranges: Range[] = [];
  let openFrom = text.length;
  for (const pattern of patterns) {
    for (let at = text.indexOf(pattern); at >= 0; at = text.indexOf(pattern, at + 1))
      ranges.push([at, at + pattern.length]);
    const first = pattern[0]!;
    let at = text.indexOf(first, text.length - pattern.length + 1);
    while (at >= 0 && at < openFrom && !pattern.startsWith(text.slice(at)))
      at = text.indexOf(first, at + 1);
    if (at >= 0) openFrom = Math.min(openFrom, at);
  }
  return { ranges, openFrom };
}

export function union(...all: Found[]): Found {
  return {
    ranges: all.flatMap(({ ranges }) => ranges),
    openFrom: Math.min(...all.map(({ openFrom }) => openFrom)),
  };
}

/**
 * Removes the matches of a global regular expression.
 * @param before The preceding text, which the expression may look behind at.
 */
export function without(original: string, ignored: RegExp, before = ''): Reduced {
  /** For each piece of the result, where it begins there and in the original. */
  const starts: Range[] = [[0, 0]];
  let text = '';
  let from = 0;
  for (const { index, 0: match } of (before + original).matchAll(ignored)) {
    const start = index - before.length;
    if (start < 0) continue;
    text += original.slice(from, start);
    from = start + match.length;
    starts.push([text.length, from]);
  }
  text += original.slice(from);
  return {
    text,
    inOriginal: ({ ranges, openFrom }) => ({
      ranges: ranges.map(([start, end]) => [
        offsetOf(starts, start),
        offsetOf(starts, end - 1) + 1,
      ]),
      openFrom: openFrom === text.length ? original.length : offsetOf(starts, openFrom),
    }),
  };
}

function offsetOf(starts: readonly Range[], at: number): number {
  let [low, high] = [0, starts.length - 1];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (starts[middle]![0] <= at) low = middle;
    else high = middle - 1;
  }
  const [inReduced, inOriginal] = starts[low]!;
  return inOriginal + at - inReduced;
}
