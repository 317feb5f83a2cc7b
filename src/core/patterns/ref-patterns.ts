/**
 * Matches the name of a branch or tag against the patterns of `branches` or `tags`. Anyone who can
 * push chooses the name, and a regular expression or expanded braces could take exponential time.
 */
import { parseBraces, type BracePart } from './braces.ts';
import { hasValueBefore } from './range.ts';

/** Element `n` is whether the pattern so far matches the first `n` characters of the name. */
type Reached = readonly boolean[];

/** The last pattern that matches decides, and one that starts with `!` excludes. */
export function isSelected(patterns: readonly string[], name: string): boolean {
  const start = Array.from({ length: name.length + 1 }, (_, at) => at === 0);
  const last = patterns.findLast((pattern) => {
    const text = pattern.replace(/^!/, '');
    // git allows braces in a name, so they also stand for themselves.
    const whole = text.includes('{') ? { choices: [[text], parseBraces(text)] } : text;
    return afterPart(whole, name, start)[name.length]!;
  });
  return last !== undefined && !last.startsWith('!');
}

function afterPart(part: BracePart, name: string, start: Reached): Reached {
  if (typeof part === 'string') return afterText(part, name, start);
  if (!('choices' in part)) return start.map((_, end) => hasValueBefore(part, name, end, start));
  const ends = part.choices.map((parts) =>
    parts.reduce((reached: Reached, each) => afterPart(each, name, reached), start),
  );
  return start.map((_, at) => ends.some((reached) => reached[at]!));
}

/** `*` matches any text without a slash, and `**` matches any text. */
function afterText(pattern: string, name: string, start: Reached): Reached {
  let reached = start;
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
  return reached;
}
