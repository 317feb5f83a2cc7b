/** The ranges in patterns, such as `{1..12}`, `{00..30..5}` and `{a..f}`. */

const RANGE = /^(?:(-?\d+)\.\.(-?\d+)|([a-z])\.\.([a-z]))(?:\.\.-?(\d+))?$/i;

export interface Range {
  /** Whether the ends are character codes. */
  readonly isLetters: boolean;
  readonly from: number;
  readonly to: number;
  readonly step: number;
  /** The length to which numbers are padded with zeros, or 0. */
  readonly width: number;
}

/** @param text What is between the braces. */
export function parseRange(text: string): Range | undefined {
  const match = RANGE.exec(text);
  if (match === null) return undefined;
  const [, from = '', to = '', first, last = '', by] = match;
  const step = Number(by) || 1;
  if (first !== undefined)
    return { isLetters: true, from: first.charCodeAt(0), to: last.charCodeAt(0), step, width: 0 };
  if (![from, to, step].map(Number).every(Number.isSafeInteger)) return undefined;
  const isPadded = [from, to].some((end) => /^-?0\d/.test(end));
  const width = isPadded ? Math.max(from.length, to.length) : 0;
  return { isLetters: false, from: Number(from), to: Number(to), step, width };
}

function print({ isLetters, width }: Range, value: number): string {
  if (isLetters) return String.fromCharCode(value);
  return value < 0
    ? `-${String(-value).padStart(width - 1, '0')}`
    : String(value).padStart(width, '0');
}

export function* valuesOf(range: Range): Generator<string> {
  const { from, to, step } = range;
  for (let offset = 0; offset <= Math.abs(to - from); offset += step)
    yield print(range, from < to ? from + offset : from - offset);
}

/** Like `valuesOf`, but yields `12[0-9][0-9]` for 1200 to 1299, so that a long range stays cheap. */
export function* patternsOf(range: Range): Generator<string> {
  const { isLetters, from, to, step, width } = range;
  const [low, high] = [Math.min(from, to), Math.max(from, to)];
  if (isLetters || step !== 1 || low < 0) return yield* valuesOf(range);
  for (let value = low; value <= high;) {
    const fits = (size: number): boolean =>
      (value > 0 || width > 0) && value % size === 0 && size - 1 <= high - value;
    let digits = 0;
    while (fits(10 ** (digits + 1))) digits += 1;
    const text = print(range, value);
    yield text.slice(0, text.length - digits) + '[0-9]'.repeat(digits);
    value += 10 ** digits;
  }
}

/** Returns whether a value of the range ends at `end` in a text, and starts where it may. */
export function hasValueBefore(
  range: Range,
  text: string,
  end: number,
  mayStart: readonly boolean[],
): boolean {
  const lengthMax = Math.max(print(range, range.from).length, print(range, range.to).length);
  for (let start = Math.max(0, end - lengthMax); start < end; start++)
    if (mayStart[start]! && includes(range, text.slice(start, end))) return true;
  return false;
}

function includes(range: Range, text: string): boolean {
  const { isLetters, from, to, step } = range;
  const value = isLetters ? text.charCodeAt(0) : Number.parseInt(text, 10);
  const isBetween = Math.min(from, to) <= value && value <= Math.max(from, to);
  return isBetween && (value - from) % step === 0 && print(range, value) === text;
}
