/** Arranges a flat list of source files as a tree, so that two sources can be compared. */
import type { PlacedFile } from '../shared/messages.ts';

export interface SourceEntry {
  /** The path relative to the working directory, or '' for that directory itself. */
  readonly path: string;
  /** Undefined for a directory that the list only implies. */
  file: PlacedFile | undefined;
  /** The entries of a directory by name. Undefined for a file or symlink. */
  readonly children: Map<string, SourceEntry> | undefined;
}

export interface SourceLayout {
  readonly files: readonly PlacedFile[];
  /** All entries by path. A directory precedes its entries. */
  readonly entries: ReadonlyMap<string, SourceEntry>;
}

const layouts = new WeakMap<readonly PlacedFile[], SourceLayout>();

/** The result is memoised. Throws if the list uses a path both for a file and for a directory. */
export function layoutOf(files: readonly PlacedFile[]): SourceLayout {
  const known = layouts.get(files);
  if (known !== undefined) return known;
  const entries = new Map<string, SourceEntry>();
  const entryAt = (path: string, isDirectory: boolean): SourceEntry => {
    let entry = entries.get(path);
    if (entry === undefined) {
      const cut = path.lastIndexOf('/');
      entry = { path, file: undefined, children: isDirectory ? new Map() : undefined };
      if (path !== '')
        entryAt(path.slice(0, Math.max(0, cut)), true).children!.set(path.slice(cut + 1), entry);
      entries.set(path, entry);
    }
    if (isDirectory !== (entry.children !== undefined))
      throw new Error(`the source has both a file and a directory named ${JSON.stringify(path)}`);
    return entry;
  };
  entryAt('', true);
  for (const file of files)
    entryAt(file.path, file.source === '' && file.link === undefined).file = file;
  const layout = { files, entries };
  layouts.set(files, layout);
  return layout;
}

/** Whether placing either entry gives the same result. For a directory, only names are compared. */
export function isSameEntry(a: SourceEntry, b: SourceEntry): boolean {
  if (a === b) return true;
  if (a.children?.size !== b.children?.size) return false;
  for (const name of a.children?.keys() ?? []) if (!b.children!.has(name)) return false;
  const [x, y] = [a.file, b.file];
  if (x === undefined || y === undefined) return x === y;
  return (
    x.source === y.source &&
    x.link === y.link &&
    x.executable === y.executable &&
    x.marks?.mode === y.marks?.mode &&
    x.marks?.changedUs === y.marks?.changedUs
  );
}

/** The number of files that `overlapOf` compares. */
const SAMPLES = 32;

/** Estimates the fraction of the files of `wanted` that `present` has too. */
export function overlapOf(wanted: SourceLayout, present: SourceLayout): number {
  if (wanted === present) return 1;
  const { files, entries } = wanted;
  const count = Math.min(SAMPLES, files.length);
  let same = 0;
  for (let sample = 0; sample < count; sample++) {
    const { path } = files[Math.floor((sample * files.length) / count)]!;
    const other = present.entries.get(path);
    if (other !== undefined && isSameEntry(entries.get(path)!, other)) same++;
  }
  return same / Math.max(1, count);
}
