/** Names the source files about which Skein's releases disagree, and says how to choose. */
import path from 'node:path';
import { isWithin } from '../git/run-git.ts';
import { printable } from '../text/problems.ts';
import { compareWithEarlier, type Selection } from './earlier-selection.ts';
import { literal } from './ignore-patterns.ts';
import { BY_SOURCE, toSlashes } from './source-filter.ts';
import { listOfChanges } from './source-warnings.ts';

/** Each notice continues a sentence that starts with "`source`". */
export async function selectionNotices(selection: Selection): Promise<string[]> {
  const { added, dropped } = await compareWithEarlier(selection);
  const notices: string[] = [];
  // A `.env` comes first, so that a long list cannot hide it.
  const isEnv = (file: string): number => Number(path.posix.basename(file) === '.env');
  const sent = added.toSorted((a, b) => isEnv(b) - isEnv(a));
  if (sent.length > 0)
    notices.push(
      `sends ${listOfChanges(sent)}, which some earlier versions of Skein ignored. ${advice(selection, sent)}`,
    );
  for (const [by, entries] of Map.groupBy(dropped.keys(), (at) => selection.skipped.get(at)!)) {
    const files = listOfChanges(entries.flatMap((entry) => dropped.get(entry)!));
    const cause = by === BY_SOURCE ? 'a `!` pattern' : printable(by || 'a built-in rule');
    notices.push(
      `leaves out ${files}, which some earlier versions of Skein sent, because of ${cause}. ${advice(selection, entries, by)}`,
    );
  }
  return notices;
}

/** Spells out both choices for the first entry. */
function advice(
  { root, directory, wanted, mustBeNamed }: Selection,
  entries: readonly string[],
  by?: string,
): string {
  const entry = path.join(root, entries[0]!);
  // Outer ignore files do not always apply inside a directory that `source` names.
  const [folder = root] = wanted
    .map((pattern) => path.resolve(directory, pattern))
    .filter((named) => named !== entry && isWithin(entry, named))
    .toSorted((a, b) => b.length - a.length);
  const shown = (place: string): string => printable(toSlashes(path.relative(directory, place)));
  const file = shown(path.join(folder, '.skeinignore'));
  const rule = printable(`/${literal(toSlashes(path.relative(folder, entry)))}`);
  const include =
    mustBeNamed.has(entries[0]!) && by !== undefined
      ? `add \`${shown(entry)}\` to \`source\``
      : `add \`!${rule}\` to ${file}`;
  const send = by === BY_SOURCE ? 'remove the pattern' : include;
  const others = entries.length > 1 ? '; likewise for the others' : '';
  return `To choose, ${send} (send) or add \`${rule}\` to ${file} (leave out)${others}`;
}
