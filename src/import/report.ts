/** Formats the notes of an import for the terminal. */
import type { ImportedFile } from './import-definition.ts';
import type { ImportNote } from './notes.ts';

const headings: Readonly<Record<ImportNote['level'], string>> = {
  attention:
    'Needs your attention. The modules concerned fail until you edit them and delete their `todo`:',
  check: 'Check these. The modules concerned run, but may behave differently:',
  info: 'For information:',
};

export function reportOf(files: readonly ImportedFile[]): string[] {
  return (['attention', 'check', 'info'] as const).flatMap((level) => {
    const lines = files.flatMap(({ file, notes }) =>
      linesOf(
        file,
        notes.filter((note) => note.level === level),
      ),
    );
    return lines.length === 0 ? [] : ['', headings[level], ...lines];
  });
}

/** Merges identical notes within a file into one that lists all their line numbers. */
function linesOf(main: string, notes: readonly ImportNote[]): string[] {
  const groups = Map.groupBy(notes, ({ file, what, instead }) => `${file}\n${what}\n${instead}`);
  return Array.from(groups.values(), (group) => {
    const { file, what, instead } = group[0]!;
    const numbers = [...new Set(group.map(({ line }) => line))];
    return `${file || main}:${numbers.join(', ')} ${what}: ${instead}`;
  });
}
