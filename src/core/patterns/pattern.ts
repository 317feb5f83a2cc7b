/**
 * The matcher for all file patterns (docs/reference/expressions.md#file-patterns). Paths are relative and separated
 * by `/`. The web UI uses this file too.
 */
import { expandBraces } from './braces.ts';
import { BRACKETS, compileName, type PatternOptions } from './name-pattern.ts';
import { patternsOf, valuesOf } from './range.ts';

/** The segment `**`, which matches any number of directories. */
export const GLOBSTAR = Symbol('**');

export type Segment = string | RegExp | typeof GLOBSTAR;

/** One of the patterns that result from expanding the braces. */
export interface Alternative {
  readonly text: string;
  readonly segments: readonly Segment[];
  /** Whether the pattern ends in `/`. */
  readonly needsDirectory: boolean;
}

export type PathMatcher = (path: string, isDirectory?: boolean) => boolean;

/** For git, a slash between brackets does not end a name. */
const GIT_NAME = new RegExp(`(?:${BRACKETS}|\\\\?[^/])+`, 'gs');

/** @throws SkeinError REQUEST_INVALID if the braces stand for too many patterns. */
export function parsePattern(pattern: string, options: PatternOptions): Alternative[] {
  const isGit = options.style === 'git';
  const globstar = isGit ? /^\*{2,}$/ : /^\*\*$/;
  // A search on disk follows a symlink only if its name has no wildcard, so it needs each value.
  return expandBraces(pattern, isGit ? patternsOf : valuesOf).map((written) => {
    const text = isGit ? written.replace(/(?<!\\) +$/, '') : written;
    const segments: Segment[] = [];
    for (const name of text.match(isGit ? GIT_NAME : /[^/]+/g) ?? []) {
      const last = segments.at(-1);
      if (name === '..' && last !== undefined && last !== '..' && last !== GLOBSTAR) segments.pop();
      else if (globstar.test(name)) {
        if (last !== GLOBSTAR) segments.push(GLOBSTAR);
      } else if (name !== '.') segments.push(compileName(name, options));
    }
    return { text, segments, needsDirectory: /\/\.{0,2}$/.test(text) };
  });
}

export function matchesName(segment: Segment, name: string): boolean {
  return segment instanceof RegExp ? segment.test(name) : segment === GLOBSTAR || segment === name;
}

/** @throws SkeinError REQUEST_INVALID if the braces stand for too many patterns. */
export function compilePattern(pattern: string, options: PatternOptions): PathMatcher {
  const alternatives = parsePattern(pattern, options).filter(
    ({ text, segments }) => segments.length > 0 && !text.startsWith('/'),
  );
  return (path, isDirectory = false) => {
    const names = path.split('/');
    return alternatives.some(
      ({ segments, needsDirectory }) =>
        (isDirectory || !needsDirectory) && matchesNames(segments, names, options.dot),
    );
  };
}

function matchesNames(
  segments: readonly Segment[],
  names: readonly string[],
  dot: boolean,
): boolean {
  // Most paths fail here.
  if (!matchesName(segments.at(-1)!, names.at(-1)!)) return false;
  // `reached[n]` is whether the segments so far match the first `n` names.
  let reached = [true, ...names.map(() => false)];
  for (const [index, segment] of segments.entries()) {
    // `a/**` matches what is inside `a`, but not `a` itself.
    const isOptional = segment === GLOBSTAR && index < segments.length - 1;
    const next = [isOptional && reached[0]!];
    for (const [at, name] of names.entries())
      next.push(
        segment === GLOBSTAR
          ? (isOptional && reached[at + 1]!) ||
              ((reached[at]! || next[at]!) && (dot || !name.startsWith('.')))
          : reached[at]! && matchesName(segment, name),
      );
    reached = next;
  }
  return reached[names.length]!;
}

/** Returns a pattern that matches only this text. */
export function escapePattern(text: string): string {
  return text.replaceAll(/[\\*?[\]()|{}, ]/g, String.raw`\$&`);
}
