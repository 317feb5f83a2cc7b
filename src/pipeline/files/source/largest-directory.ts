/**
 * Finds the directory that makes the source files too large. It is usually included by accident.
 */

interface Weighed {
  readonly path: string;
  readonly size: number;
}

/**
 * Matches a path up to a tool-generated directory such as `node_modules`. The error message names
 * that directory rather than one of its subdirectories.
 */
const MADE = /^(?:.*?\/)??(?:node_modules|venv|target|vendor|\.[^/]+)(?=\/|$)/;

/**
 * Returns the deepest directory with more than half of the files or bytes, or '' if there is none.
 */
export function largestDirectory(files: Iterable<Weighed>): string {
  const folders = new Map<string, { count: number; bytes: number }>();
  let count = 0;
  let bytes = 0;
  for (const { path, size } of files) {
    count++;
    bytes += size;
    for (let at = path.indexOf('/'); at !== -1; at = path.indexOf('/', at + 1)) {
      const folder = path.slice(0, at);
      const sum = folders.get(folder) ?? { count: 0, bytes: 0 };
      sum.count++;
      sum.bytes += size;
      folders.set(folder, sum);
    }
  }
  const heavy = (half: (sum: { count: number; bytes: number }) => boolean): string =>
    [...folders].reduce(
      (deepest, [folder, sum]) => (half(sum) && folder.length > deepest.length ? folder : deepest),
      '',
    );
  const heaviest = heavy((sum) => 2 * sum.count > count) || heavy((sum) => 2 * sum.bytes > bytes);
  return MADE.exec(heaviest)?.[0] ?? heaviest;
}
