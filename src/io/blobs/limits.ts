/** Limits on uploads to a node. */

/** Time for which an interrupted upload can be resumed. @limit files */
export const UPLOAD_KEPT_MS = 10 * 60_000;
/**
 * The maximum number of active and interrupted uploads. The one that has been idle longest is
 * evicted first.
 */
export const UPLOADS_MAX = 256;
/** Total size from which the files of a `foreach` are uploaded while its first items run. @limit files */
export const OVERLAPPED_BYTES_MIN = 64 * 1024 * 1024;
/** Number of files from which those of a `foreach` are uploaded while its first items run. @limit files */
export const OVERLAPPED_FILES_MIN = 4096;
