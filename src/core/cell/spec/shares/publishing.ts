/** The rules for the paths of published files, which the compiler and the worker both apply. */
import { Hasher } from '../../../lib/hash.ts';
import { compilePattern } from '../../../patterns/pattern.ts';
import { submittedFiles } from '../files.ts';
import { filesOfRow, submittedRows } from '../lists/rows.ts';
import type { RunSpec } from '../types.ts';
import { shareFilesText } from './share-files.ts';
import { sharePathText, type SharePath } from './share-path.ts';

export function joinPath(directory: string, path: string): string {
  return [directory, path].filter(Boolean).join('/');
}

/** Returns `a` and `a/b` for `a/b/c`. */
export function parentsOf(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** Many file servers ignore case and Unicode normalisation. */
export function foldedPath(path: string): string {
  return path.normalize().toLowerCase();
}

export function destinationId(destination: SharePath): string {
  return new Hasher().text(sharePathText(destination)).hex();
}

/** Words the error for the output that would be published. */
type Conflict = (module: string, output: string) => string;

/**
 * Returns a function that tells whether a run also reads a path from a share. Those files are listed
 * at submission, so the run would get the result of an earlier one.
 */
export function readConflicts({
  params,
  modules,
}: RunSpec): (share: string, path: string) => Conflict | undefined {
  const ofRows = modules.flatMap(submittedRows).flatMap(filesOfRow);
  const options = { style: 'shell', dot: false, ignoreCase: false } as const;
  const reads = Map.groupBy(
    [...submittedFiles(params).values(), ...ofRows.map(({ ref }) => ref)]
      .flatMap((ref) => ref?.share ?? [])
      .map((share) => ({
        share,
        matchers: share.patterns?.map((pattern) => compilePattern(pattern, options)),
      })),
    ({ share }) => sharePathText(share),
  );
  return (name, path) => {
    const file = sharePathText({ name, path });
    for (const base of [...parentsOf(file), file]) {
      const below = file.slice(base.length + 1);
      const read = reads
        .get(base)
        ?.find(
          ({ share, matchers = [] }) =>
            (share.patterns?.includes(below) ?? true) || matchers.some((matches) => matches(below)),
        );
      if (read !== undefined)
        return (module, output) =>
          `the run would publish ${file}, but it also reads ${shareFilesText(read.share)}, which is listed before the run starts; publish to another directory, or read \${{ needs.${module}.outputs.${output} }} instead`;
    }
    return undefined;
  };
}
