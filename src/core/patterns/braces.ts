/**
 * Parses and expands `{a,b}` and `{1..3}` as bash does. Expansion comes before matching, because a
 * choice may contain `/` or `**`, and picomatch reads `{1..10}` as a range of single characters.
 */
import { SkeinError } from '../../errors.ts';
import { parseRange, valuesOf, type Range } from './range.ts';

const EXPANSIONS_MAX = 100_000;

/** Plain text, a range or a list. */
export type BracePart = string | Range | { readonly choices: readonly (readonly BracePart[])[] };

/** Braces around anything but a list or a range, and those after a backslash, are plain text. */
export function parseBraces(pattern: string): BracePart[] {
  const parts: BracePart[] = [];
  // The positions in `parts` of each open brace and of its commas.
  const open: number[][] = [];
  for (const token of pattern.match(/[{,}]|(?:\\.|[^{,}])+/gs) ?? []) {
    if (token === '{') open.push([parts.length]);
    if (token === ',') open.at(-1)?.push(parts.length);
    const marks = (token === '}' ? open.pop() : undefined) ?? [];
    const choices = marks.map((mark, at) => parts.slice(mark + 1, marks[at + 1]));
    const braces = choices.length > 1 ? { choices } : rangeIn(choices[0]);
    if (braces === undefined) parts.push(token);
    else parts.splice(marks[0]!, Infinity, braces);
  }
  return parts;
}

function rangeIn([first, second]: readonly BracePart[] = []): Range | undefined {
  return typeof first === 'string' && second === undefined ? parseRange(first) : undefined;
}

/**
 * Returns the distinct patterns that a pattern stands for.
 * @throws SkeinError REQUEST_INVALID if there are too many.
 */
export function expandBraces(pattern: string, expandRange = valuesOf): string[] {
  function* textsOf(part: BracePart): Generator<string> {
    if (typeof part === 'string') yield part;
    else if ('choices' in part) for (const choice of part.choices) yield* expand(choice);
    else yield* expandRange(part);
  }
  function expand(parts: readonly BracePart[]): string[] {
    let texts = [''];
    for (const part of parts)
      texts = distinct(joined(texts, distinct(textsOf(part), pattern)), pattern);
    return texts;
  }
  return expand(parseBraces(pattern));
}

function* joined(starts: readonly string[], ends: readonly string[]): Generator<string> {
  for (const start of starts) for (const end of ends) yield start + end;
}

function distinct(texts: Iterable<string>, pattern: string): string[] {
  const found = new Set<string>();
  for (const text of texts) {
    found.add(text);
    if (found.size > EXPANSIONS_MAX)
      throw new SkeinError(
        'REQUEST_INVALID',
        `the braces in ${JSON.stringify(pattern.slice(0, 200))} stand for more than ${EXPANSIONS_MAX} patterns; use a wildcard instead`,
      );
  }
  return [...found];
}
