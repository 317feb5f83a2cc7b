/**
 * Formats lists. Each function shows at most `max` items and counts the rest. Pass `total` if the
 * items are only the start of a longer list.
 */

const ITEMS_SHOWN_MAX = 4;

/** Formats a list for a sentence: `a`, `a, b and c`, `a, b, c, d and 12 more`. */
export function formatList(
  items: readonly string[],
  { max = ITEMS_SHOWN_MAX, total = items.length, conjunction = 'and' } = {},
): string {
  const shown = items.slice(0, max);
  const last = total > shown.length ? `${total - shown.length} more` : (shown.pop() ?? '');
  return shown.length === 0 ? last : `${shown.join(', ')} ${conjunction} ${last}`;
}

/** Formats an enumeration: `a, b, c`, or `a, b, c and 12 more`. */
export function commaList(items: readonly string[], max: number, total = items.length): string {
  const shown = items.slice(0, max);
  return shown.join(', ') + (total > shown.length ? ` and ${total - shown.length} more` : '');
}

/** Returns the first lines, followed by one such as `… and 12 more` if there are others. */
export function firstLines(
  lines: readonly string[],
  max: number,
  { total = lines.length, indent = '', noun = '' } = {},
): string[] {
  const shown = lines.slice(0, max);
  if (total > shown.length) shown.push(`… and ${total - shown.length} more ${noun}`.trimEnd());
  return shown.map((line) => indent + line);
}
