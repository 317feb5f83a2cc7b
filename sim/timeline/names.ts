/**
 * Shortens identifiers for display: `n2` for `node-2` or `node-2/90107b3e9bcef129`, and groups of
 * nodes for lists of paths.
 */

const PATHS = /\bnode-\d+→node-\d+(?:,? node-\d+→node-\d+)*/g;

/** Shortens the node IDs and lists of blocked paths in a line. */
export function readable(text: string): string {
  if (!text.includes('node-')) return text;
  const pathsOf = (list: string): NamedPath[] =>
    Array.from(list.matchAll(/node-(\d+)→node-(\d+)/g), ([, from = '', to = '']) => [
      `n${from}`,
      `n${to}`,
    ]);
  return text
    .replaceAll(PATHS, (list) => describePaths(pathsOf(list)))
    .replaceAll(/\bnode-(\d+)(?:\/[0-9a-f]{16})?/g, 'n$1');
}

export type NamedPath = readonly [from: string, to: string];

/**
 * Formats blocked paths: `n1 n2 | n3 n4 n5` for both directions, and `n1 n2 ↛ n3` for left to right
 * only.
 */
export function describePaths(paths: readonly NamedPath[]): string {
  const all = new Set(paths.map(([from, to]) => `${from}>${to}`));
  const isBoth = ([from, to]: NamedPath): boolean => all.has(`${to}>${from}`);
  const both = paths.filter(isBoth);
  const oneWay = groups(
    paths.filter((path) => !isBoth(path)),
    false,
  ).map(([left, right]) => `${left} ↛ ${right}`);
  return [
    ...(sides(both) ?? groups(both, true).map(([left, right]) => `${left} | ${right}`)),
    ...oneWay,
  ].join(', ');
}

/**
 * Formats the paths as the sides of a clean partition, or returns undefined if they do not form
 * one.
 */
function sides(paths: readonly NamedPath[]): string[] | undefined {
  const others = new Map<string, Set<string>>();
  for (const [from, to] of paths) others.set(from, (others.get(from) ?? new Set()).add(to));
  const bySide = new Map<string, string[]>();
  for (const name of [...others.keys()].sort(compareNames)) {
    const side = [...others.keys()]
      .filter((other) => others.get(name)?.has(other) !== true)
      .sort(compareNames)
      .join(' ');
    bySide.set(side, [...(bySide.get(side) ?? []), name]);
  }
  const whole = [...bySide].every(([side, names]) => side === names.join(' '));
  return whole && bySide.size > 1 ? [[...bySide.keys()].join(' | ')] : undefined;
}

/**
 * Repeatedly groups the nodes that are blocked from the same set of nodes, until all paths are
 * covered.
 */
function groups(paths: readonly NamedPath[], symmetric: boolean): [left: string, right: string][] {
  const ends = new Map<string, Set<string>>();
  for (const [from, to] of paths) ends.set(from, (ends.get(from) ?? new Set()).add(to));
  const found: [string, string][] = [];
  for (;;) {
    const first = [...ends.keys()]
      .filter((name) => (ends.get(name)?.size ?? 0) > 0)
      .sort(compareNames)[0];
    if (first === undefined) return found;
    const right = [...(ends.get(first) ?? [])].sort(compareNames);
    const left = [...ends]
      .filter(
        ([, others]) => others.size === right.length && right.every((name) => others.has(name)),
      )
      .map(([name]) => name);
    for (const a of left) {
      for (const b of right) {
        ends.get(a)?.delete(b);
        if (symmetric) ends.get(b)?.delete(a);
      }
    }
    found.push([left.sort(compareNames).join(' '), right.join(' ')]);
  }
}

/** Orders names so that n2 comes before n10. */
export function compareNames(a: string, b: string): number {
  return a.length - b.length || (a < b ? -1 : a > b ? 1 : 0);
}
