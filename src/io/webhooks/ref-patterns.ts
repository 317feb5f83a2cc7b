/** Matches the name of a branch or tag against the patterns of `branches` or `tags`. */
import { expandBraces, REF_EXPANSIONS_MAX } from '../../core/patterns/braces.ts';

/** The last pattern that matches decides, and one that starts with `!` excludes. */
export function isSelected(patterns: readonly string[], name: string): boolean {
  const last = patterns.findLast((pattern) => {
    const text = pattern.replace(/^!/, '');
    // git allows braces in a name, so they also stand for themselves.
    const choices = new Set([text, ...expandBraces(text, REF_EXPANSIONS_MAX)]);
    return [...choices].some((choice) => matches(choice, name));
  });
  return last !== undefined && !last.startsWith('!');
}

/**
 * `*` matches any text without a slash, and `**` matches any text. A regular expression could take
 * exponential time, and anyone who can push chooses the name.
 */
function matches(pattern: string, name: string): boolean {
  // `reached[n]` is whether the tokens so far match the first `n` characters.
  let reached = Array.from({ length: name.length + 1 }, (_, at) => at === 0);
  for (const token of pattern.match(/\*+|[^]/g) ?? []) {
    const isStar = token.startsWith('*');
    const next = [isStar && reached[0]!];
    for (let at = 0; at < name.length; at++)
      next.push(
        isStar
          ? reached[at + 1]! || (next[at]! && (token !== '*' || name[at] !== '/'))
          : reached[at]! && name[at] === token,
      );
    reached = next;
  }
  return reached[name.length]!;
}
