/** The patterns of a file trigger. */
import { expandBraces } from '../../core/patterns/braces.ts';
import type { PathMatcher } from '../../core/patterns/pattern.ts';
import { dotGlobMatcher, globOf } from './glob.ts';

/**
 * Returns a test for whether the patterns select a file, or could select one in a directory. Its
 * wildcards match hidden names, so that the lister can report those that it skips.
 * @throws SkeinError REQUEST_INVALID if the braces stand for too many patterns.
 */
export function watchMatcher(patterns: readonly string[]): PathMatcher {
  const globs = patterns.map(globOf);
  const included = globs.filter((glob) => !glob.startsWith('!'));
  const excluded = globs.filter((glob) => glob.startsWith('!')).map((glob) => glob.slice(1));
  const matchesFile = anyOf(included);
  const matchesDirectory = anyOf(included.flatMap((glob) => expandBraces(glob)).flatMap(parentsOf));
  const isExcluded = anyOf(excluded);
  return (path, isDirectory = false) =>
    (isDirectory ? matchesDirectory : matchesFile)(path) && !isExcluded(path);
}

function anyOf(globs: readonly string[]): PathMatcher {
  const matchers = Array.from(new Set(globs), dotGlobMatcher);
  return (path) => matchers.some((matches) => matches(path));
}

/** Returns the patterns for the directories in which a pattern searches. */
function parentsOf(glob: string): string[] {
  const names = glob.split('/');
  if (names.at(-1) !== '**') names.pop();
  return names.map((_name, at) => names.slice(0, at + 1).join('/'));
}
