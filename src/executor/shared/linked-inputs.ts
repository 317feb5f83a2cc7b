/** Says which inputs a module gets as hard links to their blobs, instead of as copies. */

/**
 * Files of at least this size are hard-linked if the file system cannot clone them, so that a
 * hundred modules do not need a hundred copies. Smaller files are copied, and the module may write
 * to them.
 */
export const LINKED_BYTES_MIN = 256 * 1024 * 1024;

/**
 * Whether large inputs may be hard links to their blobs. Root ignores file modes, so a command could
 * silently overwrite one. A module user could not pass one on as an output, since it is the node's.
 */
export function mayLinkInputs(hasModuleUser: boolean): boolean {
  return process.getuid?.() !== 0 && !hasModuleUser;
}
