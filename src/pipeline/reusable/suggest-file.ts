/** Suggests a similarly named file when the one in `uses` does not exist. */
import path from 'node:path';
import { didYouMean } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';
import { readdir } from '../disk.ts';

/**
 * Returns a "did you mean" hint with a similarly named file in the same directory, or undefined if
 * there is none.
 * @param kind Matches the file names that are candidates.
 */
export async function suggestFile(
  file: string,
  written: string,
  kind: RegExp,
): Promise<string | undefined> {
  const names = await readdir(path.dirname(file)).catch(() => [] as string[]);
  const near = suggest(
    path.basename(file),
    names.filter((name) => kind.test(name)),
  );
  return near === undefined
    ? undefined
    : didYouMean(`${written.slice(0, written.lastIndexOf('/') + 1)}${near}`);
}
