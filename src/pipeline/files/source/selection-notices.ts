/** Names the source files about which Skein's releases disagree, and says how to choose. */
import path from 'node:path';
import { isWithin } from '../../git/run-git.ts';
import { printable } from '../../text/problems.ts';
import { compareWithEarlier, type Selection } from './earlier-selection.ts';
import { literal } from './ignore-patterns.ts';
import { BY_OUT, BY_SOURCE, toSlashes } from './source-filter.ts';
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
    const files = entries.flatMap((entry) => dropped.get(entry)!);
    const cause = by === BY_SOURCE ? 'a `!` pattern' : printable(by || 'a built-in rule');
    notices.push(
      `leaves out ${listOfChanges(files)}, which some earlier versions of Skein sent, because of ${cause}. ${advice(selection, entries, by, files)}`,
    );
  }
  return notices;
}

/** Spells out both choices for the first entry. */
function advice(
  { root, directory, wanted, mustBeNamed }: Selection,
  entries: readonly string[],
  by?: string,
  files: readonly string[] = entries,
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
  // Sending all of `--out` would make each run's results the next run's source files.
  const isOut = by === BY_OUT;
  const named = shown(isOut ? path.join(root, files[0]!) : entry);
  const what =
    isOut && files[0]!.endsWith('/') ? `a pattern for the inputs in \`${named}\`` : `\`${named}\``;
  const include =
    mustBeNamed.has(entries[0]!) && by !== undefined
      ? `add ${what} to \`source\``
      : `add \`!${rule}\` to ${file}`;
  const send = by === BY_SOURCE ? 'remove the pattern' : include;
  const others = (isOut ? files : entries).length > 1 ? '; likewise for the others' : '';
  return `To choose, ${send} (send) or add \`${rule}\` to ${file} (leave out)${others}`;
}
