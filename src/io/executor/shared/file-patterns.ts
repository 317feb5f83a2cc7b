/** Matches paths against the patterns of `hashFiles()`. */
import ignore from 'ignore';

/** Returns a test for paths that are relative to the working directory, with `/` as separator. */
export function filePatternMatcher(patterns: readonly string[]): (path: string) => boolean {
  const wanted = ignore({ ignorecase: false }).add(patterns.map(fromTheTop));
  return (path) => wanted.ignores(path);
}

/**
 * Anchors a pattern at the working directory. Patterns use .gitignore syntax, so they would
 * otherwise match at any depth.
 */
function fromTheTop(pattern: string): string {
  const [, not = '', path = ''] = /^(!?)(?:\.?\/)*([^]*)$/.exec(pattern.trim()) ?? [];
  return `${not}/${path}`;
}
