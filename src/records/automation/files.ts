/** Declares the settings of a file trigger (`on.files`), and their limits. */
import { NAME_LENGTH_MAX, PATTERN_LENGTH_MAX, SOURCE_NAME_LENGTH_MAX } from '../limits.ts';
import { struct, text, values, whole, type Infer } from '../shape.ts';

/** Patterns in `on.files.glob`, and labels in `on.files.labels`. @limit pipeline */
export const WATCH_PATTERNS_MAX = 16;
/**
 * The minimum of `settled`. Files are identified by their modification time in whole seconds, so
 * a shorter time could hide a change that follows a run.
 */
export const SETTLED_MS_MIN = 1000;
export const POLL_MS_MIN = 100;
/** The `settled` and `poll` times of a file trigger. @limit pipeline */
export const WATCH_INTERVAL_MS_MAX = 24 * 3_600_000;
/** File triggers in a cluster. @limit cluster */
export const FILE_TRIGGERS_MAX = 32;
/** Files that one file trigger remembers. Beyond it, new files wait. @limit cluster */
export const SEEN_FILES_MAX = 100_000;
/** A file trigger that remembers this many files forgets the deleted ones. */
export const SEEN_FILES_KEPT = 20_000;
/** The maximum number of file digests in one query or command. */
export const FILE_BATCH_MAX = 2000;
export const WATCH_PROBLEM_LENGTH_MAX = 600;

export const filesTrigger = struct({
  /** The absolute path of the directory on the watching nodes, or `share:NAME/PATH`. */
  path: text(SOURCE_NAME_LENGTH_MAX, 1),
  /** Patterns for paths relative to the directory. One that starts with `!` excludes files. */
  glob: values(text(PATTERN_LENGTH_MAX, 1), WATCH_PATTERNS_MAX),
  /** How long a file must stay unchanged before it counts as complete. */
  settledMs: whole(SETTLED_MS_MIN, WATCH_INTERVAL_MS_MAX),
  /** The pause between two scans of the directory. */
  pollMs: whole(POLL_MS_MIN, WATCH_INTERVAL_MS_MAX),
  /** The parameter of type `file` that receives the file. */
  param: text(NAME_LENGTH_MAX, 1),
  /** Every node that has all these labels watches. Without labels or a share, only `node` does. */
  labels: values(text(NAME_LENGTH_MAX, 1), WATCH_PATTERNS_MAX),
  /** The ID of the node on which the trigger was added; '' in a pipeline that is not stored. */
  node: text(NAME_LENGTH_MAX),
});
export type FilesTrigger = Infer<typeof filesTrigger>;

const place = text(8, 8, /^[0-9a-f]*$/);
const digest = text(16, 16, /^[0-9a-f]*$/);
const problem = text(WATCH_PROBLEM_LENGTH_MAX);

/**
 * The file that a run is started for. `digest` covers its relative path, size and modification
 * time, and `place` identifies where a node found it (`src/features/triggers/io/watch/lister.ts`).
 */
export const seenFile = struct({ digest, place });
export type SeenFile = Infer<typeof seenFile>;

/** A row of the table `triggerFiles`. A merge may exceed `SEEN_FILES_MAX`, so it has no bound. */
export const seenFiles = struct({ entries: text(Number.MAX_SAFE_INTEGER, 1, /^[0-9a-f:,]*$/) });

/** A row of the table `triggerWatchers`. */
export const watcherProblem = struct({ problem });

/** The fields of the request and the log command `forgetFiles`. `row` is the trigger's ID. */
export const forgetFilesFields = {
  row: text(NAME_LENGTH_MAX),
  place,
  digests: values(digest, FILE_BATCH_MAX),
} as const;

/** The fields of the request and the log command `watcher`. An empty `problem` clears it. */
export const watcherFields = {
  name: text(NAME_LENGTH_MAX),
  row: text(NAME_LENGTH_MAX),
  node: text(NAME_LENGTH_MAX),
  problem,
} as const;
