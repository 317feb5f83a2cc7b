/** For a file that `uses` names and that is not there: the one beside it that was probably meant. */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { didYouMean } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';

/** @param kind matches the names that could stand there. @returns a hint, with the path as it was written. */
export async function nearFile(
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
