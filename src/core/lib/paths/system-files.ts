/** Recognises the files that operating systems and file servers leave in users' directories. */

const names: ReadonlySet<string> = new Set([
  '.ds_store',
  '.appledouble',
  '.documentrevisions-v100',
  '.fseventsd',
  '.localized',
  '.spotlight-v100',
  '.temporaryitems',
  '.trashes',
  '__macosx',
  'icon\r',
  '$recycle.bin',
  'desktop.ini',
  'ehthumbs.db',
  'system volume information',
  'thumbs.db',
  '.directory',
  '@eadir',
]);

/** Whether a file or directory has a name such as `.DS_Store`, `Thumbs.db` or `._beach.mov`. */
export function isSystemFile(name: string): boolean {
  return names.has(name.toLowerCase()) || /^\._|^\.Trash-\d+$/.test(name);
}
