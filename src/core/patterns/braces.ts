/**
 * Expands `{a,b}` and `{1..3}` as bash does. Expansion comes before matching, because a choice may
 * contain `/` or `**`, and picomatch reads `{1..10}` as a range of single characters.
 */
import { SkeinError } from '../../errors.ts';

const EXPANSIONS_MAX = 100_000;
/** The limit for a branch or tag pattern, which a node matches while it handles a delivery. */
export const REF_EXPANSIONS_MAX = 256;
const RANGE = /^(?:(-?\d+)\.\.(-?\d+)|([a-z])\.\.([a-z]))(?:\.\.-?(\d+))?$/i;

/**
 * Returns the distinct patterns that a pattern stands for. Other braces, and those after a
 * backslash, are ordinary characters.
 * @throws SkeinError REQUEST_INVALID if there are more than `countMax`.
 */
export function expandBraces(pattern: string, countMax = EXPANSIONS_MAX): string[] {
  const expanded: string[] = [];
  const seen = new Set<string>();
  const visit = (text: string): void => {
    if (seen.has(text)) return;
    seen.add(text);
    const braces = firstBraces(text);
    if (braces !== undefined)
      for (const choice of braces.choices) visit(braces.before + choice + braces.after);
    else if (expanded.push(text) > countMax)
      throw new SkeinError(
        'REQUEST_INVALID',
        `the braces in ${JSON.stringify(pattern.slice(0, 200))} stand for more than ${countMax} patterns; use a wildcard instead`,
      );
  };
  visit(pattern);
  return expanded;
}

interface Braces {
  readonly before: string;
  readonly choices: Iterable<string>;
  readonly after: string;
}

/** Finds the list or range that closes first, which therefore contains no other. */
function firstBraces(text: string): Braces | undefined {
  // The positions of each open brace and of its commas.
  const open: number[][] = [];
  for (const { 0: sign, index } of text.matchAll(/\\.|[{,}]/gs)) {
    if (sign === '{') open.push([index]);
    if (sign === ',') open.at(-1)?.push(index);
    const marks = sign === '}' ? open.pop() : undefined;
    if (marks === undefined) continue;
    const list = marks.map((mark, at) => text.slice(mark + 1, marks[at + 1] ?? index));
    const choices = list.length > 1 ? list : rangeOf(list[0]!);
    if (choices !== undefined)
      return { before: text.slice(0, marks[0]), choices, after: text.slice(index + 1) };
  }
  return undefined;
}

function rangeOf(text: string): Iterable<string> | undefined {
  const match = RANGE.exec(text);
  if (match === null) return undefined;
  const [, from = '', to = '', first, last = '', by] = match;
  const step = Number(by) || 1;
  if (first !== undefined)
    return count(first.charCodeAt(0), last.charCodeAt(0), step, String.fromCharCode);
  if (![from, to, step].map(Number).every(Number.isSafeInteger)) return undefined;
  const isPadded = [from, to].some((end) => /^-?0\d/.test(end));
  const width = isPadded ? Math.max(from.length, to.length) : 0;
  return count(Number(from), Number(to), step, (value) =>
    value < 0 ? `-${String(-value).padStart(width - 1, '0')}` : String(value).padStart(width, '0'),
  );
}

function* count(
  from: number,
  to: number,
  step: number,
  print: (value: number) => string,
): Generator<string> {
  for (let offset = 0; offset <= Math.abs(to - from); offset += step)
    yield print(from < to ? from + offset : from - offset);
}
