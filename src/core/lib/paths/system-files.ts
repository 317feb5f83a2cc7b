/** Recognises the files that operating systems, file servers and Skein leave in users' directories. */

/**
 * The directory in a destination that keeps the files of Skein's earlier results. It is hidden, so
 * that a pattern such as `part-*` finds only one version.
 */
export const REPLACED_DIRECTORY = '.skein-replaced';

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

/** The hidden directories in which file servers show earlier copies of everything. */
const SNAPSHOTS = /^\.(?:snapshots?|zfs)$/;
/** The names that the NFS clients of Linux, Solaris and BSD give to a deleted file that is still open. */
const DELETED_NFS_FILE = /^\.nfs(?:[\da-f]{4,}|\.[\da-f]{8}\.[\da-f.]+)$/i;
/** Directories of deleted and earlier files at the top of a disk, or of a Synology or QNAP share. */
const SERVER_DIRECTORY = /^(?:lost\+found|#recycle|#snapshot|@Recycle|@Recently-Snapshot)$/;

/** Whether a file server keeps deleted or earlier files under this name. */
export function isServerFile(name: string): boolean {
  return SNAPSHOTS.test(name) || DELETED_NFS_FILE.test(name) || SERVER_DIRECTORY.test(name);
}
