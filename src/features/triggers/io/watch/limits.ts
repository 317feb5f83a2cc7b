/** Limits and timings of directory watching. */

/** Entries that one scan of a watched directory lists, with its subdirectories. @limit cluster */
export const WATCHED_ENTRIES_MAX = 250_000;
/** The size of one read from a watched file. */
export const READ_BYTES = 1024 * 1024;
/** A file system that has not answered for this long is reported as unresponsive. */
export const UNRESPONSIVE_MS = 30_000;
/** The pause before a watcher tries again, while a trigger is paused or has too many live runs. */
export const WAIT_FOR_TRIGGER_MS = 500;
/** A slow scan is followed by a pause of this many times its duration, if `poll` is shorter. */
export const REST_PER_SCAN = 5;
/** The pause before a file is tried again after an error. It doubles up to the maximum. */
export const RETRY_FILE_MS = 30_000;
export const RETRY_FILE_MS_MAX = 10 * 60_000;
/** A file is forgotten only if two scans this far apart have both missed it. */
export const FORGET_AFTER_MS = 60_000;
/** The number of runs that a watcher starts before it asks the cluster again. */
export const START_BATCH = 50;
/** The number of paths that one warning names. */
export const PATHS_NAMED_MAX = 10;
