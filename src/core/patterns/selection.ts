/**
 * The patterns of `source` and `hashFiles()`. They match hidden files, and a directory that matches
 * brings everything in it.
 */
import { compilePattern, escapePattern, type PathMatcher } from './pattern.ts';

interface Rule {
  readonly pattern: string;
  readonly isNegated?: boolean;
}

/** A pattern of `source` and the directory that it is relative to, which may be ''. */
interface SourcePattern {
  readonly pattern: string;
  readonly directory: string;
}

export function sourceMatcher(wanted: SourcePattern, ignoreCase: boolean): PathMatcher {
  const rule = ruleOf(wanted);
  // A range also stands for itself, as it did before ranges were expanded here.
  return matcherOf(wanted.pattern.includes('..') ? withLiteralBraces(rule) : [rule], ignoreCase);
}

/** @param excluded The `!` patterns of `source`, without the `!`. */
export function exclusionMatcher(
  excluded: readonly SourcePattern[],
  ignoreCase: boolean,
): PathMatcher {
  return matcherOf(excluded.map(ruleOf).flatMap(withLiteralBraces), ignoreCase);
}

export function hashFilesMatcher(patterns: readonly string[]): PathMatcher {
  const rules = patterns.map((text) => {
    const [, not, pattern = ''] = /^(!?)(?:\.?\/)*(.*)$/s.exec(text.trim())!;
    return { pattern, isNegated: not === '!' };
  });
  return matcherOf(rules.flatMap(withLiteralBraces), false);
}

/** Returns the remark for a call of `hashFiles()` that found nothing to hash. */
export function emptyHashRemark(patterns: readonly string[], what: string): string {
  const list = patterns.map((pattern) => `'${pattern}'`).join(', ');
  return `hashFiles(${list.slice(0, 200).toWellFormed()}) matched no ${what}`;
}

function ruleOf({ pattern, directory }: SourcePattern): Rule {
  return { pattern: (directory === '' ? '' : `${escapePattern(directory)}/`) + (pattern || '*') };
}

/** Makes a rule also match the files whose names contain its braces. */
function withLiteralBraces(rule: Rule): Rule[] {
  const pattern = rule.pattern.replaceAll(/\\.|\{/gs, (sign) => (sign === '{' ? '\\{' : sign));
  return pattern === rule.pattern ? [rule] : [rule, { ...rule, pattern }];
}

/** The last rule that matches a path decides, unless one of its directories is selected. */
function matcherOf(rules: readonly Rule[], ignoreCase: boolean): PathMatcher {
  const compiled = rules.map(({ pattern, isNegated = false }) => ({
    matches: compilePattern(pattern, { style: 'git', dot: true, ignoreCase }),
    isNegated,
  }));
  const directories = new Map([['', false]]);
  const isSelected: PathMatcher = (path, isDirectory) => {
    const parent = path.slice(0, Math.max(0, path.lastIndexOf('/')));
    if (!directories.has(parent)) directories.set(parent, isSelected(parent, true));
    return (
      directories.get(parent)! ||
      compiled.findLast(({ matches }) => matches(path, isDirectory))?.isNegated === false
    );
  };
  return isSelected;
}
