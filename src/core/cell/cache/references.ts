/**
 * Finds what the texts of a module refer to. Stored cache keys depend on the answers, so they must
 * not change.
 */

/** Matches `needs`, and captures the output name, `result` or `outcome` of a plain reference. */
export const NEEDS_REFERENCE =
  /\bneeds\b(?:(?:\.[\w-]+|\['[^']{0,300}'\])\.(?:outputs\.|(?=result\b|outcome\b))([\w-]+))?/gi;

/**
 * Returns the lower-case names that a pattern captures, or undefined if it also matches without a
 * name, as in `toJSON(params)`.
 */
export function namesAfter(text: string, pattern: RegExp): ReadonlySet<string> | undefined {
  const names = new Set<string>();
  for (const [, name] of text.matchAll(pattern)) {
    if (name === undefined) return undefined;
    names.add(name.toLowerCase());
  }
  return names;
}

export function mentionsIndex(text: string): boolean {
  return /\bitem\s*(?:\.\s*(?:index\b|\*)|\[(?!'(?!index')[\w-]+'\]))|SKEIN_ITEM_INDEX/i.test(text);
}

/** Returns all strings in a value, at any depth. */
export function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
}
