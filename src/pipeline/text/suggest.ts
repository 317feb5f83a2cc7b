/** Finds the closest valid name for "did you mean" hints. */
import { SUGGEST_CANDIDATES_MAX } from '../limits.ts';

const COMPARED_LENGTH_MAX = 64;

/**
 * Returns the closest candidate, or undefined if none is close enough to suggest a typo.
 * @param aliases Maps names from other tools to Skein's, such as `macos` to `darwin`. They are
 * tried first.
 */
export function suggest(
  found: string,
  candidates: Iterable<string>,
  aliases: Readonly<Record<string, string>> = {},
): string | undefined {
  const key = found.toLowerCase();
  if (Object.hasOwn(aliases, key)) return aliases[key];
  let best: string | undefined;
  let bestDistance = slipsMax(found) + 1;
  let compared = 0;
  for (const candidate of candidates) {
    if (++compared > SUGGEST_CANDIDATES_MAX) break;
    if (candidate === found) continue;
    const distance =
      plain(candidate) === plain(found)
        ? 0
        : editDistance(key, candidate.toLowerCase(), bestDistance);
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/**
 * Returns the maximum edit distance for a suggestion: one edit per three characters. Names of one
 * or two characters allow no edits, because almost any short name would match.
 */
function slipsMax(name: string): number {
  return Math.floor(Math.min(name.length, COMPARED_LENGTH_MAX) / 3);
}

/** Normalises a name so that `dependsOn`, `depends-on` and `depends_on` are equal. */
function plain(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}

/** Counts insertions, deletions, substitutions and swaps of adjacent characters, up to `limit`. */
export function editDistance(left: string, right: string, limit: number): number {
  const a = left.slice(0, COMPARED_LENGTH_MAX);
  const b = right.slice(0, COMPARED_LENGTH_MAX);
  if (Math.abs(a.length - b.length) >= limit) return limit;
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let row = 1; row <= a.length; row++) {
    const current = [row];
    for (let column = 1; column <= b.length; column++) {
      const same = a[row - 1] === b[column - 1];
      let cost = Math.min(
        at(last, column) + 1,
        at(current, column - 1) + 1,
        at(last, column - 1) + (same ? 0 : 1),
      );
      const swapped =
        row > 1 && column > 1 && a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1];
      if (swapped) cost = Math.min(cost, at(beforeLast, column - 2) + 1);
      current.push(cost);
    }
    beforeLast = last;
    last = current;
  }
  return Math.min(limit, at(last, b.length));
}

function at(row: readonly number[], column: number): number {
  return row[column] ?? 0;
}
