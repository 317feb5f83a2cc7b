/** Decides which files on a share a reference selects. */
import { compilePattern } from '../../../patterns/pattern.ts';
import type { ShareFiles } from '../run-types.ts';

/**
 * Ends a pattern whose matching directories bring all their files. The pattern itself has to say so,
 * because any node may list it again, without knowing whether its files become items.
 */
const DIRECTORIES_MARK = '{,/**/*}';

const OPTIONS = { style: 'shell', dot: false, ignoreCase: false } as const;

export function withDirectoriesMark(pattern: string): string {
  return withoutDirectoriesMark(pattern) + DIRECTORIES_MARK;
}

export function withoutDirectoriesMark(pattern: string): string {
  return pattern.endsWith(DIRECTORIES_MARK) ? pattern.slice(0, -DIRECTORIES_MARK.length) : pattern;
}

/** Returns a function that tells whether a path below `share.path` is selected. */
export function selectionOf({ patterns }: ShareFiles): (below: string) => boolean {
  if (patterns === undefined) return () => true;
  const matchers = patterns.map((pattern) => compilePattern(pattern, OPTIONS));
  return (below) => patterns.includes(below) || matchers.some((matches) => matches(below));
}
