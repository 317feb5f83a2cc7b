/** The parts of the path of a file that a `foreach` iterates over. */

/** The examples are for the file `trips/2024/beach.mov` in the directory parameter `trips`. */
export interface ItemFile {
  /** The file name: `beach.mov`. */
  readonly name: string;
  /** The file name without its last extension: `beach`. */
  readonly stem: string;
  /** The last extension with its dot, or '' if there is none: `.mov`. */
  readonly ext: string;
  /** The path within the parameter or artifact: `2024/beach.mov`. */
  readonly relpath: string;
  /** The directory of `relpath`, or `.` if it has none: `2024`. */
  readonly dir: string;
}

export const itemFileProperties: readonly (keyof ItemFile)[] = [
  'name',
  'stem',
  'ext',
  'relpath',
  'dir',
];

/**
 * @param path The file's path in its tree, separated by `/`.
 * @param base A leading directory that is not part of `relpath`.
 */
export function itemFileOf(path: string, base = ''): ItemFile {
  const relpath = base !== '' && path.startsWith(`${base}/`) ? path.slice(base.length + 1) : path;
  const slash = relpath.lastIndexOf('/');
  const name = relpath.slice(slash + 1);
  // Leading dots belong to the stem, so `.profile` has no extension.
  const dot = name.lastIndexOf('.');
  const end = dot > name.search(/[^.]|$/) ? dot : name.length;
  return {
    name,
    stem: name.slice(0, end),
    ext: name.slice(end),
    relpath,
    dir: slash === -1 ? '.' : relpath.slice(0, slash),
  };
}
