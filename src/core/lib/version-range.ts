/**
 * Version ranges for tools, in npm syntax: `*`, `6`, `6.x`, `1.2.3`, `>=6`, `>=6 <8`, `^1.2`,
 * `~1.2.3`, `>=6 || 5.1`. Versions are parsed from tool output such as `v24.1.0`, `6.1.1-3ubuntu5`
 * or `Python 3.12.3`. The first dotted number is used, up to four components, and the rest is
 * ignored.
 */
type Version = readonly number[];
type Comparator = (version: Version) => boolean;

const PLACES = 4;
const RANGE_LENGTH_MAX = 200;

/** Parses the first dotted number in the text, or returns undefined if there is none. */
export function parseVersion(text: string): Version | undefined {
  const match = /\d+(?:\.\d+){0,3}/.exec(text);
  return match === null ? undefined : match[0].split('.').map(Number);
}

function compare(a: Version, b: Version): number {
  for (let i = 0; i < PLACES; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** Returns the first version above all versions that start with `prefix`: 6 → 7, 1.2 → 1.3. */
function after(prefix: Version): Version {
  return prefix.map((place, i) => (i === prefix.length - 1 ? place + 1 : place));
}

function between(low: Version, high: Version): Comparator {
  return (version) => compare(version, low) >= 0 && compare(version, high) < 0;
}

/** Returns the exclusive upper bound of a `^` range, which fixes the first non-zero component. */
function caretEnd(version: Version): Version {
  const first = version.findIndex((place) => place !== 0);
  return after(version.slice(0, first === -1 ? version.length : first + 1));
}

function parseComparator(text: string): Comparator | undefined {
  const match = /^(>=|<=|>|<|=|\^|~)?v?(\*|x|\d+(?:\.\d+){0,3})((?:\.[x*])*)$/.exec(text);
  if (match === null) return undefined;
  const [, operator = '', digits = '', wild = ''] = match;
  if (digits === '*' || digits === 'x')
    return operator === '' && wild === '' ? () => true : undefined;
  if (wild !== '' && operator !== '' && operator !== '=') return undefined;
  const version = digits.split('.').map(Number);
  switch (operator) {
    case '>=':
      return (other) => compare(other, version) >= 0;
    case '<':
      return (other) => compare(other, version) < 0;
    case '>':
      return (other) => compare(other, after(version)) >= 0;
    case '<=':
      return (other) => compare(other, after(version)) < 0;
    case '^':
      return between(version, caretEnd(version));
    case '~':
      return between(version, after(version.slice(0, Math.min(2, version.length))));
    default:
      return between(version, after(version));
  }
}

function parseRange(text: string): readonly (readonly Comparator[])[] | undefined {
  if (text.length > RANGE_LENGTH_MAX) return undefined;
  const alternatives: Comparator[][] = [];
  for (const part of text.split('||')) {
    const words = part
      .replace(/(>=|<=|>|<|=|\^|~)\s+/g, '$1')
      .trim()
      .split(/\s+/);
    const comparators = words.map(parseComparator);
    if (comparators.some((comparator) => comparator === undefined)) return undefined;
    alternatives.push(comparators as Comparator[]);
  }
  return alternatives;
}

/** Whether the text is a valid version range. */
export function isVersionRange(text: string): boolean {
  return parseRange(text.trim()) !== undefined;
}

/**
 * Whether a version satisfies a range. An unparsable version matches only `*`, and an invalid range
 * matches nothing.
 */
export function versionFits(version: string, range: string): boolean {
  const alternatives = parseRange(range.trim());
  if (alternatives === undefined) return false;
  if (range.trim() === '*') return true;
  const parsed = parseVersion(version);
  if (parsed === undefined) return false;
  return alternatives.some((comparators) => comparators.every((fits) => fits(parsed)));
}
